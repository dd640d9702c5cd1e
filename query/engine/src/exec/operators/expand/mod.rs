//! Expand: from nodes along relationships.
//!
//! The lists of many nodes are copied at once, and what a row must not use again is taken out afterwards. Where a run of
//! rows is to be connected with one node, its list is read once and theirs not at all. Rows that come back to a hub for what has
//! a value of theirs are [joined](super::join::hubs).

pub(crate) mod bound_relationships;
pub(crate) mod count_matches;
pub(crate) mod degree;
mod end_labels;
pub(crate) mod intersection;
pub(crate) mod list_heads;
mod sorted_lists;
pub(crate) mod type_narrowing;

use std::borrow::Cow;

use retrograph_graph::Expansion;
use retrograph_graph::ids::{Direction, NodeId, RelationshipId, TypeId};
use retrograph_graph::value::Value;
use smallvec::SmallVec;

use self::degree::count_only;
use self::end_labels::are_implied;
use self::list_heads::{Head, first_head, last_hub, note_stop};
use self::type_narrowing::narrowed;
use super::join::hubs::source::{Origin, Source};
use super::join::hubs::{Hubs, RUN_ROWS_MAX, hub_hits};
use super::scan::block_filters::{Filters, leading};
use crate::base::error::{QueryError, RuntimeError};
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::live_slots::Live;
use crate::exec::pipeline::{Flow, Rest};
use crate::exec::row_expander::{Added, RowExpander};
use crate::exec::vector::{NULL_ID, Vector};
use crate::plan;
use crate::plan::Slot;
use crate::plan::operator::Walk;
use crate::rules::Rule;

/// The relationships that a walk must not use again.
pub(crate) struct Exclusions<'b> {
    columns: SmallVec<&'b Vector, 4>,
}

/// Those of one row.
pub(crate) type Excluded = SmallVec<RelationshipId, 4>;

impl<'b> Exclusions<'b> {
    pub(crate) fn new(walk: &Walk, batch: &'b Batch) -> Self {
        Self {
            columns: walk
                .distinct_from
                .iter()
                .map(|slot| batch.column(*slot))
                .collect(),
        }
    }

    /// Those that a row of a batch could come to. Mostly there are none, and then no ids of relationships are read.
    fn within_reach(walk: &Walk, batch: &'b Batch) -> Self {
        let from = batch.column(walk.from);
        let are_apart = |slot: &Slot| differ_in_all_rows(from, batch.column(*slot));
        match !walk.repeats_from.is_empty() && walk.repeats_from.iter().all(are_apart) {
            true => Self {
                columns: SmallVec::new(),
            },
            false => Self::new(walk, batch),
        }
    }

    /// The relationships that a row has used.
    pub(crate) fn of(&self, row: usize) -> Excluded {
        let mut excluded = Excluded::new();
        for column in &self.columns {
            match column {
                Vector::Relationships { ids, .. } => excluded.push(ids[row]),
                Vector::Trails { trails, .. } => excluded.extend(trails.backwards(row)),
                Vector::Constant(value) => add_used(value, &mut excluded),
                Vector::Any(values) => add_used(&values[row], &mut excluded),
                _ => {}
            }
        }
        excluded
    }

    /// Takes out of what was found the relationships that their rows have used. That is seldom.
    fn remove_from(&self, found: &mut Expansion) {
        let pairs = || found.rows.iter().zip(&found.relationships);
        let may_have = |column: &&Vector| match column {
            Vector::Relationships { ids, .. } => {
                pairs().fold(false, |any, (row, id)| any | (ids[*row as usize] == *id))
            }
            Vector::Constant(Value::Relationship(used)) => found.relationships.contains(&used.id),
            _ => true,
        };
        if !self.columns.iter().any(may_have) {
            return;
        }
        let (mut kept, mut excluded) = (0, (u32::MAX, Excluded::new()));
        for at in 0..found.len() {
            let (row, id) = (found.rows[at], found.relationships[at]);
            if excluded.0 != row {
                excluded = (row, self.of(row as usize));
            }
            if !excluded.1.contains(&id) {
                (found.rows[kept], found.relationships[kept]) = (row, id);
                found.neighbours[kept] = found.neighbours[at];
                kept += 1;
            }
        }
        found.rows.truncate(kept);
        found.neighbours.truncate(kept);
        found.relationships.truncate(kept);
    }
}

