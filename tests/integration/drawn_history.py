"""One random history on MetaStore and on etcd, compared field by field. Nothing depends on time: the history waits for
everything that it compares. Each difference that it allows quotes docs/reference/etcd_compatibility.md."""

import base64
import collections
import concurrent.futures
import contextlib
import pathlib

from tests.integration.drawn_requests import ALL, KEYS, Draws, text
from tests.integration.transports import Json

PAGE = " ".join((pathlib.Path(__file__).parents[2] / "docs/reference/etcd_compatibility.md").read_text().split())
IDS = ("cluster_id", "member_id", "raft_term")
COMPACTED = "etcdserver: mvcc: required revision has been compacted"
ALARM_REFUSALS = ("etcdserver: corrupt cluster", "etcdserver: mvcc: database space exceeded")
TXN_REFUSALS = ("etcdserver: key not found", "etcdserver: requested lease not found", COMPACTED,
                "etcdserver: mvcc: required revision is a future revision")


def listed(words):
    assert words in PAGE, f"the compatibility page does not say: {words}"
    return True


def without_ids(message):
    """The servers have different ids and terms. Here counts only that a header has them, and their type."""
    if isinstance(message, list):
        return [without_ids(item) for item in message]
    if isinstance(message, dict):
        return {name: type(value) if name in IDS else without_ids(value) for name, value in message.items()}
    return message


def ranges_in(request, response):
    """The ranges of a transaction that has run, each with its response."""
    branch = request.get("success" if response.get("succeeded") else "failure", [])
    for operation, result in zip(branch, response.get("responses", []), strict=False):
        if "request_range" in operation:
            yield operation["request_range"], result["response_range"]
        elif "request_txn" in operation:
            yield from ranges_in(operation["request_txn"], result["response_txn"])


def with_sort_orders(message):
    """The request that makes etcd give our response to `message`."""
    if isinstance(message, list):
        return [with_sort_orders(item) for item in message]
    if not isinstance(message, dict):
        return message
    is_cut = message.get("limit", 0) > 0 and message.get("sort_target", 0) not in ("KEY", 0)
    if is_cut and message.get("sort_order", 0) in ("NONE", 0) and listed("sorts all keys before the limit is applied"):
        return message | {"sort_order": "ASCEND"}
    return {name: with_sort_orders(value) for name, value in message.items()}


def answers(side, method, request):
    """All responses of a stream with one request."""
    stream = side.open(method, request)
    stream.end_requests()
    responses = []
    for response in iter(stream.read, None):
        responses.append(response)
        if "code" in response:
            break
    stream.close()
    return responses


def joined(parts):
    """The responses of RangeStream as one of Range. Only the last has more than keys."""
    if "code" in parts[-1]:
        return parts[-1]
    listed("The parts of RangeStream have other sizes")
    assert all(list(part["range_response"]) == ["kvs"] for part in parts[:-1]), parts
    kvs = [kv for part in parts for kv in part["range_response"].get("kvs", [])]
    return parts[-1]["range_response"] | ({"kvs": kvs} if kvs else {})


class WatchStream:
    """What each watcher of a stream has received. The watchers in `live` keep their whole responses. The others keep
    only their events, because time decides how a server groups those."""

    def __init__(self, stream):
        self.stream = stream
        self.received = collections.defaultdict(list)
        self.live = set()
        self.order = []  # The headers of the live watchers' events.
        self.covered = {}  # By watcher: the last header of events.

    def read_until(self, condition):
        """Returns the id of the first response that meets `condition`."""
        while True:
            response = self.stream.read()
            assert response is not None and "code" not in response, f"{response} after {dict(self.received)}"
            watch_id = int(response.get("watch_id", 0))
            if "events" in response:
                assert set(response) <= {"header", "watch_id", "events"}, response
                assert int(response["header"]["revision"]) >= int(response["events"][-1]["kv"]["mod_revision"])
                assert int(response["events"][0]["kv"]["mod_revision"]) > self.covered.get(watch_id, 0), response
                self.covered[watch_id] = int(response["header"]["revision"])
                if watch_id in self.live:
                    self.order.append(self.covered[watch_id])
            self.received[watch_id] += [response] if watch_id in self.live else response.get("events", [response])
            if condition(response):
                return watch_id

    def wait(self, watch_id, revision=None):
        """Until the watcher is canceled, or has the events of `revision`."""
        def is_there(_=None):
            last = self.received[watch_id][-1]
            event = last.get("events", [last])[-1]
            return "canceled" in last or event.get("kv", {}).get("mod_revision") == str(revision)
        if not is_there():
            self.read_until(is_there)


