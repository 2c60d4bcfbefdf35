# shellcheck shell=bash disable=SC2034  # ./dev uses the lists.
# How ./dev gets the packages that its commands need, and an etcd to compare with.
set -euo pipefail

# What each command needs from Debian. a|b: either will do; the first is what gets installed.
library_packages=(
  'libboost-dev|libboost1.81-dev|libboost1.88-dev' libprotobuf-dev libabsl-dev libnghttp2-dev zlib1g-dev libc-ares-dev
  liblmdb-dev libssl-dev libxxhash-dev nlohmann-json3-dev libyaml-dev libcrypt-dev libjemalloc-dev libzstd-dev)
product_packages=(g++ meson ninja-build python3 'pkgconf|pkg-config' protobuf-compiler "${library_packages[@]}")
clang_packages=(clang-22 lld-22 libclang-rt-22-dev llvm-22)
hunt_packages=("${clang_packages[@]}" doctest-dev libmimalloc-dev)
# These are optional. A test that lacks one is skipped.
test_packages=(etcd-client libgrpc++-dev protobuf-compiler-grpc git curl strace procps openssl valgrind iproute2)
deep_packages=("${clang_packages[@]}" clang-tidy-22 debhelper systemd jq libcurl4-openssl-dev gdb
  chromium libnss3-tools eslint rumur)

# From PyPI, for the tests that call gRPC from Python.
grpc_modules=(grpcio==1.86.1 protobuf==7.37.1)

as_root() { if [[ $EUID == 0 ]]; then "$@"; else sudo "$@"; fi; }
is_root_without_password() { [[ $EUID == 0 ]] || sudo -n true 2>/dev/null; }

