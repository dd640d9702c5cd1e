#!/usr/bin/env bash
# Python with the linters, in an environment of its own in the target directory: python.sh ARGUMENT…
# REQUIREMENTS names another list of packages; the environment is then named after its folder.
# With `--or-skip NAME` as its first arguments, the check of that name is skipped if the environment cannot be made.
set -euo pipefail
check=
if [ "${1:-}" = --or-skip ]; then
  check=$2
  shift 2
fi
here=$(dirname "$(realpath "$0")")
place=$(realpath -m "${CARGO_TARGET_DIR:-$here/../target}/python")
locked=$here/requirements.txt
if [ -n "${REQUIREMENTS:-}" ]; then
  locked=$(realpath "$REQUIREMENTS")
  place=$place-$(basename "$(dirname "$locked")")
fi
if ! "$here/python_environment.sh" "$place" "$locked"; then
  [ -n "$check" ] || exit 1
  exec "$here/skips.sh" note "$check" "The Python packages of $locked cannot be installed." \
    "Install Python $(<"$here/../.python-version") with its venv module, and let pip reach its registry."
fi
exec "$place/bin/python" "$@"
