# shellcheck shell=bash disable=SC2154  # ./dev has the packages, builds and commands that these functions use.
# The stages of `./dev verify`, `test` and `systems`: the function stage_NAME for each name in these lists.

verify_stages=(format lint_shell lint_python build_gcc tidy unit)
test_stages=("${verify_stages[@]}" seeds integration docs)
deep_stages=(build_all slow clang_tidy build_asan unit_asan fuzz equal_hashes seeds_asan build_tsan threads fresh_seeds
  long_runs mutants production_bug models upgrade chart ecosystem console crash)
systems_stages=(debian_13 newest_toolchain build_arm64 unit_arm64 beside_amd64 image guest kubelet)

# With CI=true, any other skip is a failure. Each pattern matches the end of a line `SKIPPED NAME: REASON`.
allowed_skips=(
  'it needs .*kube-apiserver.* on the path'  # CI has no time for a control plane.
  'this etcdctl cannot bump'                 # The run with the current etcd has that test.
  'a known failure.*'                        # See tests/sim/known.
  '.* no transparent huge pages'             # A setting of the host's kernel.
  ${METASTORE_ALLOWED_SKIP:+"$METASTORE_ALLOWED_SKIP"}
)

# From PyPI. The versions are fixed, because a new release may reject a tree that has not changed.
python_linters=(ruff==0.17.5 mypy==2.4.1)

# The hashes of these seeds stand for the behaviour of the product. Two compilers must agree on them.
fixed_seeds=1..8
# How many of the seeds that follow from them are run: repeated, under AddressSanitizer, as drawn, with three members.
seeds_repeated=12
seeds_sanitized=8
seeds_fresh=60
seeds_of_three=30
releases=(655dd7b 7a16fd9 f565f3b 5bf2ccc 1067928 cc935b4)

seconds_since() { awk -v from="$1" -v to="$EPOCHREALTIME" 'BEGIN { printf "%.1f", to - from }'; }

# A stage reports each of its tests by a line `PASSED NAME`, `FAILED NAME` or `SKIPPED NAME: REASON`. A stage that only
# builds or lints has no test, and counts only if it fails.
results=build/log/results
count() { grep -ac "^$1 " "$2" || true; }

check() {  # NAME COMMAND...: one test. A failure ends the stage.
  "${@:2}"
  echo "PASSED $1"
}

fail_unexpected_skips() {  # LOG
  local IFS='|'
  LC_ALL=C sed -Ei "/: (${allowed_skips[*]})\$/! s/^SKIPPED (.*)/FAILED \\1 (CI does not allow this skip)/" "$1"
}

# Prints the end of a stage's log every 15 seconds, until the standard input ends.
show_progress() {  # NAME LOG BEGAN
  while read -rt 15; (($? > 128)); do
    printf '%-7s %-18s %8s s  %.80s\n' ... "$1" "$(seconds_since "$3")" "$(tail -n 1 "$2" | tr -s ' ')"
  done
}

# Runs a stage with its output in build/log/, and prints one line with the time it took.
stage() {  # NAME
  local name=$1 log=build/log/$1.log began=$EPOCHREALTIME status verdict=ok
  set +e
  # Only the outer shell holds the pipe, so a process that a test leaves behind cannot keep it open.
  { (set -e; "stage_$name") >"$log" 2>&1; exit $?; } | show_progress "$name" "$log" "$began"
  status=${PIPESTATUS[0]}
  set -e
  if ((status != 0 && $(count FAILED "$log") == 0)); then echo "FAILED $name" >>"$log"; fi
  [[ ${CI:-} != true ]] || fail_unexpected_skips "$log"
  grep -aE '^(PASSED|FAILED|SKIPPED) ' "$log" >>"$results" || true
  if (($(count SKIPPED "$log") > 0 && $(count PASSED "$log") == 0)); then verdict=skipped; fi
  if (($(count FAILED "$log") > 0)); then verdict=FAILED; fi
  printf '%-7s %-18s %8s s\n' "$verdict" "$name" "$(seconds_since "$began")"
  [[ $verdict != FAILED ]] || { grep -av '^PASSED ' "$log" | tail -n 80; }
}

