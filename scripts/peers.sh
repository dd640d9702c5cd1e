#!/usr/bin/env bash
# Compares Retrograph with other databases, which the comparison installs in PLACE. Neo4j needs a JDK and Maven.
#
#   scripts/peers.sh COMPARISON path/to/retrograph PLACE
set -euo pipefail
cd "$(dirname "$0")/.."

requirements=benches/peers/present/requirements.txt
case ${1:-} in
  present | snb | patterns | finance | documents | reports | changes) place=(--packages "$3") ;;
  past) place=(--packages "$3") requirements=benches/peers/requirements.txt ;;
  jobs | loading | writing | imports) place=(--place "$3") ;;
  orders) place=() ;;
  *)
    cat >&2 <<'TEXT'
Name a comparison, as in `make peers WITH=snb`:
  present    reads and writes of the present: Neo4j, FalkorDB, Ladybug, DuckDB, SQLite
  past       reads of the past: Raphtory, Grafeo (needs Node.js)
  snb        LDBC SNB Interactive: Neo4j
  patterns   patterns over a whole graph, modelled on LDBC LSQB: Neo4j, DuckDB
  finance    transfers, loans and owners, modelled on LDBC FinBench: Neo4j, DuckDB
  documents  texts, embeddings and long lists: Neo4j
  reports    sums, groups and distinct values: Neo4j, DuckDB
  changes    large updates and deletions: Neo4j
  jobs       imports, exports, index builds and verification: DuckDB
  loading    the import of `present`, many times: DuckDB
  writing    the single writes of `present`, many times: SQLite
  imports    an import into a graph that has data, compared with the first import
  orders     the planner's join order, compared with the best one
TEXT
    exit 2
    ;;
esac
REQUIREMENTS=$requirements exec scripts/python.sh "benches/peers/$1.py" --binary "$2" "${place[@]}"
