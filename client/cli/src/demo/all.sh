#!/bin/sh
# The chapters of `retrograph demo --all`: sh all.sh PROGRAM OUTDIR
#
# It runs in a private temporary folder, whose `data` is a backup of the demo's data directory, and writes reports to OUTDIR.
# To add a chapter, write a function and name it at the end of this file.
set -eu
program=$1
reports=$2
# The tour has this many chapters.
number=15
server=
unset http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY
export RETROGRAPH_DATA=live

stop_server() {
  [ -n "$server" ] || return 0
  kill "$server" 2>/dev/null || :
  wait "$server" || :
  server=
}
trap 'trap "" INT; stop_server' EXIT
trap 'exit 130' INT
trap 'exit 129' HUP
trap 'exit 141' PIPE
trap 'exit 143' TERM

retrograph() {
  "$program" "$@"
}

fail() {
  printf 'error: %s\n' "$1" >&2
  exit 1
}

chapter() {
  number=$((number + 1))
  printf '\n%2d ▸ %s\n     %s\n' "$number" "$1" "$2"
}

say() {
  printf '\n     %s\n' "$1"
}

indent() {
  sed 's/^./       &/' "$@"
}

# Prints a command as one would type it, followed by $redirection.
redirection=
typed() {
  line='$'
  for word; do
    case $word in
      '' | *[!A-Za-z0-9_./:=,%@+-]*)
        case $word in
          *\'*) word=\"$(printf '%s' "$word" | sed 's/[\\"$`]/\\&/g')\" ;;
          *) word=\'$word\' ;;
        esac
        ;;
    esac
    line="$line $word"
  done
  printf '\n%s\n' "$line$redirection" | sed 's/^./     &/'
  redirection=
}

# exits CODE COMMAND…: shows a command and its output, which stays in the file `output`. Another exit code ends the demo.
exits() {
  expected=$1
  shift
  typed "$@"
  code=0
  "$@" >output 2>&1 || code=$?
  indent output
  [ "$code" != 130 ] || exit 130
  [ "$code" = "$expected" ] || fail "the command has ended with the code $code instead of $expected"
}

run() {
  exits 0 retrograph "$@"
}

# Ends the demo unless the last output has this text.
has() {
  grep -qF -e "$1" output || fail "the output lacks \`$1\`"
}

# refused TEXT ARGUMENT…: a command that has to fail, and for the reason that TEXT is a part of.
refused() {
  reason=$1
  shift
  exits 1 retrograph "$@"
  has "$reason"
}

# Runs a command that only prepares something, and shows its output if it fails.
quietly() {
  retrograph "$@" >output 2>&1 || {
    indent output >&2
    fail "\`retrograph $1\` has failed"
  }
}

# into FILE ARGUMENT…: shows a command whose output goes to a file.
into() {
  file=$1
  shift
  redirection="$redirection > $file"
  typed retrograph "$@"
  retrograph "$@" >"$file" || fail "\`retrograph $1\` has failed"
}

# cell COLUMN ARGUMENT…: prints a cell of the first row of a result. No cell up to that one may have a comma.
cell() {
  column=$1
  shift
  quietly "$@" --output csv
  sed -n 2p output | cut -d, -f"$column" | tr -d '\r'
}

# Writes standard input to a file, and shows it.
write() {
  cat >"$1"
  typed cat "$1"
  indent "$1"
}

# Makes a user with a random password, which is only in the file NAME.credential.
add_user() {
  password=$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')
  printf '%s:%s\n' "$1" "$password" >"$1.credential"
  printf "CREATE USER %s SET PASSWORD '%s' CHANGE NOT REQUIRED" "$1" "$password" >user.cypher
  quietly query system --file user.cypher
  rm user.cypher
}

# post USER PATH JSON: sends a request to the server, if there is curl.
post() {
  if command -v curl >/dev/null; then
    printf 'user = "%s"\nheader = "content-type: application/json"\nsilent\nshow-error\nfail\nwrite-out = "\\n"\n' \
      "$(cat "$1.credential")" >"$1.curl"
    exits 0 curl -q -K "$1.curl" "$http$2" -d "$3"
  else
    say "curl is not installed, so the request to $2 is left out."
    return 1
  fi
}

restoring() {
  chapter 'What if I want to try things without touching the case?' \
    'The following chapters work in a temporary database, which gets the graph with its history from a backup.'
  run graph create registry
  run restore data harbor
  run graph list
}

