//! The warning for a SET in which an item reads what an earlier item wrote.
//!
//! Items run from left to right here. Neo4j and GQL compute all values first, so `SET n.a = n.b, n.b = n.a` swaps there and does
//! not here.

use std::collections::BTreeSet;

use retrograph_cypher::ast::SetItem;
use retrograph_cypher::{Detail, Diagnostic};

use crate::bind::Binder;
use crate::plan::operator::Update;
use crate::plan::purity::all_parts;
use crate::plan::{Expression, Slot};

/// The properties that the items of one SET have written so far, by variable.
#[derive(Default)]
pub(crate) struct Written {
    keys: BTreeSet<(Slot, String)>,
    /// The variables of which any property may have been written.
    whole: BTreeSet<Slot>,
}

impl Written {
    fn is_read_by(&self, value: &Expression) -> bool {
        let is_changed = |slot: &Slot| {
            self.whole.contains(slot)
                || (self.keys.range((*slot, String::new())..).next())
                    .is_some_and(|(own, _)| own == slot)
        };
        let is_changed = |of: &Expression| matches!(of, Expression::Slot(slot) if is_changed(slot));
        !all_parts(value, &|part| match part {
            Expression::Property(of, key) => !matches!(**of, Expression::Slot(slot)
                if self.whole.contains(&slot) || self.keys.contains(&(slot, key.name.to_string()))),
            Expression::Index(of, _) | Expression::MapProjection(of, _) => !is_changed(of),
            Expression::Call(function, arguments) if function.name == "properties" => {
                !arguments.iter().any(is_changed)
            }
            _ => true,
        })
    }

    fn add(&mut self, update: &Update) {
        match update {
            Update::Property(Expression::Slot(slot), key, _) => {
                self.keys.insert((*slot, key.name.to_string()));
            }
            Update::Extend(slot, Expression::Map(entries)) => {
                let keys = entries.iter().map(|(key, _)| (*slot, key.to_string()));
                self.keys.extend(keys);
            }
            Update::Dynamic(Expression::Slot(slot), ..)
            | Update::Extend(slot, _)
            | Update::Replace(slot, _) => {
                self.whole.insert(*slot);
            }
            _ => {}
        }
    }
}

impl Binder<'_> {
    /// Warns if an update of an item reads a property that was written before, and notes what it writes.
    pub(super) fn check_set_order(
        &mut self,
        item: &SetItem,
        update: &Update,
        written: &mut Written,
    ) {
        if let Update::Property(.., value)
        | Update::Dynamic(.., value)
        | Update::Extend(_, value)
        | Update::Replace(_, value) = update
            && written.is_read_by(value)
        {
            let message = "this item reads a property that an earlier item of the same SET has written, so it gets the new value";
            let warning = Diagnostic::warning(Detail::SetReadsOwnWrite, item.span, message)
                .note("Neo4j gives it the old value")
                .help("take the old value in a WITH before, or write two SET clauses if the new one is meant");
            self.warnings.push(warning);
        }
        written.add(update);
    }
}
