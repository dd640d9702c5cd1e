//! One procedure: whom it is for, what it takes, yields and does.

use std::any::Any;
use std::sync::Arc;

use retrograph_engine::functions::{CallContext, Procedure, Signature};
use retrograph_engine::types::Type;
use retrograph_engine::{QueryError, Refusal};
use retrograph_graph::value::Value;

use super::arguments::Arguments;
use crate::{Authenticator, Author, Directory, UserAuthorizer};

/// Rows of results.
pub type Rows = Vec<Vec<Value>>;

type Body = dyn Fn(&Call<'_, '_>) -> Result<Rows, QueryError> + Send + Sync;

/// A call that is allowed.
pub struct Call<'a, 'c> {
    /// Recognises users.
    pub authenticator: &'a Authenticator,
    /// The users and their rights.
    pub directory: &'a Directory,
    /// What the engine tells of the statement.
    pub context: &'a CallContext<'c>,
    /// The arguments of the call.
    pub arguments: Arguments<'a>,
}

impl Call<'_, '_> {
    /// Who is recorded with what is changed.
    pub fn actor(&self) -> Author {
        self.context.caller.into()
    }

    /// The graph that an argument names, by its own name.
    pub(super) fn graph(&self, place: usize) -> Result<Arc<str>, QueryError> {
        Ok(self
            .directory
            .database()
            .graph_name(&self.arguments.text(place)?))
    }

    /// The same for a name or a list of names.
    pub(super) fn graphs(&self, place: usize) -> Result<Vec<String>, QueryError> {
        let (database, names) = (self.directory.database(), self.arguments.names(place)?);
        Ok(names
            .iter()
            .map(|name| database.graph_name(name).to_string())
            .collect())
    }

    /// The user who calls, and the graph of the statement.
    ///
    /// # Errors
    /// The statement is run by the owner of the process and not by a user.
    pub fn user(&self) -> Result<&UserAuthorizer, Refusal> {
        let authorizer = self.context.caller.authorizer.as_deref();
        let user = authorizer.and_then(|authorizer| (authorizer as &dyn Any).downcast_ref());
        user.ok_or_else(|| {
            Refusal::Forbidden(format!(
                "`{}` is for users who have logged in",
                self.arguments.name
            ))
        })
    }
}

/// A procedure that works on the users of a server.
#[must_use]
pub struct Entry {
    signature: Signature,
    body: Box<Body>,
}

/// Gives a signature a body that works on the users of a server.
pub trait ForUsers: Sized {
    /// The body finds the rows.
    fn rows(
        self,
        body: impl Fn(&Call<'_, '_>) -> Result<Rows, QueryError> + Send + Sync + 'static,
    ) -> Entry;

    /// The body does something and yields nothing.
    fn does(
        self,
        body: impl Fn(&Call<'_, '_>) -> Result<(), QueryError> + Send + Sync + 'static,
    ) -> Entry {
        self.rows(move |call| body(call).map(|()| Rows::new()))
    }
}

impl ForUsers for Signature {
    fn rows(
        self,
        body: impl Fn(&Call<'_, '_>) -> Result<Rows, QueryError> + Send + Sync + 'static,
    ) -> Entry {
        Entry {
            signature: self,
            body: Box::new(body),
        }
    }
}

impl Entry {
    /// The procedure for the engine. The authenticator holds the database and so the engine, which must not hold it in
    /// turn: the data directory would never be closed.
    pub fn procedure(self, authenticator: &Arc<Authenticator>) -> Procedure {
        let Self { signature, body } = self;
        let (authenticator, name) = (Arc::downgrade(authenticator), signature.name().to_owned());
        signature.runs(move |context, values| {
            let stopped = || Refusal::Undecided("the server is stopping".to_owned());
            let authenticator = authenticator.upgrade().ok_or_else(stopped)?;
            body(&Call {
                authenticator: &authenticator,
                directory: authenticator.directory(),
                context,
                arguments: Arguments::new(&name, values),
            })
        })
    }
}

/// A list of strings.
pub(super) fn texts() -> Type {
    Type::List(Box::new(Type::String))
}
