//! A clock, a disk and a way to a store of its own for one process, which can be set while that runs: a library stands between
//! the program and the functions of libc that tell the time and that use files. Clocks that only measure how long something
//! takes go on as they do.
//!
//! `libfaketime` sets clocks, too, but not in a program with an allocator that asks for the time, as ours.

use std::ffi::OsString;
use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use anyhow::Result;

use crate::fault::{exists, run};

/// Where the file of settings says how many microseconds the clock is ahead, and which faults are in effect.
const AHEAD: u64 = 0;
const SYNCS_FAIL: u64 = 8;
const DISK_IS_FULL: u64 = 16;
const STORE_IS_UNREACHABLE: u64 = 24;

/// See the module.
pub(crate) struct Preload {
    library: PathBuf,
    settings: PathBuf,
}

/// Why no process can have one here; none if it can.
pub(crate) fn obstacle() -> Option<String> {
    (!exists("cc")).then(|| "there is no C compiler".to_owned())
}

impl Preload {
    /// Makes one that changes nothing yet, with its files in a folder.
    pub(crate) fn new(folder: &Path) -> Result<Self> {
        let source = folder.join("preload.c");
        fs::write(&source, include_str!("preload.c"))?;
        let preload = Self {
            library: folder.join("preload.so"),
            settings: folder.join("preload"),
        };
        let (source, library) = (source.display(), preload.library.display());
        let command = format!("cc -O2 -shared -fPIC '{source}' -o '{library}'");
        run("sh", &["-c", &command])?;
        fs::write(&preload.settings, [0; 32])?;
        Ok(preload)
    }

    /// Sets the clock so many seconds ahead of that of the machine.
    pub(crate) fn set_clock(&self, ahead: i64) -> Result<()> {
        self.set(AHEAD, ahead * 1_000_000)
    }

    /// Has every sync fail as that of a broken disk does, or work again.
    pub(crate) fn set_syncs_failing(&self, fail: bool) -> Result<()> {
        self.set(SYNCS_FAIL, fail.into())
    }

    /// Has no file below the folder in `PRELOAD_DISK` grow, or lets them again.
    pub(crate) fn set_disk_full(&self, is_full: bool) -> Result<()> {
        self.set(DISK_IS_FULL, is_full.into())
    }

    /// Lets nothing below the folder in `PRELOAD_STORE` be opened, or lets it again.
    pub(crate) fn set_store_unreachable(&self, is_unreachable: bool) -> Result<()> {
        self.set(STORE_IS_UNREACHABLE, is_unreachable.into())
    }

    fn set(&self, place: u64, number: i64) -> Result<()> {
        let file = File::options().write(true).open(&self.settings)?;
        // In place, as the process has the file in its memory.
        Ok(file.write_all_at(&number.to_ne_bytes(), place)?)
    }

    /// The environment in which a process has it.
    pub(crate) fn environment(&self) -> [(&'static str, OsString); 2] {
        [
            ("LD_PRELOAD", self.library.clone().into()),
            ("PRELOAD_SETTINGS", self.settings.clone().into()),
        ]
    }
}
