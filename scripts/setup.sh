#!/usr/bin/env bash
# Installs what the build needs beyond Rust, when run as root on Debian or Ubuntu; otherwise names
# the exact command. RocksDB needs a C++20 compiler, and its bindings need libclang with headers. The
# package clang has both, and compiles RocksDB in three quarters of the time that g++ takes.
set -euo pipefail

missing=()
command -v g++ >/dev/null || missing+=(g++)
command -v git >/dev/null || missing+=(git)

if ! command -v cargo >/dev/null; then
  echo "setup: cargo is missing. Install Rust 1.100 or newer with rustup: https://rustup.rs" >&2
  exit 1
fi

# This is the `rust-version` of Cargo.toml. A much older cargo would fail on .cargo/config.toml with an unclear message.
release=$(cd / && cargo --version | sed -E 's/^cargo [0-9]+\.([0-9]+).*/\1/')
if [ "$release" -lt 100 ]; then
  echo "setup: $(cd / && cargo --version) is too old. Install Rust 1.100 or newer: rustup update stable" >&2
  exit 1
fi

have_libclang() {
  [ -n "${LIBCLANG_PATH:-}" ] && return 0
  compgen -G '/usr/lib/llvm-*/lib/libclang*.so*' | grep -vq 'libclang-cpp' && return 0
  compgen -G '/usr/lib/*-linux-gnu/libclang-[0-9]*.so*' >/dev/null && return 0
  compgen -G '/usr/lib*/libclang.so*' >/dev/null
}
have_clang_headers() {
  [ -n "${BINDGEN_EXTRA_CLANG_ARGS:-}" ] && return 0
  compgen -G '/usr/lib/llvm-*/lib/clang/*/include/stddef.h' >/dev/null ||
    compgen -G '/usr/lib/clang/*/include/stddef.h' >/dev/null
}

if ! have_libclang || ! have_clang_headers; then missing+=(clang); fi

# Libraries that the distribution has compiled already; what is missing is compiled with the program.
compiled=()
if [ "$(uname -sm)" = "Linux x86_64" ]; then
  for name in libjemalloc_pic=libjemalloc-dev liblz4=liblz4-dev libzstd=libzstd-dev; do
    [ -e "/usr/lib/x86_64-linux-gnu/${name%=*}.a" ] || compiled+=("${name#*=}")
  done
fi

[ ${#missing[@]} -eq 0 ] && exit 0

if command -v apt-get >/dev/null && [ "$(id -u)" = 0 ]; then
  echo "setup: installing ${missing[*]} ${compiled[*]}" >&2
  # The sources of crates come meanwhile. If they do not, cargo says so when it needs them.
  cargo fetch --locked --quiet 2>/dev/null &
  if apt-get update -qq &&
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" \
      "${compiled[@]}" >&2; then
    exit 0
  fi
fi

cat >&2 <<TEXT
setup: missing: ${missing[*]}
  With root:     sudo apt-get install -y --no-install-recommends ${missing[*]}
  Without root (libclang only):
    pip install libclang==18.1.1
    export LIBCLANG_PATH=\$(python3 -c 'import clang, os; print(os.path.join(clang.__path__[0], "native"))')
    export BINDGEN_EXTRA_CLANG_ARGS="-I\$(gcc -print-file-name=include)"
TEXT
exit 1