class Watcher:
    def __init__(self, streams, watch_id, request, compacted):
        self.streams, self.id, self.request = streams, watch_id, request
        self.is_compacted = 0 < request.get("start_revision", 0) < compacted
        key, end = (base64.b64decode(request.get(field, "")) for field in ("key", "range_end"))
        has_keys = any(key <= one and (one < end or end == b"\0") if end else one == key for one in KEYS)
        self.sees_puts = has_keys and not {"NOPUT", 0} & set(request.get("filters", []))
        self.sees_deletes = has_keys and not {"NODELETE", 1} & set(request.get("filters", []))


class History:
    def __init__(self, ours, theirs, seed, is_old):
        self.sides = self.ours, self.theirs = ours, theirs
        self.is_json = isinstance(ours, Json)
        self.draw = Draws(seed)
        self.draw.for_old = self.is_old = is_old
        self.counts = collections.Counter()
        self.streams = []  # Pairs: ours and theirs.
        self.watchers = []
        self.compactions = set()
        self.identities = {}  # By side: its cluster and its member.
        self.only_puts = set()  # Revisions that are known to have no delete.

    def run(self, operations):
        while self.counts["operations"] < operations:
            for _ in range(70):
                self.draw.choices([self.request, self.compact, self.hash, self.under_alarms], [90, 4, 5, 1])[0]()
            with self.watching():
                self.watch()
        with self.watching():
            self.watch_bursts_and_expiry()

    @contextlib.contextmanager
    def watching(self):
        try:
            yield
        finally:
            for pair in self.streams:
                for one in pair:
                    one.stream.close()
            self.streams, self.watchers = [], []

    def expect(self, what, ours, theirs):
        assert without_ids(ours) == without_ids(theirs), (
            f"operation {self.counts['operations']} at revision {self.draw.revision}, compacted {self.draw.compacted}: "
            f"{str(what)[:3000]}\n  ours:   {ours}\n  theirs: {theirs}")

    def ask(self, method, request):
        ours, theirs = self.ours.call(method, request), self.theirs.call(method, with_sort_orders(request))
        self.counts.update(operations=1, errors="code" in theirs)
        self.draw.revision = max(self.draw.revision, int(theirs.get("header", {}).get("revision", 0)))
        self.allow_differences(method, request, ours, theirs)
        if self.is_old:
            self.allow_differences_of_old_etcd(method, request, ours, theirs)
        self.expect((method, request), ours, theirs)
        return theirs

    def allow_differences(self, method, request, ours, theirs):
        if self.is_json and "code" in ours and listed("`error` in addition to `code` and `message`"):
            assert ours.pop("error") == ours["message"]
        if method == "LeaseGrant" and int(request["TTL"]) > 9_000_000_000 and theirs["message"] in ALARM_REFUSALS:
            listed("A TTL that is too large is refused on arrival")
            assert ours["message"] == "etcdserver: too large lease TTL", ours
            theirs.update(ours)
        for asked, answered in [(request, ours)] if method == "Range" else ranges_in(request, ours):
            if not self.is_old and "keys_only" in asked and asked.get("sort_target") not in ("VALUE", 4):
                listed("`keys_only` responses include the lease")
                for kv in answered.get("kvs", []):
                    kv.pop("lease", None)
        for side, response in zip(self.sides, (ours, theirs), strict=True):
            if "member_id" in response.get("header", {}):
                identity = response["header"]["cluster_id"], response["header"]["member_id"]
                assert self.identities.setdefault(side, identity) == identity, response
            for field in {"alarms", "leases", "keys"} & set(response):
                listed("Alarms, leases and the keys of a lease are listed in a fixed order")
                response[field].sort(key=str)
            # The clocks differ.
            if "grantedTTL" in response and 0 <= int(response["grantedTTL"]) - int(response["TTL"]) < 900:
                response["TTL"] = "counts down"
            # The server has chosen the id. The lease is short, and may have expired already.
            if method == "LeaseGrant" and "ID" not in request and "ID" in response:
                listed("Lease ids that the member chooses are random")
                side.call("LeaseRevoke", {"ID": response["ID"]})
                response["ID"] = int(response["ID"]) > 0

    @staticmethod
    def allow_differences_of_old_etcd(method, request, ours, theirs):
        if method == "Txn" and ours.get("message") in TXN_REFUSALS and theirs.get("message") in TXN_REFUSALS:
            listed("checks all puts of a transaction before its ranges")
            theirs.update(ours)
        if method == "Alarm" and "header" not in theirs and listed("Alarm responses have no header"):
            ours.pop("header", None)
        if method == "HashKV" and listed("HashKV has no `hash_revision`"):
            ours.pop("hash_revision", None)

    def request(self, depth=2):
        draw = self.draw
        weights, requests = zip(
            (28, lambda: self.ask("Put", draw.put())),
            (22, lambda: self.ask("Range", draw.range())),
            (5, lambda: self.ask("DeleteRange", draw.delete())),
            (24, lambda: self.ask("Txn", draw.txn(depth))),
            (5, lambda: self.ask("LeaseGrant", draw.grant() if draw.chance(90) else {"TTL": draw.randint(-1, 3)})),
            (2, lambda: self.ask("LeaseRevoke", {"ID": draw.lease()})),
            (3, lambda: self.ask("LeaseTimeToLive", {"ID": draw.lease()} | draw.some(70, keys=True))),
            (1, lambda: self.ask("LeaseLeases", {})),
            (2, self.keep_alive),
            (0 if self.is_old or self.is_json else 8, self.range_stream), strict=True)
        draw.choices(requests, weights)[0]()

    def keep_alive(self):
        request = {"ID": self.draw.lease()}
        self.counts["operations"] += 1
        self.expect(("LeaseKeepAlive", request), *(answers(side, "LeaseKeepAlive", request) for side in self.sides))

    def range_stream(self):
        request = self.draw.range()
        self.counts["operations"] += 1
        ours, theirs = (joined(answers(side, "RangeStream", request)) for side in self.sides)
        is_cut = "more" in ours or len(ours.get("kvs", [])) > 10
        if is_cut and request.get("sort_target", 0) not in ("KEY", 0) and listed("loses and repeats keys"):
            theirs = self.theirs.call("Range", with_sort_orders(request))
        self.allow_differences("Range", request, ours, theirs)
        self.expect(("RangeStream", request), ours, theirs)

    def compact(self):
        request = self.draw.compaction()
        if "code" not in self.ask("Compact", request):
            self.draw.compacted = request["revision"]
            self.compactions.add(request["revision"])

    def hash(self):
        request = self.draw.some(50, revision=self.draw.some_revision())
        if 0 in self.compactions and not request.get("revision") and listed("After a compaction at revision 0"):
            request["revision"] = self.draw.revision
        if (request.get("revision") or self.draw.revision) in self.compactions:
            listed("a hash of exactly the compacted revision")
        elif list(self.theirs.call("Range", ALL | request | {"count_only": True})) == ["header"]:
            listed("For a revision without keys")
        else:
            self.ask("HashKV", request)

    def under_alarms(self):
        draw = self.draw
        kinds = ["NONE", "NOSPACE", "CORRUPT"]
        raised = [draw.choice(kinds[1:])] if self.is_old and listed("obeys the last alarm") else kinds
        for _ in range(draw.randint(1, 2)):
            self.ask("Alarm", {"action": "ACTIVATE", "memberID": draw.randint(1, 2), "alarm": draw.choice(raised)})
        for _ in range(draw.randrange(8)):
            self.request(depth=0 if self.is_old and listed("puts of nested transactions") else 2)
        self.ask("Alarm", draw.some(50, action="GET", memberID=1, alarm=draw.choice(kinds)))
        for member in 1, 2:
            for kind in kinds:
                self.ask("Alarm", {"action": "DEACTIVATE", "memberID": member, "alarm": kind})
        self.ask("Alarm", {})

    def watch(self):
        """Cancels and compactions come when all watchers are up to date. Else their effect would depend on time."""
        self.create_watcher()
        for _ in range(40):
            (self.create_watcher if self.draw.chance(20) else self.request)()
        self.compare_watchers()
        for watcher in list(self.watchers):
            if watcher.is_compacted or not (watcher.sees_puts or watcher.sees_deletes) or self.draw.chance(20):
                self.cancel(watcher)
        if self.watchers and not self.is_json:
            self.counts["operations"] += 2
            for one in self.streams[0]:
                one.stream.send({"cancel_request": {"watch_id": 99}})
                one.stream.send({"progress_request": {}})
                one.read_until(lambda response: response.get("watch_id") == "-1")
        self.compact()
        # A client that has half-closed still gets events.
        for one in self.streams[0]:
            one.stream.end_requests()
        for _ in range(8):
            self.request()
        self.compare_watchers()
        items = [item for _, one in self.streams for items in one.received.values() for item in items]
        self.counts["whole watch responses"] += sum("events" in item for item in items)
        self.counts["other events"] += sum("kv" in item for item in items)

    def watch_bursts_and_expiry(self):
        first = self.draw.revision + 1
        for request in ALL, ALL | {"prev_kv": True}:
            self.add_watcher(request, keeps_responses=not (self.is_json and listed("A JSON watch gets the events")))
        # All puts are equal, so their order does not matter. etcd queues 128 responses for a stream before it merges.
        put = {"key": text(KEYS[0]), "prev_kv": True}

        def write(side):
            with contextlib.closing(Json(side.endpoint)) if self.is_json else contextlib.nullcontext(side) as own:
                return own.call("Put", put)

        with concurrent.futures.ThreadPoolExecutor(10) as pool:
            self.expect("concurrent puts", *(
                sorted(pool.map(write, [side] * 50), key=lambda one: int(one["header"]["revision"]))
                for side in self.sides))
        leased = {"success": [{"request_put": {"key": text(key), "lease": 77}} for key in reversed(KEYS)]}
        for side in self.sides:
            # A lease that expires before it gets its keys leaves no revision.
            while side.call("Txn", leased).get("message") == "etcdserver: requested lease not found":
                side.call("LeaseGrant", {"ID": 77, "TTL": 1})
        self.draw.revision += 52
        self.await_watchers()
        self.ask("Range", ALL)
        # Nothing is written meanwhile, so a catch-up has a fixed shape too.
        self.add_watcher(ALL | {"start_revision": first}, keeps_responses=True)
        self.await_watchers()

    def create_watcher(self):
        draw = self.draw
        self.counts["operations"] += 1
        taken = [watcher.id for watcher in self.watchers if not watcher.is_compacted]
        request = draw.watch() | draw.some(25, watch_id=draw.choice([100 + self.counts["operations"], *taken[-1:]]))
        if self.is_old and request.get("start_revision") == draw.compacted and draw.compacted not in self.only_puts:
            listed("loses a delete at the compacted revision")
            del request["start_revision"]
        self.add_watcher(request, keeps_responses=not 0 < request.get("start_revision", 0) <= draw.revision)

    def add_watcher(self, request, keeps_responses):
        if self.is_json or not self.streams:
            self.streams.append([WatchStream(side.open("Watch", {"create_request": request})) for side in self.sides])
        else:
            for one in self.streams[0]:
                one.stream.send({"create_request": request})
        ids = [one.read_until(lambda response: "created" in response) for one in self.streams[-1]]
        ours, theirs = (one.received[ids[0]][-1] for one in self.streams[-1])
        before_start = str(max(request.get("start_revision", 0) - 1, 1))
        if not self.is_json and "start_revision" in request and ours["header"]["revision"] == before_start:
            listed("the header of `created` has the revision before its start")
            assert int(before_start) <= int(theirs["header"]["revision"]), theirs
            theirs["header"]["revision"] = before_start
        self.expect(request, ours, theirs)
        if ids[0] != -1:
            self.watchers.append(Watcher(self.streams[-1], ids[0], request, self.draw.compacted))
            for one in self.streams[-1] if keeps_responses else ():
                one.live.add(ids[0])

    def cancel(self, watcher):
        self.watchers.remove(watcher)
        self.counts["operations"] += 1
        for one in watcher.streams:
            if self.is_json:
                one.stream.close()
                continue
            one.stream.send({"cancel_request": {"watch_id": watcher.id}})
            one.wait(watcher.id)
        if watcher.is_compacted and not self.is_json and listed("a cancel request for it gets no response"):
            theirs = watcher.streams[1]
            theirs.received[theirs.read_until(lambda response: "canceled" in response)].pop()

    def compare_watchers(self):
        """Deletes and puts every key, so that the last event of each watcher is known."""
        fill = {"success": [{"request_put": {"key": text(key), "value": self.draw.value()}} for key in KEYS]}
        for method, request in ("Txn", fill), ("DeleteRange", ALL), ("Txn", fill):
            self.ask(method, request)
        self.only_puts.add(self.draw.revision)
        self.await_watchers()

    def await_watchers(self):
        for watcher in self.watchers:
            if watcher.is_compacted or watcher.sees_puts or watcher.sees_deletes:
                for one in watcher.streams:
                    one.wait(watcher.id, self.draw.revision - (not watcher.sees_puts))
            for ours, theirs in zip(*(one.received[watcher.id] for one in watcher.streams), strict=False):
                self.expect(watcher.request, ours, theirs)
        for ours, theirs in self.streams:
            self.expect("all responses of a stream", ours.received, theirs.received)
            self.expect("the order of a stream", ours.order, theirs.order)