/// Whether two columns are known to have different nodes in each row.
fn differ_in_all_rows(one: &Vector, other: &Vector) -> bool {
    match (one, other) {
        (Vector::Nodes { ids, .. }, Vector::Nodes { ids: others, .. }) => {
            let pairs = ids.iter().zip(others);
            pairs.fold(true, |all, (id, other)| all & (id != other))
        }
        (Vector::Nodes { ids, .. }, Vector::Constant(Value::Node(node)))
        | (Vector::Constant(Value::Node(node)), Vector::Nodes { ids, .. }) => {
            !ids.contains(&node.id)
        }
        (Vector::Constant(Value::Node(one)), Vector::Constant(Value::Node(other))) => {
            one.id != other.id
        }
        _ => false,
    }
}

fn add_used(value: &Value, excluded: &mut Excluded) {
    match value {
        Value::Relationship(of) => excluded.push(of.id),
        Value::List(items) => items.iter().for_each(|item| add_used(item, excluded)),
        _ => {}
    }
}

/// The node of a column in a row; fails for what is no node.
pub(crate) fn node_of(column: &Vector, row: usize) -> Result<Option<NodeId>, QueryError> {
    match column.node_at(row) {
        Ok(node) => Ok(node.map(|node| node.id)),
        Err(other) => Err(RuntimeError::type_error(format!(
            "a pattern begins at a node, not at {}",
            other.type_name()
        ))
        .into()),
    }
}

/// Expand.
pub(crate) fn expand(
    walk: &Walk,
    relationship: Option<Slot>,
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let (mut types, steps) = (context.types(&walk.types), rest.steps());
    if let Some(slot) = relationship {
        types = narrowed(types, leading(steps), &Filters::on(slot), context)?;
    }
    let Some(types) = types else {
        return Ok(Flow::More);
    };
    let labels = steps
        .first()
        .and_then(|next| next.operator.labels_of(walk.to));
    if let (false, Some(labels)) = (walk.into, labels)
        && are_implied(walk, &types, labels, batch, context)?
        && let Some(live) = rest.live_behind(1).cloned()
    {
        let found = (walk, &types[..], relationship);
        return rest.past_filter(|rest| walk_batch(found, batch, (&live, steps), context, rest));
    }
    walk_batch(
        (walk, &types, relationship),
        batch,
        (live, steps),
        context,
        rest,
    )
}

/// `live` is what the steps behind it need, of which `rest` may skip the first.
fn walk_batch(
    (walk, types, relationship): (&Walk, &[TypeId], Option<Slot>),
    batch: &Batch,
    (live, steps): (&Live, &[plan::Step]),
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let exclusions = Exclusions::within_reach(walk, batch);
    let is_free = !walk.into && exclusions.columns.is_empty();
    if live.is_empty() && is_free && batch.tags.is_none() {
        return count_only(walk, types, batch, context, rest);
    }
    let mut step = Step {
        walk,
        types,
        batch,
        exclusions,
        node: Some(walk.to).filter(|slot| !walk.into && live.contains(slot)),
        relationship: relationship.filter(|slot| live.contains(slot)),
        expander: RowExpander::new(batch, live, context.view, Vec::new()).before(steps),
        found: Expansion::default(),
        hubs: Hubs::begin(
            Source::Walk(walk, types, relationship),
            steps,
            batch,
            context,
        )?,
    };
    let starts = Starts::of(batch.column(walk.from), batch.rows);
    let walked = match walk.into {
        true => step.walk_into(&starts, context, rest),
        false => step.walk_on(&starts, context, rest),
    };
    step.hubs.end(context);
    step.hand_over();
    let walked = match (walked, starts.failure) {
        (Ok(Flow::More), Some(failure)) => Err(failure),
        (walked, _) => walked,
    };
    step.expander.end(walked, context, rest)
}

/// The nodes of a column that are not null, up to the first value that is no node.
pub(super) struct Starts<'b> {
    pub(crate) nodes: Cow<'b, [NodeId]>,
    /// Their rows, unless each row has one.
    pub(crate) rows: Option<Vec<u32>>,
    failure: Option<QueryError>,
}

