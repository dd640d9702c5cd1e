//! Conditions on `system_from(x)` and `system_to(x)`: only an element that a commit of those times touched can meet them.

use std::ops::RangeInclusive;

use retrograph_graph::GraphRead;
use retrograph_graph::ids::{ElementId, SystemTime, Version};
use retrograph_graph::value::Value;

use super::Search;
use crate::base::error::QueryError;
use crate::exec::context::Context;
use crate::exec::operators::scan::block_filters::Filters;
use crate::exec::operators::temporal::time_clause::instant;
use crate::plan::expression::Comparison;
use crate::plan::{Expression, Slot};

/// To read a commit takes about as long as so many looks at an element, and a look as long as so many of its ids.
const LOOKS_PER_COMMIT: usize = 2;
const IDS_PER_LOOK: usize = 16;

/// What the commits tell of the elements in a slot.
pub(super) enum Changed {
    /// Nothing.
    Any,
    /// They are among those with these ids.
    Among(Vec<u64>),
    /// It would take too long to find out.
    TooDear,
}

impl Search<'_, '_, '_, '_> {
    /// What they tell of the nodes, or else relationships, of a slot, in the time of so many looks.
    pub(super) fn changed(
        &self,
        slot: Slot,
        is_node: bool,
        looks: usize,
        context: &mut Context<'_>,
    ) -> Result<Changed, QueryError> {
        let (read, mut commits) = (self.read.at_latest(), Vec::new());
        for name in ["system_from", "system_to"] {
            commits.extend(self.commits_of(name, slot, &read, context)?);
        }
        let count = |commits: &RangeInclusive<u64>| {
            (commits.end() + 1).saturating_sub(*commits.start()) as usize
        };
        let Some(commits) = commits.into_iter().min_by_key(count) else {
            return Ok(Changed::Any);
        };
        let Some(looks) = looks.checked_sub(count(&commits) * LOOKS_PER_COMMIT) else {
            return Ok(Changed::TooDear);
        };
        let ids_max = (looks * IDS_PER_LOOK).min(context.memo_room() / size_of::<u64>());
        let (mut ids, mut passed) = (Vec::new(), 0);
        for commit in read.commit_cursors(Version(*commits.start())..=Version(*commits.end())) {
            context.tick(LOOKS_PER_COMMIT)?;
            let (_, mut touched) = commit?;
            while let Some(element) = touched.take()? {
                passed += 1;
                match element {
                    _ if passed > ids_max => return Ok(Changed::TooDear),
                    ElementId::Node(id) if is_node => ids.push(id.0),
                    ElementId::Relationship(id) if !is_node => ids.push(id.0),
                    _ => {}
                }
            }
        }
        Ok(Changed::Among(ids))
    }

    /// The commits whose times one of the two functions may give for a slot, if the tests bound it. `read` is of the latest version.
    fn commits_of(
        &self,
        name: &str,
        slot: Slot,
        read: &GraphRead,
        context: &mut Context<'_>,
    ) -> Result<Option<RangeInclusive<u64>>, QueryError> {
        let is_it = |call: &Expression| {
            matches!(call, Expression::Call(function, arguments)
                if function.name == name && matches!(arguments[..], [Expression::Slot(of)] if of == slot))
        };
        // A version within the range began before its end, and ends behind its beginning if it has ended.
        let (mut after, mut last) = match name {
            "system_to" => (self.first, read.version()),
            _ => (Version(0), self.read.version()),
        };
        let mut is_asked = false;
        for test in self.pattern.element_tests() {
            let (comparison, bound) = match test {
                Expression::Compare(comparison, call, bound) if is_it(call) => (*comparison, bound),
                Expression::Compare(comparison, bound, call) if is_it(call) => {
                    (comparison.mirrored(), bound)
                }
                other => {
                    is_asked |= matches!(other, Expression::IsNotNull(call) if is_it(call));
                    continue;
                }
            };
            is_asked = true;
            let bound = Filters::on(slot).constant(bound, context)?;
            let bound = bound.filter(|bound| matches!(bound, Value::DateTime(_)));
            let Some(Ok(SystemTime(time))) = bound.map(|bound| instant(&bound, name)) else {
                continue;
            };
            if matches!(
                comparison,
                Comparison::Equal | Comparison::Greater | Comparison::GreaterOrEqual
            ) {
                after = after.max(read.version_or_zero(SystemTime(time.saturating_sub(1)))?);
            }
            if matches!(
                comparison,
                Comparison::Equal | Comparison::Less | Comparison::LessOrEqual
            ) {
                last = last.min(read.version_or_zero(SystemTime(time))?);
            }
        }
        Ok(is_asked.then(|| after.0 + 1..=last.0))
    }
}
