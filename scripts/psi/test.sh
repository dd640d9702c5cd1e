#!/usr/bin/env bash
# Runs the client in examples/psi against `retrograph serve`, over TLS. The client uses @noble/curves, so this checks the
# server against an independent implementation of RFC 9497. If Node.js, openssl or the client's packages cannot be had,
# the test is reported as skipped (scripts/skips.sh).
#
#   scripts/psi/test.sh PROGRAM
set -euo pipefail
[ $# -eq 1 ] || { echo "usage: $0 PROGRAM" >&2; exit 2; }
[ -x "$1" ] || { echo "psi: $1 is not a program. Build it with make build." >&2; exit 2; }
program=$(realpath "$1")
cd "$(dirname "$0")/../.."
place=$(realpath -m "${CARGO_TARGET_DIR:-target}/psi-client")

skip() {
  scripts/skips.sh note psi "$1" "$2"
  exit 0
}

if ! command -v openssl >/dev/null && command -v apt-get >/dev/null && [ "$(id -u)" = 0 ]; then
  echo "psi: installing openssl" >&2
  # One source that does not answer fails the update, though the others may have all that is needed.
  apt-get update -qq >&2 || true
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends openssl >&2 || true
fi
command -v npm >/dev/null && node -e 'process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)' ||
  skip "Node.js 26 or newer, or npm, is missing." "Install Node.js 26 or newer, with npm."
command -v openssl >/dev/null || skip "openssl is missing." "Install openssl."

mkdir -p "$place"
cp examples/psi/*.* "$place"
if ! cmp -s "$place/package-lock.json" "$place/installed"; then
  timeout --kill-after=10 300 npm ci --ignore-scripts --no-audit --no-fund --prefix "$place" >&2 ||
    skip "The client's packages cannot be installed." "Let npm reach its registry."
  cp "$place/package-lock.json" "$place/installed"
fi

folder=$(mktemp -d)
server=
finish() {
  if [ -n "$server" ]; then
    kill -9 "$server" 2>/dev/null || true
    wait "$server" 2>/dev/null || true
  fi
  rm -rf "$folder"
}
trap finish EXIT

# fail REASON: shows what openssl or the server has logged, and fails the test.
fail() {
  echo "psi: $1:" >&2
  cat "$folder/log" >&2
  exit 1
}

key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)
{
  openssl req -x509 "${key[@]}" -days 2 -subj '/CN=Authority of a test' -addext keyUsage=critical,keyCertSign \
    -keyout "$folder/authority.key" -out "$folder/authority.pem" &&
    openssl req "${key[@]}" -subj /CN=localhost -keyout "$folder/server.key" -out "$folder/server.csr" &&
    openssl x509 -req -in "$folder/server.csr" -CA "$folder/authority.pem" -CAkey "$folder/authority.key" -set_serial 1 \
      -days 2 -extfile <(echo 'subjectAltName=DNS:localhost,IP:127.0.0.1') -out "$folder/server.pem"
} >"$folder/log" 2>&1 || fail "openssl made no certificate"

"$program" serve --data "$folder/data" --graph harbor --listen 127.0.0.1:0 --grpc-listen 127.0.0.1:0 \
  --tls-certificate "$folder/server.pem" --tls-key "$folder/server.key" 2>"$folder/log" &
server=$!
for _ in {1..600}; do
  port=$(sed -n 's|^listening on grpc+s://127.0.0.1:\([0-9]*\)$|\1|p' "$folder/log")
  [ -z "$port" ] && kill -0 "$server" 2>/dev/null || break
  sleep 0.1
done
[ -n "$port" ] || fail "the server did not start"

query() {
  "$program" query --server "https://127.0.0.1:$port" --ca "$folder/authority.pem" \
    --credential "$folder/data/admin.credential" --output json harbor "$1"
}

# Every third name is known. One of them has two rows, and the set is large enough to need several messages.
password=$(openssl rand -hex 16)
query "
  UNWIND range(0, 8997, 3) AS n
  CREATE (:Person {name: 'Åsa ' + toString(n), passport: 'NO-' + toString(n), city: 'Tromsø ' + toString(n), rank: n});
  CREATE (:Person {name: 'ÅSA 0', city: 'Ystad, whose name needs more padding than the others'});
  CALL tenant.create('customs');
  CREATE USER officer SET PASSWORD '$password' CHANGE NOT REQUIRED;
  CALL tenant.assignUser('customs', 'officer');
  CALL flag.set('main', 'psi', true, 'test');
  CALL flag.set('customs', 'psi', true, 'test');
  CALL psi.offer('people', 'harbor', 'MATCH (p:Person) RETURN p.name, p.city AS city, p.rank AS rank',
    {partner: 'customs', quota: 100000, metadata: ['city', 'rank'], modes: ['lookup', 'stream', 'count']});
  CALL psi.offer('passports', 'harbor', 'MATCH (p:Person) WHERE p.rank < 30 RETURN p.passport',
    {partner: 'customs', quota: 100, normalize: 'alphanumeric'});
  CALL psi.offer('numbers', 'harbor', 'MATCH (p:Person) WHERE p.rank < 30 RETURN p.passport',
    {partner: 'customs', quota: 100, normalize: 'digits'})" >/dev/null
query 'MATCH (p:Person) RETURN toLower(p.name) AS name, p.city AS city, p.rank AS rank ORDER BY city' >"$folder/rows.jsonl"

# TLS names a server by its host name, and Node.js warns about an address in its place.
PSI_ADDRESS=localhost:$port PSI_CREDENTIAL=officer:$password PSI_CA=$folder/authority.pem \
  PSI_KEYS=$folder/data/signing.pub PSI_ROWS=$folder/rows.jsonl \
  PSI_PROTO=$PWD/server/proto/proto/retrograph/v1/psi.proto \
  timeout --kill-after=10 300 node --test --test-reporter=spec "$place/psi.test.mjs" ||
  fail "a test has failed; this is the server's log"
