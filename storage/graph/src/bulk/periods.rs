//! Stated times in a bulk load: when the relationships of a batch hold, and when their ends do.
//!
//! ```text
//! periods := (block first settled)…       of relationships, ascending; the instants are signed
//! ```

use std::collections::BTreeMap;

use crate::error::GraphError;
use crate::ids::{NodeId, RelationshipId, SystemTime, Version};
use crate::log::replica::Replica;
use crate::store::blocks::{BLOCK_IDS, Space};
use crate::store::encoding::DecodeError;
use crate::store::encoding::varint::{Reader, put_i64, put_u64};
use crate::valid_time::timeline::columns::{KNOWN_KEYS, column_value};
use crate::valid_time::timeline::{Period, Told};
use crate::value::Value;

/// What the periods of a batch come to, as far as the time of its commit does not decide.
///
/// For each block it has the first instant at which any holds, and the one from which on all hold for ever.
#[derive(Default)]
pub(super) struct Periods(BTreeMap<u64, [SystemTime; 2]>);

impl Periods {
    pub fn add(&mut self, id: RelationshipId, Period { from, to }: Period) {
        let settled = to.map_or(from, |_| SystemTime(i64::MAX));
        let block = self.0.entry(id.0 / BLOCK_IDS).or_insert([from, settled]);
        *block = [block[0].min(from), block[1].max(settled)];
    }

    /// Empty if no time was stated.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        for (block, instants) in &self.0 {
            put_u64(*block, &mut bytes);
            instants.iter().for_each(|it| put_i64(it.0, &mut bytes));
        }
        bytes
    }

    /// What they tell if they are committed at a time: as much as all records of a block together.
    pub fn told(bytes: &[u8], time: SystemTime) -> Result<Vec<(Space, u64, Told)>, DecodeError> {
        let (mut reader, mut all) = (Reader::new(bytes), Vec::new());
        while reader.remaining() > 0 {
            let id = reader.varint("block")?.saturating_mul(BLOCK_IDS);
            let told = Told {
                is_backdated: reader.signed("valid time")? < time.0,
                is_apart: reader.signed("valid time")? > time.0,
                varies: false,
            };
            all.extend((told != Told::default()).then_some((Space::Relationships, id, told)));
        }
        Ok(all)
    }
}

/// For some nodes a period throughout which they hold in the view.
#[derive(Default)]
pub(super) struct EndPeriods(foldhash::HashMap<NodeId, Period>);

impl EndPeriods {
    pub fn remove(&mut self, node: NodeId) {
        self.0.remove(&node);
    }

    /// The first stretch of a period in which a node does not hold, if there is one. A node that the view lacks is of the load, and
    /// holds from `now` on.
    pub fn gap(
        &mut self,
        replica: &Replica,
        (view, now): (Version, SystemTime),
        node: NodeId,
        period: Period,
    ) -> Result<Option<Period>, GraphError> {
        let covers = |known: &Period| known.meet(&period) == Some(period);
        if self.0.get(&node).is_some_and(covers) {
            return Ok(None);
        }
        // Not by a page: those that are read follow each batch.
        let stated = replica.stored(view).element(node.into(), |record| {
            let [first, last] = KNOWN_KEYS.map(|key| column_value(record, key));
            Ok(stated_period(first?, last?))
        })?;
        let holding = match stated {
            None => vec![Period::since(now)],
            Some(Some(stated)) if covers(&stated) => vec![stated],
            Some(_) => holding(replica, view, node)?,
        };
        let next = holding
            .into_iter()
            .find(|it| it.to.is_none_or(|to| to > period.from));
        let gap = match next {
            Some(known) if covers(&known) => {
                self.0.insert(node, known);
                return Ok(None);
            }
            Some(Period { from, .. }) if from > period.from => Period {
                to: Some(from),
                ..period
            },
            Some(Period { to: Some(to), .. }) => Period::since(to),
            _ => period,
        };
        Ok(gap.meet(&period))
    }
}

/// The period that the columns of a record have, if it is all that the record says.
fn stated_period(first: Option<Value>, last: Option<Value>) -> Option<Period> {
    let instant = |value| match value {
        Some(Value::Int(instant)) => Some(instant),
        _ => None,
    };
    Some(Period {
        from: SystemTime(instant(first)?),
        to: instant(last).map(|last| SystemTime(last + 1)),
    })
}

/// The longest periods in which a node holds, in their order.
fn holding(replica: &Replica, view: Version, node: NodeId) -> Result<Vec<Period>, GraphError> {
    let holds = replica.holds(view, node.into(), Period::ALWAYS)?;
    Ok(holds
        .pieces()
        .filter_map(|(piece, holds)| holds.then_some(piece))
        .collect())
}
