"""Tests the logic of .ci/release in a small repository whose steps only pretend. ReleaseTests runs it."""
import json
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
COPIED = ".ci/release .ci/release_pages.py .ci/common.sh README.md docs/benchmarks.md".split()

# Every step is this program. The variable ACT makes a call that contains its second word fail, stop early or be killed.
STEP = r'''#!/usr/bin/env bash
call="${0##*/} $*" act=none
echo "$call" >>artifacts/calls
[[ -z ${ACT:-} || $call != *"${ACT#* }"* ]] || act=${ACT%% *}
[ $act != kill ] || { kill -KILL $PPID; exit; }
[ $act != edit ] || echo changed >>src/code
if [[ $act == meet && $call =~ --seeds|heap|faults ]]; then # Each of these ends only after the other two have begun.
  timeout 60 sh -c 'until [ "$(grep -c "seeds\|heap\|faults" artifacts/calls)" = 3 ]; do sleep 0.1; done' || exit
fi
case $call in
  "quorate sim --scenario"*)
    failed=
    [ $act != fail ] || failed='{"scenario":"'$3'","seed":'${5%..*}',"commit":"c"}'
    runs=$((${5#*..} - ${5%..*} + 1))
    [ $act != stop ] || runs=1
    echo '{"simulated":{"runs":'$runs',"seeds":{"'$3'":["'$5'"]},"failed":['$failed']}}' >"$7" ;;
  "quorate sim report --facts"*) cp "$6" "$4" ;;
  "soak --no-build planted") echo '{"planted":{"'$QUORATE_PLANTED_PART'":{}}}' >"$QUORATE_PLANTED_RECORD" ;;
  dotnet*) echo '{"real":{"minutes":'$QUORATE_FAULT_MINUTES'}}' >"$TESTED_RECORD" ;;
  bench*) echo '{"processor":"CPU","rows":[["Redis SET","3","R","1","2","0.50","0.4 to 0.6","-","-","4"]]}' \
    >"$BENCH_RECORD" ;;
esac
[ $act != fail ]
'''
NO_BUILD = '''
dotnet() { if [ "$1" = --version ]; then echo 10; else .ci/dotnet "$@"; fi; }
install_and_compile() { :; }
native_binary() { cp .ci/run "$native"; }
parts="faults heap overload planted seeds"
'''


