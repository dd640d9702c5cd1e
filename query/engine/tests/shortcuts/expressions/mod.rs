//! Functions, lists and values.

pub(crate) mod calls;
mod dictionary_lists;
mod lists;
mod random_values;
mod system_times;
mod times;
mod values;
