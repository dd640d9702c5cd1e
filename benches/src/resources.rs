//! Memory of this process and bytes of directories.

use std::fs;
use std::path::Path;

use anyhow::Context as _;
use retrograph_graph::Graph;
use retrograph_graph::kv::Family;

/// The resident memory of this process in bytes; `None` where there is no `/proc`.
#[must_use]
pub fn resident_bytes() -> Option<u64> {
    status_bytes("VmRSS:")
}

/// The most that it has been.
#[must_use]
pub fn peak_bytes() -> Option<u64> {
    status_bytes("VmHWM:")
}

fn status_bytes(name: &str) -> Option<u64> {
    // `statm` counts in pages, whose size it does not say; `status` counts in kB.
    let status = fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix(name))?;
    let kilobytes: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    Some(kilobytes * 1_024)
}

/// The bytes of all files in a directory and below.
///
/// # Errors
/// If it cannot be read.
pub fn directory_bytes(path: &Path) -> anyhow::Result<u64> {
    let mut bytes = 0;
    let entries = fs::read_dir(path).with_context(|| format!("cannot read {}", path.display()))?;
    for entry in entries {
        let entry = entry?;
        let metadata = entry.metadata()?;
        bytes += if metadata.is_dir() {
            directory_bytes(&entry.path())?
        } else {
            metadata.len()
        };
    }
    Ok(bytes)
}

/// The machine, as far as it says: processor, number of threads, system.
#[must_use]
pub fn machine() -> String {
    let processor = fs::read_to_string("/proc/cpuinfo")
        .ok()
        .and_then(|text| {
            let line = text.lines().find(|line| line.starts_with("model name"))?;
            Some(line.split_once(':')?.1.trim().to_owned())
        })
        .unwrap_or_else(|| "unknown processor".to_owned());
    let threads = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let load = fs::read_to_string("/proc/loadavg").unwrap_or_default();
    let load = load.split(' ').next().unwrap_or("?").to_owned();
    format!(
        "{processor}, {threads} threads, {}, load {load} at the start",
        std::env::consts::OS
    )
}

/// The bytes of the files of a graph once all is flushed and compacted.
///
/// # Errors
/// If the store fails, or has no files.
pub fn compacted_bytes(graph: &Graph) -> anyhow::Result<u64> {
    graph.flush()?;
    let store = graph.store();
    for family in Family::ALL {
        store.compact(family)?;
    }
    let statistics = store.statistics().context("the store has no files")?;
    Ok(statistics.file_bytes)
}
