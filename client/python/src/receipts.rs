//! Checks a receipt without a database.

use pyo3::prelude::*;
use retrograph_keys::VerifierKey;
use retrograph_verify::{PublicKey, check};

use crate::errors::Class;

/// Checks that one of the keys, given one to a line, has signed a receipt, and that the opening is its own.
#[pyfunction]
pub(crate) fn verify_receipt(
    py: Python<'_>,
    message: &[u8],
    opening: &[u8],
    keys: &str,
) -> PyResult<()> {
    let no_key = |error: &dyn std::error::Error| {
        Class::Receipt.saying(py, format!("the file has no public key: {error}"))
    };
    let key = |line: &str| {
        let key: VerifierKey = line.parse().map_err(|error| no_key(&error))?;
        PublicKey::new(key.id().to_be_bytes(), &key.public().to_bytes())
            .map_err(|error| no_key(&error))
    };
    let lines = keys
        .trim_start_matches('\u{feff}')
        .lines()
        .map(str::trim)
        .filter(|line| !line.is_empty());
    let keys = lines.map(key).collect::<PyResult<Vec<_>>>()?;
    let checked = check(message, &keys, &keys).map_err(|error| Class::Receipt.of(py, &error))?;
    // A very long opening is not kept.
    if !opening.is_empty() {
        checked
            .check_opening(opening)
            .map_err(|error| Class::Receipt.of(py, &error))?;
    }
    Ok(())
}
