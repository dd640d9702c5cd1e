#!/usr/bin/env bash
# A cluster of three members on this machine, to try things on: made if there is none, else started as it was left.
# Ctrl-C ends all three; the signal USR1 starts those again that have ended.
#
#   scripts/cluster.sh path/to/retrograph DIRECTORY [PORT]
#
# Drivers connect to PORT (7687) and the two above it, members to the next three, scrapers and probes to the three
# after these.
set -euo pipefail
binary=$(realpath "$1")
mkdir -p "$2"
directory=$(realpath "$2")
port=${3:-7687}
# The processes of those that run, by number.
declare -A members=()

# The memory of the machine, or the least limit of the control groups that this runs in.
memory() {
  local group least file limit
  least=$(awk '$1 == "MemTotal:" {printf "%.0f", $2 * 1024}' /proc/meminfo 2>/dev/null || sysctl -n hw.memsize)
  group=/sys/fs/cgroup$(sed -n 's/^0:://p' /proc/self/cgroup 2>/dev/null || true)
  while [[ $group == /sys/fs/cgroup* ]]; do
    for file in "$group/memory.max" "$group/memory/memory.limit_in_bytes"; do
      limit=$(cat "$file" 2>/dev/null || true)
      [[ ! $limit =~ ^[0-9]{1,18}$ ]] || ((limit >= least)) || least=$limit
    done
    group=$(dirname "$group")
  done
  echo "$least"
}

finish() {
  local status=$?
  trap - EXIT
  trap '' INT TERM HUP
  if ((${#members[@]})); then
    echo "stopping: making everything durable"
    kill "${members[@]}" 2>/dev/null || true
    wait "${members[@]}" 2>/dev/null || true
  fi
  exit "$status"
}
trap finish EXIT
trap 'exit 0' INT TERM HUP

fail() {
  echo "cluster: $*" >&2
  exit 1
}

is_member() { [ -e "$directory/$1/MEMBER" ]; }

# become NUMBER COMMAND…: has a directory belong to the cluster from now on.
become() {
  local number=$1 log=$directory/$1.log
  shift
  "$binary" cluster "$@" --data "$directory/$number" --address "127.0.0.1:$((port + 2 + number))" 2>"$log" ||
    fail "$(cat "$log")"
}

# start NUMBER: serves a member, and waits until it listens.
start() {
  local number=$1 log=$directory/$1.log bolt=127.0.0.1:$((port + $1 - 1)) http=127.0.0.1:$((port + 5 + $1))
  # In a process group of its own, so that Ctrl-C is for this script alone.
  set -m
  RETROGRAPH_BOLT_ADVERTISE=$bolt "$binary" serve --data "$directory/$number" --listen "$bolt" \
    --http-listen "$http" --http-metrics "$http" </dev/null >"$log" 2>&1 &
  set +m
  members[$number]=$!
  until grep -q '^listening on http' "$log"; do
    if ! kill -0 "${members[$number]}" 2>/dev/null; then
      echo "cluster: member $number does not start: $(tail -n 1 "$log")" >&2
      return 1
    fi
    sleep 0.1
  done
}

start_ended() {
  local number
  for number in 1 2 3; do
    ! is_member "$number" || kill -0 "${members[$number]:-}" 2>/dev/null || start "$number" || true
  done
}

status() { "$binary" cluster status --data "$directory/1" "$@"; }

is_complete() {
  local members
  members=$(status --output csv 2>/dev/null) && [[ $members == *,leader,true,* ]] &&
    (($(grep -c ',follower,true,' <<<"$members") >= 2))
}

# What a server alone on the machine takes by itself, a third for each.
third=$(($(memory) / 3))
export RETROGRAPH_ADMISSION_MEMORY_BYTES_MAX=$((third / 2))
export RETROGRAPH_CACHES_IMAGE_BYTES_MAX=$((third / 4))
export RETROGRAPH_CACHES_BLOCK_BYTES_MAX=$((third / 16))

if ! is_member 1; then
  if is_member 2 || is_member 3; then fail "$directory/1 is gone; to begin anew, remove $directory"; fi
  become 1 init
fi
for number in 1 2 3; do
  ! is_member "$number" || start "$number"
done
for number in 2 3; do
  is_member "$number" && continue
  become "$number" join --authority "$directory/1/cluster/authority.pem" "$(cut -d' ' -f2 "$directory/1/MEMBER")"
  start "$number"
done
for _ in {1..300}; do
  ! is_complete || break
  sleep 0.1
done
status
trap start_ended USR1

cat <<END

Three members run in $directory. Each takes reads and writes:
  drivers    neo4j://127.0.0.1:$port, user admin, password in $directory/1/admin.credential
  shell      $binary shell --data $directory/1
  metrics    http://127.0.0.1:$((port + 6))/metrics, $((port + 7)), $((port + 8))
Kill one to see the others go on: its process is ${members[1]}, ${members[2]} or ${members[3]}. \`kill -USR1 $$\` starts it again.
Ctrl-C ends all three.
END

# What bash says by itself of how a member was ended is not shown.
while ((${#members[@]})); do
  for number in "${!members[@]}"; do
    kill -0 "${members[$number]}" 2>/dev/null && continue
    unset "members[$number]"
    echo "member $number has ended (its log: $directory/$number.log)"
  done
  sleep 1
done 2>/dev/null
