//! What a cold file says about itself, as JSON in the metadata of its Parquet footer.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::properties::PropertyType;

/// The key in the metadata of the footer.
pub(super) const METADATA_KEY: &str = "retrograph.cold";

pub(super) const FORMAT: u32 = 1;

/// A file cannot be encoded or decoded.
pub(super) type Malformed = Box<dyn std::error::Error + Send + Sync>;

#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Footer {
    pub format: u32,
    /// Random text, so that the hash of the footer, which auditors can read, confirms no guess of the rows.
    #[serde(default)]
    pub salt: String,
    /// One for each row group.
    pub blocks: Vec<BlockEntry>,
    /// A Roaring bitmap of the ids in the keys, in Base64.
    pub ids: String,
    /// The token of the key and the type of each column of properties, in the order of the columns.
    pub properties: Vec<(u32, PropertyType)>,
    /// The tokens of the labels, or of the relationship types.
    pub tokens: BTreeMap<String, u32>,
}

/// One row group. Keys and hashes are in hexadecimal.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct BlockEntry {
    pub first_key: String,
    pub last_key: String,
    pub offset: u64,
    pub bytes: u64,
    pub sha256: String,
}
