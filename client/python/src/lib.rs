//! The native module `retrograph._native` of the Python package.
//!
//! It opens a data directory and runs statements. The classes that users see are written in Python, in `python/retrograph`.

mod database;
mod errors;
mod receipts;
mod values;
mod waiting;

use pyo3::prelude::*;

#[pymodule(name = "_native")]
fn native(module: &Bound<'_, PyModule>) -> PyResult<()> {
    module.add_class::<database::OpenDatabase>()?;
    module.add_function(wrap_pyfunction!(receipts::verify_receipt, module)?)
}
