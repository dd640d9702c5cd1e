//! The compact arrays and sets that pages are made of.

pub(crate) mod ids;
pub(crate) mod mask;
pub(crate) mod node_set;
mod sketch;
pub(crate) mod stages;
pub(crate) mod strings;
pub(crate) mod values;
