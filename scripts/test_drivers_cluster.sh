#!/usr/bin/env bash
# Runs the examples of the drivers through a cluster of three members on this machine, and kills the one that leads while
# each of them runs. Meanwhile every driver makes payments: those that it was told are certain have to be at every member in
# the end, once. Those of the Python driver also have to go on while the leader is paused. What cannot be installed here is
# reported as skipped (scripts/skips.sh), never as passed.
#
#   scripts/test_drivers_cluster.sh path/to/retrograph [python javascript go java rust]
#
# The cluster takes nine ports, from CLUSTER_PORT (19100) on. The Rust tests take theirs from 20000 on.
set -euo pipefail
binary=$(realpath "$1")
shift
cd "$(dirname "$0")/.."
suite=drivers-cluster
languages=(python javascript go java rust)
source scripts/drivers.sh

port=${CLUSTER_PORT:-19100}
data=$(mktemp -d)
members=$data/members
# The processes that make payments, by name; and the examples to run, as text for the shell.
declare -A payers=()
examples=()
# The process of the member that is paused, if any.
paused=

finish() {
  [ -z "$paused" ] || kill -CONT "$paused" 2>/dev/null || true
  rm -f "$data/is-open"
  kill "$cluster" "${payers[@]}" 2>/dev/null || true
  wait
  rm -rf "$data"
}

# at NUMBER COMMAND…: asks this member.
at() {
  local number=$1
  shift
  "$binary" "$@" --data "$members/$number" --credential "$members/1/admin.credential" --output csv
}
# The member that leads, as this one knows.
leader_by() { at "$1" cluster status 2>/dev/null | sed -nE 's/^([0-9]+),.*,leader,true,.*/\1/p' || true; }
is_led_by_another() { [[ $(leader_by "$1") == [!$2] ]]; }
# Whether this member knows who leads, and that the other two are up and vote about every graph: until then they are `joining`.
is_complete() {
  local known
  known=$(at "$1" cluster status 2>/dev/null) && [[ $known == *,leader,true,* && $known == *,follower,true,*,follower,true,* ]]
}
# Whether all members know that, so that the cluster can do without any one of them.
is_settled() { is_complete 1 && is_complete 2 && is_complete 3; }

# await COMMAND…: until it succeeds.
await() {
  local deadline=$((SECONDS + 60))
  until "$@"; do
    if ((SECONDS > deadline)) || ! kill -0 "$cluster" 2>/dev/null; then
      echo "drivers: waited in vain for: $*" >&2
      cat "$data/cluster.log" >&2
      exit 1
    fi
    sleep 0.2
  done
}

# replace_leader NUMBER: starts the leader that was killed again, once there is another one.
replace_leader() {
  await is_led_by_another $(($1 % 3 + 1)) "$1"
  kill -USR1 "$cluster"
  await is_complete "$1"
}

# payments NAME COMMAND…: has it make payments from now on.
payments() {
  local name=$1 number=0
  shift
  while [ -e "$data/is-open" ]; do
    echo "$name-$((++number))"
    sleep 0.1
  done | "$@" >"$data/$name.certain" 2>"$data/$name.log" &
  payers[$name]=$!
}

# How programs end of which a connection broke that was not theirs to make again, or a commit has an unknown outcome.
promised='^neo4j\.exceptions\.(IncompleteCommit|ServiceUnavailable|SessionExpired)'
promised+='|ConnectivityError: |^Error: (IOError|ConnectionError)'
promised+='|TransactionCommitFailed'
# The JavaScript driver takes a connection that breaks during the login for an error of the protocol, and does not try again.
promised+='|^Neo4jError: (Failed to connect to server.*ECONNRESET|Connection was closed by server)'

# example NAME COMMAND…: is run by `survive`, when everybody makes payments.
example() { examples+=("$(printf '%q ' "$@")"); }

# disturb NAME COMMAND…: runs it with the address of a follower, and kills the leader once it has said something. Sets `outcome`
# to `passed`, to `failed`, to `interrupted` by an error that is promised, or to `early` if it was done before the kill.
disturb() {
  local name=$1 leader program before
  shift
  await is_settled
  leader=$(leader_by 1)
  BOLT_URI=neo4j://127.0.0.1:$((port + leader % 3))
  echo "== $name, $BOLT_URI"
  : >"$data/said"
  limited "$@" >"$data/said" 2>"$data/complaint" &
  program=$!
  until [ -s "$data/said" ] || ! kill -0 "$program" 2>/dev/null; do sleep 0.05; done
  kill -9 "$(<"$members/$leader/LOCK")"
  before=$(wc -l <"$data/said")
  replace_leader "$leader"
  if wait "$program"; then
    (($(wc -l <"$data/said") > before)) && outcome=passed || outcome=early
  elif grep -E "$promised" "$data/complaint"; then
    outcome=interrupted
  else
    outcome=failed
  fi
  cat "$data/said"
}