importing() {
  chapter 'How does data get in?' \
    'An import resumes where it was stopped, and its manifest proves what it did. It also reads Parquet, xlsx and GraphML.'
  write ships.csv <<'END'
id:ID,name,tons:int,cargo
S-1,Heron I,4200,frozen fish and timber
S-2,Heron II,3900,timber and paper
S-3,Kestrel,12500,containers of machine parts
END
  run import csv --graph registry --nodes Ship=ships.csv --source ship-register
  into ships.manifest manifest registry ships
  run verify --manifest ships.manifest --log-key live/signing.pub
}

adapters() {
  chapter 'And a delivery that comes every night?' \
    'An adapter maps records to a graph, and writes only what has changed.'
  write berths.jsonl <<'END'
{"id": 7, "name": "Berth 7", "depth": 11.5}
{"id": 8, "name": "Berth 8", "depth": 9.0}
END
  run adapter init berths --from berths.jsonl --label Berth
  run adapter run berths --from berths.jsonl --graph registry
  run adapter run berths --from berths.jsonl --graph registry
  has 'nothing has changed'
}

valid_time() {
  chapter 'What was true, whenever we learned of it?' \
    'Valid time says when a fact held in the world. Here the rise of a fee is recorded long after it happened.'
  run query registry "CREATE (:Lease {berth: 7, fee: 100}) VALID FROM date('2024-01-01')"
  run query registry "MATCH (l:Lease) SET l.fee = 120 VALID FROM date('2025-01-01')"
  run query registry 'FOR VALID_TIME ALL MATCH (l:Lease)
    RETURN l.fee AS fee, valid_from() AS since, valid_to() AS until ORDER BY since'
}

searching() {
  chapter 'Which ships carry something like this?' \
    'Full-text indexes find words, even misspelt ones, and vector indexes find the nearest vectors.'
  run query registry "CREATE FULLTEXT INDEX cargo FOR (s:Ship) ON EACH [s.cargo];
    CALL db.index.fulltext.queryNodes('cargo', 'timbre~') YIELD node RETURN node.name AS ship, node.cargo AS cargo"
  has 'Heron II'
  run query registry "MATCH (s:Ship) SET s.profile = [s.tons / 1000.0, size(s.cargo) / 10.0];
    CREATE VECTOR INDEX profiles FOR (s:Ship) ON (s.profile);
    CALL db.index.vector.queryNodes('profiles', 2, [12.0, 2.5]) YIELD node, score
    RETURN node.name AS ship, round(score, 3) AS score"
  has Kestrel
}

algorithms() {
  chapter 'Which accounts are central?' \
    "Graph algorithms run under the names of Neo4j's GDS."
  run query harbor "CALL gds.graph.project('payments', 'Account', 'PAID') YIELD nodeCount, relationshipCount;
    CALL gds.pageRank.stream('payments') YIELD nodeId, score
    RETURN gds.util.asNode(nodeId).id AS account, round(score, 2) AS score ORDER BY score DESC LIMIT 3"
}

questions() {
  chapter 'Can I ask in plain words?' \
    'A declared kind of question gets exact rows with citations, and any other is refused. No language model is involved.'
  run query harbor "CALL copilot.define('owners', ['who owns {Account.id}', 'who is behind account {Account.id}'],
    'MATCH (p:Person)-[:OWNS*1..3]->(a) WHERE a = \$Account RETURN p.name AS owner ORDER BY owner')"
  run ask harbor 'Who is behind account A-1177?'
  has 'Viktor Marlow'
  refused 'cannot answer' ask harbor 'Who owns A-0000?'
}

assistants() {
  chapter 'Can a language model read the graph?' \
    'It gets tools by the Model Context Protocol, and by default none that writes.'
  write calls.jsonl <<'END'
{"jsonrpc":"2.0","id":1,"method":"initialize","params":{"protocolVersion":"2025-06-18","capabilities":{},"clientInfo":{"name":"demo","version":"1"}}}
{"jsonrpc":"2.0","method":"notifications/initialized"}
{"jsonrpc":"2.0","id":2,"method":"tools/call","params":{"name":"read-cypher","arguments":{"query":"MATCH (p:Person {id: 'P-00017'}) RETURN p.name"}}}
END
  redirection=' < calls.jsonl'
  into answers.jsonl mcp harbor <calls.jsonl
  exits 0 tail -n 1 answers.jsonl
  has 'Viktor Marlow'
}

forks() {
  chapter 'What if somebody makes a mistake?' \
    'A fork is a writable copy that shares its files. An undo is a new commit, so the mistake stays on record.'
  run graph fork harbor trial
  run query trial "MATCH (a:Account {id: 'A-1177'}) SET a.status = 'open'" --actor ben
  run log trial --limit 1
  version=$(cell 1 log trial --limit 1)
  run diff trial "$((version - 1))" --output json
  run undo trial "$version"
  run query trial "MATCH (a:Account {id: 'A-1177'}) RETURN a.status"
  has frozen
  run graph drop trial
}