missing_packages() {  # PACKAGE...: prints those that are not installed
  local known names spec alternative found
  read -ra names <<<"${*//|/ }"
  # dpkg-query fails if one is absent, and lists the others.
  known=" $(dpkg-query -W -f='${db:Status-Status}=${Package} ' "${names[@]}" 2>/dev/null || true)"
  for spec in "$@"; do
    found=
    for alternative in ${spec//|/ }; do
      [[ $known == *" installed=$alternative "* ]] && found=yes
    done
    [[ -n $found ]] || printf '%s\n' "${spec%%|*}"
  done
}

has_apt() { has dpkg-query && has apt-get; }

# Meson names a missing library.
need_build_tools() {  # PACKAGE...
  local tool missing=()
  for tool in g++ meson ninja python3 pkg-config protoc; do has $tool || missing+=("$tool"); done
  ((${#missing[@]} == 0)) || die "please install ${missing[*]}. On Debian, this command uses the packages ${*%%|*}"
}

apt_install=(install -y --no-install-recommends)

install_packages() {  # PACKAGE...
  local removed plan
  say "dev: installing $*"
  # One source that fails need not keep the others from being used.
  as_root apt-get update -qq || say "dev: apt-get update has failed"
  plan=$(apt-get -s "${apt_install[@]}" "$@") || return
  removed=$(sed -n 's/^Remv \([^ ]*\).*/\1/p' <<<"$plan" | tr '\n' ' ')
  [[ -z $removed ]] || { say "dev: apt would remove ${removed% } to install $*; nothing was changed"; return 1; }
  as_root env DEBIAN_FRONTEND=noninteractive apt-get "${apt_install[@]}" "$@"
}

need_packages() {  # PACKAGE...: installs what is missing; apt is not called when nothing is
  ! is_docs_test || return 0
  has_apt || { need_build_tools "$@"; return; }
  local missing
  mapfile -t missing < <(missing_packages "$@")
  ((${#missing[@]})) || return 0
  if [[ $EUID == 0 ]] || has sudo && install_packages "${missing[@]}"; then return; fi
  die "cannot install ${missing[*]}. Please run this as root:
apt-get update && apt-get ${apt_install[*]} ${missing[*]}"
}

want_packages() {  # PACKAGE...: optional ones. It asks for no password, and only warns if they cannot be installed
  if is_docs_test || ! has_apt; then return; fi
  local missing
  mapfile -t missing < <(missing_packages "$@")
  ((${#missing[@]})) || return 0
  if is_root_without_password && install_packages "${missing[@]}"; then return; fi
  say "dev: going on without optional packages. To get them, run this as root:
apt-get update && apt-get ${apt_install[*]} ${missing[*]}"
}

# The packages of servers are unpacked and never installed, because they would start a service.
unpack() (  # PACKAGE DIRECTORY
  has_apt && mkdir -p "$2" && cd "$2" || return
  say "dev: downloading $1"
  # With its retries, apt waits four minutes for a network that does not answer.
  local apt=(apt-get -qq -o Acquire::Retries=0)
  if ! "${apt[@]}" download "$1"; then
    is_root_without_password && as_root "${apt[@]}" update && "${apt[@]}" download "$1" || return
  fi
  dpkg -x "$1"_*.deb .
)

# Debian's etcd, for comparison. Without it, the tests take the etcd on the path.
want_etcd() {
  is_docs_test || [[ -x build/etcd/usr/bin/etcd ]] || unpack etcd-server build/etcd ||
    say "dev: going on without Debian's etcd. Comparisons use the etcd on the path, or are skipped"
}

# Makes a virtual environment, and makes it again if the requirements or the version of Python have changed.
pip_install() {  # DIRECTORY REQUIREMENT...
  local stamp=$1/.installed state
  state="$(python3 --version) ${*:2}"
  [[ ! -f $stamp || $(<"$stamp") != "$state" ]] || return 0
  say "dev: installing ${*:2}"
  python3 -m venv --clear "$1" &&
    "$1/bin/python" -m pip install --quiet --disable-pip-version-check --retries 1 "${@:2}" &&
    printf '%s' "$state" >"$stamp"
}

want_grpc_modules() {
  is_docs_test || pip_install build/grpc "${grpc_modules[@]}" || say "dev: going on without gRPC for Python"
}

want_nginx() {
  [[ -x build/nginx/usr/sbin/nginx ]] || unpack nginx build/nginx || say "dev: going on without nginx"
}

want_haproxy() {
  local libraries
  PATH=$PATH:$PWD/build/haproxy/usr/sbin
  if ! has haproxy && ! unpack haproxy build/haproxy; then say "dev: going on without HAProxy"; return; fi
  [[ -d build/haproxy ]] || return 0
  mapfile -t libraries < <(dpkg-deb -f build/haproxy/haproxy_*.deb Depends | grep -oE '\blib[^ ,]+')
  want_packages "${libraries[@]}"
}

want_prometheus() {
  local promtool=build/prometheus/usr/bin/promtool
  [[ ! -x $promtool ]] || return 0
  # Debian 13 has promtool in a package of its own.
  { unpack prometheus build/prometheus && { [[ -x $promtool ]] || unpack promtool build/prometheus; }; } ||
    say "dev: going on without Prometheus"
}

conda_install() {  # DIRECTORY PACKAGE
  want_packages ca-certificates
  # --quiet would hide the errors too.
  micromamba create -y -p "$1" --override-channels -c conda-forge "$2" >&2
}

# For programs that Debian lacks. If one is not on the path, micromamba installs it from conda-forge into build/. It is
# then on the path until the stage ends.
want_program() {  # PROGRAM PACKAGE
  local prefix=$PWD/build/$1
  ! has "$1" || return 0
  PATH=$PATH:$prefix/bin
  has "$1" || { has micromamba && conda_install "$prefix" "$2"; }
}

# Prints the path of the etcd to compare with: the newest release where there is a Go toolchain, else Debian's.
bench_etcd() {
  local newest=$PWD/build/etcd/newest
  if has go; then
    go -C tests/bench/etcd build -o "$newest" go.etcd.io/etcd/server/v3 >build/etcd.log 2>&1 &&
      go -C tests/bench/etcd build -o "$PWD/build/etcd/etcdutl" go.etcd.io/etcd/etcdutl/v3 >>build/etcd.log 2>&1 &&
      echo "$newest" && return
    echo "dev: cannot build the newest etcd (log: build/etcd.log), so Debian's is measured" >&2
  fi
  want_etcd >&2
  command -v build/etcd/usr/bin/etcd || command -v etcd || die "there is no etcd to compare with; give ETCD=PATH"
}

need_product_packages() {  # [PACKAGE...]: and these
  need_packages "${product_packages[@]}" "$@"
  need_toolchain
  # Only before the first build, or each start would wait for a missing network.
  [[ -f build/gcc/.configured ]] || want_packages ccache etcd-client
}

need_test_packages() {  # [PACKAGE...]: and these
  need_packages "${product_packages[@]}" doctest-dev "$@"
  need_toolchain
  want_packages ccache "${test_packages[@]}"
  want_etcd
  want_grpc_modules
}

# Meson looks for these only when it sets up a directory.
found_by_meson() { command -v build/etcd/usr/bin/etcd etcd go grpc_cpp_plugin valgrind || true; }
