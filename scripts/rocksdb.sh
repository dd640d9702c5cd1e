#!/usr/bin/env bash
# Compiles RocksDB in groups of sources, a quarter of the time that its files take one by one, and
# tells cargo where the library is (.cargo/rocksdb.toml, read by every cargo command in this checkout).
#
# Sources and flags are those of the crate librocksdb-sys, but for -O2, which RocksDB's own Makefile
# takes, and for its counters of each thread, which nothing here reads. The crate compiles RocksDB by
# itself wherever this script has not left a library: on other systems, and if a group does not compile.
# The library is kept for later checkouts, under a name made of everything that it depends on.
set -euo pipefail
cd "$(dirname "$0")/.."

config=.cargo/rocksdb.toml
cache="${XDG_CACHE_HOME:-$HOME/.cache}/retrograph"
group_size=36
log="$cache/rocksdb.log"

leave_it_to_cargo() {
  echo "rocksdb: $1; cargo compiles it by itself, which takes four times as long" >&2
  rm -f "$config"
  exit 0
}

[ "$(uname -sm)" = "Linux x86_64" ] || leave_it_to_cargo "there is a quick way for Linux on x86-64 only"

# Where cargo keeps the sources of a crate.
source_of() {
  sed -E 's/"manifest_path":"/\n&/g' <<<"$metadata" |
    sed -nE "s|^\"manifest_path\":\"([^\"]*/$1-[0-9][^\"/]*)/Cargo.toml\".*|\1|p" | head -n 1
}
metadata=$(cargo metadata --format-version 1 --locked)
sys=$(source_of librocksdb-sys)
lz4=$(source_of lz4-sys)
zstd=$(source_of zstd-sys)
[ -n "$sys" ] && [ -n "$lz4" ] && [ -n "$zstd" ] || leave_it_to_cargo "its sources were not found"

read -ra compiler <<<"${CXX:-$(command -v clang++ || echo c++)}"
flags=(
  -O2 -ffunction-sections -fdata-sections -fPIC -m64 -march=x86-64 -msse4.2 -mpclmul -std=c++20 -w
  -include cstdint -DLZ4=1 -DZSTD=1 -DNDEBUG=1 -DHAVE_ALIGNED_NEW -DHAVE_UINT128_EXTENSION
  -DOS_LINUX -DROCKSDB_PLATFORM_POSIX -DROCKSDB_LIB_IO_POSIX -DROCKSDB_SCHED_GETCPU_PRESENT
  -DROCKSDB_AUXV_GETAUXVAL_PRESENT -DROCKSDB_FALLOCATE_PRESENT -DROCKSDB_RANGESYNC_PRESENT
  -DNPERF_CONTEXT -DNIOSTATS_CONTEXT
)

# C libraries that the distribution has compiled already (scripts/setup.sh): cargo's name for each, and that of
# its file. The crates compile what is not there.
installed=/usr/lib/x86_64-linux-gnu
overrides=
for pair in zstd=zstd lz4=lz4 jemalloc=jemalloc_pic; do
  [ -e "$installed/lib${pair#*=}.a" ] || continue
  overrides+="
[target.x86_64-unknown-linux-gnu.${pair%=*}]
rustc-link-lib = [\"static=${pair#*=}\"]
rustc-link-search = [\"native=$installed\"]
"
done
includes=(-I "$sys/rocksdb/include" -I "$sys/rocksdb" -I "$sys")
[[ $overrides == *static=lz4* ]] || includes+=(-I "$lz4/liblz4/lib")
[[ $overrides == *static=zstd* ]] || includes+=(-I "$zstd/zstd/lib")
key=$({
  basename -a "$sys" "$lz4" "$zstd"
  grep -hE 'define (LZ4|ZSTD)_VERSION_(MAJOR|MINOR|RELEASE)' /usr/include/{lz4,zstd}.h 2>/dev/null || true
  "${compiler[@]}" --version
  echo "${flags[@]}" "$group_size"
} | sha256sum | cut -c 1-16)
library="$cache/rocksdb-$key"

if ! [ -e "$library/librocksdb.a" ]; then
  echo "rocksdb: compiling it once; this takes about three minutes on two cores" >&2
  mkdir -p "$cache"
  work=$(mktemp -d "$cache/rocksdb.XXXXXX")
  trap 'rm -rf "$work"' EXIT

  # One source for each group, which includes files of one folder and those below it.
  grep -v '^util/build_version.cc$' "$sys/rocksdb_lib_sources.txt" |
    awk -F / -v size="$group_size" -v work="$work" -v sources="$sys/rocksdb" '
      { path = $0; name = "called-" $1 }
      # The bindings name these; nothing here calls them.
      /^utilities\/(backup|blob_db|cassandra|persistent_cache|simulator_cache|transactions|ttl)\// &&
        !/snapshot_checker/ { name = "uncalled" }
      {
        if (held[name]++ % size == 0) group[name] = sprintf("%s/%s-%02d.cc", work, name, held[name] / size)
        print "#include \"" sources "/" path "\"" > group[name]
      }'
  cp "$sys/build_version.cc" "$work/called-build_version.cc"

  # Compiles the groups that a pattern names, those of many sources first.
  compile() {
    local groups=$1
    shift
    (cd "$work" && find . -name "$groups" -printf '%s %p\n' | sort -rn | cut -d ' ' -f 2 |
      xargs -P "$(nproc)" -I '{}' "${compiler[@]}" "${flags[@]}" "${includes[@]}" "$@" -c '{}' -o '{}.o' 2>>"$log")
  }
  compile 'uncalled-*.cc' -O0 &
  uncalled=$!

  # Most sources include most of RocksDB's headers. clang reads them and fills their templates once for all.
  common=()
  if "${compiler[@]}" --version | grep -q clang; then
    printf '#include <%s>\n' algorithm cinttypes deque map regex set sstream thread unordered_set >"$work/common.h"
    printf '#include "%s.h"\n' db/db_impl/db_impl options/options_helper rocksdb/utilities/customizable_util \
      rocksdb/utilities/object_registry table/block_based/block_based_table_reader test_util/sync_point \
      >>"$work/common.h"
    "${compiler[@]}" "${flags[@]}" "${includes[@]}" -fpch-instantiate-templates -x c++-header "$work/common.h" \
      -o "$work/common.pch" 2>>"$log" && common=(-include-pch common.pch)
  fi
  { compile 'called-*.cc' "${common[@]}" && wait "$uncalled"; } ||
    leave_it_to_cargo "its sources do not compile in groups (see $log)"
  ar crs "$work/librocksdb.a" "$work"/*.o
  rm -f "$work"/*.o "$work"/*.cc "$work"/common.*
  # Two checkouts may build at once: whoever is first wins, and both are alike.
  mv -T "$work" "$library" 2>/dev/null || [ -e "$library/librocksdb.a" ]
fi

cat >"$config.new" <<TOML
# Written by scripts/rocksdb.sh.
[env]
ROCKSDB_LIB_DIR = "$library"
ROCKSDB_STATIC = "1"
$overrides
TOML
if cmp -s "$config.new" "$config"; then rm "$config.new"; else mv "$config.new" "$config"; fi
