//! Asking for memory before it is read.
//!
//! A read that misses the caches holds up all that follows it. A prefetch does not, so the work on other elements goes on meanwhile.

/// Has the processor fetch the cache line of an item. Nothing is read, so the place may lie behind the last one.
#[inline(always)]
pub(crate) fn prefetch<T>(items: &[T], at: usize) {
    branches::prefetch_read_data::<T, 0>(items.as_ptr().wrapping_add(at));
}
