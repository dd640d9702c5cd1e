#!/usr/bin/env bash
# Runs the console's tests against a built program, in Chromium.
#
#   tests/console/test.sh PROGRAM [NAME…]
#
# A name selects the test files whose names contain it.
# As root on Debian, the script installs Chromium if it is missing. If a tool or a package cannot be had, it reports the
# tests as skipped.
set -euo pipefail
[ $# -ge 1 ] || { echo "usage: $0 PROGRAM [NAME…]" >&2; exit 2; }
[ -x "$1" ] || { echo "console tests: $1 is not a program. Build it with make build." >&2; exit 2; }
program=$(realpath "$1")
scripts=$(dirname "$(realpath "$0")")/../../scripts
cd "$scripts/../server/console/web"

skip() {
  "$scripts/skips.sh" note console "$1" "$2"
  exit 0
}

has_chromium() { command -v chromium >/dev/null || command -v chromium-browser >/dev/null; }

if ! has_chromium && command -v apt-get >/dev/null && [ "$(id -u)" = 0 ]; then
  echo "console tests: installing Chromium" >&2
  # One source that does not answer fails the update, though the others may have all that is needed.
  apt-get update -qq >&2 || true
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends chromium fonts-liberation >&2 || true
fi

has_chromium || skip "Chromium is missing." "Install the package chromium."
command -v npm >/dev/null && node -e 'process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)' ||
  skip "Node.js 26 or newer, or npm, is missing." "Install Node.js 26 or newer, with npm."

# npm writes this file when it has installed everything.
if [ ! node_modules/.package-lock.json -nt package-lock.json ]; then
  npm ci --ignore-scripts --no-audit --no-fund >&2 ||
    skip "The console's packages cannot be installed." "Let npm reach its registry."
fi

RETROGRAPH=$program exec npm test -- "${@:2}"
