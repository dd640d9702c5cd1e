# The drivers that the programs of examples/ take, installed under the target directory, and a summary of what ran.
# Read by scripts/test_drivers.sh and scripts/test_drivers_cluster.sh in the folder of the project; each sets `suite` and `languages`.
work=${DRIVERS_DIR:-${CARGO_TARGET_DIR:-target}/drivers}
mkdir -p "$work"
work=$(realpath "$work")

failed=0
summary=()
# No test and no silent network may keep the whole test command waiting.
limited() { timeout --kill-after=10 300 "$@"; }
result() { summary+=("$1: $2"); [ "$2" != failed ] || failed=1; }
# skip NAME REASON REMEDY: notes a check that cannot run, under the name of the suite that reads this file.
skip() {
  result "$1" "skipped. $2"
  scripts/skips.sh note "$suite/$1" "$2" "$3" || failed=1
}

# each_language LANGUAGE…: calls the function of each of these languages, or of all.
each_language() {
  [ $# -gt 0 ] || set -- "${languages[@]}"
  local language
  for language; do
    [[ " ${languages[*]} " == *" $language "* ]] || { echo "drivers: nothing is known of $language" >&2; exit 2; }
    "${language/#go/golang}"
  done
}

declare -A provider=([python3]="Python $(<.python-version) with its venv module"
  [npm]="Node.js 26 or newer, with npm" [go]="Go 1.27 or newer" [mvn]="Maven 3.10 or newer"
  [javac]="JDK 25 or newer" [cargo]="Rust with rustup")

# toolchain LANGUAGE COMMAND…: whether the machine has these commands.
toolchain() {
  local language=$1 command
  shift
  for command; do
    command -v "$command" >/dev/null || { skip "$language" "$command is missing." "Install ${provider[$command]}."; return 1; }
  done
}

# environment FOLDER: an environment with what examples/FOLDER needs, in $work/FOLDER.
environment() {
  local folder=$1
  limited scripts/python_environment.sh "$work/$folder" "examples/$folder/requirements.txt" >"$work/$folder.log" 2>&1 || {
    skip "$folder" "Its packages cannot be installed; see $work/$folder.log." \
      "Install ${provider[python3]}, and let pip reach its registry."
    return 1
  }
}

# packages FOLDER: the programs of examples/FOLDER with what they need, in $work/FOLDER.
packages() {
  local folder=$1 place=$work/$1
  node -e "process.exit(process.versions.node.split('.')[0] < 26 ? 1 : 0)" ||
    { skip "$folder" "Node.js is older than 26." "Install ${provider[npm]}."; return 1; }
  mkdir -p "$place"
  cp "examples/$folder"/*.* "$place"
  cmp -s "$place/package-lock.json" "$place/installed" && return
  limited npm ci --silent --prefix "$place" >"$work/$folder.log" 2>&1 ||
    { skip "$folder" "Its packages cannot be installed; see $work/$folder.log." "Let npm reach its registry."; return 1; }
  cp "$place/package-lock.json" "$place/installed"
}

# modules VERSION: what examples/go/VERSION needs.
modules() {
  limited go -C "examples/go/$1" mod download >"$work/go-$1.log" 2>&1 ||
    { skip "go-$1" "Its modules cannot be downloaded; see $work/go-$1.log." \
      "Install ${provider[go]}, and let it reach its module proxy."; return 1; }
}

# classes VERSION: the programs of examples/java with this version of the driver, in $work/java-VERSION/target.
classes() {
  local place=$work/java-$1
  ! diff -rq examples/java "$place/built" >/dev/null 2>&1 || return 0
  rm -rf "$place" && mkdir -p "$place" && cp -r examples/java/. "$place"
  limited mvn -q -B -f "$place/pom.xml" "-Ddriver.version=$1" compile \
    dependency:copy-dependencies >"$place.log" 2>&1 || {
    if grep -q 'COMPILATION ERROR' "$place.log"; then
      cat "$place.log" >&2
      result "java driver $1" failed
    else
      skip "java-$1" "It cannot be built; see $place.log." \
        "Install ${provider[javac]} and ${provider[mvn]}, and let Maven reach its repository."
    fi
    return 1
  }
  cp -r examples/java "$place/built"
}

# crate: the programs of examples/rust, in $work/rust/debug.
crate() {
  timeout --kill-after=10 1200 cargo build -q --locked --manifest-path examples/rust/Cargo.toml \
    --target-dir "$work/rust" >"$work/rust.log" 2>&1 && return
  if grep -qE 'failed to (download|get|fetch|load source|query)' "$work/rust.log"; then
    skip rust "Its crates cannot be downloaded; see $work/rust.log." "Let cargo reach its registry."
  else
    cat "$work/rust.log" >&2
    result neo4rs failed
  fi
  return 1
}
