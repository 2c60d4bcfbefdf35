"""The page of `metastore-sim merge` in Chromium, on the traces of real members."""

import re

from tests.integration.explain_test import Elections, run
from tests.integration.servers import Server
from tests.options import LOAD_CLIENT, METASTORE, SIMULATOR
from tests.sim.browser import Browser


class MergedPage(Elections):
    def open_page(self, *words: str) -> Browser:
        page = self.folder / "page.html"
        run(SIMULATOR, "merge", *words, "-o", page)
        chromium = Browser()
        self.addCleanup(chromium.close)
        chromium.open(page.as_uri())
        return chromium

    def test_a_long_page_says_what_it_leaves_out_and_shows_it_on_request(self):
        server = self.enterContext(Server(METASTORE))
        # A page keeps 50,000 moments. With one put at a time, each has its own moments on any machine.
        run(LOAD_CLIENT, server.endpoint, "put", "requests=30000", "keys=10", "value=8", "in_flight=1")
        server.terminate()
        chromium = self.open_page(server.data_directory)
        self.assertIn("are left out", chromium.evaluate("element('omitted').textContent"))
        first, last = chromium.evaluate("[-1, 0].map(step => model.clock(data.moments[model.cuts[0] + step][0]))")
        chromium = self.open_page(server.data_directory, "--from", first, "--to", last)
        self.assertEqual(chromium.evaluate("element('omitted').textContent"), "")
        self.assertGreater(chromium.evaluate("model.moments"), 10)
        self.assertEqual(chromium.evaluate("model.clock(0)"), first)

    def test_the_page_opens_at_the_first_unplanned_election(self):
        traces, elections, second, lease = self.check_elections()
        chromium = self.open_page(*traces)
        unplanned = next(fact for fact in elections.values() if not fact["planned"])
        self.assertIn(unplanned["time"], chromium.evaluate("element('place').textContent"))
        self.assertIn(unplanned["text"], chromium.evaluate("element('now').textContent"))
        self.assertIn(second.name, chromium.evaluate("model.bands.map(band => laneName(band[0]))"))
        chromium.evaluate("paint(); paintOverview()")
        told = chromium.evaluate("go(model.find('is sent', 0, 1)); element('now').textContent")
        self.assertRegex(told, r"watcher \d+\.0 .*is sent put .*" + re.escape("</script><script>"))
        joined = chromium.evaluate("data.arrows.filter(arrow => arrow[2] === arrow[3]).map(arrow => arrow[4])")
        self.assertTrue(any(f"ID={lease.lstrip('0')} TTL=600" in text for text in joined))
        self.assertEqual((chromium.evaluate("document.title"), chromium.complaints()), ("metastore-sim report", []))
