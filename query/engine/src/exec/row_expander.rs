//! Rows that multiply: a buffer for operators that make many rows of one.

use std::ops::Range;

use retrograph_graph::ids::{NodeId, RelationshipId};
use retrograph_graph::value::{NodeRef, RelationshipRef, Value, ViewNumber};

use super::batch::{BATCH_ROWS_FIRST, BATCH_ROWS_MAX, Batch};
use super::context::Context;
use super::live_slots::Live;
use super::pipeline::{Flow, Rest};
use super::vector::Vector;
use super::vector::trails::TrailBuilder;
use crate::base::error::QueryError;
use crate::plan::operator::Creation;
use crate::plan::{Operator, Slot, Step};

/// Rows whose paths have so many steps together are a full batch, however few they are.
const ITEMS_MAX: usize = 32 * BATCH_ROWS_MAX;

/// Where so many rows or more all extend one row of the input, its values go on as constants.
const REPEATED_ROWS_MIN: usize = 256;

/// The vector of these nodes; a constant if there is one.
pub(crate) fn node_vector(ids: Vec<NodeId>, view: ViewNumber) -> Vector {
    match ids[..] {
        [id] => Vector::Constant(Value::Node(NodeRef { id, view })),
        _ => Vector::Nodes { ids, view },
    }
}

/// The vector of these relationships; a constant if there is one.
pub(crate) fn relationship_vector(ids: Vec<RelationshipId>, view: ViewNumber) -> Vector {
    match ids[..] {
        [id] => Vector::Constant(Value::Relationship(RelationshipRef { id, view })),
        _ => Vector::Relationships { ids, view },
    }
}

/// A column to be added to the rows.
pub(crate) enum Added {
    Nodes(Slot, Vec<NodeId>),
    Relationships(Slot, Vec<RelationshipId>),
    Trails(Slot, TrailBuilder),
    Values(Slot, Vec<Value>),
}

impl Added {
    /// The vector of some rows. All of them are taken out, a part is copied.
    fn part(&mut self, rows: Range<usize>, view: ViewNumber) -> (Slot, Vector) {
        fn part<T: Clone>(values: &mut Vec<T>, rows: Range<usize>) -> Vec<T> {
            match rows.len() == values.len() {
                true => std::mem::take(values),
                false => values[rows].to_vec(),
            }
        }
        match self {
            Self::Nodes(slot, ids) => (*slot, node_vector(part(ids, rows), view)),
            Self::Relationships(slot, ids) => (*slot, relationship_vector(part(ids, rows), view)),
            Self::Trails(slot, trails) => {
                let trails = trails.part(rows);
                (*slot, Vector::Trails { trails, view })
            }
            Self::Values(slot, values) => (*slot, Vector::from_values(part(values, rows))),
        }
    }

    fn clear(&mut self) {
        match self {
            Self::Nodes(_, ids) => ids.clear(),
            Self::Relationships(_, ids) => ids.clear(),
            Self::Trails(_, trails) => trails.clear(),
            Self::Values(_, values) => values.clear(),
        }
    }
}

/// Whether a pattern has neither new nodes nor properties.
fn only_connects(pattern: &Creation) -> bool {
    let mut links = pattern.relationships.iter();
    pattern.nodes.is_empty() && links.all(|link| link.properties.is_none())
}

/// Collects rows, each made of a row of the input batch and new columns, and pushes them on in
/// batches that begin small and grow.
pub(crate) struct RowExpander<'b> {
    batch: &'b Batch,
    live: &'b Live,
    /// For each row collected, the row of the input that it extends.
    pub(crate) origins: Vec<u32>,
    /// The new columns, as long as `origins`.
    pub(crate) added: Vec<Added>,
    /// The steps of the paths in them.
    pub(crate) items: usize,
    limit: usize,
    view: ViewNumber,
}

impl<'b> RowExpander<'b> {
    /// An expander over an input batch; `view` is the view of the new elements.
    pub(crate) fn new(
        batch: &'b Batch,
        live: &'b Live,
        view: ViewNumber,
        added: Vec<Added>,
    ) -> Self {
        Self {
            batch,
            live,
            origins: Vec::new(),
            added,
            items: 0,
            limit: BATCH_ROWS_FIRST,
            view,
        }
    }

    /// The same with full batches from the first on, if the steps behind it take all rows whatever follows.
    pub(crate) fn before(mut self, steps: &[Step]) -> Self {
        let takes_all = steps.iter().find_map(|step| match &step.operator {
            Operator::Aggregate { ordered, .. } => Some(ordered.is_none_or(|own| !own.is_limited)),
            Operator::Sort { .. } => Some(true),
            // Each later batch has to search what those before have made. Other patterns get tables for their hubs, best while these are small.
            Operator::Merge { create, .. } if only_connects(create) => Some(true),
            Operator::Limit(_) => Some(false),
            _ => None,
        });
        if takes_all == Some(true) {
            self.limit = BATCH_ROWS_MAX;
        }
        self
    }

