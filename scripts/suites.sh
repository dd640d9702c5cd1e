#!/usr/bin/env bash
# Runs targets of the Makefile in turn, stops at the first that fails, and prints how long each one took.
#
#   scripts/suites.sh TARGET…
set -euo pipefail
cd "$(dirname "$0")/.."

times=()
status=0
for suite; do
  begin=$SECONDS
  "${MAKE:-make}" --no-print-directory "$suite" || status=$?
  times+=("$(printf '%6d s  %s' $((SECONDS - begin)) "$suite")")
  if ((status != 0)); then
    times[-1]+=" (failed)"
    break
  fi
done
printf '\nTime of each suite:\n'
printf '%s\n' "${times[@]}"
exit "$status"