impl<'b> Starts<'b> {
    fn of(column: &'b Vector, rows: usize) -> Self {
        let all = |nodes| Self {
            nodes,
            rows: None,
            failure: None,
        };
        match column {
            Vector::Nodes { ids, .. } if !ids.contains(&NodeId(NULL_ID)) => all(ids.into()),
            Vector::NodeRange { first, .. } => {
                all((first.0..first.0 + rows as u64).map(NodeId).collect())
            }
            Vector::Constant(Value::Node(node)) => all(match rows {
                1 => std::slice::from_ref(&node.id).into(),
                _ => vec![node.id; rows].into(),
            }),
            _ => {
                let (mut nodes, mut places) = (Vec::new(), Vec::new());
                let read = (0..rows).try_for_each(|row| {
                    if let Some(node) = node_of(column, row)? {
                        nodes.push(node);
                        places.push(row as u32);
                    }
                    Ok(())
                });
                Self {
                    nodes: nodes.into(),
                    rows: Some(places),
                    failure: read.err(),
                }
            }
        }
    }

    /// The same if all values are nodes or null.
    pub(super) fn of_all(column: &'b Vector, rows: usize) -> Result<Self, QueryError> {
        let mut starts = Self::of(column, rows);
        starts.failure.take().map_or(Ok(starts), Err)
    }

    /// The row of the node at a place.
    pub(crate) fn row(&self, at: usize) -> u32 {
        self.rows.as_ref().map_or(at as u32, |rows| rows[at])
    }
}

/// Cancels a trial before it reads the list of a hub that it cannot afford: lists are read whole.
#[inline]
pub(super) fn check_degrees(
    nodes: &[NodeId],
    walk: &Walk,
    types: &[TypeId],
    context: &Context<'_>,
) -> Result<(), QueryError> {
    let Some(left) = context.budget_left() else {
        return Ok(());
    };
    let (read, mut degrees) = (context.read(), Vec::with_capacity(nodes.len()));
    read.degrees(nodes, walk.direction, types, &mut degrees)?;
    match degrees.iter().all(|degree| *degree <= left) {
        true => Ok(()),
        false => Err(QueryError::Cancelled),
    }
}

/// For how many relationships between nodes that rows have already there is room before any is found.
const CONNECTED_EXPECTED: usize = 64;

/// An expand at work on a batch.
struct Step<'b> {
    walk: &'b Walk,
    types: &'b [TypeId],
    batch: &'b Batch,
    exclusions: Exclusions<'b>,
    /// Where the node that is reached goes, and the relationship, if they are needed.
    node: Option<Slot>,
    relationship: Option<Slot>,
    expander: RowExpander<'b>,
    /// What the expander has not been given yet, by the rows of the batch.
    found: Expansion,
    hubs: Hubs<'b>,
}

