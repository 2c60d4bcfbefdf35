# shellcheck shell=bash disable=SC2154  # ./dev has the packages, builds and commands that these functions use.
# The stages of `./dev verify`, `test` and `systems`: the function stage_NAME for each name in these lists.
# Each stage builds what it needs, so it can run alone.

verify_stages=(format lint_shell lint_python build_gcc tidy unit)
test_stages=("${verify_stages[@]}" seeds integration)
# These need no sanitizer. The builds with sanitizers run beside them, on the cores that they leave idle.
plain_stages=(slow chart ecosystem console crash mutants upgrade long_runs models fresh_seeds clang_tidy)
deep_stages=(build_all build_sanitized "${plain_stages[@]}" unit_asan fuzz equal_hashes seeds_asan threads
  production_bug)
systems_stages=(debian_13 newest_toolchain build_arm64 unit_arm64 beside_amd64 image guest kubelet cluster)

# With CI=true, any other skip is a failure. Each pattern matches the end of a line `SKIPPED NAME: REASON`.
allowed_skips=(
  'it needs .*kube-apiserver.* on the path'  # CI has no time for a control plane.
  'this etcdctl cannot bump'                 # The run with the current etcd has that test.
  'a known failure.*'                        # See tests/sim/known.
  '.* no transparent huge pages'             # A setting of the host's kernel.
  ${METASTORE_ALLOWED_SKIP:+"$METASTORE_ALLOWED_SKIP"}
)

# From PyPI. The versions are fixed, because a new release may reject a tree that has not changed.
python_linters=(ruff==0.17.9 mypy==2.5.0)

# The hashes of these seeds stand for the behaviour of the product. Two compilers must agree on them.
fixed_seeds=1..8
# How many of the seeds that follow from them are run: repeated, under AddressSanitizer, as drawn, with three members.
seeds_repeated=12
seeds_sanitized=8
seeds_fresh=300
seeds_of_three=30
# Members and packages of this release must work beside those of this tree.
previous_release=208c840 previous_version=0.10.0
simulator=src/sim/metastore-sim
# A higher JOBS starts more compilers, but no more tests. Beyond four, the longest test decides the time of a suite.
test_jobs=$(smaller "$(smaller "$JOBS" 4)" "$(usable_jobs /)")

seconds_since() { awk -v from="$1" -v to="$EPOCHREALTIME" 'BEGIN { printf "%.1f", to - from }'; }

# A stage reports each of its tests by a line `PASSED NAME`, `FAILED NAME` or `SKIPPED NAME: REASON`. A stage that only
# builds or lints has no test, and counts only if it fails.
results=build/log/results
count() { grep -ac "^$1 " "$2" || true; }

check() {  # NAME COMMAND...: one test. A failure ends the stage.
  "${@:2}"
  echo "PASSED $1"
}

skip_stage() { echo "SKIPPED $current_stage: $*"; exit 0; }

require() {  # PROGRAM...: skips the stage if one is missing
  local program
  for program in "$@"; do has "$program" || skip_stage "it needs $program"; done
}

# Turns unexpected skips and the warnings of compilers into failures. -Werror would change each command, and so rebuild
# everything. ccache repeats the warnings of a cached unit.
apply_rules_of_ci() {  # LOG
  local IFS='|'
  LC_ALL=C sed -Ei -e "/: (${allowed_skips[*]})\$/! s/^SKIPPED (.*)/FAILED \\1 (CI does not allow this skip)/" \
    -e 's/^([^ ].*:[0-9]+|cc1plus): warning: .*/FAILED & (CI does not allow warnings)/' "$1"
}

# Prints the end of a stage's log every 15 seconds, until the standard input ends.
show_progress() {  # NAME LOG BEGAN
  while read -rt 15; (($? > 128)); do
    printf '%-7s %-18s %8s s  %.80s\n' ... "$1" "$(seconds_since "$3")" "$(tail -n 1 "$2" | tr -s ' ')"
  done
}

# Runs a stage with its output in build/log/, and prints one line with the time it took.
stage() {  # NAME
  local name=$1 current_stage=$1 log=build/log/$1.log began=$EPOCHREALTIME status verdict=ok
  set +e
  # Only the outer shell holds the pipe, so a process that a test leaves behind cannot keep it open.
  { (set -e; "stage_$name") >"$log" 2>&1; exit $?; } | show_progress "$name" "$log" "$began"
  status=${PIPESTATUS[0]}
  set -e
  if ((status != 0 && $(count FAILED "$log") == 0)); then echo "FAILED $name" >>"$log"; fi
  [[ ${CI:-} != true ]] || apply_rules_of_ci "$log"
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
  for name in "$@"; do
    is_among "$name" "${plain_stages[@]}" || wait
    if [[ $name == build_sanitized ]]; then
      (renice -n 19 -p $BASHPID >/dev/null && stage "$name") &
    else
      stage "$name"
    fi
    # Each later stage would only try that build again.
    ! grep -qxE 'FAILED build_(gcc|all)' "$results" || break
  done
  wait
  printf '%-7s %-18s %8s s\n' '' total "$(seconds_since "$began")"
  grep -aE '^(FAILED|SKIPPED) ' "$results" || true
  printf '%d passed, %d failed, %d skipped\n' "$(count PASSED "$results")" "$(count FAILED "$results")" \
    "$(count SKIPPED "$results")"
  (($(count FAILED "$results") == 0))
}

