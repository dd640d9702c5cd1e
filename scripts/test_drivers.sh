#!/usr/bin/env bash
# Runs the examples and driver tests of examples/ against `retrograph serve`, logged in as the first
# administrator: over TLS as the programs are meant to be used, and the tests without it too. What cannot be
# installed here is reported as skipped (scripts/skips.sh), never as passed.
#
#   scripts/test_drivers.sh path/to/retrograph [python python_tools javascript go java rust]
set -euo pipefail
binary=$(realpath "$1")
shift
cd "$(dirname "$0")/.."
suite=drivers
languages=(python python_tools javascript go java rust)
source scripts/drivers.sh
export GRAPH=drivers BOLT_USER BOLT_PASSWORD BOLT_URI

data=$(mktemp -d)
servers=()
# A server makes everything durable before it ends; it has the time that takes, and no more.
finish() {
  [ ${#servers[@]} -eq 0 ] || kill "${servers[@]}" 2>/dev/null || true
  local server
  for server in "${servers[@]}"; do
    for _ in $(seq 150); do
      kill -0 "$server" 2>/dev/null || break
      sleep 0.1
    done
    kill -9 "$server" 2>/dev/null || true
    wait "$server" 2>/dev/null || true
  done
  rm -rf "$data" || true
}
trap finish EXIT

declare -A ports
# serve NAME OPTION…: starts a server with an empty graph on a port of its own.
serve() {
  local name=$1 server
  shift
  "$binary" serve --data "$data/$name" --graph "$GRAPH" --listen 127.0.0.1:0 "$@" 2>"$data/$name.log" &
  server=$!
  servers+=("$server")
  for _ in $(seq 300); do
    grep -q '^listening on' "$data/$name.log" && break
    kill -0 "$server" 2>/dev/null || break
    sleep 0.1
  done
  ports[$name]=$(sed -n 's|^listening on bolt[+s]*://127.0.0.1:\([0-9]*\).*|\1|p' "$data/$name.log")
  [ -n "${ports[$name]}" ] || {
    echo "drivers: the server did not start:" >&2
    cat "$data/$name.log" >&2
    exit 1
  }
}

# An authority of our own and a certificate for this machine, which all runtimes below are told to trust.
certify() {
  local of=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2)
  openssl req -x509 "${of[@]}" -subj '/CN=Authority of a test' -addext basicConstraints=critical,CA:TRUE \
    -addext keyUsage=critical,keyCertSign -keyout "$data/authority.key" -out "$data/authority.pem" &&
    openssl req "${of[@]:0:5}" -subj /CN=localhost -keyout "$data/server.key" -out "$data/server.csr" &&
    openssl x509 -req -in "$data/server.csr" -CA "$data/authority.pem" -CAkey "$data/authority.key" \
      -CAcreateserial -days 2 -out "$data/server.pem" -extfile <(
        echo 'subjectAltName=DNS:localhost,IP:127.0.0.1'
        echo 'basicConstraints=critical,CA:FALSE'
        echo 'extendedKeyUsage=serverAuth'
      )
}

# against SERVER SCHEME NAME COMMAND…: runs the command with the address of that server.
against() {
  local server=$1 scheme=$2 name=$3 begin=$SECONDS
  shift 3
  if [ -z "${ports[$server]:-}" ]; then
    result "$name, $scheme" "skipped. There is no certificate."
    return
  fi
  IFS=: read -r BOLT_USER BOLT_PASSWORD <"$data/$server/admin.credential"
  BOLT_URI="$scheme://localhost:${ports[$server]}"
  echo "== $name, $BOLT_URI"
  if limited "$@"; then
    result "$name, $scheme" "passed ($((SECONDS - begin)) s)"
  else
    result "$name, $scheme" failed
  fi
}
# example NAME COMMAND…: over TLS, as everybody should.
example() { SSL_CERT_FILE=$data/authority.pem NODE_EXTRA_CA_CERTS=$data/authority.pem against tls neo4j+s "$@"; }
# tests NAME COMMAND…: without TLS by one address, with TLS by asking the server where to go.
tests() {
  against plain bolt "$@"
  example "$@"
}
# compatible NAME COMMAND…: the same with `--compatible-agent`, which servers of before needed for some clients.
compatible() { SSL_CERT_FILE=$data/authority.pem against compatible neo4j+s "$@"; }

python() {
  toolchain python python3 || return 0
  local run
  if environment python; then
    run=("$work/python/bin/python" -W ignore)
    tests "python driver 6, tests" "${run[@]}" examples/python/driver_test.py
    example "python driver 6, example" "${run[@]}" examples/python/accounts.py
    example "python driver 6, users" "${run[@]}" examples/python/users.py
    example "python driver 6, asynchronous example" "${run[@]}" examples/python/accounts_async.py
  fi
  }

# The earlier versions of the driver, and the libraries that are built on it.
python_tools() {
  toolchain python python3 || return 0
  local run
  if environment python-5; then
    run=("$work/python-5/bin/python" -W ignore)
    tests "python driver 5, tests" "${run[@]}" examples/python/driver_test.py
    example "python driver 5, example" "${run[@]}" examples/python/accounts.py
    example "llama-index, both stores" "${run[@]}" examples/python-5/facts_llamaindex.py
  fi
  if environment python-neomodel; then
    example "neomodel, example" "$work/python-neomodel/bin/python" -W ignore examples/python-neomodel/people_neomodel.py
  fi
  if environment python-tools; then
    run=("$work/python-tools/bin/python" -W ignore)
    example "langchain-neo4j, graph" "${run[@]}" examples/python-tools/papers_langchain.py
    example "neo4j-graphrag, example" "${run[@]}" examples/python-tools/reports_graphrag.py
  fi
  if environment python-old; then
    run=("$work/python-old/bin/python" -W ignore)
    example "python driver 4.4, example" "${run[@]}" examples/python-old/accounts.py
    compatible "python driver 4.4, --compatible-agent" "${run[@]}" examples/python-old/accounts.py
  fi
}

javascript() {
  toolchain javascript npm || return 0
  if packages javascript; then
    tests "javascript driver 6, tests" node --test "$work/javascript/driver.test.mjs"
    example "javascript driver 6, example" node "$work/javascript/accounts.mjs"
  fi
  if packages javascript-tools; then
    example "@neo4j/graphql, example" node "$work/javascript-tools/ferries_graphql.mjs"
    example "neode, example" node "$work/javascript-tools/cabins_neode.mjs"
  fi
}

golang() {
  toolchain go go || return 0
  local version
  for version in v5 v6; do
    modules $version || continue
    case $version in
      v5) tests "go driver 5, tests" go -C examples/go/v5 test -count=1 . ;;
      v6) example "go driver 6, example" go -C examples/go/v6 run . ;;
    esac
  done
}

