"""Draws the settings of one member from the forms that people write: as flags, as variables, or in a file."""

import dataclasses
import json
import random

ADDRESS, SECOND_ADDRESS, ADDRESS_6 = "192.0.2.1", "192.0.2.9", "2001:db8::1"
HOSTS_FILE = f"""127.0.0.1 localhost
{ADDRESS} db1.example.test db1
{SECOND_ADDRESS} db2.example.test db2
{ADDRESS_6} db6.example.test
"""
# The spellings of one host.
SPELLINGS = [[ADDRESS, "db1", "DB1", "db1.example.test", "db1.example.test.", f"[::ffff:{ADDRESS}]"],
             [f"[{ADDRESS_6}]", "[2001:DB8:0::1]", "db6.example.test"],
             [SECOND_ADDRESS, "db2"], ["localhost"], ["127.0.0.1"], ["0.0.0.0"], ["[fe80::1%25eth0]"]]
LISTENING_HOSTS = 6 * ["0.0.0.0"] + 2 * ["127.0.0.1", "localhost", ADDRESS, "[::]"] + [
    "[::1]", "[::ffff:127.0.0.1]", "[2001:DB8:0::1]"]
# Arguments of `ip route add`.
ROUTES = [[], *3 * [["default via 192.0.2.2"]], [f"default via 192.0.2.2 src {SECOND_ADDRESS}"],
          ["default via 192.0.2.2", f"default via 192.0.2.3 src {SECOND_ADDRESS} metric 100"],
          ["default via 2001:db8::2"], ["default via 192.0.2.2", "default via 2001:db8::2"],
          ["default via 192.0.2.2 table 7"]]
SECTIONS = {"": "client-transport-security", "peer-": "peer-transport-security"}
TLS_KEYS = ["cert-file", "key-file", "trusted-ca-file", "client-cert-auth", "auto-tls"]
QUICK = {"heartbeat-interval": 10, "election-timeout": 50, "unsafe-no-fsync": True}


@dataclasses.dataclass
class Case:
    routes: list[str]
    flags: list[str] = dataclasses.field(default_factory=list)
    variables: dict[str, str] = dataclasses.field(default_factory=dict)
    file: str = ""  # The text of etcd.conf, in the working directory.