# survive NAME COMMAND…: passes if one run goes on to its end across the loss of the leader. A failover that is broken gives
# the same errors as bad luck does, so every repetition loses a leader, too.
survive() {
  local name=$1 begin=$SECONDS outcome earlier=()
  for _ in 1 2 3 4; do
    disturb "$@"
    case $outcome in
      passed)
        result "$name" "passed ($((SECONDS - begin)) s${earlier[*]:+; earlier runs: ${earlier[*]}})"
        return
        ;;
      failed) break ;;
      *) earlier+=("$outcome") ;;
    esac
  done
  cat "$data/complaint" >&2
  [ "$outcome" = failed ] || echo "drivers: no run of $name went on across the loss of the leader: ${earlier[*]}" >&2
  result "$name" failed
}

# has_paid NAME COUNT: whether so many of its payments are certain.
has_paid() { (($(wc -l <"$data/$1.certain") >= $2)); }

# outlast_pause NAME: passes if its payments go on while the leader is stopped, which keeps its connections open and silent.
outlast_pause() {
  local name=$1 leader before deadline=$((SECONDS + 240)) outcome=failed
  await is_settled
  # The driver has to be connected to the present leader: its timeout for silence does not apply to a new connection.
  await has_paid "$name" $(($(wc -l <"$data/$name.certain") + 20))
  leader=$(leader_by 1)
  echo "== $name, payments while member $leader is paused"
  paused=$(<"$members/$leader/LOCK")
  kill -STOP "$paused"
  await is_led_by_another $((leader % 3 + 1)) "$leader"
  before=$(wc -l <"$data/$name.certain")
  while [ "$outcome" = failed ] && ((SECONDS < deadline)) && kill -0 "${payers[$name]}" 2>/dev/null; do
    sleep 0.2
    ! has_paid "$name" $((before + 5)) || outcome=passed
  done
  kill -CONT "$paused"
  paused=
  [ "$outcome" = passed ] || cat "$data/$name.log" >&2
  result "$name, paused leader" "$outcome"
  await is_settled
}

python() {
  toolchain python python3 && environment python || return 0
  local run=("$work/python/bin/python" -u)
  payments python "${run[@]}" examples/python/payments.py
  example "python driver 6" "${run[@]}" examples/python/accounts.py
  example "python driver 6, asynchronous" "${run[@]}" examples/python/accounts_async.py
  example "python driver 6, users" "${run[@]}" examples/python/users.py
}

javascript() {
  toolchain javascript npm && packages javascript || return 0
  payments javascript node "$work/javascript/payments.mjs"
  example "javascript driver 6" node "$work/javascript/accounts.mjs"
}

golang() {
  toolchain go go && modules v6 || return 0
  payments go go -C examples/go/v6 run ./payments
  example "go driver 6" go -C examples/go/v6 run .
}

java() {
  toolchain java mvn javac && classes 6.5.0 || return 0
  # They do little work each: compiling well would take longer than it saves.
  local run=("$(type -P java)" -XX:TieredStopAtLevel=1 -cp "$work/java-6.5.0/target/classes:$work/java-6.5.0/target/dependency/*")
  payments java "${run[@]}" example.Payments
  example "java driver 6" "${run[@]}" example.Accounts
}

rust() {
  toolchain rust cargo && crate || return 0
  payments rust "$work/rust/debug/payments"
  example neo4rs "$work/rust/debug/retrograph-example-neo4rs"
}

# Whether the payments that are certain are at every member, and none is there twice.
judge() {
  local name number lost doubled
  rm "$data/is-open"
  for name in "${!payers[@]}"; do
    if wait "${payers[$name]}"; then
      result "$name, payments" "$(wc -l <"$data/$name.certain") certain, $(grep -c 'once more' "$data/$name.log" || true) errors as promised"
    else
      cat "$data/$name.log" >&2
      result "$name, payments" failed
    fi
  done
  for number in 1 2 3; do
    at "$number" query "MATCH (p) WHERE p.id =~ '[a-z]+-[0-9]+' RETURN p.id" | sort >"$data/found"
    lost=$(sort "$data"/*.certain | comm -23 - "$data/found")
    doubled=$(uniq -d "$data/found")
    if [ -z "$lost$doubled" ]; then
      result "payments at member $number" "all there, once"
    else
      echo "member $number lost:" $lost "and has twice:" $doubled >&2
      result "payments at member $number" failed
    fi
  done
}

touch "$data/is-open"
scripts/cluster.sh "$binary" "$members" "$port" >"$data/cluster.log" 2>&1 &
cluster=$!
trap finish EXIT
await grep -q 'Three members run' "$data/cluster.log"
await is_settled
IFS=: read -r BOLT_USER BOLT_PASSWORD <"$members/1/admin.credential"
export BOLT_USER BOLT_PASSWORD BOLT_URI=neo4j://127.0.0.1:$port GRAPH=neo4j
export MEMBERS="127.0.0.1:$port 127.0.0.1:$((port + 1)) 127.0.0.1:$((port + 2))"

each_language "$@"
for example in "${examples[@]}"; do
  eval "survive $example"
done
[ -z "${payers[python]:-}" ] || outlast_pause python
judge
printf 'drivers: %s\n' "${summary[@]}"
exit "$failed"
