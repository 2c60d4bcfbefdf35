"""Random requests that reach the rare cases of etcd's API: few keys and leases, revisions around the current and the
compacted one, nested transactions, and all options, valid or not. Each field, enums included, is often left out."""

import base64
import random

# Go sorts up to twelve elements stably. With more, etcd's order of keys that sort as equal is arbitrary.
KEYS = [b"a", b"a\0", b"a/1", b"ab", b"b", b"c", b"d", b"e", b"f", b"g", b"\xfb\xff", b"\xff"]
REQUEST_BYTES_MAX = 20_000
INT64_MAX = 2**63 - 1
UNKNOWN_ENUM = 7


def text(data):
    return base64.b64encode(data).decode()


ALL = {"key": text(b"\0"), "range_end": text(b"\0")}


class Draws(random.Random):
    revision = 1
    compacted = 0
    for_old = False  # etcd 3.4 and 3.5 do not check sort options or negative start revisions.
    for_etcd = True

    def chance(self, percent):
        return self.random() * 100 < percent

    def some(self, percent, **fields):
        """Each of `fields` with this chance."""
        return {name: value for name, value in fields.items() if self.chance(percent)}

    def enum(self, *names, may_be_unknown=True):
        if may_be_unknown and self.chance(2):
            return UNKNOWN_ENUM
        return self.choice([*names, *range(len(names))])

    def key(self):
        return "" if self.chance(1) else text(self.choice(KEYS))

    def value(self):
        return text(self.choice([b"0", b"1", b"2", b"\xff"]) * self.randrange(3))

    def lease(self):
        return self.choice([0, 1, 1, 2, 2, "3", -4, INT64_MAX])

    def some_revision(self):
        if self.chance(8):
            return self.choice([-1, 0, 1, 2, INT64_MAX])
        if self.chance(30):
            return self.choice([self.compacted, self.revision]) + self.randint(-1, 1)
        return self.revision - self.randrange(15)

    def keys(self):
        if self.chance(15):
            return dict(ALL)
        return {"key": self.key()} | self.some(50, range_end=self.choice([self.key(), self.key(), text(b"\0")]))

    def range(self):
        filters = {f"{bound}_{kind}_revision": self.some_revision()
                   for bound in ("min", "max") for kind in ("mod", "create") if self.chance(8)}
        return (self.keys() | filters | self.some(20, serializable=True, keys_only=True) | self.some(8, count_only=True)
                | self.some(30, limit=self.choice([-1, 0, 1, 2, 3, 5, 11, INT64_MAX]), revision=self.some_revision())
                | self.some(45, sort_order=self.enum("NONE", "ASCEND", "DESCEND", may_be_unknown=not self.for_old),
                            sort_target=self.enum("KEY", "VERSION", "CREATE", "MOD", "VALUE",
                                                  may_be_unknown=not self.for_old)))

    def put(self):
        request = {"key": self.key()} | self.some(25, prev_kv=True, lease=self.lease())
        request |= self.some(7, ignore_value=True, ignore_lease=True)
        value = text(bytes(REQUEST_BYTES_MAX)) if self.chance(0.3) else self.value()
        return request | self.some(20 if "ignore_value" in request else 100, value=value)

    def delete(self):
        return (self.keys() if self.chance(40) else {"key": self.key()}) | self.some(40, prev_kv=True)

    def compare(self):
        operands = {"VERSION": {"version": self.randrange(4)}, "CREATE": {"create_revision": self.some_revision()},
                    "MOD": {"mod_revision": self.some_revision()}, "VALUE": {"value": self.value()},
                    "LEASE": {"lease": self.lease()}}
        target = self.choice(list(operands))
        return ((self.keys() if self.chance(30) else {"key": self.key()})
                | (operands[target] if self.chance(95) else {})
                | self.some(90, target=target if self.chance(90) else self.enum(*operands),
                            result=self.enum("EQUAL", "GREATER", "LESS", "NOT_EQUAL")))

    def operation(self, depth):
        kind = self.randrange(100)
        if kind < 35:
            return {"request_range": self.range()}
        if kind < 70:
            return {"request_put": self.put()}
        if kind < 85:
            request = self.delete()
            # etcd misses that a delete without an end covers a put of the same transaction, and crashes on some.
            if self.for_etcd and request.get("range_end") == ALL["range_end"]:
                del request["range_end"]
            return {"request_delete_range": request}
        return {"request_txn": self.txn(depth - 1)} if kind < 99 and depth > 0 else {}

    def txn(self, depth=2):
        if self.chance(0.3):
            return {"compare": [self.compare()] * self.randint(126, 129)}
        return {"compare": [self.compare() for _ in range(self.randrange(3))]} | {
            branch: [self.operation(depth) for _ in range(self.randrange(4))] for branch in ("success", "failure")}

    def grant(self):
        """No lease expires during a test."""
        return {"ID": self.lease() or 1, "TTL": self.choice([5_000, "6000", 7_000, 9_000_000_000, 9_000_000_001])}

    def compaction(self):
        return {"revision": self.some_revision()} | self.some(50, physical=True)

    def watch(self):
        """It starts at most two revisions ahead."""
        start = min(self.some_revision(), self.revision + 2)
        filters = [self.enum("NOPUT", "NODELETE") for _ in range(self.randint(1, 2))]
        return (self.keys() | self.some(60, start_revision=max(start, 0) if self.for_old else start)
                | self.some(30, prev_kv=True, fragment=True, progress_notify=True, filters=filters))
