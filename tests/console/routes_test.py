"""Who gets the console's files and the accounting, and with which headers."""

import http.client
import ssl
import unittest

from tests import ROOT
from tests.integration.authority import Authority
from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import HOST, Server, free_ports
from tests.leftovers import temporary_directory
from tests.options import METASTORE

ACCOUNTING = "/accounting/cluster"


class Routes(unittest.TestCase):
    def start(self, *flags, **settings):
        self.server = self.enterContext(Server(METASTORE, ["--engine=memory", "--bcrypt-cost=4", *flags], **settings))
        self.http = HttpClient(self, self.server.endpoint)

    def status(self, path, method="GET", **headers):
        return self.http.request(method, path, None, headers)[0]

    def test_the_console_is_off_unless_it_is_asked_for_and_can_work(self):
        for flags, environment, status in [([], {}, 404), ([], {"ETCD_CONSOLE": "true"}, 404),
                                           ([], {"METASTORE_CONSOLE": "true"}, 200),
                                           (["--console", "--enable-grpc-gateway=false"], {}, 404)]:
            self.start(*flags, environment=environment)
            self.assertEqual(self.status("/console/"), status, (flags, environment))
        self.assertIn("--console is ignored", self.server.log())

    def test_every_file_of_the_page_is_served_as_it_is_and_nothing_else(self):
        self.start("--console")
        types = {".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}
        for file in (ROOT / "src/api/console/page").iterdir():
            status, body, headers = self.http.request("GET", f"/console/{file.name}?any")
            self.assertEqual((status, headers.get_content_type()), (200, types[file.suffix]), file)
            self.assertEqual(body, file.read_bytes(), file)
        for path in "/console/none.js", "/console/../console.cc", "/consoles":
            self.assertEqual(self.status(path), 404, path)
        self.assertEqual(self.status("/console//main.js"), 308)
        self.assertEqual([self.status("/console/", method) for method in ("HEAD", "POST")], [200, 405])
        status, _, headers = self.http.request("GET", "/console")
        self.assertEqual((status, headers["Location"]), (308, "console/"))

    def test_the_page_can_load_nothing_foreign_and_cannot_be_framed(self):
        self.start("--console")
        headers = self.http.request("GET", "/console/")[2]
        policy = dict(rule.split(" ", 1) for rule in headers["Content-Security-Policy"].split("; "))
        self.assertEqual(policy.pop("require-trusted-types-for"), "'script'")
        self.assertEqual(set(policy.values()), {"'none'", "'self'"})
        for rule in "default-src", "frame-ancestors", "base-uri", "form-action", "trusted-types":
            self.assertEqual(policy[rule], "'none'")
        for path in "/console/", ACCOUNTING:
            headers = self.http.request("GET", path)[2]
            for name, value in [("X-Content-Type-Options", "nosniff"), ("Cache-Control", "no-store"),
                                ("Cross-Origin-Resource-Policy", "same-origin")]:
                self.assertEqual(headers.get_all(name), [value], path)

    def test_a_star_in_cors_opens_neither_console_nor_accounting_but_a_name_does(self):
        self.start("--console", "--cors=*,http://named.example")
        self.assertEqual(self.status("/v3/maintenance/status", "POST", Origin="http://other.example"), 200)
        for path in "/console/", ACCOUNTING:
            for origin in "http://other.example", "null", "*", f"http://{HOST}:1":
                self.assertEqual(self.status(path, Origin=origin), 403, origin)
                for method in "GET", "OPTIONS":
                    self.assertNotIn("Access-Control-Allow-Origin",
                                     self.http.request(method, path, None, {"Origin": origin})[2])
            status, _, headers = self.http.request("GET", path, None, {"Origin": "http://named.example"})
            self.assertEqual((status, headers["Access-Control-Allow-Origin"]), (200, "http://named.example"))

    def test_without_tls_a_browser_must_use_an_address_or_a_known_name(self):
        self.start("--console", "--cors=http://named.example", "--host-whitelist=*,listed.example",
                   "--advertise-client-urls=http://advertised.example:2379")
        for host, status in [("localhost:1", 200), ("127.0.0.9", 200), ("[::1]:1", 200), ("10.0.0.1:1", 200),
                             ("listed.example:1", 200), ("advertised.example:1", 200), ("rebound.example", 421),
                             ("*", 421), ("127.0.0.1.rebound.example", 421), ("localhost.rebound.example", 421)]:
            page = {"Host": host, "User-Agent": "Mozilla/5.0"}
            self.assertEqual(self.status("/console/", **page), status, host)
            self.assertEqual(self.status("/v3/maintenance/status", "POST", **page, Origin=f"http://{host}"), status,
                             host)

    def test_the_accounting_refuses_a_name_that_a_page_may_have_rebound(self):
        self.start()
        for headers, status in [({"Host": "rebound.example"}, 421), ({"Host": "10.0.0.1:1"}, 200),
                                ({"Host": "[fd00::1]:1"}, 200),
                                ({"Host": "member.example", "Sec-Fetch-Site": "none"}, 200),
                                ({"Origin": f"http://{self.server.endpoint}"}, 200),
                                ({"Host": "rebound.example", "Origin": "http://rebound.example"}, 421)]:
            self.assertEqual(self.status(ACCOUNTING, **headers), status, headers)

    def test_a_certificate_acts_for_the_console_and_for_no_other_page(self):
        ca = Authority(self.enterContext(temporary_directory(prefix="metastore-console-")))
        for name in "server", "ann":
            ca.issue(name)
        *ports, port = free_ports(3)
        self.start("--console", "--cors=*", f"--listen-client-urls=http://{HOST}:{ports[0]},https://{HOST}:{port}",
                   "--client-cert-auth", f"--trusted-ca-file={ca.path('ca.pem')}", *ca.flags("server"), ports=ports)
        self.http.enable_auth("app/")
        context = ssl.create_default_context(cafile=ca.path("ca.pem"))
        context.load_cert_chain(ca.path("ann.pem"), ca.path("ann.key"))
        for origin, status in [("https://member.example", 200), ("http://member.example", 400),
                               ("https://other.example", 400)]:
            connection = http.client.HTTPSConnection(HOST, port, context=context, timeout=60)
            self.addCleanup(connection.close)
            connection.request("POST", "/v3/kv/put", f'{{"key": "{b64("app/a")}"}}',
                               {"Host": "member.example", "Origin": origin})
            self.assertEqual(connection.getresponse().status, status, origin)
