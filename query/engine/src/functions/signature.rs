//! Declares a procedure outside the engine.

use std::sync::Arc;

use super::{CallContext, Procedure};
use crate::base::error::QueryError;
use crate::base::needs::Needs;
use crate::base::types::Type;
use retrograph_graph::value::Value;

/// A procedure without its body: its name, the right that it needs, its parameters and its columns.
#[derive(Clone, Debug)]
#[must_use]
pub struct Signature {
    name: String,
    description: String,
    needs: Needs,
    parameters: Vec<(String, Type)>,
    required: usize,
    results: Vec<(String, Type)>,
}

impl Signature {
    /// A procedure without parameters and columns.
    pub fn new(needs: Needs, name: &str, description: &str) -> Self {
        Self {
            name: name.to_owned(),
            description: description.to_owned(),
            needs,
            parameters: Vec::new(),
            required: 0,
            results: Vec::new(),
        }
    }

    /// The full name of the procedure.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Adds a parameter that must be given.
    pub fn takes(mut self, name: &str, ty: Type) -> Self {
        self = self.may_take(name, ty);
        self.required = self.parameters.len();
        self
    }

    /// Adds a parameter that may be left out.
    pub fn may_take(mut self, name: &str, ty: Type) -> Self {
        self.parameters.push((name.to_owned(), ty));
        self
    }

    /// Adds parameters, of which the first `required` must be given.
    pub fn takes_all(self, parameters: &[(&str, Type)], required: usize) -> Self {
        let parameters = parameters.iter().cloned().enumerate();
        parameters.fold(self, |all, (place, (name, ty))| match place < required {
            true => all.takes(name, ty),
            false => all.may_take(name, ty),
        })
    }

    /// Adds a column.
    pub fn gives(mut self, name: &str, ty: Type) -> Self {
        self.results.push((name.to_owned(), ty));
        self
    }

    /// Adds columns.
    pub fn gives_all(self, columns: &[(&str, Type)]) -> Self {
        let columns = columns.iter().cloned();
        columns.fold(self, |all, (name, ty)| all.gives(name, ty))
    }

    /// The procedure whose body returns its rows.
    pub fn runs(
        self,
        body: impl Fn(&mut CallContext<'_>, &[Value]) -> Result<Vec<Vec<Value>>, QueryError>
        + Send
        + Sync
        + 'static,
    ) -> Procedure {
        Procedure {
            name: self.name,
            description: self.description,
            parameters: self.parameters,
            required: self.required,
            results: self.results,
            needs: self.needs,
            body: Arc::new(move |context, arguments, sink| {
                body(context, arguments)?.into_iter().try_for_each(sink)
            }),
        }
    }
}