run_stages() {  # STAGE...: each has a function stage_NAME
  local began=$EPOCHREALTIME name
  mkdir -p build/log
  : >"$results"
  for name in "$@"; do stage "$name"; done
  printf '%-7s %-18s %8s s\n' '' total "$(seconds_since "$began")"
  grep -aE '^(FAILED|SKIPPED) ' "$results" || true
  printf '%d passed, %d failed, %d skipped\n' "$(count PASSED "$results")" "$(count FAILED "$results")" \
    "$(count SKIPPED "$results")"
  (($(count FAILED "$results") == 0))
}

tests_in() {  # BUILD SUITE...
  local build=$1 suite suites=() status=0
  shift
  for suite in "$@"; do suites+=(--suite "$suite"); done
  # A suite that has lost its tests must not pass.
  if [[ -z $(meson test -C "build/$build" --no-rebuild --list "${suites[@]}" 2>/dev/null) ]]; then
    echo "no tests in $*"
    return 1
  fi
  TMPDIR=$(test_directory) meson test -C "build/$build" --no-rebuild --print-errorlogs \
    --setup all --logbase "$1" --num-processes "${processes:-$(($(nproc) + 1))}" "${suites[@]}" |
    sed -u 's/^/  /' || status=$?
  python3 tests/meson_results.py "build/$build/meson-logs/$1-all.json"
  return $status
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
  "$1/src/sim/metastore-sim" swarm --seeds "$2" --hashes "${@:4}" >"$table" || { cat "$table"; return 1; }
  grep '^seed=' "$table" >"$3"
}

report_missing_linter() { echo "SKIPPED $1: it could not be installed"; }

stage_format() {
  has clang-format-19 || { report_missing_linter clang-format-19; return; }
  formatted_sources | xargs clang-format-19 --dry-run --Werror
}

