#!/usr/bin/env bash
# Keeps account of the checks that cannot run, so that none of them looks as if it had passed.
#
#   scripts/skips.sh note NAME REASON REMEDY   says that a check cannot run, why, and how to get what it lacks
#   scripts/skips.sh run FILE COMMAND…         runs the command, and then lists what it has skipped
#
# A skip is one line of name, reason and remedy, separated by tabs. It is appended to the file that SKIPPED_CHECKS names,
# or else printed to standard error. With CI=true, `run` fails for every skip that .ci/run does not list with a reason.
set -euo pipefail
policy=$(dirname "$(realpath "$0")")/../.ci/run

note() {
  local fields=("${@//[$'\t\r\n']/ }") IFS=$'\t'
  if [ -n "${SKIPPED_CHECKS:-}" ]; then
    printf '%s\n' "${fields[*]}" >>"$SKIPPED_CHECKS"
  else
    printf '%s\n' "${fields[*]}" >&2
  fi
}

# excuse NAME: prints the reason for which CI may skip this check, and fails if there is none.
excuse() {
  local line
  while IFS= read -r line; do
    if [[ $line == "# may skip $1: "*[![:space:]]* ]]; then
      echo "${line#"# may skip $1: "}"
      return
    fi
  done <"$policy"
  return 1
}

# Lists the skips, each once, and fails if one of them is not allowed.
report() {
  local skips name reason remedy excused status=0
  skips=$(awk 'NF && !seen[$0]++' "$SKIPPED_CHECKS") || return
  if [ -z "$skips" ]; then
    echo "No check was skipped."
    return
  fi
  echo "These checks were skipped:"
  while IFS=$'\t' read -r name reason remedy; do
    printf '  %s\n    why: %s\n    how to get it: %s\n' "$name" "$reason" "$remedy"
    [ "${CI:-}" = true ] || continue
    if excused=$(excuse "$name"); then
      echo "    allowed in CI: $excused"
    else
      echo "    not allowed in CI: make it run, or add the line \"# may skip $name: REASON\" to .ci/run."
      status=1
    fi
  done <<<"$skips"
  return "$status"
}

run() {
  local status=0
  mkdir -p "$(dirname "$1")"
  : >"$1"
  # Tests run in the folders of their crates, so the path is absolute.
  SKIPPED_CHECKS=$(realpath "$1")
  export SKIPPED_CHECKS
  "${@:2}" || status=$?
  echo
  report || ((status != 0)) || status=1
  return "$status"
}

if [[ ${1:-} == note && $# -eq 4 || ${1:-} == run && $# -ge 3 ]]; then
  "$@"
else
  echo "usage: $0 note NAME REASON REMEDY | run FILE COMMAND…" >&2
  exit 2
fi
