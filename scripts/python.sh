#!/usr/bin/env bash
# Python with what scripts/ needs, in an environment of its own in the target directory: python.sh ARGUMENT…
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
if ! cmp -s "$locked" "$place/installed"; then
  if ! python3 -m venv --clear "$place" ||
    ! "$place/bin/pip" install -q --disable-pip-version-check --require-hashes -r "$locked"; then
    [ -n "$check" ] || exit 1
    exec "$here/skips.sh" note "$check" "The Python packages of $locked cannot be installed." \
      "Install python3 and python3-venv, and let pip reach its registry."
  fi
  cp "$locked" "$place/installed"
fi
exec "$place/bin/python" "$@"
