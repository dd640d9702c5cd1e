//! Hash tables, sets and maps of keys, which aggregations, DISTINCT and searches share.

pub(crate) mod dense_keys;
pub(crate) mod groups;
pub(crate) mod id_set;
pub(crate) mod key_hasher;
pub(crate) mod key_table;
pub(crate) mod number_map;
pub(crate) mod stack_set;
