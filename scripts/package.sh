#!/usr/bin/env bash
# Makes what people install who compile nothing, for Linux on this architecture: an archive with a program that needs
# no libraries, and a Debian package of it.
#
#   scripts/package.sh DIRECTORY          # where both go; PGO=1 as for scripts/static.sh
set -euo pipefail
mkdir -p "$1"
out=$(realpath "$1")
cd "$(dirname "$0")/.."
command -v dpkg-deb >/dev/null || { echo "package: dpkg-deb is missing (install dpkg)" >&2; exit 1; }

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

notices=$work/THIRD-PARTY-NOTICES
scripts/notices.py --static "$notices"
program=$(scripts/static.sh)/retrograph

version=$("$program" --version | cut -d ' ' -f 2)
architecture=$(dpkg --print-architecture)

name=retrograph-$version-linux-$architecture
mkdir "$work/$name"
install -m 0755 "$program" "$work/$name/retrograph"
install -m 0644 LICENSE "$notices" README.md deploy/retrograph.toml deploy/systemd/retrograph.{service,sysusers} "$work/$name"
tar -C "$work" --owner=0 --group=0 -czf "$out/$name.tar.gz" "$name"

package=$work/package
install -D -m 0755 "$program" "$package/usr/bin/retrograph"
install -D -m 0644 deploy/retrograph.toml "$package/etc/retrograph/retrograph.toml"
install -D -m 0644 LICENSE "$package/usr/share/doc/retrograph/copyright"
install -m 0644 "$notices" "$package/usr/share/doc/retrograph"
install -D -m 0644 deploy/systemd/retrograph.sysusers "$package/usr/lib/sysusers.d/retrograph.conf"
mkdir -p "$package/lib/systemd/system" "$package/DEBIAN"
grep -v '^# Put the program at' deploy/systemd/retrograph.service | sed 's|/usr/local/bin|/usr/bin|' \
  >"$package/lib/systemd/system/retrograph.service"
chmod 0644 "$package/lib/systemd/system/retrograph.service"
echo /etc/retrograph/retrograph.toml >"$package/DEBIAN/conffiles"
cat >"$package/DEBIAN/control" <<TEXT
Package: retrograph
Version: $version
Architecture: $architecture
Maintainer: Retrograph <retrograph@localhost>
Section: database
Priority: optional
Depends: passwd
Recommends: ca-certificates
Installed-Size: $(du -sk "$package" | cut -f 1)
Description: versioned property-graph database
 Every past state of the graph stays queryable, and answers can be proven and
 replayed. Speaks Cypher over Bolt, so that Neo4j's drivers work with it.
 .
 The service is not started by itself: systemctl enable --now retrograph
TEXT
cat >"$package/DEBIAN/postinst" <<'SCRIPT'
#!/bin/sh
set -e
[ "$1" = configure ] || exit 0
has_systemd() { [ -d /run/systemd/system ]; }

# A unit with DynamicUser= kept its data here. While it runs, its transient user occupies the name retrograph.
private=/var/lib/private/retrograph
was_dynamic=false
was_running=false
[ "$(readlink -f /var/lib/retrograph)" != "$(readlink -m $private)" ] || was_dynamic=true
if $was_dynamic && has_systemd && systemctl is-active --quiet retrograph; then
  was_running=true
  systemctl stop retrograph
fi

getent group retrograph >/dev/null || groupadd --system retrograph
getent passwd retrograph >/dev/null || useradd --system --gid retrograph --comment 'Retrograph database' \
  --home-dir /var/lib/retrograph --no-create-home --shell /usr/sbin/nologin retrograph

# systemd moves that directory at the next start, but does not change the owner of one that it had ID-mapped.
! $was_dynamic || chown -R retrograph:retrograph $private
for directory in /var/lib/retrograph /var/backups/retrograph; do
  [ -e $directory ] || [ -L $directory ] || install -d -m 0700 -o retrograph -g retrograph $directory
done

! has_systemd || systemctl daemon-reload
! $was_running || systemctl start retrograph
SCRIPT
printf '%s\n' '#!/bin/sh' 'set -e' '[ ! -d /run/systemd/system ] || systemctl daemon-reload' >"$package/DEBIAN/postrm"
# It stops before its program goes; its data stay.
printf '%s\n' '#!/bin/sh' 'set -e' '[ ! -d /run/systemd/system ] || [ "$1" != remove ] || systemctl stop retrograph' \
  >"$package/DEBIAN/prerm"
chmod 0755 "$package/DEBIAN"/{postinst,postrm,prerm}
dpkg-deb --root-owner-group --build "$package" "$out/retrograph_${version}_$architecture.deb" >/dev/null
ls -sh "$out"
