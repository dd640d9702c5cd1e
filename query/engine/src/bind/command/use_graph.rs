//! `USE`: a statement runs on one graph, and may say which.

use retrograph_cypher::ast::GraphReference;

use crate::base::types::Type;
use crate::bind::expression::typing::check;
use crate::bind::{Binder, Bound, Steps};
use crate::functions::internal;
use crate::plan::{Expression, Operator};

impl Binder<'_> {
    /// Refuses the rows of a query that names another graph than the one it runs on. Which one that is shows when
    /// it runs.
    pub(crate) fn use_graph(&mut self, graph: &GraphReference, steps: &mut Steps) -> Bound<()> {
        let name = self.expression(&graph.name)?;
        check(&name.ty, &[Type::String], graph.name.span, "USE")?;
        let is_own = Expression::Call(&internal::IS_OWN_GRAPH, vec![name.expression]);
        steps.push(Operator::Filter(is_own), self.clause);
        Ok(())
    }
}
