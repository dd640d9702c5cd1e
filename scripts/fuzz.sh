#!/usr/bin/env bash
# Runs every fuzz target of the workspace for SECONDS_EACH seconds (ten minutes unless set), one
# after the other; the first finding ends the run and names its file. TARGETS="keys records" picks some.
#
# A target starts from its inputs in fuzz/saved/, which `make gauntlet` runs too. A finding is added to
# them. With SAVE=1, inputs that reach new code are added as well, the smallest first, up to SAVED_MAX.
#
# Needs cargo-fuzz, which this installs. With a nightly toolchain targets run under the address
# sanitizer; with a stable one alone they run without it: coverage and assertions are the same, and
# the code fuzzed is safe Rust.
set -euo pipefail
cd "$(dirname "$0")/.."

seconds=${SECONDS_EACH:-600}
saved_max=${SAVED_MAX:-200}

if ! cargo fuzz --version >/dev/null 2>&1; then
  echo "fuzz: installing cargo-fuzz" >&2
  cargo install cargo-fuzz --locked || {
    echo "fuzz: cargo-fuzz is missing and could not be installed: cargo install cargo-fuzz --locked" >&2
    exit 1
  }
fi

if rustup run nightly rustc --version >/dev/null 2>&1; then
  run() { rustup run nightly cargo fuzz run "$@"; }
else
  echo "fuzz: no nightly toolchain: running without the address sanitizer (rustup toolchain install nightly)" >&2
  export RUSTC_BOOTSTRAP=1
  run() { cargo fuzz run --sanitizer none "$@"; }
fi

# Writes each line of a saved file as a file of a corpus folder.
seed() {
  mkdir -p "$2"
  perl -ne 'BEGIN { $folder = shift } chomp; open my $input, ">", "$folder/saved-$." or die $!; print $input pack "H*", $_' "$2" "$1"
}

# Adds the files that standard input names to a saved file, unless they are in it.
save() {
  while read -r file; do
    perl -0777 -ne 'print unpack("H*", $_), "\n" if length' "$file"
  done | cat "$1" - | awk '!seen[$0]++' >"$1.new"
  mv "$1.new" "$1"
}

found=0
for directory in */fuzz */*/fuzz; do
  [ -d "$directory" ] || continue
  for target in "$directory"/fuzz_targets/*.rs; do
    name=$(basename "$target" .rs)
    case " ${TARGETS:-$name} " in *" $name "*) ;; *) continue ;; esac
    found=1
    echo "fuzz: $directory $name for $seconds s"
    saved=$directory/saved/$name.hex corpus=$directory/corpus/$name
    seed "$saved" "$corpus"
    if ! run --fuzz-dir "$directory" "$name" -- -max_total_time="$seconds" -print_final_stats=1; then
      find "$directory/artifacts/$name" -name 'crash-*' | save "$saved"
      exit 1
    fi
    if [ -n "${SAVE:-}" ]; then
      find "$corpus" -type f ! -name 'saved-*' -exec wc -c {} \; | sort -n |
        awk -v room=$((saved_max - $(wc -l <"$saved"))) 'NR <= room { print $2 }' | save "$saved"
    fi
  done
done
if [ "$found" = 0 ]; then
  echo "fuzz: no target is named ${TARGETS:-}" >&2
  exit 1
fi
