#!/usr/bin/env bash
# Builds the program so that it needs no libraries, and prints the folder that it is in.
#
# With PGO=1 the compiler is guided by a profile: program and benchmarks are built with counters, run on small graphs, and built
# again. The profile is kept until a source changes. That takes `rustup component add llvm-tools`, and Python.
# The argument `retrograph-bench` then builds the benchmarks as well.
set -euo pipefail
cd "$(dirname "$0")/.."

triple=$(rustc --print host-tuple)
place=$(realpath -m "${CARGO_TARGET_DIR:-target}/$triple")

# RocksDB asks for the shared library of C++: in this folder there is only the other one.
mkdir -p "$place/static"
ln -sf "$(g++ -print-file-name=libstdc++.a)" "$place/static/"
static="'-Ctarget-feature=+crt-static', '-Lnative=$place/static'"

# build FLAGS ARGUMENT…: flags of the compiler as items of a TOML list, which join those of .cargo/config.toml.
build() {
  cargo build --locked --target "$triple" -p retrograph-cli --bin retrograph "${@:2}" --config "target.$triple.rustflags = [$1]"
}

# Reads and writes in the process and over Bolt, and an import. The graphs are not those that are measured.
train() {
  "$programs/retrograph-bench" --people 20000 --relationships 300000 --updates 50000 --seed 7 --family-seconds 0.1 --checks 2
  "$programs/retrograph-bench" bolt --people 20000 --rate 2000 --seconds 1
  "$programs/retrograph-bench" scale --sizes 150000 --pressed 150000 --written 150000 --turns 1 --milliseconds 50
  REQUIREMENTS=benches/peers/present/requirements.txt scripts/python.sh benches/peers/snb.py --binary "$programs/retrograph" \
    --packages "$place" --only retrograph --people 1000 --seed 7 --seconds 0.3 --compared 1
  REQUIREMENTS=benches/peers/present/requirements.txt scripts/python.sh benches/peers/reports.py --binary "$programs/retrograph" \
    --packages "$place" --alone --payments 50000
  REQUIREMENTS=benches/peers/present/requirements.txt scripts/python.sh benches/peers/changes.py --binary "$programs/retrograph" \
    --packages "$place" --alone --accounts 10000
}

# Small statements. They run each line once where a scan runs it millions of times, so their counts are multiplied.
train_small() {
  "$programs/retrograph-bench" --people 2000 --relationships 20000 --updates 1000 --seed 7 --calls 10000 --family-seconds 60 \
    --checks 2 --only "point,write node,write relationship,update"
}

if [ "${PGO:-}" = 1 ]; then
  programs=$place/guided
  guided=(--profile guided -p retrograph-bench)
  merger=$(rustc --print sysroot)/lib/rustlib/$triple/bin/llvm-profdata
  [ -x "$merger" ] || { echo "static: llvm-profdata is missing (rustup component add llvm-tools)" >&2; exit 1; }
  sources=$({ rustc -V; git ls-files -z '*.rs' '*Cargo.*' scripts/static.sh | xargs -0 cat; } | sha256sum | cut -c 1-16)
  profile=$place/$sources.profdata
  if ! [ -e "$profile" ]; then
    # Not static: counters keep unused functions, which call what only the shared C library has.
    # Flags turn LTO off: under another profile of cargo the functions would have other names.
    build "'-Cprofile-generate=$place/counts', '-Clto=off', '-Clinker-plugin-lto=no', '-Cembed-bitcode=no'" \
      "${guided[@]}" --bin=retrograph-bench
    rm -rf "$place/counts"
    train >/dev/null
    LLVM_PROFILE_FILE=$place/small.profraw train_small >/dev/null
    # If it is not built again, it must not be measured with its counters.
    rm "$programs/retrograph-bench"
    # Sparse, so that a function which never ran is compiled as without a profile, and not for size.
    "$merger" merge --sparse -o "$profile.new" "$place/counts" --weighted-input="20,$place/small.profraw"
    mv "$profile.new" "$profile"
  fi
  # By default only what makes 99 % of the counts is hot, which is mostly scans, and much else may be compiled for size.
  llvm="-profile-summary-cutoff-hot=999000 -pgso=false"
  if [[ $triple == x86_64-* ]]; then
    # Intel's processors from Skylake to Cascade Lake decode a jump anew each time if it reaches such a boundary.
    llvm+=" -x86-branches-within-32B-boundaries"
    # With LTO the hashes would leave their kernel by slow gather instructions. rustc warns that it does not know this setting of LLVM.
    static+=", '-Ctarget-feature=+prefer-no-gather'"
  fi
  build "$static, '-Cprofile-use=$profile', '-Cllvm-args=$llvm'" "${guided[@]}" "${@/#/--bin=}"
else
  programs=$place/release
  build "$static" --release
fi
echo "$programs"
