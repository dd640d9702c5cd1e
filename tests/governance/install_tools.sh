#!/usr/bin/env bash
# Installs Gitea and Mailpit from conda-forge into a folder, unless it has them: install_tools.sh FOLDER
# Debian has neither. This script never fails for want of them, because the suite reports what it lacks as skipped.
set -euo pipefail
folder=$(realpath -m "${1:?name the folder}")
packages=(gitea=1.25.5 mailpit=1.30.1)

[ "$(cat "$folder/installed" 2>/dev/null)" != "${packages[*]}" ] || exit 0
if ! command -v micromamba >/dev/null; then
  echo "governance tools: micromamba is missing, so Gitea and Mailpit are looked for in PATH." >&2
elif micromamba create --yes --quiet --prefix "$folder" --override-channels --channel conda-forge "${packages[@]}" >&2; then
  echo "${packages[*]}" >"$folder/installed"
else
  echo "governance tools: ${packages[*]} cannot be installed, so they are looked for in PATH." >&2
fi
