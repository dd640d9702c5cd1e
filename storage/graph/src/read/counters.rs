//! How often a thread has read, for profiles of queries. Counting takes a nanosecond, and is always on.

use std::cell::Cell;

/// What a thread has read since it began, of all graphs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Reads {
    /// How often it found a cached page. One page may answer for thousands of elements.
    pub pages: u64,
    /// How often it looked a row up in a store, or moved a cursor.
    pub rows: u64,
    /// How many requests it sent for cold files.
    pub cold_requests: u64,
    /// The bytes that these asked for.
    pub cold_bytes: u64,
}

thread_local! {
    static PAGES: Cell<u64> = const { Cell::new(0) };
    static ROWS: Cell<u64> = const { Cell::new(0) };
    static COLD: Cell<(u64, u64)> = const { Cell::new((0, 0)) };
}

impl Reads {
    /// Those of the calling thread.
    #[must_use]
    pub fn of_thread() -> Self {
        let (cold_requests, cold_bytes) = COLD.get();
        Self {
            pages: PAGES.get(),
            rows: ROWS.get(),
            cold_requests,
            cold_bytes,
        }
    }

    /// Counts a request of the calling thread for a part of a cold file.
    pub fn count_cold_request(bytes: u64) {
        let (requests, before) = COLD.get();
        COLD.set((requests + 1, before + bytes));
    }
}

#[inline]
pub(crate) fn count_pages(count: u64) {
    PAGES.set(PAGES.get() + count);
}

#[inline]
pub(crate) fn count_row() {
    ROWS.set(ROWS.get() + 1);
}
