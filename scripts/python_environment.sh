#!/usr/bin/env bash
# Makes a Python environment with the packages of a lock file: python_environment.sh FOLDER REQUIREMENTS
# An existing environment is kept while the lock file and the interpreter stay the same.
#
# The interpreter is the release that .python-version names, because all locked packages have builds for it. Without that
# release, a newer python3 is used, for which some lock files cannot be installed.
set -euo pipefail
[ $# -eq 2 ] || { echo "usage: $0 FOLDER REQUIREMENTS" >&2; exit 2; }
place=$(realpath -m "$1")
locked=$(realpath -e "$2")
# Version managers such as pyenv look for .python-version in the working directory.
cd "$(dirname "$(realpath "$0")")/.."
wanted=$(<.python-version)

# describe COMMAND: prints the version and the location of an interpreter, and fails if it is missing or too old.
describe() {
  "$1" -c '
import os, sys
if sys.version_info < tuple(map(int, sys.argv[1].split("."))):
    sys.exit(1)
print(sys.version.split()[0], os.path.realpath(sys.executable))' "$wanted" 2>/dev/null
}

if ! interpreter=$(describe "python$wanted" || describe python3); then
  echo "python: Python $wanted is missing. Install it with its venv module." >&2
  exit 1
fi
read -r version program <<<"$interpreter"

contents() { echo "# Python $interpreter" && cat "$locked"; }
# Suites that run side by side share environments. The second one waits here until the first has installed everything.
mkdir -p "$(dirname "$place")"
exec 9>"$place.lock"
! command -v flock >/dev/null || flock 9
! cmp -s <(contents) "$place/installed" || exit 0

[[ $version == "$wanted".* ]] || echo "python: Python $wanted is missing, so $version is used. Some packages have no build for it." >&2
"$program" -m venv --clear "$place"
"$place/bin/pip" install -q --disable-pip-version-check --require-hashes -r "$locked"
contents >"$place/installed"
