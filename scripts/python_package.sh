#!/usr/bin/env bash
# Tests the Python package as a user gets it: python_package.sh RETROGRAPH_PROGRAM [WHEEL]
# The wheel is installed in a new environment outside the checkout, where the tests and the example notebook then run.
# Without WHEEL, one is built with the dev profile. The program is the server whose answers the package has to equal.
set -euo pipefail
if (($# < 1 || $# > 2)); then
  echo "usage: $0 RETROGRAPH_PROGRAM [WHEEL]" >&2
  exit 2
fi
root=$(realpath "$(dirname "$(realpath "$0")")/..")
package=$root/client/python
program=$(realpath -e "$1")
wheel=${2:+$(realpath -e "$2")}
place=$(mktemp -d)
trap 'rm -rf "$place"' EXIT
bin=$place/environment/bin
unset PYTHONPATH

if ! "$root/scripts/python_environment.sh" "$place/environment" "$package/tests/requirements.txt"; then
  "$root/scripts/skips.sh" note python-package \
    "The Python packages of client/python/tests/requirements.txt cannot be installed." \
    "Install Python $(<"$root/.python-version") with its venv module, and let pip reach its registry."
  exit
fi
if [ -z "$wheel" ]; then
  # The wheel stays on this machine, so it need not be checked for others or carry their libraries.
  (cd "$package" && "$bin/maturin" build --profile dev --auditwheel skip --interpreter "$bin/python" --out "$place/wheels")
  wheel=$(echo "$place"/wheels/*.whl)
fi
"$bin/pip" install -q --disable-pip-version-check --no-index "$wheel"

cp -r "$package/tests" "$root/examples/notebook" "$place"
cd "$place"
PATH=$bin:$PATH RETROGRAPH_PROGRAM=$program RETROGRAPH_NOTEBOOK=$place/notebook/case.ipynb "$bin/python" -m pytest -q tests
