"""The console writes only after a deliberate act, and drops no edit without asking."""

from tests.console.case import LINES, PASSWORD, Case
from tests.console.page import panel
from tests.integration.http_client import b64
from tests.waiting import wait_until

# isort: split

CONFLICT = "Not saved: the key has changed meanwhile."


class Edit(Case):
    def edit(self, key, text):
        self.visit("key", key=key)
        self.page.click("Edit")
        self.page.fill("textarea", text)

    def test_only_a_separate_act_overwrites_the_change_of_another_client(self):
        self.start()
        self.http.call("lease/grant", ID=7, TTL=600)
        self.put("k", "first", lease=7)
        page = self.page
        self.edit("k", "mine \\x41 é")
        self.put("k", "theirs", lease=7)
        page.click("Reload")
        page.lists(LINES, ["theirs"])

        def save_is_refused(act):
            page.evaluate("document.querySelector('[role=alert]').replaceChildren()")
            act()
            page.sees(CONFLICT)
        save_is_refused(lambda: page.click_by_mouse("Save"))
        page.click_by_mouse("Save", count=2)
        page.focus("Save")
        for _ in range(2):
            save_is_refused(lambda: page.press("Enter"))
        self.assertEqual(self.value("k"), b"theirs")

        # The consent holds for one revision.
        page.click("Overwrite revision 3, which is shown below")
        self.put("k", "theirs again", lease=7)
        save_is_refused(lambda: page.click("Save"))
        page.click("Overwrite revision 4, which is shown below")
        page.click("Save")
        page.sees("Saved.")
        self.assertEqual((self.value("k").decode(), self.record("k")["lease"]), ("mine \\x41 é", "7"))

    def test_another_value_with_the_same_revision_after_a_restore_is_not_overwritten(self):
        self.start()
        self.back_up()
        revision = self.put("k", "lost")
        self.edit("k", "mine")
        self.restore()
        self.assertEqual(self.put("k", "theirs"), revision)
        self.page.click("Save")
        self.page.sees(CONFLICT)
        self.assertEqual(self.value("k"), b"theirs")

    def test_a_user_who_stays_for_an_edit_stays_signed_in(self):
        self.start()
        self.put("app/k", "first")
        self.http.enable_auth("app/")
        page = self.page
        self.visit()
        page.sign_in("ann", PASSWORD)
        page.go("key", key="app/k")
        page.click("Edit")
        page.fill("textarea", "typed")
        page.agrees = False
        page.click("Sign out", "header")
        self.assertEqual(page.questions(), ["Discard your edit?"])
        page.click("Save")
        page.sees("Saved.")

    def test_a_double_click_does_not_confirm_a_restore(self):
        self.start()
        for value in "old", "new":
            self.put("k", value)
        page = self.page
        self.visit("key", key="k", revision=2)
        page.click_by_mouse("Restore…")
        page.click_by_mouse("Restore revision 2", count=2)
        self.assertEqual(page.evaluate("document.querySelector('[role=alert]').textContent"), "")
        page.click_by_mouse("Restore revision 2")
        page.sees("Saved.")
        self.assertEqual(self.record("k")["version"], "3")

    def test_an_edit_is_left_only_after_a_question(self):
        self.start()
        self.put("k", "first")
        page = self.page
        self.edit("k", "typed")
        # The browser asks before an unload only after a real click or key.
        page.press("!")
        page.agrees = False
        ways = [page.back, lambda: page.click("Load", "nav"), lambda: page.evaluate("location.reload()")]
        for count, leave in enumerate(ways, 1):
            leave()
            page.until("location.hash",
                       lambda seen, count=count: (seen, len(page.questions())) == ("#key?key=k", count))
            self.assertEqual(page.evaluate("document.querySelector('textarea').value"), "typed!")
        self.assertEqual(page.questions(), ["Discard your edit?"] * 2 + [""])
        page.agrees = True
        page.back()
        page.sees("m1", panel("Members"))
        self.assertEqual(self.value("k"), b"first")

    def test_a_full_store_says_how_to_clear_its_alarm(self):
        self.start("--quota-backend-bytes=300000")
        self.put("k", "first")
        wait_until(lambda: self.http.attempt("kv/put", {"key": b64("big"), "value": b64("v" * 50000)})[0] != 200)
        self.edit("k", "second")
        self.page.click("Save")
        self.page.sees("Not saved. The store is full. Delete keys, and then run etcdctl compact")

    def test_the_focus_stays_near_a_restore(self):
        self.start()
        for value in "old", "new":
            self.put("k", value)
        page = self.page
        self.visit("key", key="k", revision=2)
        page.focus("Restore…")
        for focused in "Cancel", "Restore…", "Cancel":
            page.press("Enter")
            page.until("document.activeElement.textContent", lambda seen, focused=focused: seen == focused)
        page.focus("Restore revision 2")
        page.press("Enter")
        page.until("document.activeElement.textContent", lambda seen: seen == "Edit")
