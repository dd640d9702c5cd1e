#!/usr/bin/env bash
# Runs targets of the Makefile side by side, and prints where the time went. `make test` calls it after `make setup`.
#
#   scripts/suites.sh TARGET…
#
# There are three stages:
#
#   1. The compiler's targets run in turn, because Cargo locks the target directory. The checks that need no built
#      program run beside them.
#   2. The suites that only use the built programs share LANES lanes, the longest first.
#   3. All other targets run one at a time, because they compile with every core or depend on timing.
#
# A failure stops no other target, except that nothing can be tested after a failed build. Each target has a log in
# target/suites, which is printed at the end if the target has failed.
set -euo pipefail
self=$(realpath "$0")
cd "$(dirname "$self")/.."
logs=${CARGO_TARGET_DIR:-target}/suites

compiling=(test-build test-programs lint-clippy minimal)
static=(lint-format lint-python lint-console docs test-packages)
# The longest come first, so that the lanes end at about the same time.
sharing=(test-rust console-all governance spark query-api-neo4j features copies-cluster console-tests docs-commands compat formats alerts
  copies copilot copilot-all audit jobs drivers-cluster feeds faults custody drivers duckdb gds psi gauntlet tck privacy receipts tiles query-api manifests)

is_among() { [[ " ${*:2} " == *" $1 "* ]]; }

# run TARGET: makes the target, and leaves its log, its times and its exit status in the folder of logs.
run() {
  local target=$1 status=0 done=(-o setup -o test-tools) TIMEFORMAT='%0R %0U %0S' wall
  ! is_among "$target" "${sharing[@]}" || done+=(-o test-programs)
  # The saved inputs of the fuzzers are among the Rust tests.
  [ ! -e "$logs/test-rust.wanted" ] || done+=(-o fuzz-saved)
  local command=("${MAKE:-make}" --no-print-directory "${done[@]}" "$target")
  echo "$target: started"
  if is_among "$target" "${compiling[@]}"; then
    { time "${command[@]}" 2>&1 | tee "$logs/$target.log"; } 2>"$logs/$target.time" || status=$?
  else
    { time "${command[@]}" >"$logs/$target.log" 2>&1; } 2>"$logs/$target.time" || status=$?
  fi
  echo "$status" >"$logs/$target.status"
  read -r wall _ <"$logs/$target.time"
  if ((status == 0)); then echo "$target: passed in $wall s"; else echo "$target: FAILED after $wall s; see $logs/$target.log"; fi
}

if [ "${1:-}" = --in-turn ]; then
  for target in "${@:2}"; do run "$target"; done
  exit
fi

# side_by_side COUNT JOB…: runs so many jobs at once. A job is a list of targets that run in turn.
# Unlike the shell's background jobs, the children of xargs receive Ctrl-C.
side_by_side() { printf '%s\n' "${@:2}" | xargs -r -L 1 -P "$1" "$self" --in-turn; }

has_passed() { [ "$(cat "$logs/$1.status" 2>/dev/null)" = 0 ]; }

# wanted_of TARGET…: prints those of the targets that are to run, each on a line.
wanted_of() {
  local target
  for target; do [ ! -e "$logs/$target.wanted" ] || echo "$target"; done
}

# The Rust tests use every core by themselves, and tests with timeouts fail on an overloaded machine.
cores=$(nproc 2>/dev/null || getconf _NPROCESSORS_ONLN)
lanes=${LANES:-$((cores < 14 ? cores / 2 + 1 : 8))}
[[ $lanes =~ ^[1-9][0-9]*$ ]] || { echo "suites: LANES is '$lanes', but must be a positive number." >&2; exit 2; }

# `make lint` would start this script again, in the same folder of logs.
! is_among lint "$@" || { echo "suites: lint is not a suite. Use make ci, or name its parts." >&2; exit 2; }
rm -rf "$logs"
mkdir -p "$logs"
alone=()
for target; do
  [ ! -e "$logs/$target.wanted" ] || continue
  touch "$logs/$target.wanted"
  is_among "$target" "${compiling[@]}" "${static[@]}" "${sharing[@]}" || alone+=("$target")
  ! is_among "$target" test-rust gauntlet || touch "$logs/test-build.wanted"
  [ "$target" = test-rust ] || ! is_among "$target" "${sharing[@]}" || touch "$logs/test-programs.wanted"
done

side_by_side $((lanes > 1 ? 2 : 1)) "$(wanted_of "${compiling[@]}" | xargs)" "$(wanted_of "${static[@]}" | xargs)"
is_built=true
for target in $(wanted_of test-build test-programs); do has_passed "$target" || is_built=false; done
if $is_built; then
  side_by_side "$lanes" "$(wanted_of "${sharing[@]}")"
  side_by_side 1 "${alone[@]}"
fi

status=0 total=0 rows=()
for target in $(wanted_of "${compiling[@]}" "${static[@]}" "${sharing[@]}") "${alone[@]}"; do
  wall=0 user=0 system=0 remark=
  if [ -e "$logs/$target.status" ]; then
    read -r wall user system <"$logs/$target.time"
    if ! has_passed "$target"; then
      status=1 remark=" (failed)"
      printf '\n===== The log of %s, which has failed =====\n' "$target"
      cat "$logs/$target.log"
    fi
  else
    status=1 remark=" (not run)"
  fi
  total=$((total + user + system))
  rows+=("$wall" $((user + system)) "$target$remark")
done
printf '\n%8s %11s\n' Wall Processor
printf '%6d s %9d s  %s\n' "${rows[@]}" "$SECONDS" "$total" "in total (cores: $cores, lanes: $lanes)"
exit "$status"