impl Step<'_> {
    /// Walks to whatever nodes there are.
    fn walk_on(
        &mut self,
        starts: &Starts<'_>,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        let with_ids = self.relationship.is_some() || !self.exclusions.columns.is_empty();
        let (walk, types, mut done) = (self.walk, self.types, 0);
        check_degrees(&starts.nodes, walk, types, context)?;
        while done < starts.nodes.len() {
            let (mut nodes, is_joined) = (&starts.nodes[done..], self.hubs.has_tables());
            let head = first_head((walk, types), nodes, context).filter(|_| !is_joined);
            if let Some((place, _)) = head {
                nodes = &nodes[..place.max(1)];
            }
            let head = head.and_then(|(place, head)| (place == 0).then_some(head));
            for part in head.iter().flat_map(Head::parts) {
                if part.len() >= hub_hits(context) / 2 {
                    self.hubs
                        .visit(Origin::Node(nodes[0]), usize::MAX, context)?;
                }
                if self.push_lists(part, starts, done, context, rest)? == Flow::Stop {
                    return Ok(Flow::Stop);
                }
            }
            let (mut found, wanted) = (Expansion::default(), self.expander.wanted());
            let count = match is_joined {
                true => self.expand_joined(starts, done, &mut found, context)?,
                false => {
                    let read = context.read();
                    read.expand_batch(nodes, walk.direction, types, with_ids, wanted, &mut found)?
                }
            };
            for at in self.hubs.visited(found.rows.iter().copied(), context) {
                self.hubs
                    .visit(Origin::Node(nodes[at as usize]), usize::MAX, context)?;
            }
            let hub = last_hub(nodes, &found).filter(|_| !is_joined);
            head.inspect(|head| head.skip(&mut found));
            context.tick(count)?;
            if self.push_lists(found, starts, done, context, rest)? == Flow::Stop {
                hub.map_or(Ok(()), |hub| note_stop((walk, types), hub, context))?;
                return Ok(Flow::Stop);
            }
            done += count;
        }
        Ok(Flow::More)
    }

    /// Pushes on the lists of the nodes from a place on.
    #[inline]
    fn push_lists(
        &mut self,
        mut found: Expansion,
        starts: &Starts<'_>,
        first: usize,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        if first > 0 || starts.rows.is_some() {
            for row in &mut found.rows {
                *row = starts.row(first + *row as usize);
            }
        }
        self.exclusions.remove_from(&mut found);
        context.tick(found.len())?;
        self.found = found;
        self.flush(context, rest)
    }

    /// Expands the nodes from a place on as [`GraphRead::expand_batch`](retrograph_graph::GraphRead::expand_batch) does, but
    /// takes from the table of a hub what that has for its row.
    fn expand_joined(
        &mut self,
        starts: &Starts<'_>,
        first: usize,
        found: &mut Expansion,
        context: &mut Context<'_>,
    ) -> Result<usize, QueryError> {
        let (nodes, wanted, mut done) = (&starts.nodes[first..], self.expander.wanted(), 0);
        let mut plain = Expansion::default();
        while done < nodes.len() && found.len() < wanted {
            let (origin, row) = (Origin::Node(nodes[done]), starts.row(first + done));
            if let Some(hits) = self.hubs.hits(&origin, row, context)? {
                found.rows.extend(hits.iter().map(|_| done as u32));
                found.neighbours.extend(hits.iter().map(|hit| hit.node));
                found
                    .relationships
                    .extend(hits.iter().map(|hit| hit.relationship));
                done += 1;
                continue;
            }
            let next = nodes[done + 1..].iter().take(RUN_ROWS_MAX);
            let run = 1 + self
                .hubs
                .without_table(next.map(|node| Origin::Node(*node)));
            let (run, left) = (&nodes[done..done + run], wanted - found.len());
            plain.clear();
            let (read, direction) = (context.read(), self.walk.direction);
            let count = read.expand_batch(run, direction, self.types, true, left, &mut plain)?;
            found
                .rows
                .extend(plain.rows.iter().map(|row| row + done as u32));
            found.neighbours.extend(&plain.neighbours);
            found.relationships.extend(&plain.relationships);
            done += count;
        }
        Ok(done)
    }

    /// Walks to the nodes that the rows have already.
    fn walk_into(
        &mut self,
        starts: &Starts<'_>,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        let (ends, direction) = (self.batch.column(self.walk.to), self.walk.direction);
        context.tick(starts.nodes.len())?;
        let expected = starts.nodes.len().min(CONNECTED_EXPECTED);
        self.found.rows.reserve(expected);
        self.found.relationships.reserve(expected);
        let (mut run_end, mut shared, mut fetched) = (0, Shared::Nothing, 0);
        for (at, &node) in starts.nodes.iter().enumerate() {
            if at == run_end {
                (run_end, shared) = self.run_from(at, starts, context)?;
            }
            if matches!(&shared, Shared::End(end) if !end.may_have(node)) {
                continue;
            }
            let row = starts.row(at);
            let Some(to) = node_of(ends, row as usize)? else {
                continue;
            };
            if matches!(&shared, Shared::Start(start) if !start.may_have(to)) {
                continue;
            }
            let hits = match self.hubs.has_tables() {
                true => self.hubs.hits(&Origin::Pair(node, to), row, context)?,
                false => None,
            };
            let (found, exclusions) = (&mut self.found, &self.exclusions);
            let before = found.len();
            let mut add = |id| {
                if !exclusions.of(row as usize).contains(&id) {
                    found.rows.push(row);
                    found.relationships.push(id);
                }
            };
            match (hits, &shared) {
                (Some(hits), _) => hits.iter().for_each(|hit| add(hit.relationship)),
                (None, Shared::End(end)) => end.ids_to(node).for_each(add),
                (None, Shared::Start(start)) => start.ids_to(to).for_each(add),
                (None, Shared::Nothing) => {
                    let read = context.read();
                    if fetched <= at {
                        fetched =
                            at + read.prefetch_lists(&starts.nodes[at..], direction, self.types);
                    }
                    read.expand_into(node, direction, self.types, to, |_, id, _| add(id))?;
                }
            }
            context.tick(self.found.len() - before)?;
            if self.found.len() - before >= hub_hits(context) {
                self.hubs
                    .visit(Origin::Pair(node, to), usize::MAX, context)?;
            }
            if self.found.len() >= self.expander.wanted()
                && self.flush(context, rest)? == Flow::Stop
            {
                return Ok(Flow::Stop);
            }
        }
        Ok(Flow::More)
    }

    /// Where the run of rows ends that have the same start or the same end as the one at a place, and the list of that node.
    fn run_from(
        &self,
        at: usize,
        starts: &Starts<'_>,
        context: &mut Context<'_>,
    ) -> Result<(usize, Shared), QueryError> {
        let (ends, direction) = (self.batch.column(self.walk.to), self.walk.direction);
        let (nodes, row) = (&starts.nodes[at..], |at| starts.row(at) as usize);
        let of_start = nodes.iter().take_while(|node| **node == nodes[0]).count();
        let of_end = match ends {
            Vector::Constant(_) => nodes.len(),
            Vector::Nodes { ids, .. } => (at..starts.nodes.len())
                .take_while(|next| ids[row(*next)] == ids[row(at)])
                .count(),
            _ => 1,
        };
        let shared = match node_of(ends, row(at))? {
            Some(to) if of_end >= of_start => {
                let direction = direction.map(Direction::reverse);
                Neighbours::read(to, direction, self.types, of_end, context)?.map(Shared::End)
            }
            Some(_) => Neighbours::read(nodes[0], direction, self.types, of_start, context)?
                .map(Shared::Start),
            None => None,
        };
        Ok((at + of_start.max(of_end), shared.unwrap_or(Shared::Nothing)))
    }

    fn flush(
        &mut self,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        self.hand_over();
        self.expander.flush(context, rest)
    }

    /// Gives the expander what was found; it has nothing else.
    fn hand_over(&mut self) {
        let found = std::mem::take(&mut self.found);
        let nodes = self.node.map(|slot| Added::Nodes(slot, found.neighbours));
        let ids = self
            .relationship
            .map(|slot| Added::Relationships(slot, found.relationships));
        self.expander.origins = found.rows;
        self.expander.added.clear();
        self.expander.added.extend(nodes.into_iter().chain(ids));
    }
}