class Drawing:
    def __init__(self, seed):
        self.random = random.Random(seed)

    def chance(self, percent):
        return self.random.randrange(100) < percent

    def usually(self, usual, percent, *others):
        return self.random.choice(others) if self.chance(percent) else usual

    def url(self, scheme, host, port):
        scheme = self.usually(scheme, 4, scheme.upper())
        return self.usually(f"{scheme}://{host}:{port}", 3, f"{scheme}://{host}:{port}/", f"{scheme}://{host}",
                            f"{host}:{port}", f"{scheme}://:{port}", f"{scheme}://me@{host}:{port}",
                            f"{scheme}://{host}:{port}#remark", f"{scheme}://{host}:0{port}", f"{scheme}://{host}:")

    def joined(self, parts):
        return self.usually(",", 15, ", ").join(parts) + self.usually("", 2, ",", " ")

    def listening(self, scheme, port):
        def one(port):
            if self.chance(5):
                return self.random.choice([f"unix://localhost:{port}", f"unix://{port}.sock", f"unix:{port}.sock"])
            host = self.usually(self.random.choice(LISTENING_HOSTS), 2, "db1", "[fe80::1%25eth0]", "192.0.2.77")
            return self.url(self.usually(scheme, 5, "http"), host, self.usually(port, 10, 0, 0, port + 10_000, 2379))
        return self.joined([one(port)] + self.usually([], 25, [one(port + 20)], [one(port + 20)], [one(port)]))

    def advertised(self, scheme, port):
        """Two lists that mean the same places, mostly."""
        places = [(self.random.choice(SPELLINGS), port + 20 * i) for i in range(self.usually(1, 20, 2))]
        some = [self.url(scheme, self.random.choice(hosts), port) for hosts, port in places]
        others = [self.url(scheme, self.random.choice(self.usually(hosts, 10, *SPELLINGS)), port)
                  for hosts, port in places]
        return some, self.usually(some, 50, others, others[::-1])

    def tls(self, prefix, scheme):
        """Without TLS, the files may be left from a template."""
        pair = {"cert-file": "../member.pem", "key-file": "../member.key"}
        sound = [pair, {"auto-tls": True}, {**pair, "trusted-ca-file": "../ca.pem", "client-cert-auth": True}]
        odd = [{"cert-file": "absent.pem", "key-file": "absent.key"}, {"cert-file": "../member.pem"},
               {"trusted-ca-file": "../ca.pem"}, {"client-cert-auth": True}, {"cert-file": "", "key-file": ""},
               {"auto-tls": True, "client-cert-auth": True}, {"trusted-ca-file": "absent.pem"}]
        drawn = self.usually(self.random.choice(sound) if scheme == "https" else {}, 12, *sound, *odd)
        return {prefix + key: value for key, value in drawn.items()}

    def settings(self):
        client, peer = (self.usually("http", 15, "https") for _ in range(2))
        name = self.usually("default", 75, "db1", "db1", "node.1")
        own, listed = self.advertised(peer, 2380)
        default = "http://localhost:2380"
        own, listed = self.usually((own, listed), 40, ([default], [default]))
        cluster = self.joined([f"{self.usually(name, 2, 'other')}={url}" for url in listed])
        chances = {
            "name": (100 if name != "default" else 30, name),
            "data-dir": (50, "data"),
            "listen-client-urls": (75, self.listening(client, 2379)),
            "advertise-client-urls": (88, self.usually(self.joined(self.advertised(client, 2379)[0]), 40,
                                                       "http://localhost:2379")),
            "listen-peer-urls": (70, self.listening(peer, 2380)),
            "initial-advertise-peer-urls": (95 if own != [default] else 40, self.joined(own)),
            "initial-cluster": (70, self.usually(cluster, 15, f"default={default}")),
            "initial-cluster-token": (30, "blue"),
            "initial-cluster-state": (30, self.usually("new", 3, "existing", "New")),
            "listen-metrics-urls": (15, self.listening("http", 2381)),
            "listen-client-http-urls": (8, self.listening(client, 2382)),
        }
        drawn = {key: self.usually(value, 3, "") for key, (percent, value) in chances.items() if self.chance(percent)}
        return {**drawn, **self.tls("", client), **self.tls("peer-", peer), **QUICK}

    def file(self, settings):
        tree = dict(settings)
        for prefix, section in SECTIONS.items():
            if found := {key: tree.pop(prefix + key) for key in TLS_KEYS if prefix + key in tree}:
                tree[section] = found
        if self.chance(15):
            return json.dumps(tree)

        def line(key, value, indent=""):
            if isinstance(value, dict):
                return f"{key}:\n" + "".join(line(*item, "  ") for item in value.items())
            is_plain = isinstance(value, str) and not value.endswith(":") and self.chance(60)
            return f"{indent}{key}: {value if is_plain else json.dumps(value)}\n"
        return "".join(line(*item) for item in tree.items())

    def case(self):
        case, settings = Case(self.random.choice(ROUTES)), self.settings()
        variables_percent = self.random.choice([None, 0, 30, 100])
        if variables_percent is None:
            case.file = self.file(settings)
            settings, variables_percent = {"config-file": "etcd.conf"}, 20
        for key, value in settings.items():
            text = value if isinstance(value, str) else json.dumps(value)
            if self.chance(variables_percent):
                case.variables["ETCD_" + key.upper().replace("-", "_")] = text
            else:
                flag = self.usually("--", 5, "-") + key
                case.flags += [flag, text] if isinstance(value, str) and self.chance(40) else [f"{flag}={text}"]
        return case
