//! The exceptions, whose classes are those of `retrograph._errors`.

use pyo3::call::PyCallArgs;
use pyo3::prelude::*;
use retrograph_engine::QueryError;
use retrograph_errors::chain;

/// The exceptions that have only a message.
#[derive(Clone, Copy)]
pub(crate) enum Class {
    Other,
    DataDirectory,
    Closed,
    Fork,
    Receipt,
}

impl Class {
    pub fn saying(self, py: Python<'_>, message: impl Into<String>) -> PyErr {
        let name = match self {
            Self::Other => "Error",
            Self::DataDirectory => "DataDirectoryError",
            Self::Closed => "ClosedError",
            Self::Fork => "ForkError",
            Self::Receipt => "ReceiptError",
        };
        exception(py, name, (message.into(),))
    }

    pub fn of(self, py: Python<'_>, error: &dyn std::error::Error) -> PyErr {
        self.saying(py, chain(error))
    }
}

/// The failure of a statement, or of a transaction if there is no `text`.
pub(crate) fn of_query(py: Python<'_>, error: &QueryError, text: &str) -> PyErr {
    let message = match error {
        QueryError::Compile(wrong) if !text.is_empty() => {
            wrong.render_named(text, "query").trim_end().to_owned()
        }
        other => chain(other),
    };
    exception(
        py,
        "QueryError",
        (message, error.code().neo4j(), error.code().is_transient()),
    )
}

fn exception<'py>(py: Python<'py>, class: &str, arguments: impl PyCallArgs<'py>) -> PyErr {
    let made = py
        .import("retrograph._errors")
        .and_then(|module| module.call_method1(class, arguments));
    made.map_or_else(|failure| failure, PyErr::from_value)
}
