//! Rules that compute a value later, or not at all.

pub(crate) mod late_paths;
pub(crate) mod late_projection;
pub(crate) mod liveness;
pub(crate) mod path_length;
