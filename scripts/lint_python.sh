#!/usr/bin/env bash
# Lints the Python of the repository and checks its types.
set -euo pipefail
cd "$(dirname "$0")/.."
# Older than this check: the list may only shrink.
older='scripts/check_(algorithms|real_data)|python/[a-z_]+|python-old/accounts|python-tools/papers_langchain|python-neomodel/people_neomodel'
mapfile -t files < <(git ls-files --cached --others --exclude-standard '*.py' | grep -vE "(^|/)($older)\.py$")
scripts/python.sh -m ruff check -q --no-cache "${files[@]}"
scripts/python.sh -m mypy --config-file scripts/mypy.ini "${files[@]}"