exporting() {
  chapter 'How does the history get to DuckDB or Spark?' \
    'A Parquet export has every version of every element.'
  run export harbor --format parquet --history --to parquet
  exits 0 ls parquet
}

backups() {
  chapter 'What if the disk is lost?' \
    'A repository has encrypted, incremental backups, in a folder or a bucket. A restore reaches any moment.'
  mkdir repository
  run backup create "$here/repository"
  run backup verify "$here/repository"
  run restore "$here/repository" harbor --as-of 2026-01-10T12:00:00Z --into january
  run query january "MATCH (a:Account {id: 'A-1177'}) RETURN a.status"
  has open
}

cold_history() {
  chapter 'Must all history stay on fast disks?' \
    'Old versions move to Parquet files in a folder or a bucket, where the same queries reach them.'
  mkdir history
  run retention set january --hot 1d --store "$here/history"
  run tier run january
  run query january --as-of 2025-12-01T00:00:00Z "MATCH (p:Person {id: 'P-00017'}) RETURN p.name, p.born"
  has 1971-03-09
}

erasure() {
  chapter 'If every version is kept, how is a person forgotten?' \
    'Personal values are sealed under a key of their node. An erasure destroys that key, for all versions and backups.'
  mkdir keys
  run escrow keygen ana.key
  run escrow keygen ben.key
  into keyring.txt keyring create --backup "$here/keys" --custodian ana.pub --custodian ben.pub
  run query registry "CREATE CONSTRAINT FOR (v:Visitor) REQUIRE v.email IS PERSONAL;
    CREATE (:Visitor {id: 1, email: 'one@example.org'}), (:Visitor {id: 2, email: 'two@example.org'})"
  run erase registry --subject 'MATCH (v:Visitor {id: 1}) RETURN v' --reason 'request 41'
  has final
  run query registry 'FOR SYSTEM_TIME ALL MATCH (v:Visitor) RETURN v.id, v.email ORDER BY v.id'
  has null
}

serving() {
  chapter 'How do applications connect?' \
    "A server speaks Bolt for Neo4j's drivers, gRPC, and the HTTP Query API. From here on, commands go through it."
  set -- serve --listen 127.0.0.1:0 --http-listen 127.0.0.1:0 --http-console --usage-interval 1s
  typed retrograph "$@"
  : >server.log
  "$program" "$@" >server.log 2>&1 &
  server=$!
  waited=0
  until grep -q 'listening on grpc' server.log && grep -q 'listening on http' server.log; do
    if [ "$waited" = 120 ] || ! kill -0 "$server" 2>/dev/null; then
      indent server.log >&2
      fail 'the server has not started'
    fi
    waited=$((waited + 1))
    sleep 1
  done
  grep '^listening on' server.log | indent
  http=$(sed -n 's/^listening on \(http:[/0-9.]*:[0-9]*\).*/\1/p' server.log | head -n 1)
  for user in ana ben chloe dara; do
    add_user "$user"
  done
  say 'The users ana, ben, chloe and dara now exist. Their random passwords are in files such as ana.credential.'
  run query system 'GRANT ROLE editor TO ana; CREATE ROLE ombudsperson; GRANT ROLE ombudsperson TO dara'
  if post ana /db/harbor@2026-01-10T12:00:00Z/query/v2 '{"statement": "MATCH (a:Account) RETURN count(a)"}'; then
    has values
  fi
}

views() {
  chapter 'Can an expensive query be kept ready?' \
    'A materialised view follows every commit, and queries with its pattern use it without a change to their text.'
  run query harbor 'CREATE MATERIALIZED VIEW payments AS
    MATCH (payer:Account)-[p:PAID]->(payee:Account) RETURN payer, payee, count(*), sum(p.amount)'
  run query harbor 'MATCH (a:Account)-[p:PAID]->(b:Account) WHERE a.bank <> b.bank
    RETURN a.bank AS bank, sum(p.amount) AS total ORDER BY total DESC'
  run query harbor 'SHOW VIEWS YIELD name, state, upkeep, hits'
  quietly query harbor 'DROP MATERIALIZED VIEW payments'
}

