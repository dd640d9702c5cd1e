#!/usr/bin/env bash
# Checks the links of all Markdown files, and builds the manual as a site.
#
#   scripts/manual/build.sh FOLDER
#
# If the pinned version of mdBook is not on the path, it is installed into the user's cache: from conda-forge where micromamba
# exists, and otherwise by compiling it.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
site=${1:?usage: $0 FOLDER}
version=0.5.2
place=${XDG_CACHE_HOME:-$HOME/.cache}/retrograph/mdbook-$version

skip() { exec "$here/../skips.sh" note docs "$@"; }
is_pinned() { [ "$("$1" --version 2>/dev/null)" = "mdbook v$version" ]; }

install_mdbook() {
  mkdir -p "$(dirname "$place")"
  # Two checkouts may get here at once. The subshell holds the lock until it ends.
  (
    ! command -v flock >/dev/null || flock 9
    is_pinned "$place/bin/mdbook" && exit
    echo "docs: installing mdBook $version into $place" >&2
    rm -rf "$place"
    if command -v micromamba >/dev/null; then
      micromamba create --yes --quiet --prefix "$place" --override-channels --channel conda-forge "mdbook=$version" >&2 && exit
      rm -rf "$place"
    fi
    command -v cargo >/dev/null && cargo install --locked --version "$version" --root "$place" mdbook >&2
  ) 9>"$place.lock"
}

command -v python3 >/dev/null || skip "python3 is missing." "Install python3."
git -C "$here" rev-parse 2>/dev/null || skip "This is not a Git checkout." "Clone the repository."
python3 "$here/check_links.py"

mdbook=mdbook
if ! is_pinned "$mdbook"; then
  mdbook=$place/bin/mdbook
  install_mdbook || skip "mdBook $version cannot be installed." "Run cargo install --locked --version $version mdbook."
fi
python3 "$here/build_site.py" "$mdbook" "$site"