stage_lint_shell() {
  has shellcheck || { report_missing_linter shellcheck; return; }
  shellcheck -x examples/cpp/run examples/curl/*.sh dev .ci/run tests/{skip,stages.sh} \
    tests/systems/{image,in_debian_13,newest_toolchain} tests/systems/guest/* tests/packaging/{chart,kubectl} \
    packaging/debian/{postinst,postrm,prerm} packaging/prepare_directories \
    packaging/{arm64_libraries,debian_package,dependencies.sh,install_settings,root_filesystem}
}

install_python_linters() {
  local stamp=build/lint/.installed
  [[ ! -f $stamp || $(<"$stamp") != "${python_linters[*]}" ]] || return 0
  python3 -m venv --clear build/lint &&
    build/lint/bin/python -m pip install --quiet --disable-pip-version-check "${python_linters[@]}" &&
    printf '%s' "${python_linters[*]}" >"$stamp"
}

stage_lint_python() {
  local python=build/lint/bin/python
  install_python_linters || { report_missing_linter "${python_linters[*]}"; return; }
  $python -m ruff check --cache-dir build/lint/ruff .
  $python -m mypy --cache-dir build/lint/mypy
}

compile_suites() {  # BUILD SUITE...: only what their tests need
  local names targets
  compile "$1" build.ninja
  names=$(python3 tests/meson_targets.py "build/$1" "${@:2}")
  mapfile -t targets <<<"$names"
  compile "$1" -k 0 "${targets[@]}"
}

stage_build_gcc() {
  configure gcc "${build_gcc[@]}" -Dpart=all
  compile_suites gcc tidy unit seeds integration docs
}

stage_build_all() { configure gcc "${build_gcc[@]}" -Dpart=all && compile gcc -k 0 "${all_targets[@]}"; }

stage_clang_tidy() { tests/run.py tests/tidy/clang_tidy.py build/gcc "${JOBS:-$(nproc)}"; }
stage_tidy() { tests_in gcc tidy; }
stage_unit() { tests_in gcc unit; }
stage_build_asan() { configure asan "${build_asan[@]}" && compile asan -k 0; }
stage_unit_asan() { tests_in asan unit; }
stage_fuzz() { check fuzzing command_fuzz 10; }
# Another compiler and another level of optimisation at once.
stage_equal_hashes() {
  hashes build/gcc "$fixed_seeds" build/log/hashes
  hashes build/asan "$fixed_seeds" build/log/hashes_elsewhere
  check 'equal hashes from two compilers' diff build/log/hashes build/log/hashes_elsewhere
}
stage_build_tsan() { configure tsan "${build_tsan[@]}" && compile tsan -k 0; }
stage_threads() { tests_in tsan threads; }

# It follows from what the product does in the fixed seeds. So a change of behaviour gets new seeds, and a comment or a
# refactoring keeps its seeds.
first_seed() {
  local hash
  hashes build/gcc "$fixed_seeds" build/log/fixed_hashes >&2 || return
  hash=$(sha256sum <build/log/fixed_hashes)
  printf '%d' $((16#${hash:0:7}))
}

seeds_in() {  # BUILD FIRST COUNT OPTION...
  tests/run.py tests/sim/hunt.py "build/$1/src/sim/metastore-sim" --from "$2" --seeds "$3" --no-shrink "${@:4}"
}

# Each of these seeds must end in the same hash when it runs again, in the same process and in another one.
stage_seeds() {
  local first
  tests_in gcc seeds
  first=$(first_seed)
  seeds_in gcc "$first" $seeds_repeated --twice --hashes build/log/hashes
  seeds_in gcc "$first" $seeds_repeated --hashes build/log/hashes_again
  check 'equal hashes in two processes' diff build/log/hashes build/log/hashes_again
}

stage_seeds_asan() {
  local first
  first=$(first_seed)
  seeds_in asan "$first" $seeds_sanitized
}

stage_fresh_seeds() {
  local first
  first=$(first_seed)
  seeds_in gcc $((first + seeds_repeated)) $seeds_fresh
  seeds_in gcc $((first + seeds_repeated)) $seeds_of_three --members 3
}

stage_long_runs() { tests_in gcc deep; }
stage_production_bug() {
  check 'a production bug' tests/run.py tests/mutants/production_bug.py
  check 'the demo, and bugs without an assertion' tests/run.py tests/mutants/silent_bugs.py
}

stage_mutants() {
  local turn
  turn=$(first_seed)
  tests/run.py tests/mutants/mutants.py --rotation "$turn"
}

stage_models() { tests/run.py tests/model/check_models.py; }

compile_release() {  # COMMIT TARGET...
  local tree=build/released/$1
  if [[ ! -f $tree/build/build.ninja ]]; then
    mkdir -p "$tree"
    git archive "$1" | tar x -C "$tree"
    CXX='ccache g++' meson setup "$tree/build" "$tree" -Dpart=product -Doptimization=g -Dprefix=/usr \
      -Dcpp_args="['-ffile-prefix-map=$PWD/$tree/build/=']"
  fi
  compile "released/$1/build" "${@:2}"
}

# Three members of a release become this version, one after the other and under load. Each release must be built first,
# so they take turns, as the mutants do. METASTORE_RELEASES=all takes all.
stage_upgrade() {
  local release tree turn chosen=("${releases[@]}")
  turn=$(first_seed)
  [[ ${METASTORE_RELEASES:-} == all ]] || chosen=("${releases[turn % ${#releases[@]}]}")
  for release in "${chosen[@]}"; do
    if ! git cat-file -e "$release^{commit}"; then
      echo "SKIPPED upgrade from $release: this clone does not have that commit"
      continue
    fi
    tree=build/released/$release
    compile_release "$release" src/metastore
    check "upgrade from $release" tests/run.py tests/integration/leader_kills_test.py \
      --older "$tree/build/src/metastore" --release "$release"
    if [[ $release == 5bf2ccc || $release == 1067928 || $release == cc935b4 ]]; then
      check "the archive beside $release" tests/run.py tests/integration/recovery/mixed_archive_test.py \
        --older "$tree/build/src/metastore"
      check "replacements beside $release" tests/run.py tests/integration/recovery/mixed_rejoin_test.py \
        --older "$tree/build/src/metastore"
    fi
    # Later releases put no bounds on a transaction.
    [[ $release == 655dd7b || $release == 7a16fd9 ]] || continue
    check "large transactions beside $release" /usr/bin/python3 tests/run.py tests/integration/large_answers_test.py \
      --older "$tree/build/src/metastore" ThreeMembers
  done
}

# They wait for timeouts and elections most of the time.
stage_integration() { processes=$((3 * $(nproc))) tests_in gcc integration; }
stage_slow() { processes=$((3 * $(nproc))) tests_in gcc slow; }
# Clients and tools that need other toolchains. A missing one is a skip.
stage_ecosystem() { tests_in gcc ecosystem; }
stage_chart() {
  want_program helm kubernetes-helm || { report_missing_linter helm; return; }
  check 'the chart renders and lints' tests/packaging/chart
}
stage_console() {
  # Another build of Node than Debian's does not look there.
  NODE_PATH=/usr/share/nodejs /usr/bin/eslint -f unix -c src/api/console/eslintrc.json src/api/console/page
  tests_in gcc console
}
stage_crash() {
  compile gcc tests/crash/crash
  check kills crash --kills 300
}
stage_docs() { tests_in gcc docs; }

stage_debian_13() {
  need_packages debootstrap debian-archive-keyring rsync
  rm -rf --one-file-system build/debian-13
  check 'tests on Debian 13' tests/systems/in_debian_13 build/debian-13 ./dev test
}

stage_newest_toolchain() {
  check 'newest clang and Boost' tests/systems/in_debian_13 build/debian-13 tests/systems/newest_toolchain
}

stage_build_arm64() {
  configure_arm64
  compile_suites arm64 unit
}

stage_unit_arm64() { tests_in arm64 unit; }

stage_beside_amd64() {
  local amd64 arm64
  configure_product
  compile gcc shipped
  compile arm64 shipped
  amd64=$(packaging/release.py build/gcc build/systems)
  arm64=$(packaging/release.py build/arm64 build/systems build/arm64-libraries)
  check 'arm64 beside amd64' tests/run.py tests/systems/arm64_test.py "$amd64" "$arm64" \
    build/arm64 build/arm64-libraries
}

# METASTORE_IMAGE_FLAGS has more flags for `podman build`.
stage_image() {
  local flags
  read -ra flags <<<"${METASTORE_IMAGE_FLAGS:-}"
  need_packages debootstrap debian-archive-keyring podman crun
  [[ -d build/debian-12 ]] || debootstrap --variant=minbase bookworm build/debian-12
  tests/systems/image build/debian-12 "${flags[@]}"
}

# Puts the files that both guests need into build/guest/files. The programs are those of the development build.
prepare_guest() {
  local release etcd
  need_packages qemu-system-x86 mmdebstrap e2fsprogs debhelper podman
  has go || die "the current etcd needs a Go toolchain"
  configure_product
  compile gcc shipped
  rm -rf build/guest/files
  mkdir -p build/guest/files
  etcd=${ETCD:-$(bench_etcd)}
  install -s "$etcd" build/guest/files/etcd
  release=$(packaging/release.py build/gcc build/systems)
  tests/systems/guest/images "$release" build/guest/files
}

stage_guest() {
  local old=build/guest/metastore_0.5.0_amd64.deb tree=build/released/1067928 version
  export DPKG_DEB_COMPRESSOR_TYPE=none
  prepare_guest
  if [[ ! -f $old ]]; then
    compile_release 1067928 shipped
    $tree/packaging/debian_package $tree/build build/guest 0.5.0
  fi
  cp $old build/guest/files
  for version in 1 2; do packaging/debian_package build/gcc build/guest/files $version; done
  tests/systems/guest/run build/guest service.sh
}

stage_kubelet() {
  if ! want_program helm kubernetes-helm || ! want_program kubelet kubernetes-node=1.34 || ! has kubeadm; then
    echo "SKIPPED pods under a kubelet: it needs helm, kubelet and kubeadm, or micromamba to install them"
    return
  fi
  need_packages python3-yaml
  prepare_guest
  cp "$(command -v kubelet)" "$(command -v kubeadm)" build/guest/files
  /usr/bin/python3 tests/systems/chart_pod.py >build/guest/files/chart.json
  tests/systems/guest/run build/guest kubelet.sh
}

command_systems() {
  local name
  [[ ${1:-} != --list ]] || { printf '%s\n' "${systems_stages[@]}"; return; }
  (($#)) || set -- "${systems_stages[@]}"
  for name in "$@"; do
    [[ " ${systems_stages[*]} " == *" $name "* ]] || die "systems: unknown stage $name; see ./dev systems --list"
  done
  need_packages "${release_packages[@]}"
  run_stages "$@"
}

command_verify() {
  [[ ${1:-} != --list ]] || { printf '%s\n' "${verify_stages[@]}"; return; }
  need_test_packages
  want_linters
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
  # Some quick tests use it if it is there.
  [[ ${CI:-} != true ]] || need_packages chromium
  want_linters
  run_stages "${stages[@]}"
}