holds() {
  chapter 'What if a court orders us to keep something?' \
    'A legal hold overrides retention, erasure and dropping. Its release needs the approval of a second person.'
  run hold place harbor --case 12 --authority 'Court order 88' --query "MATCH (a:Account {id: 'A-1177'}) RETURN a"
  hold=$(sed -n 's/^ *\([0-9a-f]\{12\}\) .*/\1/p' output)
  refused 'legal hold' graph drop harbor
  run hold release "$hold" --reason 'case closed'
  approval=$(cell 2 approval list)
  run approval approve "$approval" --comment 'the judgment is final' --credential dara.credential
  run hold release "$hold"
  has released
}

escrow() {
  chapter 'Can a file be kept so that no single person can read it?' \
    'It is sealed to two custodians. A requester gets it after an approval, and after both have unlocked it.'
  echo 'The board knew of account A-1177.' >minutes.txt
  run escrow enrol ana.pub --credential ana.credential
  run escrow enrol ben.pub --credential ben.credential
  run escrow deposit minutes.txt --custodian ana --custodian ben --description 'Minutes, case 12' --receipt minutes.cose
  deposit=$(cell 1 escrow list)
  run escrow keygen chloe.key
  run escrow request "$deposit" --key chloe.pub --reason hearing --credential chloe.credential
  request=$(cell 1 escrow requests --credential chloe.credential)
  run approval approve "$request" --credential dara.credential
  run escrow unlock "$request" --key ana.key --credential ana.credential
  refused 'both custodians' escrow release "$request" --key chloe.key --to copy.txt --credential chloe.credential
  run escrow unlock "$request" --key ben.key --credential ben.credential
  run escrow release "$request" --key chloe.key --to copy.txt --credential chloe.credential
  exits 0 cat copy.txt
  has 'The board knew'
}

tenants() {
  chapter 'Can several organisations share a server?' \
    'A tenant has its own users, graphs and limits. An emergency cap ends by itself.'
  run query system "CALL tenant.create('customs'); CALL tenant.assignUser('customs', 'ben');
    CALL tenant.setLimits('customs', {weight: 2, unitsPerSecond: 5000}); GRANT ROLE editor TO ben"
  refused harbor query harbor 'MATCH (a:Account) RETURN count(a)' --credential ben.credential
  run tenant cap customs --units 100 --for 30m
  run tenant list
}

flags() {
  chapter 'Can a feature reach only some users?' \
    "A tenant's flag is on, off, or on for a percentage. Applications read it with OpenFeature."
  run flag set reports 25% --tenant customs --reason trial
  run flag list
  if post ben /ofrep/v1/evaluate/flags/reports '{"context": {"targetingKey": "desk-4"}}'; then
    has reports
  fi
}

auditing() {
  chapter 'Who asked what, and could the operator rewrite it?' \
    'A graph can keep a receipt of every answer. A witness signs that the ledger only grows.'
  run receipts keep harbor --for all
  run query harbor "MATCH (:Account {id: 'A-1177'})-[p:PAID]->(b) RETURN b.id, p.amount ORDER BY b.id, p.amount" \
    --purpose 'case 12' --receipt paid.cose --credential ana.credential
  say 'One row can be proved without showing the others:'
  run disclose paid.cose --row 5 --to row.proof
  run verify paid.cose --log-key live/signing.pub --row row.proof
  run audit harbor --user ana
  run witness "$http/ledger/system" --log-key live/signing.pub --keep witness
}

# Ana's application reads 120 accounts through the alias.
send_traffic() {
  account=1101
  while [ "$account" -le 1220 ]; do
    echo "MATCH (a:Account {id: 'A-$account'}) OPTIONAL MATCH (a)-[p:PAID]->() RETURN a.status, sum(p.amount);"
    account=$((account + 1))
  done >traffic.cypher
  quietly query case --file traffic.cypher --credential ana.credential
  # Receipts reach the ledger within a second.
  sleep 2
}

releases() {
  chapter 'Will this change break anything?' \
    'A release rehearses the change on a fork, and compares the answers to recorded requests with and without it.'
  run graph fork harbor blue
  run query system 'CREATE ALIAS case FOR DATABASE blue'
  echo "MATCH (a:Account) SET a.state = a.status REMOVE a.status" | write rename.cypher
  run release start case --apply rename.cypher
  say 'Without traffic, a release cannot pass:'
  exits 5 retrograph release check case
  send_traffic
  say 'An application has now read 120 accounts through the alias. It still needs the old property:'
  refused 'worse than the limits' release check case
  run release remove case
  say 'A change that only adds the new property passes. The limit on times is generous, because this machine may be busy.'
  echo "MATCH (a:Account) SET a.state = a.status" | write add.cypher
  run release start case --apply add.cypher
  run release check case --slowdown 3
  run release promote case --receipt promoted.cose
  run query case "MATCH (a:Account {id: 'A-1177'}) RETURN a.state"
  has frozen
  run release rollback case
  run query case "MATCH (a:Account {id: 'A-1177'}) RETURN 'state' IN keys(a) AS changed"
  has false
  run verify promoted.cose --log-key live/signing.pub
}