build() {  # BUILD [TARGET...]
  case $1 in
    gcc) configure_tests ;;
    arm64) configure_arm64 ;;
    asan) require clang++-22 && configure asan "${build_asan[@]}" ;;
    tsan) require clang++-22 && configure tsan "${build_tsan[@]}" ;;
  esac && compile "$1" -k 0 "${@:2}"
}

build_for() {  # BUILD NAME...: only what these suites or tests need
  local lines targets
  build "$1" build.ninja
  lines=$(python3 tests/meson_selection.py targets "build/$1" "${@:2}")
  mapfile -t targets <<<"$lines"
  [[ -z $lines ]] || build "$1" "${targets[@]}"
}

tests_in() {  # BUILD NAME...: suites or tests
  local lines tests status=0
  build_for "$@"
  lines=$(python3 tests/meson_selection.py tests "build/$1" "${@:2}")
  mapfile -t tests <<<"$lines"
  # A test in C++ that crashes cannot remove its own files.
  TMPDIR=$(test_directory) python3 -B -m tests.leftovers \
    meson test -C "build/$1" --no-rebuild --print-errorlogs --setup all \
    --logbase "$current_stage" --num-processes "${processes:-$((test_jobs + 1))}" "${tests[@]}" |
    sed -u 's/^/  /' || status=$?
  python3 tests/meson_results.py "build/$1/meson-logs/$current_stage-all.json"
  return $status
}

# Tests run programs from their directories, which a mount with noexec forbids. Docker mounts /dev/shm so.
can_hold_tests() {  # DIRECTORY
  local bytes=4000000000 type free
  [[ -w $1 ]] && read -r type free < <(df --output=fstype,avail -B1 "$1" | tail -n 1) || return
  # Files in memory count toward the cgroup's limit, beside the tests themselves.
  [[ $type != tmpfs ]] || free=$(smaller "$free" $(($(usable_bytes /) - test_jobs * job_bytes)))
  ((free > bytes)) && python3 -c 'import os, sys; sys.exit(os.statvfs(sys.argv[1]).f_flag & os.ST_NOEXEC)' "$1"
}

# In memory if possible, because a sync of a disk takes long. `./dev crash` has its data on the disk.
test_directory() {
  local directory
  for directory in /dev/shm "${TMPDIR:-/tmp}" /var/tmp; do
    if can_hold_tests "$directory"; then echo "$directory" && return; fi
  done
  mkdir -p build/tmp && echo "$PWD/build/tmp"
}

# The same seeds must end in the same hashes in every process, from every compiler and at every level of optimisation.
hashes() {  # DIRECTORY SEEDS OUT [FLAG]
  local table=$3.table
  "$1/$simulator" swarm --seeds "$2" --jobs "$JOBS" --hashes "${@:4}" >"$table" || { cat "$table"; return 1; }
  grep '^seed=' "$table" >"$3"
}

stage_format() {
  want_packages clang-format-22
  require clang-format-22
  formatted_sources | xargs clang-format-22 --dry-run --Werror
}

