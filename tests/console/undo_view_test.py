"""The console's undo in Chromium, with a real member."""

import signal

from tests.console.case import Case
from tests.console.page import panel
from tests.integration.http_client import b64

# isort: split


class Undo(Case):
    def test_the_last_deletion_is_previewed_and_undone_except_for_leased_and_newer_keys(self):
        self.start()
        page, http = self.page, self.http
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

        self.visit("keys", prefix="app/")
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

    def put_and_delete(self, keys):
        for first in range(0, len(keys), 100):
            self.http.put_all(keys[first:first + 100], "v")
        return int(self.http.call("kv/deleterange", key=b64("app/"), range_end=b64("app0"))["header"]["revision"])

    def test_a_series_of_single_deletions_is_offered_and_not_chosen(self):
        self.start("--unsafe-no-fsync")
        keys = [f"app/{number:03}" for number in range(300)]
        for first in range(0, 300, 100):
            self.http.put_all(keys[first:first + 100], "v")
        for key in keys:
            self.delete(key)
        page = self.page
        self.visit("undo", prefix="app/")
        page.column("To bring back", 1, ["app/299"])
        page.lists(f"{panel('Other deletions')} tr:first-child td",
                   ["A series of deletions, in the revisions 5 to 304", "300"])
        page.click("Bring back 1 key")
        page.sees("Brought back 1 of 1 key.")
        page.click("A series of deletions, in the revisions 5 to 304")
        page.click("Bring back 299 keys")
        page.sees("Brought back 299 of 299 keys.")
        self.assertEqual(self.http.keys("app/"), keys)

    def test_keys_that_exist_again_and_a_compaction_are_named(self):
        self.start()
        self.put_and_delete(["app/a", "app/b", "app/c"])
        revision = self.http.put_all(["app/a", "app/c"], "newer")
        page = self.page
        self.visit("undo", prefix="app/")
        page.column("To bring back", 1, ["app/b"])
        page.column("Skipped because they exist again", 1, ["app/a", "app/c"])
        self.http.call("kv/compaction", revision=revision)
        page.go("undo", prefix="app/")
        page.sees("Deletions before revision 5 are compacted")

    def test_a_key_that_is_deleted_again_after_the_preview_stays_deleted(self):
        self.start()
        self.put_and_delete(["app/a", "app/b"])
        page = self.page
        self.visit("undo", prefix="app/")
        page.column("To bring back", 1, ["app/a", "app/b"])
        self.put("app/a", "newer")
        self.delete("app/a")
        page.click("Bring back 2 keys")
        page.lists(f"{panel('Not written')} td", ["app/a", "it has changed since the preview"])
        self.assertEqual(self.http.keys("app/"), ["app/b"])

    def test_an_unfinished_undo_is_left_only_after_a_question(self):
        self.start("--unsafe-no-fsync")
        keys = [f"app/{number:03}" for number in range(300)]
        self.put_and_delete(keys)
        page = self.page
        self.visit("undo", prefix="app/")
        page.focus("Bring back 300 keys")
        self.server.signal(signal.SIGSTOP)
        page.press("Enter")
        page.agrees = False
        page.click("Load", "nav")
        page.until("location.hash", lambda seen: seen.startswith("#undo") and page.questions())
        self.assertEqual(page.questions(),
                         ["The undo is not finished. Brought back 0 of 300 keys. Leave, and stop it there?"])
        self.server.signal(signal.SIGCONT)
        page.sees("Brought back 300 of 300 keys.")
        self.assertEqual(self.http.keys("app/"), keys)
