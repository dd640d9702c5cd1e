#!/usr/bin/env bash
# Starts a real Neo4j beside ours, for comparisons: neo4j.sh PORT FOLDER. It takes JDK 25, Maven 3.10 and
# 1.5 GB of memory, listens on the loopback address only, asks nobody for a password, and forgets its data.
set -euo pipefail
port=$1
folder=$(realpath -m "$2")
cd "$(dirname "$0")/neo4j"
place=$(realpath -m "${CARGO_TARGET_DIR:-../../target}/neo4j")
if ! diff -rq . "$place/built" >/dev/null 2>&1; then
  rm -rf "$place" && mkdir -p "$place" && cp -r . "$place"
  mvn -q -B -f "$place/pom.xml" compile dependency:copy-dependencies >&2
  cp -r . "$place/built"
fi
mkdir -p "$folder"
exec java -Xmx1500m -cp "$place/target/classes:$place/target/dependency/*" Neo4jServer "$port" "$folder"
