"""What the console calls live or current is so."""

import json

from tests.console.case import LINES, PASSWORD, Case
from tests.console.page import panel
from tests.integration.http_client import HttpClient, b64
from tests.waiting import wait_until

# isort: split

CHANGES = panel("Changes")


class Watch(Case):
    def watch(self, **parameters):
        self.visit("watch", **parameters)
        self.page.sees("live", CHANGES)

    def test_it_goes_on_without_a_gap_after_a_restart(self):
        self.start()
        page = self.page
        self.watch(prefix="w/")
        self.http.put_all(["w/a", "other"], "1")
        page.column("Changes", 4, ["w/a"])
        self.server.kill()
        page.sees("connecting", CHANGES)
        self.server.start()
        self.put("w/a", "2")
        self.delete("w/a")
        page.column("Changes", 3, ["delete", "put", "create"])
        page.click("Stop")
        wait_until(lambda: json.loads(self.http.request("GET", "/accounting/cluster")[1])["watchers"] == 0)

    def test_it_goes_on_from_its_revision_after_a_new_login(self):
        self.start()
        self.http.enable_auth("app/")
        page = self.page
        self.visit()
        page.sign_in("ann", PASSWORD)
        page.go("watch", prefix="app/")
        page.sees("live", CHANGES)
        self.server.kill()
        self.server.start()
        root = HttpClient(self, self.server.endpoint, self.login("root"))
        # A token survives the restart if its login is replayed from the log.
        root.call("auth/user/changepw", name="ann", password=PASSWORD)
        for key in "abc":
            root.put_all([f"app/{key}"])
        page.sign_in("ann", PASSWORD)
        page.column("Changes", 4, ["app/c", "app/b", "app/a"])
        page.sees("live", CHANGES)

    def test_after_stop_it_goes_on_from_its_revision_or_marks_the_gap(self):
        self.start()
        page = self.page
        self.watch(prefix="w/")
        for keys, is_compacted, shown in [("a", False, ["w/a"]),
                                          ("bcd", True, ["w/d", "The revisions 3 to 4 are compacted.", "w/a"])]:
            page.click("Stop")
            page.sees("stopped", CHANGES)
            revision = max(self.put(f"w/{key}") for key in keys)
            if is_compacted:
                self.http.call("kv/compaction", revision=revision)
            page.click("Start again")
            page.column("Changes", 4, shown)

    def test_after_stop_the_same_prefix_starts_again(self):
        self.start()
        self.watch(prefix="w/")
        for _ in range(2):
            self.page.click("Stop")
            self.page.sees("stopped", CHANGES)
            self.page.click("Watch")
            self.page.sees("live", CHANGES)

    def test_it_says_when_the_store_has_gone_back(self):
        self.start()
        page = self.page
        self.back_up()
        self.watch(prefix="w/")
        for _ in range(5):
            self.put("w/lost")
        page.column("Changes", 4, ["w/lost"] * 5)
        self.restore()
        page.sees("The store has gone back", CHANGES)
        page.sees("live", CHANGES)
        self.put("w/new")
        page.lists(f"{CHANGES} tr:first-child td:nth-child(4)", ["w/new"])

    def test_it_says_so_also_if_the_store_has_gone_back_while_another_view_was_open(self):
        self.start()
        page = self.page
        self.back_up()
        self.watch(prefix="w/")
        self.put("w/lost")
        page.column("Changes", 4, ["w/lost"])
        page.go("leases")
        self.restore()
        for _ in range(3):
            self.put("w/new")
        page.back()
        page.sees("The store has gone back", CHANGES)

    def test_a_user_who_may_read_one_key_can_watch_it(self):
        self.start()
        self.put("shared", "old")
        self.http.enable_auth("app/")
        root = HttpClient(self, self.server.endpoint, self.login("root"))
        root.call("auth/role/grant", name="ann", perm={"permType": "READ", "key": b64("shared")})
        page = self.page
        self.visit()
        page.sign_in("ann", PASSWORD)
        page.go("key", key="shared")
        page.lists(LINES, ["old"])
        page.click("Watch")
        page.sees("live", CHANGES)
        root.put_all(["shared", "shared2"])
        page.column("Changes", 4, ["shared"])


class Outdated(Case):
    def test_a_changed_key_stops_looking_current(self):
        self.start()
        self.put("k", "first")
        page = self.page
        self.visit("key", key="k")
        page.lists("dl .tag", ["current"])
        self.put("k", "second")
        page.lists("dl .tag", ["changed since"])
        page.lists(LINES, ["first"])
        page.click("Show it")
        page.lists(LINES, ["second"])
        page.lists("dl .tag", ["current"])

    def test_a_key_that_is_not_checked_does_not_look_current(self):
        self.start()
        self.put("k", "first")
        page = self.page
        self.visit("key", key="k")
        for is_shown in False, True:
            page.lists("dl .tag", ["current"])
            page.click("Pause", "header")
            self.assertEqual("current" in page.evaluate("document.querySelector('dl').innerText"), is_shown)
        self.server.kill()
        page.lists("dl .tag", ["cannot be checked"])

    def test_an_ended_lease_lists_no_keys(self):
        self.start()
        self.http.call("lease/grant", ID=7, TTL=600)
        self.put("owned", lease=7)
        self.visit("leases", id="7")
        self.page.column("Keys", 1, ["owned"])
        self.http.call("lease/revoke", ID=7)
        self.page.sees("This lease has ended")
        self.assertNotIn("owned", self.page.evaluate("document.body.innerText"))