/// Fewer rows are not worth reading the relationships of the node that they all are to be connected with.
const SHARED_ROWS_MIN: usize = 3;

/// So many relationships of that node cost as much as one look for those between two nodes.
const SHARED_RELATIONSHIPS_PER_ROW: u64 = 16;

/// The node that a run of rows has in common, if its relationships are worth reading.
enum Shared {
    Start(Neighbours),
    End(Neighbours),
    Nothing,
}

/// The relationships of a node, by the node at the other end.
struct Neighbours {
    by_node: Vec<(NodeId, RelationshipId)>,
    /// A bit for the last digits of each of these nodes: most rows have none, and need not be looked for.
    bits: Box<[u64; 64]>,
}

impl Neighbours {
    /// Reads them, if that is cheaper than to look from each row's node.
    fn read(
        node: NodeId,
        direction: Option<Direction>,
        types: &[TypeId],
        rows: usize,
        context: &mut Context<'_>,
    ) -> Result<Option<Self>, QueryError> {
        let read = context.read();
        if rows < context.rules.threshold(SHARED_ROWS_MIN, 1)
            || !context.rules.allows(Rule::ExpandIntersection)
        {
            return Ok(None);
        }
        let degree_max = rows as u64 * SHARED_RELATIONSHIPS_PER_ROW;
        let Some(degree) = read.degree_within(node, direction, types, degree_max)? else {
            return Ok(None);
        };
        context.rules.note(Rule::ExpandIntersection);
        let mut found = Vec::with_capacity(degree as usize);
        read.expand(node, direction, types, |neighbour, id, _| {
            found.push((neighbour, id));
        })?;
        // Those with one neighbour stay in the order in which a walk from there finds them.
        found.sort_by_key(|(neighbour, _)| *neighbour);
        context.tick(found.len())?;
        let mut bits = Box::new([0; 64]);
        for (NodeId(id), _) in &found {
            bits[(id / 64 % 64) as usize] |= 1 << (id % 64);
        }
        Ok(Some(Self {
            by_node: found,
            bits,
        }))
    }

    #[inline]
    fn may_have(&self, NodeId(id): NodeId) -> bool {
        self.bits[(id / 64 % 64) as usize] >> (id % 64) & 1 == 1
    }

    fn ids_to(&self, node: NodeId) -> impl Iterator<Item = RelationshipId> {
        let first = self
            .by_node
            .partition_point(|(neighbour, _)| *neighbour < node);
        let of_node = self.by_node[first..]
            .iter()
            .take_while(move |(neighbour, _)| *neighbour == node);
        of_node.map(|(_, id)| *id)
    }
}
