# shellcheck shell=bash disable=SC2154  # ./dev has the packages, builds and commands that these functions use.
# The stages of `./dev verify` and `./dev test`: the function stage_NAME for each name in these lists.

verify_stages=(format lint build_gcc tidy unit)
test_stages=("${verify_stages[@]}" seeds integration docs)
deep_stages=(build_gcc clang_tidy build_asan unit_asan fuzz build_pure equal_hashes build_tsan threads fresh_seeds
  long_runs production_bug mutants upgrade ecosystem crash docs_deep)

# From PyPI. The versions are fixed, because a new release may reject a tree that has not changed.
python_linters=(ruff==0.17.5 mypy==2.4.1)

fresh_seconds=300
seeds_repeated=40
seeds_compared=1..8

passed=0
failed=0

seconds_since() { awk -v from="$1" -v to="$EPOCHREALTIME" 'BEGIN { printf "%.1f", to - from }'; }

# Runs a command with its output in build/log/, prints one line with the time it took, and counts: the tests that meson
# reports, or else the stage as one.
stage() {  # NAME COMMAND...
  local name=$1 log=build/log/$1.log began=$EPOCHREALTIME status verdict=ok ok bad
  shift
  set +e
  (set -e; "$@") >"$log" 2>&1
  status=$?
  set -e
  ok=$(awk '/^Ok: /{n += $2} END {print n + 0}' "$log")
  bad=$(awk '/^(Fail|Unexpected Pass|Timeout): /{n += $NF} END {print n + 0}' "$log")
  if ((status == 0 && ok == 0)); then ok=1; fi
  if ((status != 0 && bad == 0)); then bad=1; fi
  passed=$((passed + ok)) failed=$((failed + bad))
  ((status == 0)) || verdict=FAILED
  printf '%-7s %-18s %8s s\n' "$verdict" "$name" "$(seconds_since "$began")"
  ((status == 0)) || tail -n 80 "$log"
}

run_stages() {  # STAGE...: each has a function stage_NAME
  local began=$EPOCHREALTIME name
  mkdir -p build/log
  for name in "$@"; do stage "$name" "stage_$name"; done
  printf '%-7s %-18s %8s s\n' '' total "$(seconds_since "$began")"
  printf '%d passed, %d failed\n' "$passed" "$failed"
  ((failed == 0))
}

tests_in() {  # BUILD SUITE...
  local build=$1 suite suites=()
  shift
  for suite in "$@"; do suites+=(--suite "$suite"); done
  # A suite that has lost its tests must not pass.
  if [[ -z $(meson test -C "build/$build" --no-rebuild --list "${suites[@]}" 2>/dev/null) ]]; then
    echo "no tests in $*"
    return 1
  fi
  # The limits on time are there for what hangs, not for a machine that is busy.
  TMPDIR=$(test_directory) meson test -C "build/$build" --no-rebuild --print-errorlogs --timeout-multiplier 10 \
    --num-processes "${processes:-$(($(nproc) + 1))}" "${suites[@]}"
}

# In memory, if there is room, because a sync of a disk takes long. `./dev crash` has its data on the disk.
test_directory() {
  local free
  free=$(df --output=avail -k /dev/shm 2>/dev/null | tail -n 1)
  if [[ -w /dev/shm ]] && ((${free:-0} > 4000000)); then echo /dev/shm; else echo "${TMPDIR:-/tmp}"; fi
}

# The same seeds must end in the same hashes in every process, from every compiler and at every level of optimisation.
hashes() {  # DIRECTORY SEEDS OUT [FLAG]
  local table=$3.table
  # Rows that so few seeds leave at zero are not looked for here.
  "$1/src/sim/metastore-sim" swarm --seeds "$2" --hashes "${@:4}" >"$table" || grep -q 'failed=0' "$table" ||
    { cat "$table"; return 1; }
  grep '^seed=' "$table" >"$3"
}

stage_format() { formatted_sources | xargs clang-format-19 --dry-run --Werror; }

need_python_linters() {
  local stamp=build/lint/.installed
  [[ ! -f $stamp || $(<"$stamp") != "${python_linters[*]}" ]] || return 0
  python3 -m venv --clear build/lint
  build/lint/bin/python -m pip install --quiet --disable-pip-version-check "${python_linters[@]}"
  printf '%s' "${python_linters[*]}" >"$stamp"
}

