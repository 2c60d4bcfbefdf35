# shellcheck shell=bash
# The sources need a newer GCC and Python than Debian's. Where the path has older ones, micromamba installs them from
# conda-forge into build/toolchain. All libraries stay Debian's.
set -euo pipefail

toolchain=$PWD/build/toolchain
PATH=$toolchain/bin:$PATH

install_tool() {  # DIRECTORY PACKAGE WHAT
  has micromamba || die "MetaStore needs $3. Put it on the path, or install micromamba, which can then fetch it"
  say "dev: installing $3 into build/toolchain"
  conda_install "$toolchain/$1" "$2" || die "cannot install $3"
  mkdir -p "$toolchain/bin"
}

# Puts PREFIXg++ and PREFIXgcc-ar on the path. This compiler does not know where Debian keeps a machine's files.
install_gcc() {  # MACHINE VERSION [PREFIX]
  local programs=$toolchain/$1/bin/$1-conda-linux-gnu debian=$1-linux-gnu
  install_tool "$1" "gxx_impl_linux-${1/x86_64/64}>=$2" "GCC $2 for $1"
  # This file would write the path of build/toolchain into each program.
  rm -f "$toolchain/$1"/lib/gcc/*/*/specs
  printf '#!/bin/sh\nexec "%s" --sysroot=/ "$@" %s\n' "$programs-g++" \
    "-idirafter =/usr/include/$debian -B/usr/lib/$debian" >"$toolchain/bin/${3:-}g++"
  chmod +x "$toolchain/bin/${3:-}g++"
  ln -sf "$programs-gcc-ar" "$toolchain/bin/${3:-}gcc-ar"
}

need_toolchain() {
  ! is_docs_test || return 0
  local gcc
  gcc=$(g++ -dumpversion)
  ((${gcc%%.*} >= 16)) || install_gcc "$HOSTTYPE" 16
  if ! python3 -c 'import sys; sys.exit(sys.version_info < (3, 15))'; then
    install_tool python python=3.15 'Python 3.15'
    ln -sf ../python/bin/python3 "$toolchain/bin/"
  fi
  hash -r
}

# conda-forge's cross compiler can be one release behind.
need_arm64_compiler() { [[ -x $toolchain/bin/aarch64-linux-gnu-g++ ]] || install_gcc aarch64 15 aarch64-linux-gnu-; }
