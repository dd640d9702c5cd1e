//! Releases on a database of this process.
