//! Scans, seeks and the predicates that they take over.

mod blocks;
mod conditions;
mod id_range;
mod index_pages;
mod label_sets;
mod lookups;
mod pushdown;
mod ranges;
mod seeks;
mod texts;
