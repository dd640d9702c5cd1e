#!/usr/bin/env bash
# Installs the tools of the system that tests need, when run as root on Debian or Ubuntu: those for power cuts and full
# disks, for networks that can be cut, for certificates and for environments of Python, PostgreSQL, Prometheus and
# Alertmanager. This script never fails, because a test that lacks a tool reports itself as skipped.
set -euo pipefail
command -v apt-get >/dev/null && [ "$(id -u)" = 0 ] || exit 0

declare -A missing=()
for tool in xfs_io=xfsprogs mkfs.ext4=e2fsprogs mount=mount losetup=mount fallocate=util-linux unshare=util-linux \
  nsenter=util-linux setpriv=util-linux ip=iproute2 tc=iproute2 nft=nftables openssl=openssl curl=curl; do
  command -v "${tool%=*}" >/dev/null || missing[${tool#*=}]=1
done
python3 -c 'import ensurepip' 2>/dev/null || missing[python3-venv]=1
command -v initdb >/dev/null || compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || missing[postgresql]=1
# Installing these packages would start services that listen on all addresses, so only their programs are unpacked.
declare -A unpacked=()
for tool in prometheus=prometheus promtool=prometheus prometheus-alertmanager=prometheus-alertmanager \
  amtool=prometheus-alertmanager; do
  command -v "${tool%=*}" >/dev/null || unpacked[${tool%=*}]=${tool#*=}
done
# Debian's Alertmanager does not start without its templates.
templates=usr/share/prometheus/alertmanager
if [ ! -f "/$templates/default.tmpl" ] && grep -qsF "/$templates" "$(command -v prometheus-alertmanager)"; then
  unpacked[prometheus-alertmanager]=prometheus-alertmanager
fi
((${#missing[@]} + ${#unpacked[@]})) || exit 0

# One source that does not answer fails the update, though the others may have all that is needed.
apt-get update -qq >&2 || true

for tool in "${!unpacked[@]}"; do
  echo "test tools: unpacking $tool" >&2
  folder=$(mktemp -d)
  # Newer releases of Debian have promtool in a package of its own.
  package=${unpacked[$tool]}
  if apt-cache show "$tool" 2>/dev/null | grep '^Filename:' >/dev/null; then package=$tool; fi
  (cd "$folder" && apt-get download -qq "$package" && dpkg-deb -x ./*.deb . &&
    install "usr/bin/$tool" /usr/local/bin/ &&
    if [ -f "$templates/default.tmpl" ]; then install -D -m 644 -t "/$templates" "$templates"/*.tmpl; fi) >&2 ||
    echo "test tools: $tool cannot be unpacked, so the tests that need it will be skipped." >&2
  rm -rf "$folder"
done

((${#missing[@]})) || exit 0
echo "test tools: installing ${!missing[*]}" >&2
DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${!missing[@]}" >&2 ||
  echo "test tools: ${!missing[*]} cannot be installed, so the tests that need them will be skipped." >&2
