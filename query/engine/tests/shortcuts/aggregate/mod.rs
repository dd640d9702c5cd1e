//! Counts and groups.

mod count_subtraction;
mod groups;
mod unique_key;
mod weights;
