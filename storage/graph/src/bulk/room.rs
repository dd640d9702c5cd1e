//! Room in the arrays of a batch. One that grows step by step is copied each time, into memory that is new.

/// An empty array with room for somewhat more than another has.
pub(super) fn empty_alike<T>(items: &[T]) -> Vec<T> {
    Vec::with_capacity(items.len() + items.len() / 4)
}

/// Makes room for so many times what an array has.
pub(super) fn reserve_times<T>(items: &mut Vec<T>, times: usize) {
    items.reserve(items.len() * times.saturating_sub(1));
}
