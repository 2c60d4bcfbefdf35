# shellcheck shell=bash disable=SC2034  # ./dev uses the lists.
# How ./dev gets the packages that its commands need, and an etcd to compare with.
set -euo pipefail

# What each command needs from Debian. a|b: either will do; the first is what gets installed.
library_packages=(
  'libboost-dev|libboost1.81-dev|libboost1.88-dev' libprotobuf-dev libabsl-dev libnghttp2-dev zlib1g-dev libc-ares-dev
  liblmdb-dev libssl-dev libxxhash-dev nlohmann-json3-dev libyaml-dev libcrypt-dev libjemalloc-dev libzstd-dev)
product_packages=(
  g++ meson ninja-build python3 'pkgconf|pkg-config' protobuf-compiler "${library_packages[@]}" ccache etcd-client)
test_packages=(
  "${product_packages[@]}" doctest-dev libgrpc++-dev protobuf-compiler-grpc git curl strace procps openssl
  python3-grpcio python3-protobuf debhelper systemd valgrind)
linter_packages=(clang-format-19 shellcheck python3-venv)
clang_packages=(clang-19 lld-19 libclang-rt-19-dev llvm-19)
hunt_packages=("${product_packages[@]}" "${clang_packages[@]}" doctest-dev libmimalloc-dev)
deep_packages=("${test_packages[@]}" "${clang_packages[@]}" clang-tidy-19 jq libcurl4-openssl-dev gdb chromium
  eslint rumur)
package_packages=("${product_packages[@]}" debhelper git openssl)
release_packages=("${product_packages[@]}" git openssl)
bench_packages=("${test_packages[@]}" nghttp2-client)

as_root() { if [[ $EUID == 0 ]]; then "$@"; else sudo "$@"; fi; }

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

need_packages() {  # PACKAGE...: installs what is missing; apt is not called when nothing is
  has_apt || { need_build_tools "$@"; return; }
  local missing removed plan install
  mapfile -t missing < <(missing_packages "$@")
  ((${#missing[@]})) || return 0
  install=(apt-get install -y --no-install-recommends "${missing[@]}")
  if [[ $EUID != 0 ]] && ! has sudo; then
    say "dev: packages are missing and there is neither root nor sudo; please have this run as root:"
    say "apt-get update && ${install[*]}"
    exit 1
  fi
  say "dev: installing ${missing[*]}"
  as_root apt-get update -qq
  plan=$(apt-get -s "${install[@]:1}") || die "apt-get cannot install ${missing[*]}"
  removed=$(sed -n 's/^Remv \([^ ]*\).*/\1/p' <<<"$plan" | tr '\n' ' ')
  [[ -z $removed ]] || die "apt would remove ${removed% } to install ${missing[*]}; nothing was changed"
  as_root env DEBIAN_FRONTEND=noninteractive "${install[@]}"
}

# The packages of servers are unpacked and never installed, because they would start a service.
unpack() (  # PACKAGE DIRECTORY
  mkdir -p "$2"
  cd "$2"
  apt-get download -qq "$1" || { as_root apt-get update -qq && apt-get download -qq "$1"; }
  dpkg -x "$1"_*.deb .
)

# Debian's etcd, for comparison.
need_etcd() {
  [[ -x build/etcd/usr/bin/etcd ]] && return
  has_apt || { has etcd || say "dev: the tests that compare with etcd need it on the path"; return; }
  unpack etcd-server build/etcd
}

need_prometheus() {
  local promtool=build/prometheus/usr/bin/promtool
  [[ -x $promtool ]] && return
  has_apt || { say "dev: the test of the alert rules needs $promtool"; return; }
  unpack prometheus build/prometheus
  # Debian 13 has it in a package of its own.
  [[ -x $promtool ]] || unpack promtool build/prometheus
}

# For programs that Debian lacks. If one is not on the path, micromamba installs it from conda-forge into build/. It is
# then on the path until the stage ends.
want_program() {  # PROGRAM PACKAGE
  local prefix=$PWD/build/$1
  ! has "$1" || return 0
  PATH=$PATH:$prefix/bin
  has "$1" || { has micromamba && micromamba create -qy -p "$prefix" --override-channels -c conda-forge "$2"; }
}

# Prints the path of the etcd to compare with: the newest release where there is a Go toolchain, else Debian's.
bench_etcd() {
  local newest=$PWD/build/etcd/newest
  if has go; then
    go -C tests/bench/etcd build -o "$newest" go.etcd.io/etcd/server/v3 >build/etcd.log 2>&1 && echo "$newest" && return
    echo "dev: cannot build the newest etcd (log: build/etcd.log), so Debian's is measured" >&2
  fi
  need_etcd >&2
  echo build/etcd/usr/bin/etcd
}

need_test_packages() { need_packages "${test_packages[@]}"; need_etcd; }
need_deep_packages() { need_packages "${deep_packages[@]}"; need_etcd; need_prometheus; }

# The stages report a linter that is missing.
want_linters() {
  local package
  for package in "${linter_packages[@]}"; do (need_packages "$package") || say "dev: going on without $package"; done
}