stage_lint() {
  local python=build/lint/bin/python
  shellcheck -x examples/cpp/run examples/curl/*.sh
  shellcheck -x dev .ci/run tests/stages.sh packaging/{completion.bash,debian_package,install_settings,root_filesystem}
  need_python_linters
  $python -m ruff check --cache-dir build/lint/ruff .
  $python -m mypy --cache-dir build/lint/mypy
  # mypy finds no files without an ending.
  $python -m mypy --cache-dir build/lint/mypy tests/mutants/run
}

stage_build_gcc() { configure gcc "${build_gcc[@]}" -Dpart=all && compile gcc -k 0; }

# The build compiles up to 24 sources as one, and clang-tidy reads them so too: most of the time goes into headers.
stage_clang_tidy() {
  run-clang-tidy-19 -quiet -p build/gcc -j "${JOBS:-$(nproc)}" -extra-arg=-Wno-unknown-warning-option \
    '^(?!.*\.pb\.cc$)' 2>/dev/null
}

stage_tidy() { tests_in gcc tidy; }
stage_unit() { tests_in gcc unit; }
stage_build_asan() { configure asan "${build_asan[@]}" && compile asan -k 0; }
stage_unit_asan() { tests_in asan unit; }
stage_fuzz() { fuzz 20 "${fuzz_targets[@]}"; }
# Another compiler and another level of optimisation at once.
stage_build_pure() { tests/mutants/run --build; }
stage_equal_hashes() {
  hashes build/gcc "$seeds_compared" build/log/hashes
  hashes build/mutants/quick "$seeds_compared" build/log/hashes_elsewhere
  diff build/log/hashes build/log/hashes_elsewhere
}
stage_build_tsan() { configure tsan "${build_tsan[@]}" && compile tsan -k 0; }
stage_threads() { tests_in tsan threads; }

# New seeds after each change: a hash of the sources says where they begin, so that a tree that passed passes again.
first_seed() {
  local hash
  hash=$(git ls-files -z -co --exclude-standard src | LC_ALL=C sort -z | xargs -0 cat | sha256sum)
  printf '%d' $((16#${hash:0:7}))
}

# Each of these seeds must end in the same hash when it runs again, in the same process and in another one.
stage_seeds() {
  local first last
  tests_in gcc seeds
  first=$(first_seed)
  last=$((first + seeds_repeated - 1))
  hashes build/gcc "$first..$last" build/log/hashes --twice
  hashes build/gcc "$first..$last" build/log/hashes_again
  diff build/log/hashes build/log/hashes_again
}

# A seed with three members takes about twice as long as another one, so half of the time gives a third of the seeds.
stage_fresh_seeds() {
  local first
  first=$(($(first_seed) + seeds_repeated))
  fresh_seeds "$first" $((fresh_seconds / 2))
  fresh_seeds "$first" $((fresh_seconds / 2)) --members 3
}

fresh_seeds() {  # FIRST SECONDS OPTION...
  local table=build/log/fresh_seeds.table
  # Rows that so few seeds leave at zero are no failure here.
  build/gcc/src/sim/metastore-sim swarm --seeds "$1..$(($1 + 999999))" --seconds "$2" "${@:3}" >"$table" || true
  echo "fresh seeds from $1 on ${*:3}"
  # What failed and how to repeat it, and the last line, which has the range; not the table.
  grep -E '^(PASS|FAIL|UNDECIDED|GAVE UP) |^  [^ ]' "$table"
  grep -q ' failed=0 ' "$table"
}

stage_long_runs() { tests_in gcc deep; }
stage_production_bug() { python3 tests/mutants/production_bug.py; }
stage_mutants() { tests/mutants/run --rotating; }
# Three members of the first release become this version, one after the other and under load.
stage_upgrade() {
  local release=655dd7b tree=build/released
  if ! git cat-file -e "$release^{commit}"; then
    echo "left out: this clone does not have the commit $release"
    return
  fi
  mkdir -p "$tree"
  git archive "$release" | tar x -C "$tree"
  [[ -f $tree/build/old/build.ninja ]] || (cd "$tree" && meson setup build/old -Dpart=product -Doptimization=1)
  ninja -C "$tree/build/old" -j "${JOBS:-$(nproc)}" src/metastore
  python3 tests/integration/leader_kills_test.py build/gcc/src/metastore build/gcc/tests/bench/load_client \
    --upgrade-from "$tree/build/old/src/metastore"
}
# They wait for timeouts and elections most of the time.
stage_integration() { processes=$((3 * $(nproc))) tests_in gcc integration; }
# Clients and tools that need other toolchains. A missing one is a skip.
stage_ecosystem() { tests_in gcc ecosystem; }
stage_crash() { crash --kills 300; }
stage_docs() { METASTORE_DOCS_TEST=quick tests_in gcc docs; }
# The same commands, those that need the sanitizers' build included.
stage_docs_deep() { METASTORE_DOCS_TEST=deep tests_in gcc docs; }

command_verify() {
  [[ ${1:-} != --list ]] || { printf '%s\n' "${verify_stages[@]}"; return; }
  need_test_packages
  run_stages "${verify_stages[@]}"
}

command_test() {
  local stages=("${test_stages[@]}") need=need_test_packages word is_list=${METASTORE_DOCS_TEST:-}
  for word in "$@"; do
    case $word in
      --deep) stages=("${deep_stages[@]}") need=need_deep_packages ;;
      --list) is_list=yes ;;
      *) die "test: unknown option $word; see ./dev test --help" ;;
    esac
  done
  # The documents are tested by running their commands, and this one would run that test again.
  [[ -z $is_list ]] || { printf '%s\n' "${stages[@]}"; return; }
  $need
  run_stages "${stages[@]}"
}
