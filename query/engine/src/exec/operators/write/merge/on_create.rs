//! Properties of ON CREATE that elements get when they are made, instead of row by row afterwards.

use super::Merge;
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::expressions::eval;
use crate::exec::expressions::size_limit::if_possible;
use crate::exec::operators::write::create::Preset;
use crate::plan::operator::Update;
use crate::plan::purity::all_parts;
use crate::plan::{Expression, Slot};
use crate::rules::Rule;

/// A new element, a key, and its value.
type Setting<'p> = (Slot, &'p str, &'p Expression);

impl<'p> Merge<'p> {
    /// What ON CREATE does for some rows. Empty unless that is all it does, and the values can be computed now: an error is raised in
    /// the turn of its row.
    pub(super) fn presets(
        &self,
        rows: &Batch,
        context: &mut Context<'_>,
    ) -> Result<Vec<Preset<'p>>, QueryError> {
        // At a stated time a null is a change, too.
        let Some(settings) = self.settings().filter(|_| {
            context.stated.valid.is_none() && context.rules.allows(Rule::OnCreateFolding)
        }) else {
            return Ok(Vec::new());
        };
        let mut presets = Vec::with_capacity(settings.len());
        for (element, key, value) in settings {
            let Some(values) = if_possible(eval(value, rows, context))? else {
                return Ok(Vec::new());
            };
            presets.push(Preset {
                element,
                key,
                values: values.into_owned(),
            });
        }
        if !presets.is_empty() {
            context.rules.note(Rule::OnCreateFolding);
        }
        Ok(presets)
    }

    /// `None` unless each update of ON CREATE gives a new element one more property, which depends on nothing that the clause does.
    fn settings(&self) -> Option<Vec<Setting<'p>>> {
        let mut settings = Vec::<Setting<'p>>::new();
        for update in self.on_create {
            let Update::Property(Expression::Slot(element), key, value) = update else {
                return None;
            };
            let key = &*key.name;
            let is_given = match self.properties_of(*element)? {
                None => false,
                Some(Expression::Map(entries)) => entries.iter().any(|(own, _)| **own == *key),
                Some(_) => return None,
            };
            let is_set = settings.iter().any(|it| (it.0, it.1) == (*element, key));
            if is_given || is_set || !all_parts(value, &|part| self.leaves_unchanged(part)) {
                return None;
            }
            settings.push((*element, key, value));
        }
        Some(settings)
    }

    /// The properties that the pattern gives an element, if it makes that.
    fn properties_of(&self, element: Slot) -> Option<&'p Option<Expression>> {
        let nodes = self.create.nodes.iter().map(|it| (it.slot, &it.properties));
        let relationships = self.create.relationships.iter();
        let mut all = nodes.chain(relationships.map(|it| (it.slot, &it.properties)));
        Some(all.find(|(slot, _)| *slot == element)?.1)
    }
}
