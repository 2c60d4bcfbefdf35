"""The console's undo in Chromium, with a real member."""

import unittest

from tests.console.page import Page, panel
from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import Server
from tests.options import METASTORE

# isort: split


class Undo(unittest.TestCase):
    def test_the_last_deletion_is_previewed_and_undone_except_for_leased_and_newer_keys(self):
        page = Page()
        self.addCleanup(page.close)
        server = self.enterContext(Server(METASTORE, ["--console", "--trace-size=0"]))
        http = HttpClient(self, server.endpoint)
        prefix = {"key": b64("app/"), "range_end": b64("app0")}

        def state():
            return {one["key"]: one["value"] for one in http.call("kv/range", **prefix).get("kvs", [])}

        http.put_all([b"app/z\xff\x00"], bytes(range(256)))
        for batch in "ba":
            http.put_all([f"app/{batch}{number:02}" for number in range(100)], batch)
        before = state()
        http.call("kv/put", key=b64("app/lock"), value=b64("v"), lease=http.call("lease/grant", TTL=3600)["ID"])
        deleted = int(http.call("kv/deleterange", **prefix)["header"]["revision"])
        # A lease that ends later is not the accident.
        http.call("kv/put", key=b64("app/worker"), value=b64("v"), lease=http.call("lease/grant", TTL=3600, ID=7)["ID"])
        http.call("lease/revoke", ID=7)

        page.visit(server.endpoint)
        page.go("keys", prefix="app/")
        page.click("Undo…")
        page.lists(f"{panel('To bring back')} tr:nth-child(-n+2) td:first-child", [r"app/z\xff\x00", "app/b00"])
        page.column("Skipped because of a lease", 1, ["app/lock"])
        self.assertEqual(state(), {})
        http.put_all(["app/a50"], "newer")
        page.click("Bring back 201 keys")
        page.sees("Brought back 200 of 201 keys.")
        page.column("Not written", 1, ["app/a50"])
        self.assertEqual(state(), before | {b64("app/a50"): b64("newer")})
        self.assertEqual(len({one["mod_revision"] for one in http.call("kv/range", **prefix)["kvs"]}), 201)

        revision = http.call("kv/deleterange", key=b64("app/b07"))["header"]["revision"]
        page.click("Preview")
        page.column("Skipped because of a later deletion", 1, ["app/b07"])
        page.sees("There is nothing to bring back.")
        page.go("undo", prefix="app/", revision=deleted - 1)
        page.column("To bring back", 1, ["app/b07"])
        self.assertIn(f"until={revision}", page.evaluate("location.hash"))
        http.call("kv/compaction", revision=revision)
        page.click("Preview")
        page.sees("That revision is compacted.")

        revision = http.put_all(["/registry/pods/team/a"], "v")
        http.call("kv/deleterange", key=b64("/registry/pods/team/a"))
        page.go("undo", prefix="", revision=revision)
        page.sees("Stop its controller managers first.")
        self.assertEqual(page.errors(), [])
