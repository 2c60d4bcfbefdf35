"""The address holds the view, and an action applies to the prefix that the user gave."""

from tests.console.case import LINES, Case
from tests.console.page import panel

# isort: split


class Place(Case):
    def test_watch_and_undo_keep_the_prefix_above_a_lone_folder(self):
        self.start()
        self.http.put_all(["/svc/web/a", "/svc/web/b"])
        page = self.page
        self.visit("keys", prefix="/svc/")
        page.sees("All of them are below /svc/web/.")
        self.put("/svc/db/a")
        self.delete("/svc/db/a")
        page.click("Undo…")
        page.column("To bring back", 1, ["/svc/db/a"])
        page.back()
        page.sees("db/", panel("Prefixes"))
        self.http.call("kv/compaction", revision=self.put("/svc/web/a"), physical=True)
        page.click("Reload")
        page.sees("All of them are below /svc/web/.")
        page.click("Watch")
        page.sees("live", panel("Changes"))
        self.put("/svc/db/b")
        page.column("Changes", 4, ["/svc/db/b"])

    def test_an_action_takes_the_prefix_that_is_typed_beside_it(self):
        self.start()
        page = self.page
        self.visit()
        for action, address in [("Undo…", "#undo?prefix=/a/"), ("Watch", "#watch?prefix=/a/&"),
                                ("Deleted keys", "#keys?prefix=/a/&deleted=")]:
            page.go("keys", prefix="/b/")
            page.fill(".search input", "/a/")
            page.click(action)
            page.until("location.hash", lambda seen, address=address: seen.startswith(address))

    def test_a_mistake_in_the_address_is_named(self):
        self.start()
        self.visit()
        for view, parameters, message in [("nope", {}, "names no view"), ("undo", {"prefx": "/t/"}, '"prefx"'),
                                          ("key", {"key": "k", "revision": "abc"}, "revision must be a whole number"),
                                          ("key", {"key": "k", "revision": "2,000"}, "at revision 2,000")]:
            self.page.go(view, **parameters)
            self.page.sees(message, "main")

    def test_a_reload_keeps_the_revision_the_comparison_and_the_format(self):
        self.start()
        for value in "one", "two", "three":
            self.put("k", value)
        page = self.page
        self.visit("key", key="k")
        page.click("3", panel("History"))
        page.reload()
        page.lists(LINES, ["two"])
        page.lists("dl .tag", ["older"])
        page.click("changes", f"{panel('History')} tr:first-child")
        # The address names both revisions, so a later write does not change what it shows.
        self.put("k", "four")
        page.reload()
        page.lists(".listing > :is(del, ins)", ["two", "three"])
        page.click("Hex")
        page.reload()
        page.sees("74 77 6f", "del")

    def test_a_revision_that_is_gone_is_named(self):
        self.start()
        for value in "one", "two":
            revision = self.put("k", value)
        self.http.call("kv/compaction", revision=revision)
        self.visit("key", key="k", revision=2)
        self.page.sees("The store has no value of this key at revision 2.")

    def test_back_returns_to_the_same_place_in_the_tree(self):
        self.start()
        self.http.put_all(["other", *(f"many/{key:03}" for key in range(120))], "v")
        page = self.page
        self.visit("keys", order="key")
        page.click("Expand")
        page.click("More")
        page.focus("119")
        top = page.until("scrollY")
        page.press("Enter")
        page.lists(LINES, ["v"])
        for come_back in page.back, page.reload:
            come_back()
            page.until("[document.querySelectorAll('tbody tr').length, scrollY]", lambda seen: seen == [122, top])

    def test_back_returns_to_the_events_of_a_watch(self):
        self.start()
        page = self.page
        self.visit("watch", prefix="w/")
        page.sees("live", panel("Changes"))
        self.put("w/a", "v")
        page.click("w/a")
        page.lists(LINES, ["v"])
        self.put("w/b")
        page.back()
        page.column("Changes", 4, ["w/b", "w/a"])
