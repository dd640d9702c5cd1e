#!/usr/bin/env bash
# Installs the tools of the system that tests need, when run as root on Debian or Ubuntu: those for power cuts and full
# disks, for networks that can be cut, for certificates and for environments of Python, PostgreSQL and Prometheus. This
# script never fails, because a test that lacks a tool reports itself as skipped.
set -euo pipefail
command -v apt-get >/dev/null && [ "$(id -u)" = 0 ] || exit 0

declare -A missing=()
for tool in xfs_io=xfsprogs mkfs.ext4=e2fsprogs mount=mount losetup=mount fallocate=util-linux unshare=util-linux \
  nsenter=util-linux setpriv=util-linux ip=iproute2 tc=iproute2 nft=nftables openssl=openssl curl=curl; do
  command -v "${tool%=*}" >/dev/null || missing[${tool#*=}]=1
done
python3 -c 'import ensurepip' 2>/dev/null || missing[python3-venv]=1
command -v initdb >/dev/null || compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || missing[postgresql]=1
((${#missing[@]})) || ! command -v prometheus >/dev/null || exit 0

# One source that does not answer fails the update, though the others may have all that is needed.
apt-get update -qq >&2 || true

# Installing this package would start a service that listens on all addresses, so only its program is unpacked.
if ! command -v prometheus >/dev/null; then
  echo "test tools: unpacking prometheus" >&2
  folder=$(mktemp -d)
  (cd "$folder" && apt-get download -qq prometheus && dpkg-deb -x prometheus_*.deb . &&
    install usr/bin/prometheus /usr/local/bin/) >&2 ||
    echo "test tools: prometheus cannot be unpacked, so the tests that need it will be skipped." >&2
  rm -rf "$folder"
fi

((${#missing[@]})) || exit 0
echo "test tools: installing ${!missing[*]}" >&2
DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${!missing[@]}" >&2 ||
  echo "test tools: ${!missing[*]} cannot be installed, so the tests that need them will be skipped." >&2
