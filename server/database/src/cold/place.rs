//! Where the cold files of a graph are to be, and in which form.

use std::sync::Arc;

use retrograph_graph::cold::MEMBERS;
use retrograph_graph::value::Value;

use crate::typed_records::Field as _;

/// A store for cold files, as `retention set` has named it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ColdPlace {
    /// The URL of an object store, or [`MEMBERS`].
    pub url: Arc<str>,
    /// The region in which the operator says that the store is.
    pub region: Option<Arc<str>>,
    /// Whether the files are encrypted.
    pub is_encrypted: bool,
}

impl ColdPlace {
    /// The properties that have it in a graph's node of `system`.
    pub(crate) const PROPERTIES: [&str; 3] = ["coldStore", "coldRegion", "coldPlain"];

    /// The store at a URL, with encrypted files.
    #[must_use]
    pub fn at(url: &str) -> Self {
        Self {
            url: url.trim_end_matches('/').into(),
            region: None,
            is_encrypted: true,
        }
    }

    /// The one that the values of [`Self::PROPERTIES`] name.
    pub(crate) fn of([url, region, plain]: [Value; 3]) -> Option<Self> {
        Some(Self {
            region: Arc::from_value(&region),
            is_encrypted: plain != Value::Bool(true),
            ..Self::at(&Arc::<str>::from_value(&url)?)
        })
    }

    /// Whether the members keep the files themselves.
    #[must_use]
    pub fn is_of_members(&self) -> bool {
        *self.url == *MEMBERS
    }
}