class ReleaseTest(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.clone = self.folder / "first"
        for name in COPIED:
            self.put(name, (ROOT / name).read_text() + (NO_BUILD if name.endswith(".sh") else ""))
        for name in (".ci/run .ci/soak .ci/dotnet eng/bench-compare.sh eng/newest-etcd.sh "
                     "tests/minio/install-server.sh").split():
            self.put(name, STEP)
        self.put(".ci/release-results", "header\n")
        self.put(".ci/release-figures.json", "{}")
        self.put(".gitignore", "artifacts\n")
        old = {"scenario": "etcd", "seed": 7, "commit": "old", "again": False, "cause": "known"}
        simulated = {"runs": 9, "seeds": {"etcd": []}, "failed": [old]}
        self.put("docs/reliability.json", json.dumps({"simulated": simulated}))
        self.git("init", "-q")
        self.commit("src/code")

    def put(self, name, text):
        path = self.clone / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o755)

    def git(self, *arguments):
        subprocess.run(["git", "-c", "user.name=t", "-c", "user.email=t@example.org", "-c", "commit.gpgsign=false",
                        *arguments], cwd=self.clone, check=True)

    def commit(self, name):
        self.put(name, os.urandom(8).hex())
        self.git("add", "-A")
        self.git("commit", "-qm", name)

    def release(self, code, *arguments, act=""):
        """Checks the exit code, and returns the steps that ran, as their seeds or their commands."""
        self.put("artifacts/calls", "")
        run = subprocess.run([self.clone / ".ci/release", *arguments], env=os.environ | {"ACT": act}, text=True,
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(code, run.returncode, run.stdout)
        calls = self.text("artifacts/calls").splitlines()
        return [re.sub(r".*--seeds (\S+) .*", r"\1", call).strip() for call in calls]

    def planned_seeds(self):
        status = subprocess.run([self.clone / ".ci/release", "status"], stdout=subprocess.PIPE, text=True).stdout
        return int(re.search(r" of ([\d,]+) seeds", status)[1].replace(",", ""))

    def text(self, name):
        return (self.clone / name).read_text()

    def test_a_killed_run_continues_in_another_clone_with_the_same_seeds(self):
        self.assertEqual(["run", "2200000000..2200000199", "2200000200..2200000399"],
                         self.release(-9, "gate", "seeds/redis", act="kill 2200000200"))
        self.commit("docs/page.md")
        self.git("clone", "-q", ".", "../second")
        self.clone = self.folder / "second"
        self.assertEqual(["2200000400..2200000402"], self.release(0, "seeds/day"))
        self.assertEqual(["2200000200..2200000399"], self.release(0, "gate", "seeds/redis"))
        self.assertEqual([], self.release(0, "gate", "seeds/redis"))

    def test_only_the_sources_of_the_product_outdate_a_result(self):
        self.release(0, "gate")
        self.commit("tests/test")
        self.commit("src/DESIGN.md")
        self.assertEqual([], self.release(0, "gate"))
        self.assertEqual(["run"], self.release(0, "again", "gate"))
        self.put("src/code", "not committed")
        self.assertEqual([], self.release(1, "gate"))
        self.commit("src/code")
        self.release(1, "status", "gate")
        self.assertEqual(["run"], self.release(1, "gate", act="edit run"))
        self.assertEqual("started", self.text(".ci/release-results").splitlines()[-1].split("\t")[2])

    def test_a_failure_stays_until_it_is_explained_and_restarts_the_count(self):
        self.assertEqual(3, len(self.release(1, "seeds/redis", "soak/heap", act="fail 2200000200")))
        self.assertEqual([], self.release(1, "seeds/redis"))
        self.assertEqual([], self.release(1, "again", "seeds/redis"))
        self.release(1, "explain", "soak/heap", "It has not failed.")
        self.release(0, "explain", "seeds/redis", "A cause.")
        self.assertEqual(["2200000400..2200000599", "2200000600..2200000799"], self.release(0, "seeds/redis"))
        self.release(1, "seeds/etcd", act="stop etcd")
        self.commit("src/code")
        self.assertEqual([], self.release(1, "seeds/etcd"))

    def test_seeds_run_beside_two_lanes_of_the_soak_and_no_other_step_does(self):
        steps = "soak/overload", "planted/1", "seeds/day", "soak/heap", "soak/faults", "gate"
        ran = [call for call in self.release(0, *steps, act="meet ") if "sim report" not in call]
        self.assertEqual(["run", "soak --no-build overload"], [ran[0], ran[5]])
        self.assertCountEqual(["2200000000..2200000002", "soak --no-build planted", "soak --no-build heap",
                               "soak --no-build faults"], ran[1:5])

    def test_a_fix_keeps_only_the_seeds_that_it_cannot_affect(self):
        steps = "gate", "seeds/day", "seeds/etcd"
        self.release(0, *steps)
        self.commit("src/code")
        self.release(1, "keep-seeds", "seeds/day")
        self.release(0, "keep-seeds", "A reason.", "seeds/day")
        self.assertEqual(["run", "2200000203..2200000205"], self.release(0, *steps))
        self.assertRegex(self.text(".ci/release-results"), r"seeds/etcd\tkept\t.*: A reason\.")
        self.commit("src/code")
        self.release(1, "status", "seeds/etcd")

    def test_the_reliability_page_gets_only_the_figures_of_the_build(self):
        self.release(0, "seeds/hundred")  # Scenarios of one call take their seeds in any order.
        self.release(1, "seeds/day", act="fail day")
        self.release(0, "seeds/etcd")
        self.commit("src/code")
        self.release(0, "explain", "seeds/day", "A cause.")
        self.release(0, "keep-seeds", "A reason.", "seeds/hundred")
        self.release(0, "gate", "seeds", "faults", "planted")
        self.assertEqual(9, json.loads(self.text("docs/reliability.json"))["simulated"]["runs"])
        self.assertEqual("quorate sim report", self.release(0, "soak")[-1])
        facts = json.loads(self.text("docs/reliability.json"))
        self.assertEqual((self.planned_seeds(), 200, 240, 4), (
            facts["simulated"]["runs"], facts["build"]["keptRuns"], facts["real"]["minutes"], len(facts["planted"])))
        self.assertEqual([(7, True, "known"), (2_200_000_020, True, "A cause.")],
                         [(run["seed"], run["again"], run["cause"]) for run in facts["simulated"]["failed"]])
        self.release(0, "soak")
        self.assertEqual(facts, json.loads(self.text("docs/reliability.json")))

    def test_a_benchmark_replaces_only_its_rows(self):
        self.release(0, "gate")
        self.assertEqual((ROOT / "README.md").read_text(), self.text("README.md"), "The README's table is outdated.")
        self.release(0, "bench/redis-3")
        before, after = (ROOT / "docs/benchmarks.md").read_text().splitlines(), self.text("docs/benchmarks.md")
        [changed] = [new for old, new in zip(before, after.splitlines(), strict=True) if old != new]
        self.assertRegex(changed, r"^\| Redis SET \| 3 \| R \|.* \| [0-9a-f]{9}, CPU \|$")
        self.assertIn("| Redis SET | R | - | **0.50×** (0.4 to 0.6) |", self.text("README.md"))

    def test_the_plan_has_twenty_thousand_seeds(self):
        shutil.copy(ROOT / "docs/reliability.json", self.clone / "docs")
        self.assertGreaterEqual(self.planned_seeds(), 20_000)


if __name__ == "__main__":
    unittest.main()
