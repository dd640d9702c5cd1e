//! The types that conditions ask of a relationship: `WHERE type(r) IN $types`, `WHERE r:KNOWS`, `-[:$($type)]-`.
//!
//! A step reads only these. They come in the same order as among others, and the conditions still judge them.

use retrograph_graph::ids::TypeId;
use retrograph_graph::value::Value;

use crate::base::error::QueryError;
use crate::exec::context::Context;
use crate::exec::operators::scan::block_filters::Filters;
use crate::functions::internal::{HAS_LABELS, names_of};
use crate::plan::Expression;
use crate::plan::expression::Comparison;
use crate::plan::purity::is_movable_test;
use crate::rules::Rule;

/// The relationships of each type are looked for by themselves. With more names it is quicker to read all.
const NAMES_MAX: usize = 16;

/// Those of the types of a step that some tests in a row may let pass. As for [`Context::types`], they are empty for all, and `None` for none.
pub(crate) fn narrowed<'p>(
    planned: Option<Vec<TypeId>>,
    tests: impl Iterator<Item = &'p Expression> + Clone,
    relationship: &Filters<'_>,
    context: &mut Context<'_>,
) -> Result<Option<Vec<TypeId>>, QueryError> {
    let names = match planned.as_deref() {
        None | Some([_]) => None,
        Some(_) if !context.rules.allows(Rule::TypeNarrowing) => None,
        Some(_) => names_by_all(tests, relationship, context)?,
    };
    let (Some(names), Some(among)) = (names, &planned) else {
        return Ok(planned);
    };
    context.rules.note(Rule::TypeNarrowing);
    let catalog = context.read().catalog();
    let known = names.iter().filter_map(|name| match name {
        Value::String(name) => catalog.relationship_type(name),
        _ => None,
    });
    let mut types = Vec::from_iter(known.filter(|id| among.is_empty() || among.contains(id)));
    types.sort_unstable();
    types.dedup();
    Ok((!types.is_empty()).then_some(types))
}

/// The names of the first test that has some, unless one before it may fail.
fn names_by_all<'p>(
    tests: impl Iterator<Item = &'p Expression> + Clone,
    relationship: &Filters<'_>,
    context: &mut Context<'_>,
) -> Result<Option<Vec<Value>>, QueryError> {
    for (before, test) in tests.clone().enumerate() {
        if let Some(names) = names_by(test, relationship, context)? {
            return Ok(tests.take(before).all(is_movable_test).then_some(names));
        }
    }
    Ok(None)
}

/// Values among which is the name of each type that a test lets pass, if they are few.
fn names_by(
    test: &Expression,
    relationship: &Filters<'_>,
    context: &mut Context<'_>,
) -> Result<Option<Vec<Value>>, QueryError> {
    let is_type = |side: &Expression| relationship.is_call(side, "type");
    let names = match test {
        Expression::And(parts) => names_by_all(parts.iter(), relationship, context)?,
        Expression::Or(arms) => {
            let mut all = Vec::new();
            for arm in arms {
                match names_by(arm, relationship, context)? {
                    Some(names) => all.extend(names),
                    None if relationship.holds_for_none(arm, context)? => {}
                    None => return Ok(None),
                }
            }
            Some(all)
        }
        Expression::Compare(Comparison::Equal, own, name)
        | Expression::Compare(Comparison::Equal, name, own)
            if is_type(own) =>
        {
            relationship.constant(name, context)?.map(|name| vec![name])
        }
        Expression::In(own, list) if is_type(own) => match relationship.constant(list, context)? {
            Some(Value::List(names)) if names.len() <= NAMES_MAX => Some(names.to_vec()),
            _ => None,
        },
        Expression::HasLabels(of, names) if relationship.is_element(of) => {
            let first = names.first();
            first.map(|first| vec![Value::String(first.name.clone())])
        }
        Expression::Call(function, arguments)
            if function.name == HAS_LABELS.name && relationship.is_element(&arguments[0]) =>
        {
            let names = relationship.constant(&arguments[1], context)?;
            // Every relationship has all of no types.
            let names = names.and_then(|names| names_of(&names).ok().filter(|all| !all.is_empty()));
            names.map(|names| names.into_iter().map(Value::String).collect())
        }
        _ => None,
    };
    Ok(names.filter(|names| names.len() <= NAMES_MAX))
}
