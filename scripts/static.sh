#!/usr/bin/env bash
# Builds the program so that it needs no libraries, and prints the folder that it is in.
#
# With PGO=1 the compiler is guided by a profile: program and benchmarks are built with counters, run on small graphs, and built
# again. The profile is kept until a source changes. That takes `rustup component add llvm-tools`, and Python.
set -euo pipefail
cd "$(dirname "$0")/.."

triple=$(rustc --print host-tuple)
place=$(realpath -m "${CARGO_TARGET_DIR:-target}/$triple")
programs=$place/release

# RocksDB asks for the shared library of C++: in this folder there is only the other one.
mkdir -p "$place/static"
ln -sf "$(g++ -print-file-name=libstdc++.a)" "$place/static/"
static="'-Ctarget-feature=+crt-static', '-Lnative=$place/static'"

# build FLAGS ARGUMENT…: flags of the compiler as items of a TOML list, which join those of .cargo/config.toml.
build() {
  cargo build --release --locked --target "$triple" -p retrograph-cli "${@:2}" --config "target.$triple.rustflags = [$1]"
}

# Reads and writes in the process and over Bolt, and an import. The graphs are not those that are measured.
train() {
  "$programs/retrograph-bench" --people 20000 --relationships 300000 --updates 50000 --seed 7 --family-seconds 0.1 --checks 2
  "$programs/retrograph-bench-bolt" --people 20000 --rate 2000 --seconds 1
  REQUIREMENTS=benches/peers/present/requirements.txt scripts/python.sh benches/peers/snb.py --binary "$programs/retrograph" \
    --packages "$place" --only retrograph --people 1000 --seed 7 --seconds 0.3 --compared 1
  REQUIREMENTS=benches/peers/present/requirements.txt scripts/python.sh benches/peers/reports.py --binary "$programs/retrograph" \
    --packages "$place" --alone --payments 50000
  REQUIREMENTS=benches/peers/present/requirements.txt scripts/python.sh benches/peers/changes.py --binary "$programs/retrograph" \
    --packages "$place" --alone --accounts 10000
}

if [ "${PGO:-}" = 1 ]; then
  merger=$(rustc --print sysroot)/lib/rustlib/$triple/bin/llvm-profdata
  [ -x "$merger" ] || { echo "static: llvm-profdata is missing (rustup component add llvm-tools)" >&2; exit 1; }
  sources=$({ rustc -V; git ls-files -z '*.rs' '*Cargo.*' | xargs -0 cat; } | sha256sum | cut -c 1-16)
  profile=$place/$sources.profdata
  if ! [ -e "$profile" ]; then
    # Not static: counters keep unused functions, which call what only the shared C library has.
    build "'-Cprofile-generate=$place/counts'" -p retrograph-bench
    rm -rf "$place/counts"
    train >/dev/null
    # Sparse, so that a function which never ran is compiled as without a profile, and not for size.
    "$merger" merge --sparse -o "$profile.new" "$place/counts"
    mv "$profile.new" "$profile"
  fi
  build "$static, '-Cprofile-use=$profile'" -p retrograph-bench
else
  build "$static" --bin retrograph
fi
echo "$programs"
