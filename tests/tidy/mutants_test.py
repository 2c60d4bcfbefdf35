"""The mutants of tests/mutants: each applies to this tree and says what it is, and each oracle has one."""

import re
import unittest

from tests.mutants.generated import mutants_in
from tests.mutants.mutants import rotation
from tests.mutants.switches import can_switch, switched
from tests.mutants.variants import (ROOT, SCENARIOS, STORIES, DoesNotApply, all_variants, changed_sources, oracle_names,
                                    product_sources, read_variant)
from tests.sim.inflated_limits import BOUNDS, TUNING, UNSIMULATED

VARIANTS = all_variants()


class Variants(unittest.TestCase):
    def test_each_applies_to_this_tree(self):
        self.assertTrue(VARIANTS)
        for variant in VARIANTS:
            with self.subTest(variant.name):
                changed = changed_sources(variant.change, product_sources())
                self.assertTrue(changed)
                self.assertTrue(can_switch(changed, product_sources()), "change only the bodies of functions")
                for path, text in changed.items():
                    self.assertNotEqual(text.split(), product_sources()[path].split())

    def test_each_says_what_it_is_and_what_kills_it(self):
        for variant in VARIANTS:
            with self.subTest(variant.name):
                self.assertTrue(variant.fault and variant.trigger)
                self.assertTrue(variant.story or variant.test or variant.program or
                                (variant.oracle and (variant.scenario or variant.profile)))
                self.assertTrue(not variant.story or (STORIES / variant.story).is_file())
                self.assertTrue(not variant.scenario or (SCENARIOS / variant.scenario).is_file())

    def test_each_names_an_oracle_of_the_table(self):
        self.assertEqual(set(), {one.oracle for one in VARIANTS} - {*oracle_names().values(), "an answer", ""})

    def test_the_track_record_has_each_bug_of_etcd_with_its_mutant_and_its_oracle(self):
        page = (ROOT / "docs/internals/track_record.md").read_text(encoding="utf-8")
        self.assertCountEqual(re.findall(r"(?m)^\| \[(\d+)\].*/variants/(.*)\.toml\) \| `(.*?)`", page),
                              [(str(one.etcd), one.name, one.oracle or one.story or f"{one.program[0]}.cc")
                               for one in VARIANTS if one.etcd])

    def test_each_guarantee_names_a_mutant_that_the_simulator_kills(self):
        page = (ROOT / "docs/reference/guarantees.md").read_text(encoding="utf-8")
        tables = re.findall(r"(?m)^\| guarantee \|.*\n.*\n((?:\|.*\n)+)", page)
        simulated = {one.name for one in VARIANTS if one.profile or one.scenario or "crowd" in one.program}
        self.assertTrue(tables)
        for row in "".join(tables).splitlines():
            with self.subTest(row):
                self.assertTrue(simulated & set(re.findall(r"/variants/(.*?)\.toml", row)))

    def test_each_scenario_that_only_passes_has_a_mutant_or_demands_its_event(self):
        with_mutant = {one.scenario for one in VARIANTS}
        for path in SCENARIOS.glob("*.txt"):
            text = path.read_text(encoding="utf-8")
            if path.name not in with_mutant and set(re.findall(r"(?m)^----\n(.*)", text)) <= {"ok", "pass"}:
                self.assertNotIn("converge\n----", text, path.name)

    def test_each_limit_is_a_bound_or_only_tunes(self):
        page = (ROOT / "docs/reference/limits.md").read_text(encoding="utf-8")
        self.assertCountEqual(re.findall(r"(?m)^\| `(\w+)` ", page), [*BOUNDS, *UNSIMULATED, *TUNING])

    def test_a_released_code_stands_for_its_name(self):
        variant = read_variant("X", 'fault = "f"\ntrigger = "t"\nchange = []\noracle = "O5"')
        self.assertEqual("watch/no-missed-event", variant.oracle)

    def test_three_rotations_have_every_oracle_and_each_variant_has_its_turn(self):
        # This oracle needs --twice, and the house rules ban the code that it would find.
        oracles = set(oracle_names().values()) - {"run/repeats-exactly"}
        self.assertIn("auth/exact-permissions", oracles)
        seen = set()
        for turn in range(len(VARIANTS)):
            sample = [one for third in range(3) for one in rotation(VARIANTS, 3 * turn + third)]
            self.assertEqual(set(), oracles - {one.oracle for one in sample})
            self.assertTrue(any(one.story for one in sample) and any(one.scenario for one in sample))
            seen |= {one.name for one in sample}
        self.assertEqual(seen, {one.name for one in VARIANTS})


class Changes(unittest.TestCase):
    def changed(self, find, **sources):
        return changed_sources([{"find": find, "replace": "wrong();\n"}], sources)

    def test_files_spaces_and_comments_do_not_matter(self):
        self.assertEqual({"b": "{ wrong(); }"},
                         self.changed("f(a, b);\n", a="g(a, b);", b="{ f(\n    a,  // Why.\n    b); }"))

    def test_the_text_must_occur_once(self):
        for sources in {"a": "g();"}, {"a": "f(); f();"}, {"a": "f();", "b": "f();"}:
            self.assertRaises(DoesNotApply, self.changed, "f();", **sources)


class Switches(unittest.TestCase):
    TEXT = """struct A {
  int f(int a) const {
    g("}");  // if (no)
    int b = 1;
    if (auto c = h()) b = c;
    if (b = 2; a < b) return 1;
    ASSERT(a > 0);
    return 2;
  }
  int size = 3;
};
"""

    def test_a_changed_function_gets_a_second_body_and_a_changed_field_is_refused(self):
        sources = {"a": self.TEXT}
        self.assertFalse(can_switch({"a": self.TEXT.replace("3", "4")}, sources))
        changed = {"a": self.TEXT.replace("return 2", "return 5")}
        self.assertTrue(can_switch(changed, sources))
        self.assertRegex(switched({"M": changed}, sources)["a"],
                         r'(?s)const {if \(METASTORE_MUTANT\("M"\)\) {\n#line 2\n.*return 5;\s*} '
                         r'else {\n#line 2\n.*return 2;\s*}}')

    def test_generated_mutants_leave_declarations_comments_and_assertions_alone(self):
        self.assertEqual({("bound", "a <= b"), ("negate", "a < b"), ("drop", 'g("}");')},
                         {(one.kind, (one.wrong or self.TEXT[one.start:one.stop]).strip())
                          for one in mutants_in("a", self.TEXT)})
