//! The extension point between parsing and planning.

use std::fmt::Debug;

use retrograph_cypher::Diagnostic;
use retrograph_cypher::ast::Statement;
use retrograph_graph::GraphRead;

/// Changes the syntax tree of a statement before it is planned.
///
/// The rewritten statement is authorized and restricted like any other. Its plan is cached, and a receipt replays the
/// original text, so the result may depend only on the statement, the schema, and whether the view is restricted.
pub trait Rewriter: Debug + Send + Sync {
    /// Rewrites a statement for the caller's view of the latest version.
    ///
    /// # Errors
    /// The statement is refused; the diagnostic points at its text.
    fn rewrite(&self, statement: &mut Statement, read: &GraphRead) -> Result<(), Diagnostic>;
}
