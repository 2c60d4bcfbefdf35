"""What a page of another site reaches in Chromium. Every name under .example means this test's loopback address."""

import http.server
import pathlib
import threading
import unittest

from tests.console.page import home_with_certificate
from tests.integration.authority import Authority
from tests.integration.http_client import HttpClient
from tests.integration.servers import HOST, Server, free_ports
from tests.leftovers import temporary_directory
from tests.options import METASTORE
from tests.sim.browser import PATIENCE_SECONDS, Browser
from tests.waiting import wait_until

IMAGE = "GIF89a\1\0\1\0\0\0\0,\0\0\0\0\1\0\1\0\0\2\2D\1\0;"
# Each way resolves to whether it has reached a key of `member`. A blind write is judged by the store.
WAYS = """
const credentials = CREDENTIALS;
const post = (route, key, more) => fetch(`${member}/v3/kv/${route}`, {
  method: 'POST', body: JSON.stringify({key: btoa(key)}), credentials, ...more});
const reads = (call, text) => call.then(one => one.text()).then(seen => seen.includes(text), () => false);
const ways = {
  get: () => reads(fetch(`${member}/keys/secret`, {credentials}), 'hunter'),
  post: () => reads(post('range', 'secret'), 'kvs'),
  socket: () => new Promise(done => Object.assign(new WebSocket(`${member.replace('http', 'ws')}/v3/watch`),
    {onopen: () => done(true), onerror: () => done(false)})),
  image: () => Object.assign(new Image(), {src: `${member}/keys/image`}).decode().then(() => true, () => false),
  accounting: () => reads(fetch(`${member}/accounting/keys`, {credentials}), 'secret'),
  write: () => post('put', 'written', {mode: 'no-cors', credentials: 'include'}).then(() => false, () => false),
  grpc: () => fetch(`${member}/etcdserverpb.KV/Put`, {method: 'POST', credentials,
    body: '\\0\\0\\0\\0\\t\\n\\x07written',
    headers: {'content-type': 'application/grpc'}}).then(() => false, () => false),
};
const reached = [];
for (const [name, way] of Object.entries(ways)) if (await way()) reached.push(name);
return reached;
"""
KEYS = {"get", "post", "socket", "image", "write"}


class Site(http.server.BaseHTTPRequestHandler):
    """/hidden is a page that sends no Referer."""

    def do_GET(self):
        policy = b"Referrer-Policy: no-referrer\r\n" if self.path == "/hidden" else b""
        self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n" + policy + b"\r\n<body>another site")


