#!/usr/bin/env bash
# Prints the path of the release program of a released commit, and builds it first if the cache lacks it.
#
#   scripts/released.sh [COMMIT]
#
# The program is built from the files of the commit, so the working tree has no part in it. Only the program is kept,
# in ${XDG_CACHE_HOME:-$HOME/.cache}/retrograph/released/COMMIT/. Everything but its path goes to standard error.
set -euo pipefail
[[ $# -le 1 && ${1:-} != -* ]] || { echo "usage: $0 [COMMIT]" >&2; exit 2; }
wanted=${1:-0f86f95a}
root=$(dirname "$(realpath "$0")")/..

commit=$(git -C "$root" rev-parse --quiet --verify "$wanted^{commit}") || {
  echo "released: this checkout has no commit $wanted. Check the name, or run git fetch --unshallow in a shallow clone." >&2
  exit 1
}
folder=$(realpath -m "${XDG_CACHE_HOME:-$HOME/.cache}/retrograph/released/$commit")
program=$folder/retrograph

mkdir -p "$folder"
# A second caller waits for the build of the first.
exec 9>"$folder/lock"
flock 9

if [ ! -x "$program" ]; then
  echo "released: building $wanted once, in $folder" >&2
  # What a failed or interrupted build has compiled stays here, so that the next call can go on from there.
  work=$folder/build
  mkdir -p "$work"
  git -C "$root" archive "$commit" | tar -x -C "$work"
  # The variables of a calling make, and a target directory that is shared with the working tree, must not apply.
  env -u MAKEFLAGS -u MFLAGS -u MAKELEVEL CARGO_TARGET_DIR="$work/target" make -C "$work" build >&2 9>&- || {
    echo "released: the build of $wanted failed. Run the script again to continue it, or remove $work." >&2
    exit 1
  }
  # The program gets its name only when it is complete.
  install -m 0755 "$work/target/release/retrograph" "$program.new"
  mv "$program.new" "$program"
  rm -rf "$work"
fi
echo "$program"