java() {
  toolchain java mvn javac || return 0
  local version place run trust=()
  if [ -f "$data/authority.pem" ]; then
    keytool -importcert -noprompt -file "$data/authority.pem" -alias authority -storetype PKCS12 \
      -keystore "$data/trusted.p12" -storepass trusted >/dev/null 2>&1
    trust=("-Djavax.net.ssl.trustStore=$data/trusted.p12" -Djavax.net.ssl.trustStorePassword=trusted)
  fi
  for version in 6.5.0 5.28.16; do
    classes $version || continue
    place=$work/java-$version
    run=("$(type -P java)" "${trust[@]}" -cp "$place/target/classes:$place/target/dependency/*" example.Accounts)
    example "java driver $version, example" "${run[@]}"
    against tls bolt+s "java driver $version, example" "${run[@]}"
  done

  place=$work/cypher-shell
  mkdir -p "$place"
  if ! cmp -s examples/cypher-shell/pom.xml "$place/installed"; then
    cp examples/cypher-shell/pom.xml "$place"
    limited mvn -q -B -f "$place/pom.xml" dependency:copy-dependencies >"$work/cypher-shell.log" 2>&1 || {
      skip cypher-shell "It cannot be downloaded; see $work/cypher-shell.log." "Let Maven reach its repository."
      return
    }
    # As the command of that name does it.
    printf '#!/bin/sh\nexec java $JAVA_OPTS -cp "%s/target/dependency/*" org.neo4j.shell.Main "$@"\n' "$place" \
      >"$place/cypher-shell"
    chmod +x "$place/cypher-shell"
    cp "$place/pom.xml" "$place/installed"
  fi
  # It is started several times for little work each: compiling well would take longer than it saves.
  PATH=$place:$PATH JAVA_OPTS="-XX:TieredStopAtLevel=1 ${trust[*]}" example "cypher-shell, example" examples/cypher-shell/boats.sh
}

rust() {
  toolchain rust cargo || return 0
  crate || return 0
  SSL_CERT_FILE=$data/authority.pem against tls bolt+s "neo4rs, example" "$work/rust/debug/retrograph-example-neo4rs"
}

serve plain
if certify 2>"$work/certify.log"; then
  encrypted=(--tls-certificate "$data/server.pem" --tls-key "$data/server.key")
  serve tls "${encrypted[@]}"
  serve compatible "${encrypted[@]}" --compatible-agent
else
  skip tls "openssl is missing or makes no certificate; see $work/certify.log." "Install openssl."
fi
each_language "$@"
printf 'drivers: %s\n' "${summary[@]}"
exit "$failed"