access_as_code() {
  chapter 'Whom would this change of access hurt?' \
    'Roles and policies are kept in a file. A plan replays recorded requests under it, and counts the rows that are lost.'
  quietly query system 'CREATE ROLE analyst; GRANT ROLE analyst TO ana'
  into roles.toml access export --only roles
  run access apply roles.toml --yes
  write roles.toml <<'END'
manages = ["roles"]
[roles.ombudsperson]
[roles.analyst]
privileges = ["DENY READ {amount} ON GRAPH harbor RELATIONSHIPS PAID TO analyst"]
END
  run access plan roles.toml
  has PAID
  run access apply roles.toml
  say 'A change by hand is drift, and the plan names its author:'
  run query system 'CREATE ROLE intern'
  refused roles.intern access plan roles.toml --check
  say 'Applying the file undoes it. The command `access propose` would open a pull request that keeps it.'
  run access apply roles.toml --yes
  quietly query system 'DROP ROLE analyst'
}

metering() {
  chapter 'What has each tenant used?' \
    'The server keeps a record by the hour, which can be exported for billing.'
  run usage
  has customs
}

forecasting() {
  chapter 'What will break next?' \
    'A forecast gives a date and a reason. Trends need 14 days of history, so here it finds only a key that ends.'
  quietly query system "CALL apiKey.create('ana', 'nightly job', 10) YIELD id RETURN id"
  run forecast
  has 'the key ends'
}

causes() {
  chapter 'What changed just before the alert?' \
    'The command lists the changes of access and schemas, the jobs and the unusual load around a moment.'
  run why --within 3s
}

reporting() {
  chapter "How was a tenant's week?" \
    'A report is one page. It can be sent by mail or webhook, and archived with the receipts of its queries.'
  run report main --week "$(date -u +%G-W%V)" --to "$reports/report.html"
  printf '\nThe report is in %s\n' "$reports/report.html"
}

cases() {
  chapter 'Can CI test my data and policies?' \
    'A case has data with times, expected rows, and proofs that hold for any data.'
  mkdir ferry
  write ferry/case.toml <<'END'
graph = "ferry"
policies = ["policy.cypher"]
users.an_analyst.roles = ["analyst"]
[[data]]
at = 2026-01-05T09:00:00Z
cypher = "CREATE (:Traveller {id: 1, passport: 'X0000001'})"
[[queries]]
name = "an analyst gets no passport"
user = "an_analyst"
query = "MATCH (t:Traveller) RETURN t.id, t.passport"
rows = "[[1, null]]"
[[proofs]]
name = "no analyst can read a passport"
role = "analyst"
cannot = "read"
label = "Traveller"
property = "passport"
END
  write ferry/policy.cypher <<'END'
GRANT MATCH {*} ON GRAPH ferry TO analyst;
DENY READ {passport} ON GRAPH ferry FOR (t:Traveller) WHERE t.id < 100 TO analyst;
END
  say 'The query passes, but the proof finds the gap in the policy:'
  refused 'can, for an element' check ferry
  write ferry/policy.cypher <<'END'
GRANT MATCH {*} ON GRAPH ferry TO analyst;
DENY READ {passport} ON GRAPH ferry NODES Traveller TO analyst;
END
  run check ferry --junit ferry.xml
}

upgrading() {
  chapter 'What would a new version of the program change?' \
    'The new program reads a backup, replays its receipts, and changes nothing. Here it is the same program.'
  run backup create nightly
  stop_server
  into plan.csv upgrade plan --backup nightly --output csv
  exits 0 grep -E '^(format|receipts|order),' plan.csv
}

drill() {
  chapter 'Would a cluster survive with this data?' \
    'A drill starts three members from the backup, replays its receipts, and injects faults. It takes a minute or two.'
  run drill --from nightly --faults leader,pause,quota --hold 8s --report "$reports/drill.html"
  printf '\nThe report of the drill, with its plots, is in %s\n' "$reports/drill.html"
}

# The folder as a URL.
here=file://$(pwd | sed 's/%/%25/g; s/ /%20/g; s/#/%23/g; s/?/%3F/g')

restoring
importing
adapters
valid_time
searching
algorithms
questions
assistants
forks
exporting
backups
cold_history
erasure
serving
views
holds
escrow
tenants
flags
auditing
releases
access_as_code
metering
forecasting
causes
reporting
cases
upgrading
drill
