"""A browser with a client certificate is its user, without a password."""

import pathlib

from tests.console.case import FLAGS, LINES, Case
from tests.console.page import Page, home_with_certificate, panel
from tests.integration.authority import Authority
from tests.integration.http_client import HttpClient
from tests.integration.servers import HOST, Server, free_ports
from tests.leftovers import temporary_directory
from tests.options import METASTORE

# isort: split


class Certificate(Case):
    @classmethod
    def open_browser(cls):
        home = pathlib.Path(cls.enterClassContext(temporary_directory()))
        cls.ca = Authority(home)
        for name in "server", "ann":
            cls.ca.issue(name)
        return Page(home_with_certificate(home, cls.ca, "ann"), home=str(home))

    def test_it_reads_writes_and_watches_what_its_roles_permit(self):
        *ports, port = free_ports(3)
        self.use(self.enterContext(Server(METASTORE, [
            *FLAGS, *self.ca.flags("server"), "--client-cert-auth", f"--trusted-ca-file={self.ca.path('ca.pem')}",
            f"--listen-client-urls=http://{HOST}:{ports[0]},https://{HOST}:{port}"], ports=ports)))
        self.http.put_all(["app/a", "secret"], "first")
        self.http = HttpClient(self, self.server.endpoint, self.http.enable_auth("app/"))
        page = self.page
        page.open(f"https://{HOST}:{port}/console/#keys")
        page.column("Your keys", 1, ["app/"])
        page.sees("by certificate", "header")
        page.go("key", key="secret")
        page.sees("may not read")
        page.go("key", key="app/a")
        page.lists(LINES, ["first"])
        page.click("Edit")
        page.fill("textarea", "by ann")
        page.click("Save")
        page.sees("Saved.")
        self.assertEqual(self.value("app/a"), b"by ann")
        page.click("Watch")
        page.sees("live", panel("Changes"))
        self.delete("app/a")
        page.column("Changes", 3, ["delete"])
