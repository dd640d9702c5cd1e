#!/usr/bin/env bash
# Builds and checks the console's sources in server/console/web.
#
#   scripts/console.sh build   writes server/console/dist, which the program embeds
#   scripts/console.sh lint    checks format, lints and types, and that dist is what the sources give
#
# Both need Node.js 26 or newer with npm. Without them or the packages, `build` fails and `lint` is reported as skipped.
set -euo pipefail
[[ $# -eq 1 && ($1 == build || $1 == lint) ]] || { echo "usage: $0 build | lint" >&2; exit 2; }
action=$1
scripts=$(dirname "$(realpath "$0")")
cd "$scripts/../server/console/web"

# lacks REASON REMEDY
lacks() {
  [ "$action" = build ] || exec "$scripts/skips.sh" note console-lint "$1" "$2"
  echo "console: $1 $2" >&2
  exit 1
}

if ! command -v npm >/dev/null || ! node -e 'process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)'; then
  lacks "Node.js 26 or newer, or npm, is missing." "Install Node.js 26 or newer, with npm."
fi

# npm writes this file when it has installed everything.
if [ ! node_modules/.package-lock.json -nt package-lock.json ]; then
  npm ci --ignore-scripts >&2 || lacks "The console's packages cannot be installed." "Let npm reach its registry."
fi

[ "$action" = lint ] || exec node build.mjs

npm run --silent lint
npm run --silent typecheck
fresh=$(mktemp -d)
trap 'rm -rf "$fresh"' EXIT
node build.mjs --out "$fresh"
if ! diff --recursive --brief "$fresh" ../dist >&2; then
  echo "console: server/console/dist is not what the sources give. Run scripts/console.sh build, and commit the result." >&2
  exit 1
fi
