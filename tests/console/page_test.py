"""The console in Chromium, with real members."""

import json
import shutil
from pathlib import Path

from tests.console.case import FLAGS, LINES, PASSWORD, Case
from tests.console.page import panel
from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import HOST, Cluster, Server, free_ports, ids
from tests.options import METASTORE
from tests.waiting import wait_until

# isort: split

# Markup, an escape sequence, a mark that reverses the text, and bytes that are no UTF-8.
HOSTILE = b'<img src=x onerror="window.hacked=1">\x1b[2J\xe2\x80\xae\xff\xc0\x80\\n\xc3\xa9'
HOSTILE_SHOWN = r'<img src=x onerror="window.hacked=1">\x1b[2J\xe2\x80\xae\xff\xc0\x80\\né'


def field(number, content):
    """A field of protobuf, for small numbers and short contents."""
    if isinstance(content, int):
        return bytes([number << 3, content])
    return bytes([number << 3 | 2, len(content)]) + content


class Console(Case):
    def test_a_runaway_client_among_ten_and_its_prefix_are_named_first(self):
        self.start()
        self.http.enable_auth("app/")
        root = HttpClient(self, self.server.endpoint, self.login("root"))
        for number in range(10):
            root.call("auth/user/add", name=f"team{number}", password=PASSWORD)
            root.call("auth/user/grant", user=f"team{number}", role="root")
        for number in range(10):
            client = HttpClient(self, self.server.endpoint, self.login(f"team{number}"))
            for turn in range(40 if number == 6 else 4):
                client.put_all([f"/apps/app{number}/{turn}-{key}" for key in range(10)], "v" * 1000)
        runaway = HttpClient(self, self.server.endpoint, self.login("team6"))
        page = self.page
        self.visit()
        page.sign_in("root", PASSWORD)
        # It lists until that is more work than the checks of all the passwords.
        page.until(f"document.querySelector('{panel('Heaviest client')}')?.textContent ?? ''",
                   lambda seen: "team6" in seen or not [runaway.keys("/apps/app6/") for _ in range(20)])
        page.sees("% of the work", panel("Heaviest client"))
        page.sees("Load of m1 only.")
        for title in "Busiest prefix", "Largest prefix":
            page.sees("/apps/app6/", panel(title))
        page.click("Load", "nav")
        for title, first in [("Clients", "team6"), ("Busiest prefixes", "/apps/app6/"),
                             ("Largest prefixes", "/apps/app6/")]:
            page.sees(first, f"{panel(title)} tbody tr:first-child")
        page.click("Keys", "nav")
        page.lists(f"{panel('Prefixes')} tbody tr:first-child td:nth-child(-n + 2)", ["app6/", "400"])
        shares = page.until("[...document.querySelectorAll('.treemap > .cell')].map(cell => cell.offsetWidth * "
                            "cell.offsetHeight / cell.parentNode.offsetWidth / cell.parentNode.offsetHeight)")
        self.assertEqual([round(share * 19) for share in shares], [10] + [1] * 9)
        page.sees("app6/", ".treemap > .cell:first-child > a")

    def test_a_replacement_is_shown(self):
        cluster = self.enterContext(Cluster(METASTORE, arguments=[*FLAGS, "--auto-rejoin"]))
        self.use(cluster.leader())
        wiped = next(member for member in cluster.members if member is not self.server)
        former = ids(self.server)[wiped.name]
        wiped.kill()
        shutil.rmtree(wiped.data_directory)
        # The process gets its place, and is killed when it begins its log.
        wiped.wrapper = ["strace", "-f", "-qq", "-e", "trace=fallocate", "-e", "inject=fallocate:signal=KILL"]
        wiped.start(wait=False).process.wait(60)
        wiped.wrapper = []
        self.visit()
        self.page.sees("Replacing a member", panel("State"))
        self.page.sees(f"replaces {former}", panel("Members"))
        wiped.start()
        self.page.sees("Healthy0 alarms · 3 of 3 voters reached", panel("State"))

    def test_the_cluster_is_shown_and_stays_readable_without_a_quorum(self):
        cluster = self.enterContext(Cluster(METASTORE, arguments=[*FLAGS, "--election-timeout=2000"]))
        self.use(cluster.leader())
        self.put("app/a", "before")
        self.http.enable_auth("app/")
        page = self.page
        self.visit()
        page.sign_in("root", PASSWORD)
        page.sees(self.server.name, panel("Leader"))
        page.sees("Healthy0 alarms · 3 of 3 voters reached", panel("State"))
        page.column("Members", 4, ["0", "0", "0"])
        page.until("document.querySelector('.chart path.color1')?.getBBox().height > 0")

        first, second = (member for member in cluster.members if member is not self.server)
        first.kill()
        page.sees("Degraded", panel("State"))
        second.kill()
        page.sees("No quorum.", "#banners")
        page.sees("1 of 3 voters reached")
        page.sees("unreachable", panel("Members"))
        page.go("key", key="app/a")
        page.lists(LINES, ["before"])
        page.click("Edit")
        page.click("Save")
        page.sees("Not saved. This needs a quorum")

        page.click("Sign out", "header")
        self.visit()
        page.sign_in("root", "wrong")
        page.sees("Authentication failed", "dialog")
        page.sign_in("root", PASSWORD)
        page.sees("Signed in without a quorum.", "#banners")
        page.go("keys")
        page.column("Prefixes", 1, ["a"])
        page.click("a", panel("Prefixes"))
        page.sees("no token is issued without a quorum")
        self.assertEqual(page.evaluate("sessionStorage.length + localStorage.length + document.cookie.length"), 0)

    def test_a_full_store_shows_its_alarm_and_a_silent_member_its_last_answer(self):
        self.start("--quota-backend-bytes=300000")
        wait_until(lambda: self.http.attempt("kv/put", {"key": b64("big/a"), "value": b64("v" * 50000)})[0] != 200)
        self.visit()
        self.page.sees("Alarm NOSPACE.", "#banners")
        self.page.sees("of 293 KiB", panel("Size"))
        self.page.sees("big/", panel("Largest prefix"))
        self.server.kill()
        self.page.sees("The member does not answer. What you see is from", "#banners")
        self.page.sees("big/", f".stale {panel('Largest prefix')}")
        self.page.sees("NOSPACE", f".stale {panel('State')}")

    def test_a_user_who_has_not_signed_in_on_the_page_sees_its_prefixes(self):
        self.start()
        # As with a certificate, the browser sends credentials that the page does not know.
        self.page.call("Network.enable")
        self.page.call("Network.setExtraHTTPHeaders", headers=self.http.enable_auth("app/"))
        try:
            self.visit()
            self.page.go("keys")
            self.page.column("Your keys", 1, ["app/"])
        finally:
            self.page.call("Network.setExtraHTTPHeaders", headers={})

    def test_a_user_with_few_rights_sees_and_changes_only_what_its_roles_permit(self):
        self.start()
        self.http.put_all(["secret/plans", "app/a", "app/z", *(f"app/many/{key}" for key in range(120))], "v")
        self.put("shared", "read me")
        self.http.enable_auth("app/")
        root = HttpClient(self, self.server.endpoint, self.login("root"))
        root.call("auth/role/grant", name="ann", perm={"permType": "READ", "key": b64("shared")})
        page = self.page
        self.visit()
        page.sign_in("ann", PASSWORD)
        page.sees("Load and graphs need the role root.")
        page.column("Members", 1, ["m1"])
        for view, parameters, refusal in [("load", {}, "role root"), ("leases", {}, "role root"),
                                          ("locks", {}, "role root"), ("locks", {"name": "secret"}, "may not read"),
                                          ("key", {"key": "secret/plans"}, "may not read"),
                                          ("watch", {"prefix": "secret/"}, "may not read")]:
            page.go(view, **parameters)
            page.sees(refusal, "main")
        page.go("keys")
        page.column("Your keys", 1, ["app/", "shared"])
        page.click("app/")
        page.lists(f"{panel('Prefixes')} td", ["a", "", "many/", "120", "z", ""])
        page.click("Expand")
        page.click("More")
        page.until("document.querySelectorAll('tbody tr').length === 123")
        for key, outcome in ("shared", "Not saved. Your user may not write this key."), ("app/a", "Saved."):
            page.go("key", key=key)
            page.click("Edit")
            page.fill("textarea", "by ann")
            page.click("Save")
            page.sees(outcome)
        self.assertEqual([root.request("GET", f"/keys/{key}")[1] for key in ("shared", "app/a")],
                         [b"read me", b"by ann"])

        # A token that ends costs no edit.
        page.click("Edit")
        page.fill("textarea", "kept")
        root.call("auth/user/changepw", name="ann", password="other")
        page.sign_in("ann", "other")
        page.until("!document.querySelector('dialog')")
        page.click("Save")
        page.lists(LINES, ["kept"])

    def test_markup_controls_and_invalid_utf8_stay_text_in_every_view(self):
        self.start()
        key, lock = HOSTILE + b"/k", b"locks/" + HOSTILE
        page = self.page
        self.visit("watch", prefix=HOSTILE)
        page.sees("live", panel("Changes"))
        self.http.call("lease/grant", ID=0xabc, TTL=600)
        self.put(key, HOSTILE * 1000)
        self.put(key, HOSTILE + b"\r\n", lease=0xabc)
        self.http.call("lock/lock", name=b64(lock), lease=0xabc)

        def check(selector):
            page.sees(HOSTILE_SHOWN[:60], selector)
            self.assertFalse(page.evaluate("window.hacked || document.querySelector('main img') !== null || "
                                           r"/[\0-\x08\x0b-\x1f\u202e\ufffd]/.test(document.body.textContent)"))

        check("td")
        for view, selector in [("cluster", panel("Largest prefix")), ("load", panel("Busiest prefixes")),
                               ("leases", "td"), ("locks", "td"), ("keys", ".treemap")]:
            page.go(view)
            check(selector)
        page.click(HOSTILE_SHOWN + "/", panel("Prefixes"))
        page.click("k", panel("Prefixes"))
        check("h1")
        page.click("Text")
        check(".listing")
        page.click("changes")
        check("del")
        page.click("Edit")
        self.assertEqual(page.evaluate("document.querySelector('textarea').value"), HOSTILE_SHOWN + "\\x0d\n")
        page.click("Save")
        page.sees("Saved.")
        self.assertEqual((self.value(key), self.record(key)["version"]), (HOSTILE + b"\r\n", "3"))
        with self.assertRaisesRegex(RuntimeError, "TrustedHTML"):
            page.evaluate("document.body.innerHTML = '<b>'")
        page.events.clear()

    def test_a_value_is_shown_as_json_as_a_kubernetes_object_and_in_hex(self):
        self.start()
        self.put("json", '{"n":12345678901234567890,"list":[1,{}],"s":"a,\\":{"}')
        pod = field(1, field(1, b"web-0") + field(7, 3)) + field(2, b"\xff")
        self.put("pod", b"k8s\0" + field(1, field(1, b"v1") + field(2, b"Pod")) + field(2, pod))
        self.put("binary", b"\0\1ab")
        self.put("large", "line\n" * 200000)
        page = self.page
        self.visit("key", key="json")
        page.lists(LINES, ["{", '  "n": 12345678901234567890,', '  "list": [', "    1,", "    {}", "  ],",
                           '  "s": "a,\\":{"', "}"])
        page.go("key", key="pod")
        page.lists(LINES, ["apiVersion: v1", "kind: Pod", "1 {", '  1: "web-0"', "  7: 3", "}", r'2: "\xff"'])
        page.go("key", key="binary")
        page.lists(LINES, [f"000000  {'00 01 61 62':47}  ..ab"])
        page.go("key", key="large")
        page.sees("Show more")
        self.assertLess(page.evaluate(f"{page.all(LINES)}.length"), 5000)

    def test_an_object_that_a_real_apiserver_has_written_is_readable(self):
        """kube-apiserver 1.34.3 has stored pod.bin, under /registry/pods/default/web-0."""
        self.start()
        self.put("pod", Path(__file__).with_name("pod.bin").read_bytes())
        self.visit("key", key="pod")
        lines = self.page.until(f"{self.page.all(LINES)}.map(line => line.textContent.trim())")
        self.assertEqual(lines[:5], ["apiVersion: v1", "kind: Pod", "1 {", '1: "web-0"', '2: ""'])
        for line in '2: "山田\u3000太郎"', '2: "nginx:1.27"', "3: 8080":
            self.assertIn(line, lines)

    def test_ordinary_text_of_any_script_is_shown_and_edited_as_it_is(self):
        self.start()
        page = self.page
        self.visit()
        for number, text in enumerate(["山田\u3000太郎", "می\u200cخواهم", "Prix\u00a0: 10\u202f€",
                                       "❤\ufe0f 👩\u200d💻", "สวัสดี\u200bครับ"]):
            for key, value in (f"text{number}", text), (f"json{number}", f'{{"a":"{text}\\n"}}'):
                self.put(key, value)
                page.go("key", key=key)
                page.sees(text, ".listing")
                page.click("Edit")
                self.assertEqual(page.evaluate("document.querySelector('textarea').value"), value)

    def test_history_differences_and_a_restore_reach_behind_a_deletion_and_end_at_the_compaction(self):
        self.start()
        for value in "lost", "one\ntwo", "one\n2":
            self.put("dir/k", value)
        self.http.call("kv/deleterange", key=b64("dir/k"))
        self.http.call("kv/compaction", revision=3)
        page = self.page
        self.visit("keys")
        page.column("Prefixes", 2, ["deleted"])
        page.click("Deleted keys")
        page.lists(f"{panel('Deleted keys')} td", ["dir/k", "5", "Undo…"])
        page.click("dir/k", panel("Deleted keys"))
        page.column("History", 2, ["deleted", "3", "2"])
        page.sees("Older revisions are compacted.")
        page.click("changes")
        page.lists(LINES, ["one", "two", "2"])
        page.lists("del", ["two"])
        page.lists("ins", ["2"])
        page.click("3", panel("History"))
        page.click("Restore…")
        page.click("Restore revision 3")
        page.sees("Saved.")
        self.assertEqual(self.value("dir/k"), b"one\ntwo")
        page.click("Search before its creation")
        page.column("History", 1, ["6", "5", "4", "3"])
        page.evaluate("document.querySelector('select').focus()")
        page.press("ArrowDown", "ArrowDown")
        page.sees("The values are equal.")

        page.click("4", panel("History"))
        page.click("Restore…")
        self.put("dir/k", "theirs")
        page.click("Restore revision 4")
        page.sees("Not saved: the key has changed meanwhile.")
        self.assertEqual(self.value("dir/k"), b"theirs")

    def test_a_deletion_is_found_far_back_and_a_key_that_never_existed_can_be_created(self):
        self.start("--engine=memory")
        self.put("old", "long gone")
        self.http.call("kv/deleterange", key=b64("old"))
        for _ in range(1100):
            self.put("other")
        page = self.page
        self.visit("key", key="old")
        page.lists(LINES, ["long gone"])
        page.go("key", key="never")
        page.sees("Nothing is older.")
        page.click("Create")
        page.fill("textarea", "now")
        page.click("Save")
        page.sees("Saved.")
        self.assertEqual(self.value("never"), b"now")

    def test_over_tls_the_console_works_although_cors_does_not_name_it(self):
        *ports, port = free_ports(3)
        self.use(self.enterContext(Server(METASTORE, [
            *FLAGS, "--auto-tls", "--cors=http://named.example",
            f"--listen-client-urls=http://{HOST}:{ports[0]},https://{HOST}:{port}"], ports=ports)))
        self.http.enable_auth("app/")
        page = self.page
        page.call("Security.setIgnoreCertificateErrors", ignore=True)
        page.open(f"https://{HOST}:{port}/console#watch?prefix=app/")
        page.sign_in("ann", PASSWORD)
        page.sees("live", panel("Changes"))
        self.http.request("PUT", "/keys/app/a", "v", self.login("ann"))
        page.column("Changes", 4, ["app/a"])

    def test_the_load_names_a_watcher_that_lags_and_where_a_slow_request_waited(self):
        self.start("--max-txn-ops=30000", "--max-request-bytes=9000000")
        self.http.open("GET", "/keys/big/?prefix&watch")

        def top():
            return json.loads(self.http.request("GET", "/accounting/top")[1])

        # The watcher never reads, and such a transaction takes more than the 5 ms of a slow request.
        while not (top()["slowest"] and top()["watchers"][0]["lag_revisions"]):
            self.http.put_all([f"big/{key}" for key in range(20000)], "v" * 200)
        self.visit("load")
        self.page.column("Watchers", 2, ["big/"])
        self.page.sees("Txnbig/", panel("Slowest requests"))
        self.assertAlmostEqual(self.page.evaluate("[...document.querySelector('.stages').children].reduce("
                                                  "(sum, stage) => sum + parseFloat(stage.style.width), 0)"), 100, 0)

    def test_the_load_shows_use_beside_quota(self):
        self.start("--prefix-quotas=*/=4keys")
        self.http.put_all(["a/1", "b/1", "b/2", HOSTILE + b"/1"])
        self.visit("load")
        self.page.column("Prefix quotas", 1, ["b/", HOSTILE_SHOWN + "/", "a/"])
        self.page.sees("50%2 keys4 keys", panel("Prefix quotas"))

    def test_leases_show_their_keys_and_locks_their_holder_and_waiters(self):
        self.start()
        # The ids do not fit into JavaScript's numbers, and the holder is not the first by key.
        ids = [2**62 + 3, 2**62 + 1, 2**62 + 2]
        for place, lease in enumerate(ids):
            self.http.call("lease/grant", ID=lease, TTL=6000)
            self.http.send("POST", "/v3/lock/lock", {"name": b64("jobs/nightly"), "lease": lease})
            wait_until(lambda place=place: len(self.http.keys("jobs/")) == place + 1)
        for key in range(12):
            self.put(f"owned/{key:02}", lease=ids[0])
        page = self.page
        self.visit("locks")
        page.lists(f"{panel('Locks')} td:nth-child(-n + 3)", ["jobs/nightly", "2", f"{ids[0]:x}"])
        page.click("jobs/nightly")
        page.column("Holder and waiters", 1, ["holder", "waiter 1", "waiter 2"])
        page.column("Holder and waiters", 4, [f"{lease:x}" for lease in ids])
        page.click(f"{ids[0]:x}")
        page.column("Keys", 1, [f"jobs/nightly/{ids[0]:x}", *(f"owned/{key:02}" for key in range(12))])
        page.sees(" min", panel("Lease"))
        page.go("leases")
        page.column("Leases", 4, ["1", "1", "13"])
        page.go("leases", id="xyz")
        page.sees("16 hexadecimal digits")

    def test_plain_keys_are_no_lock_and_a_search_that_may_miss_a_lock_says_so(self):
        self.start()
        self.http.put_all(["plain/a", "plain/b"])
        self.http.call("lease/grant", ID=7, TTL=600)
        for key in range(15):
            self.put(f"a/{key}", lease=7)
        self.http.call("lock/lock", name=b64("z"), lease=7)
        page = self.page
        self.visit("locks", name="plain")
        page.sees("This is no lock")
        page.lists("main .tag", [])
        page.go("locks")
        page.sees("Only the first ten keys of 1 lease were searched.")
        page.go("locks", name="z")
        page.column("Holder and waiters", 1, ["holder"])

    def test_every_view_fits_a_window_of_375_pixels(self):
        self.start()
        long = "/registry/" + "a-long-name-" * 8
        self.http.call("lease/grant", ID=2**62, TTL=600)
        self.http.call("lock/lock", name=b64(long), lease=2**62)
        for _ in range(2):
            self.put(long + "/k", "value " * 100)
        self.put(long + "/gone")
        self.delete(long + "/gone")
        page = self.page
        self.addCleanup(page.resize, 1360, 860)
        page.resize(375, 667)
        self.visit()
        for view, parameters, title in [
                ("cluster", {}, "Members"), ("load", {}, "Clients"), ("keys", {"deleted": "yes"}, "Deleted keys"),
                ("key", {"key": long + "/k"}, "Value"), ("watch", {"prefix": "/", "since": 2}, "Changes"),
                ("leases", {}, "Leases"), ("leases", {"id": f"{2**62:x}"}, "Keys"), ("locks", {}, "Locks"),
                ("locks", {"name": long}, "Holder and waiters"), ("undo", {"prefix": long}, "To bring back")]:
            page.go(view, **parameters)
            page.until(f"document.querySelector('{panel(title)} :is(td, .listing)') !== null")
            width = page.evaluate("Math.max(document.documentElement.scrollWidth, "
                                  f"...{page.all('nav a')}.map(tab => tab.getBoundingClientRect().right))")
            self.assertLessEqual(width, 375, (view, parameters))

    def test_no_view_reads_all_keys(self):
        self.start("--max-txn-ops=30000", "--max-request-bytes=9000000")
        self.http.call("lease/grant", ID=7, TTL=600)
        self.http.call("kv/txn", success=[{"request_put": {"key": b64(f"flat/{key:040}"), "lease": 7}}
                                          for key in range(30000)])
        self.visit()
        for view, parameters, text in [("cluster", {}, "flat/"), ("load", {}, "flat/"), ("keys", {}, "and a sample"),
                                       ("keys", {"order": "key"}, "More"), ("leases", {}, "30,000"),
                                       ("leases", {"id": "7"}, "30,000 keys"), ("locks", {}, "None was found."),
                                       ("locks", {"name": "flat"}, "too many keys")]:
            self.page.go(view, **parameters)
            self.page.sees(text, "main")
        sizes = self.page.evaluate("performance.getEntriesByType('resource').map(one => one.transferSize)")
        self.assertIn(max(sizes), range(1, 30000))

    def test_the_keyboard_reaches_a_key_and_the_theme_is_the_system_s(self):
        self.start()
        self.put("a/large", "v" * 100)
        self.put("a/small", "by keyboard")
        page = self.page
        self.visit("cluster")
        page.press("3")
        page.column("Prefixes", 1, ["large", "small"])
        page.press("j", "j", "Enter")
        page.lists(LINES, ["by keyboard"])
        page.press("4")
        page.sees("Enter a prefix")
        page.press("/", "a", "/", "1", "Enter")
        page.sees("live", panel("Changes"))
        self.assertEqual(page.evaluate("location.hash"), "#watch?prefix=a/1&since=4")
        page.press("p")
        page.sees("Paused.", "#banners")
        for theme, is_bright in ("dark", False), ("light", True):
            page.set_theme(theme)
            red = page.evaluate(r"Number(/\d+/.exec(getComputedStyle(document.body).backgroundColor))")
            self.assertEqual(red > 128, is_bright)

    def test_the_notation_loses_no_byte_and_a_difference_no_line(self):
        self.start()
        self.visit()
        self.assertEqual(self.page.evaluate(r"""(async () => {
          const {fromNotation, toNotation} = await import('./bytes.js');
          const {difference} = await import('./difference.js');
          const {kubernetesLines} = await import('./protobuf.js');
          let seed = 1;
          const below = bound => (seed = seed * 48271 % 2147483647) % bound;
          const draw = parts => Array.from({length: below(7)}, () => parts[below(parts.length)]);
          const parts = [...'\\x41\0\n\r\x08\x12\x80\xbf\xc3\xe0\xed\xf4\xff', '\xef\xbb\xbf', '\xf0\x9f\x98\x80'];
          for (let round = 0; round < 5000; ++round) {
            const bytes = draw(parts).join('');
            if (fromNotation(toNotation(bytes, round % 2)) !== bytes) return bytes;
            kubernetesLines('k8s\0' + bytes);
            const [before, after] = [draw('abc'), draw('abc')];
            const rows = difference(before, after);
            let at = 0;
            const patched = rows.flatMap(row => row.kind === 'ins' ? row.line : row.kind ? (++at, [])
              : before.slice(at, at += row.skipped ?? 1));
            if (String(patched) !== String(after)) return [before, after];
          }
          return 'all';
        })()"""), "all")