class OtherSites(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        home = pathlib.Path(cls.enterClassContext(temporary_directory(prefix="metastore-sites-")))
        cls.ca = Authority(home)
        cls.ca.issue("server", hosts=("DNS:member.example",))
        cls.ca.issue("ann")
        cls.page = Browser(f"--host-resolver-rules=MAP *.example {HOST}", "--no-proxy-server",
                           home_with_certificate(home, cls.ca, "ann"), home=str(home))
        cls.addClassCleanup(cls.page.close)
        site = cls.enterClassContext(http.server.ThreadingHTTPServer((HOST, 0), Site))
        threading.Thread(target=site.serve_forever).start()
        cls.addClassCleanup(site.shutdown)
        cls.site = f"http://news.example:{site.server_port}"

    def start(self, *flags):
        *ports, port = free_ports(3)
        server = self.enterContext(Server(METASTORE, [
            f"--listen-client-urls=http://{HOST}:{ports[0]},https://{HOST}:{port}", *self.ca.flags("server"),
            f"--advertise-client-urls=http://advertised.example:{ports[0]}", "--client-cert-auth",
            f"--trusted-ca-file={self.ca.path('ca.pem')}", "--console", "--trace-size=0", *flags], ports=ports))
        self.http = HttpClient(self, server.endpoint)
        self.http.put_all(["secret"], "hunter")
        self.http.put_all(["image"], IMAGE)
        self.port = server.client_port
        # Chromium sends Sec-Fetch-Site only to a loopback address, or over TLS.
        self.loopback, self.named = f"http://{server.endpoint}", f"http://advertised.example:{self.port}"
        self.encrypted = f"https://member.example:{port}"

    def reached(self, page, member):
        self.page.open("about:blank")
        self.page.open(page)
        credentials = "'include'" if member == self.encrypted else "'same-origin'"
        ways = self.page.evaluate(f"(async member => {{{WAYS.replace('CREDENTIALS', credentials)}}})('{member}')")
        return set(ways) | ({"write"} if self.http.request("DELETE", "/keys/written")[0] == 200 else set())

    def test_by_default_another_site_reaches_nothing(self):
        self.start()
        for member in self.loopback, self.named, self.encrypted:
            for path in "/", "/hidden":
                self.assertEqual(self.reached(self.site + path, member), set(), (member, path))

    def test_a_named_site_reaches_everything_also_with_the_certificate(self):
        self.start(f"--cors={self.site}")
        for member in self.loopback, self.named:
            self.assertEqual(self.reached(self.site, member), KEYS | {"accounting"}, member)
        # No response allows a script to read what it has fetched with a certificate.
        self.assertEqual(self.reached(self.site, self.encrypted), KEYS - {"get", "post"})

    def test_a_star_opens_the_keys_but_not_the_accounting(self):
        self.start("--cors=*")
        self.assertEqual(self.reached(self.site, self.loopback), KEYS)

    def test_a_rebound_name_reaches_nothing_and_a_known_name_everything(self):
        self.start("--host-whitelist=*,listed.example")
        # /version stands for the page that the site has served before its name came to mean the member.
        for name, ways in [("news", set()), ("listed", KEYS | {"accounting"}), ("advertised", KEYS | {"accounting"})]:
            member = f"http://{name}.example:{self.port}"
            self.assertEqual(self.reached(f"{member}/version", member), ways, name)

    def follow(self, address):
        """Returns the text of the page to which another site sends the browser."""
        self.page.open(self.site)
        self.page.events.clear()
        self.page.call("Runtime.evaluate", expression=f"location = '{address}'")
        # A call collects the events.
        wait_until(lambda: self.page.call("Target.getTargetInfo") and
                   any(event.get("method") == "Page.loadEventFired" for event in self.page.events), PATIENCE_SECONDS)
        return self.page.evaluate("document.body.innerText")

    def test_another_site_can_link_to_the_console_but_to_no_key(self):
        self.start()
        for member in self.loopback, self.named, self.encrypted:
            self.assertIn("add it to --cors", self.follow(f"{member}/keys/secret"))
            self.follow(f"{member}/console/#keys")
            wait_until(lambda: "secret" in self.page.evaluate("document.body.innerText"), PATIENCE_SECONDS)

    def test_a_typed_address_reaches_keys_on_loopback_and_over_tls(self):
        self.start()
        for member in self.loopback, self.encrypted:
            self.page.open("about:blank")
            self.page.open(f"{member}/keys/none")
            self.assertIn("key not found", self.page.evaluate("document.body.innerText"))

    def test_a_frame_does_not_tell_another_site_whether_a_key_exists(self):
        self.start()
        self.page.open(f"{self.site}/hidden")
        for tag, event in ("iframe", "load"), ("object", "error"):
            for key in "secret", "none":
                self.page.evaluate(f"var heard = '', src = '{self.named}/keys/{key}', note = one => heard = one.type; "
                                   f"document.body.append(Object.assign(document.createElement('{tag}'), "
                                   "{src, data: src, onload: note, onerror: note}))")
                self.assertEqual(wait_until(lambda: self.page.evaluate("heard"), PATIENCE_SECONDS), event, (tag, key))

    def test_another_site_cannot_frame_the_console(self):
        self.start()
        self.page.open(self.site)
        self.page.evaluate("new Promise(onload => document.body.append(Object.assign(document.createElement('iframe'), "
                           f"{{src: '{self.loopback}/console/', onload}}))).then(() => 0)")
        self.assertIn("frame-ancestors", str(self.page.complaints()))
