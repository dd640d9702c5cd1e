//! One procedure: whom it is for, what it takes, yields and does.

use std::any::Any;
use std::sync::Arc;

use retrograph_engine::functions::{CallContext, Procedure};
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError, Refusal};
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

/// The declaration of a procedure that works on the users of a server.
#[must_use]
pub struct Entry {
    name: &'static str,
    description: &'static str,
    needs: Needs,
    parameters: Vec<(String, Type)>,
    required: usize,
    results: Vec<(String, Type)>,
    body: Box<Body>,
}

impl Entry {
    /// A procedure without parameters and results.
    pub fn new(needs: Needs, name: &'static str, description: &'static str) -> Self {
        Self {
            name,
            description,
            needs,
            parameters: Vec::new(),
            required: 0,
            results: Vec::new(),
            body: Box::new(|_| Ok(Rows::new())),
        }
    }

    /// With one more parameter.
    pub fn takes(mut self, name: &str, ty: Type) -> Self {
        self = self.may_take(name, ty);
        self.required = self.parameters.len();
        self
    }

    /// With one more parameter that may be left out.
    pub fn may_take(mut self, name: &str, ty: Type) -> Self {
        self.parameters.push((name.to_owned(), ty));
        self
    }

    /// With one more result column.
    pub fn gives(mut self, name: &str, ty: Type) -> Self {
        self.results.push((name.to_owned(), ty));
        self
    }

    /// Finds the rows.
    pub fn rows(
        mut self,
        body: impl Fn(&Call<'_, '_>) -> Result<Rows, QueryError> + Send + Sync + 'static,
    ) -> Self {
        self.body = Box::new(body);
        self
    }

    /// Does something and yields nothing.
    pub fn does(
        self,
        body: impl Fn(&Call<'_, '_>) -> Result<(), QueryError> + Send + Sync + 'static,
    ) -> Self {
        self.rows(move |call| body(call).map(|()| Rows::new()))
    }

    /// The procedure for the engine. The authenticator holds the database and so the engine, which must not hold it in
    /// turn: the data directory would never be closed.
    pub fn procedure(self, authenticator: &Arc<Authenticator>) -> Procedure {
        let authenticator = Arc::downgrade(authenticator);
        let Self {
            name, needs, body, ..
        } = self;
        Procedure {
            name: name.to_owned(),
            description: self.description.to_owned(),
            parameters: self.parameters,
            required: self.required,
            results: self.results,
            needs,
            body: Arc::new(move |context, values, sink| {
                let stopped = || Refusal::Undecided("the server is stopping".to_owned());
                let authenticator = authenticator.upgrade().ok_or_else(stopped)?;
                let call = Call {
                    authenticator: &authenticator,
                    directory: authenticator.directory(),
                    context,
                    arguments: Arguments { name, values },
                };
                body(&call)?.into_iter().try_for_each(sink)
            }),
        }
    }
}

/// A list of strings.
pub(super) fn texts() -> Type {
    Type::List(Box::new(Type::String))
}