stage_lint_shell() {
  want_packages shellcheck
  require shellcheck
  shellcheck -x examples/cpp/run examples/curl/*.sh dev .ci/run tests/{skip,stages.sh} \
    tests/systems/{image,in_debian_13,newest_toolchain} tests/systems/guest/* tests/packaging/{chart,kubectl} \
    packaging/debian/{postinst,postrm,prerm} packaging/prepare_directories \
    packaging/{arm64_libraries,debian_package,dependencies.sh,install_settings,jobs.sh,root_filesystem,toolchain.sh}
}

stage_lint_python() {
  local python=build/lint/bin/python
  pip_install build/lint "${python_linters[@]}" ||
    skip_stage "it needs ${python_linters[*]}, which could not be installed"
  $python -m ruff check --cache-dir build/lint/ruff .
  $python -m mypy --cache-dir build/lint/mypy
}

stage_build_gcc() { build_for gcc tidy unit seeds integration docs; }
stage_build_all() { build gcc "${all_targets[@]}"; }

stage_clang_tidy() {
  require clang-tidy-22
  stage_build_all
  tests/run.py tests/tidy/clang_tidy.py build/gcc "$JOBS"
}

stage_tidy() { tests_in gcc tidy; }
# With the limit of a login shell, a leak of file descriptors fails on every machine.
stage_unit() { ulimit -Sn 1024 && tests_in gcc unit; }
stage_build_sanitized() { build asan; build tsan; }
stage_unit_asan() { tests_in asan unit; }
stage_fuzz() { require clang++-22; check fuzzing command_fuzz 10; }
# Another compiler and another level of optimisation at once.
stage_equal_hashes() {
  build gcc $simulator
  build asan $simulator
  hashes build/gcc "$fixed_seeds" build/log/hashes
  hashes build/asan "$fixed_seeds" build/log/hashes_elsewhere
  check 'equal hashes from two compilers' diff build/log/hashes build/log/hashes_elsewhere
}
stage_threads() { tests_in tsan threads; }

# It follows from what the product does in the fixed seeds. So a change of behaviour gets new seeds, and a comment or a
# refactoring keeps its seeds.
first_seed() {
  local hash
  build gcc $simulator >&2 || return
  hashes build/gcc "$fixed_seeds" build/log/fixed_hashes >&2 || return
  hash=$(sha256sum <build/log/fixed_hashes)
  printf '%d' $((16#${hash:0:7}))
}

seeds_in() {  # BUILD FIRST COUNT OPTION...
  tests/run.py tests/sim/hunt.py "build/$1/$simulator" --from "$2" --seeds "$3" --no-shrink "${@:4}"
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
  build asan $simulator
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
  require etcdctl gdb
  build asan $simulator
  build gcc src/metastore $simulator
  check 'a production bug' tests/run.py tests/mutants/production_bug.py
  check 'the demo, and bugs without an assertion' tests/run.py tests/mutants/silent_bugs.py
}

stage_mutants() {
  local turn
  turn=$(first_seed)
  build gcc "${mutant_targets[@]}"
  tests/run.py tests/mutants/mutants.py --rotation "$turn"
}

stage_models() { require rumur; tests/run.py tests/model/check_models.py; }

compile_release() {  # COMMIT TARGET...
  local tree=build/released/$1
  if [[ ! -f $tree/build/build.ninja ]]; then
    mkdir -p "$tree"
    git archive "$1" | tar x -C "$tree"
    # With -Og, g++ cannot inline the functions that xxHash asks it to.
    # GCC 16's C++ library is linked statically, because no Debian package provides it.
    meson setup "$tree/build" "$tree" -Dpart=product -Doptimization=g -Dprefix=/usr \
      -Dcpp_link_args='-static-libstdc++ -static-libgcc' \
      -Dcpp_args="['-w', '-DXXH_NO_INLINE_HINTS=1', '-ffile-prefix-map=$PWD/$tree/build/=']"
  fi
  compile "released/$1/build" "${@:2}"
}

# Three members of the previous release become this version under load, one after the other, and go back on the way.
stage_upgrade() {
  local older=(--older "build/released/$previous_release/build/src/metastore")
  require etcdctl git
  git cat-file -e "$previous_release^{commit}" || skip_stage "this clone does not have the commit $previous_release"
  build_for gcc 'leader kills'
  compile_release $previous_release src/metastore
  check 'a rolling upgrade' tests/run.py tests/integration/leader_kills_test.py "${older[@]}"
  check 'the archive in an upgrade' tests/run.py tests/integration/recovery/mixed_archive_test.py "${older[@]}"
  check 'replacements in an upgrade' tests/run.py tests/integration/recovery/mixed_rejoin_test.py "${older[@]}"
  check 'a restore in an upgrade' tests/run.py tests/integration/recovery/raise_test.py "${older[@]}" -k BesideARelease
}

# They wait for timeouts and elections most of the time.
stage_integration() { processes=$((3 * test_jobs)) tests_in gcc integration docs; }
stage_slow() { processes=$((3 * test_jobs)) tests_in gcc slow; }
# Clients and tools that need other toolchains. A missing one is a skip.
stage_ecosystem() { tests_in gcc ecosystem; }
stage_chart() {
  want_program helm kubernetes-helm || skip_stage 'it needs helm, or micromamba to install it'
  check 'the chart renders and lints' tests/packaging/chart
}
stage_console() {
  tests_in gcc console
  require /usr/bin/eslint
  # Another build of Node than Debian's does not look there.
  NODE_PATH=/usr/share/nodejs /usr/bin/eslint -f unix -c src/api/console/eslintrc.json src/api/console/page
}
stage_crash() {
  build gcc src/metastore tests/crash/crash
  check kills crash --kills 150
}
# The suites and tests that the command line names.
stage_selected() { processes=$((3 * test_jobs)) tests_in gcc "${selected[@]}"; }

stage_debian_13() {
  need_packages debootstrap debian-archive-keyring rsync
  rm -rf --one-file-system build/debian-13
  check 'tests on Debian 13' tests/systems/in_debian_13 build/debian-13 ./dev test
}

stage_newest_toolchain() {
  check 'newest clang and Boost' tests/systems/in_debian_13 build/debian-13 tests/systems/newest_toolchain
}

stage_build_arm64() { build_for arm64 unit; }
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
  local old=build/guest/metastore_${previous_version}_amd64.deb tree=build/released/$previous_release version
  export DPKG_DEB_COMPRESSOR_TYPE=none
  prepare_guest
  if [[ ! -f $old ]]; then
    compile_release $previous_release shipped
    $tree/packaging/debian_package $tree/build build/guest $previous_version
  fi
  cp $old build/guest/files
  for version in 1 2; do packaging/debian_package build/gcc build/guest/files $version; done
  tests/systems/guest/run build/guest service.sh
}

stage_kubelet() {
  if ! want_program kubelet kubernetes-node=1.34 || ! has kubeadm; then
    echo "SKIPPED pods under a kubelet: it needs kubelet and kubeadm, or micromamba to install them"
    return
  fi
  prepare_guest
  cp "$(command -v kubelet)" "$(command -v kubeadm)" build/guest/files
  tests/systems/guest/run build/guest kubelet.sh
}

stage_cluster() {
  local wanted
  for wanted in helm:kubernetes-helm kube-apiserver:kubernetes-server=1.34 kubectl:kubernetes-client=1.34 \
    kubelet:kubernetes-node=1.34 coredns:coredns; do
    want_program "${wanted%:*}" "${wanted#*:}" || skip_stage "it needs ${wanted%:*}, or micromamba to install it"
  done
  require go etcdctl
  need_packages qemu-system-x86 mmdebstrap e2fsprogs iproute2
  build gcc src/metastore
  compile_release $previous_release src/metastore
  VM=$PWD/build/guest check 'the chart in a cluster' tests/run.py tests/systems/cluster_test.py \
    --older build/released/$previous_release/build/src/metastore
}

command_systems() {
  local name
  [[ ${1:-} != --list ]] || { printf '%s\n' "${systems_stages[@]}"; return; }
  (($#)) || set -- "${systems_stages[@]}"
  for name in "$@"; do
    is_among "$name" "${systems_stages[@]}" || die "systems: unknown stage $name; see ./dev systems --list"
  done
  need_product_packages git openssl
  run_stages "$@"
}

command_verify() {
  [[ ${1:-} != --list ]] || { printf '%s\n' "${verify_stages[@]}"; return; }
  (($# == 0)) || die "verify: unknown argument $1; ./dev test NAME runs single stages and tests"
  need_test_packages
  run_stages "${verify_stages[@]}"
}

is_among() {  # WORD LIST...
  local one
  for one in "${@:2}"; do [[ $one != "$1" ]] || return 0; done
  return 1
}

command_test() {
  local stages=() selected=() word is_deep='' is_list=''
  for word in "$@"; do
    case $word in
      --deep) is_deep=yes ;;
      --list) is_list=yes ;;
      -*) die "test: unknown option $word; see ./dev test --help" ;;
      *)
        if is_among "$word" "${test_stages[@]}"; then stages+=("$word")
        elif is_among "$word" "${deep_stages[@]}"; then stages+=("$word") is_deep=yes
        else selected+=("$word"); fi ;;
    esac
  done
  local names=$((${#stages[@]} + ${#selected[@]}))
  [[ -z $is_list ]] || ((names == 0)) || die "test: --list takes no names"
  if ((names == 0)); then
    if [[ -n $is_deep ]]; then stages=("${deep_stages[@]}"); else stages=("${test_stages[@]}"); fi
  fi
  [[ -z $is_list ]] || { printf '%s\n' "${stages[@]}"; return; }
  # Without a network, each run of a single test would otherwise wait for the optional packages again.
  if ((names == 0)) || ! has_tests_configured; then need_test_packages; fi
  if ((${#selected[@]})); then
    # A wrong name fails before any stage runs.
    configure_tests
    compile_quietly gcc build.ninja
    STAGES="${test_stages[*]} ${deep_stages[*]}" python3 tests/meson_selection.py tests build/gcc "${selected[@]}" \
      >/dev/null
    stages+=(selected)
  fi
  # The documents are tested by running their commands, and this one would run that test again.
  ! is_docs_test || return 0
  if [[ -n $is_deep ]]; then
    want_packages "${deep_packages[@]}"
    want_prometheus
    want_nginx
    want_haproxy
  fi
  run_stages "${stages[@]}"
}
