#!/usr/bin/env bash
# Runs a third-party client of Neo4j's Query API against `retrograph serve`. If Node.js or the client cannot be had, the
# test is reported as skipped (scripts/skips.sh).
#
#   scripts/test_query_api.sh PROGRAM
set -euo pipefail
[ $# -eq 1 ] || { echo "usage: $0 PROGRAM" >&2; exit 2; }
program=$(realpath "$1")
cd "$(dirname "$0")/.."
place=$(realpath -m "${CARGO_TARGET_DIR:-target}/query-api-client")

skip() {
  scripts/skips.sh note query-api "$1" "$2"
  exit 0
}

command -v npm >/dev/null && node -e 'process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)' ||
  skip "Node.js 26 or newer, or npm, is missing." "Install Node.js 26 or newer, with npm."
mkdir -p "$place"
cp tests/query_api/{package.json,package-lock.json,client.test.mjs} "$place"
if ! cmp -s "$place/package-lock.json" "$place/installed"; then
  timeout --kill-after=10 300 npm ci --ignore-scripts --no-audit --no-fund --prefix "$place" >&2 ||
    skip "The client cannot be installed." "Let npm reach its registry."
  cp "$place/package-lock.json" "$place/installed"
fi
# The client's package declares CommonJS but contains ES modules, so Node.js cannot load it without a bundler.
"$place/node_modules/.bin/esbuild" "$place/client.test.mjs" --bundle --platform=node --log-level=error \
  --outfile="$place/bundle.cjs"

export GRAPH=client QUERY_API_URL QUERY_API_CREDENTIALS
folder=$(mktemp -d)
touch "$folder/log"
"$program" serve --data "$folder/data" --graph "$GRAPH" --listen 127.0.0.1:0 --http-listen 127.0.0.1:0 --http-console \
  2>"$folder/log" &
server=$!
finish() {
  kill -9 "$server" 2>/dev/null || true
  wait "$server" 2>/dev/null || true
  rm -rf "$folder"
}
trap finish EXIT

for _ in {1..600}; do
  QUERY_API_URL=$(sed -n 's|^listening on \(http://127.0.0.1:[0-9]*\).*|\1|p' "$folder/log")
  [ -z "$QUERY_API_URL" ] && kill -0 "$server" 2>/dev/null || break
  sleep 0.1
done
if [ -z "$QUERY_API_URL" ]; then
  echo "query API: the server did not start:" >&2
  cat "$folder/log" >&2
  exit 1
fi
QUERY_API_CREDENTIALS=$(<"$folder/data/admin.credential")
timeout --kill-after=10 300 node --test --test-reporter=spec "$place/bundle.cjs"
