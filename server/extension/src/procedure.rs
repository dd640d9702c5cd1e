//! The procedures of features.

use std::sync::Arc;

use retrograph_engine::functions::{CallContext, Procedure, Signature};
use retrograph_engine::{QueryError, RuntimeError};
use retrograph_graph::GraphError;
use retrograph_identity::{Arguments, Rows};
use retrograph_server::Database;

/// What a procedure does for a caller whom a policy restricts on the graph of the statement.
#[derive(Clone, Copy, Debug)]
pub enum UnderPolicy {
    /// The host refuses the call. The text names what the caller cannot have, such as "the size of a graph".
    Refused(&'static str),
    /// The body runs. It reads only through the caller's view, or refuses by itself what would disclose hidden data.
    Checked,
}

/// A call whose caller has the right that the procedure needs.
pub struct Call<'a, 'c> {
    /// The database.
    pub database: &'a Arc<Database>,
    /// What the engine tells of the statement.
    pub context: &'a mut CallContext<'c>,
    /// The arguments of the call.
    pub arguments: Arguments<'a>,
}

pub(crate) type Body = Box<dyn Fn(Call<'_, '_>) -> Result<Rows, QueryError> + Send + Sync>;

/// The database holds its procedures, so a procedure must not hold the database: the data directory would never be closed.
pub(crate) fn of(
    database: &Arc<Database>,
    signature: Signature,
    policy: UnderPolicy,
    body: Body,
) -> Procedure {
    let (database, name) = (Arc::downgrade(database), signature.name().to_owned());
    signature.runs(move |context, values| {
        if let UnderPolicy::Refused(what) = policy
            && context.read.is_restricted()
        {
            return Err(GraphError::Restricted(what).into());
        }
        let closed = || RuntimeError::argument("the database is closed");
        body(Call {
            database: &database.upgrade().ok_or_else(closed)?,
            context,
            arguments: Arguments::new(&name, values),
        })
    })
}