    /// The slots that are needed of its rows.
    pub(crate) const fn live(&self) -> &'b Live {
        self.live
    }

    /// Whether enough rows have been collected to push them on.
    #[inline]
    pub(crate) fn is_full(&self) -> bool {
        self.origins.len() >= self.limit || self.items >= ITEMS_MAX
    }

    /// Whether batches have grown to their full size, and all that was collected has been pushed on.
    pub(crate) fn is_between_full_batches(&self) -> bool {
        self.limit == BATCH_ROWS_MAX && self.origins.is_empty()
    }

    /// How many rows are wanted before the next push.
    pub(crate) fn wanted(&self) -> usize {
        self.limit.saturating_sub(self.origins.len()).max(1)
    }

    /// Collects a row with a node, where nodes are all that is added.
    pub(crate) fn add_node(&mut self, row: u32, id: NodeId) {
        if let [Added::Nodes(_, nodes)] = &mut self.added[..] {
            nodes.push(id);
            self.origins.push(row);
        }
    }

    /// Collects a row with a relationship and its ends, where these are what is added; one more with the
    /// ends exchanged, if it counts against its direction too.
    pub(crate) fn add_relationship(
        &mut self,
        row: u32,
        id: RelationshipId,
        ends: [NodeId; 2],
        is_directed: bool,
    ) {
        let [start, end] = ends;
        let both = [(start, end), (end, start)];
        let ways = match is_directed || start == end {
            true => &both[..1],
            false => &both[..],
        };
        for &(start, end) in ways {
            if let [
                Added::Relationships(_, relationships),
                Added::Nodes(_, starts),
                Added::Nodes(_, ends),
            ] = &mut self.added[..]
            {
                relationships.push(id);
                starts.push(start);
                ends.push(end);
                self.origins.push(row);
            }
        }
    }

    /// Pushes on what was collected, if it is a full batch.
    pub(crate) fn flush_full(
        &mut self,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        if self.is_full() {
            self.flush(context, rest)
        } else {
            Ok(Flow::More)
        }
    }

    /// `count` rows that all extend one row of the input, with its columns in `live`.
    pub(crate) fn repeated(&self, row: usize, count: usize, live: &Live) -> Batch {
        let mut batch = self.batch.row(row, live);
        batch.tags = self.batch.tags.as_ref().map(|tags| vec![tags[row]; count]);
        batch.rows = count;
        batch
    }

    /// Pushes on one row of the input, extended by each node of a range. Nothing may have been
    /// collected that is not yet pushed on.
    pub(crate) fn push_range(
        &mut self,
        row: usize,
        slot: Slot,
        nodes: Range<u64>,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        let count = usize::try_from(nodes.end - nodes.start).unwrap_or(usize::MAX);
        let mut batch = self.repeated(row, count, self.live);
        if self.live.contains(&slot) {
            let (first, view) = (NodeId(nodes.start), self.view);
            let vector = match count {
                1 => Vector::Constant(Value::Node(NodeRef { id: first, view })),
                _ => Vector::NodeRange { first, view },
            };
            batch.set(slot, vector);
        }
        self.limit = (self.limit * 4).min(BATCH_ROWS_MAX);
        rest.push(context, batch)
    }

    /// Pushes on what is left once the step has been through its rows. If it failed by itself, what it found before
    /// still goes on; if that is enough, nobody asks for the row that failed.
    pub(crate) fn end(
        &mut self,
        drawn: Result<Flow, QueryError>,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        match drawn {
            Ok(Flow::More) => self.flush(context, rest),
            Err(QueryError::Runtime(error)) if !context.failed_behind => {
                match self.flush(context, rest)? {
                    Flow::Stop => Ok(Flow::Stop),
                    Flow::More => Err(QueryError::Runtime(error)),
                }
            }
            drawn => drawn,
        }
    }

    /// Pushes on what was collected.
    pub(crate) fn flush(
        &mut self,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        if std::mem::take(&mut self.items) >= ITEMS_MAX {
            context.check_limits()?;
        }
        let origins = std::mem::take(&mut self.origins);
        let mut flow = Flow::More;
        let mut rows = 0..0;
        while flow == Flow::More && rows.end < origins.len() {
            let left = origins.len() - rows.end;
            let count = if left <= 2 * BATCH_ROWS_MAX {
                left
            } else {
                BATCH_ROWS_MAX
            };
            rows = rows.end..rows.end + count;
            let part = &origins[rows.clone()];
            let is_of_one = self.batch.rows == 1
                || count >= REPEATED_ROWS_MIN && part.iter().all(|row| *row == part[0]);
            let mut batch = match is_of_one {
                true => self.repeated(part[0] as usize, count, self.live),
                false => self.batch.gather(part, self.live),
            };
            for added in &mut self.added {
                let (slot, vector) = added.part(rows.clone(), self.view);
                if self.live.contains(&slot) {
                    batch.set(slot, vector);
                }
            }
            self.limit = (self.limit * 4).min(BATCH_ROWS_MAX);
            flow = rest.push(context, batch)?;
        }
        self.added.iter_mut().for_each(Added::clear);
        Ok(flow)
    }
}
