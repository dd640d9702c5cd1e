//! Time clauses: the state that one names, queries over a range of time, and writes for a period of valid time.
//!
//! The evaluator knows only whole states. It answers a query over a range if that can be reduced to them:
//!
//! * a query that keeps the rows whose period contains an instant has the rows of the state at that instant;
//! * a query that returns distinct properties has the distinct rows of all states in the range.
//!
//! In the same way, a write for a period is that write in each state of the period.

use std::borrow::Cow;
use std::ops::{Bound, RangeBounds as _};
use std::sync::Arc;

use retrograph_cypher::ast::{self, Clause, ExpressionKind, StatementBody, SystemTime, ValidTime};
use retrograph_graph::value::{Value, temporal};

use super::graph::MemoryGraph;
use super::{Evaluated, Evaluator, Instants, Row, Stop, Table};
use crate::tree;

/// Instants in microseconds since 1970.
pub type Period = (Bound<i64>, Bound<i64>);

/// One of the two kinds of time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Axis {
    /// When something was recorded.
    System,
    /// When it held in the world.
    Valid,
}

/// The expression for an instant.
#[must_use]
pub fn instant_text(instant: i64) -> String {
    let (seconds, micros) = (instant / 1_000_000, instant % 1_000_000);
    format!("datetime.fromEpoch({seconds}, {})", micros * 1_000)
}

/// The predicate that the period of a row contains an instant.
#[must_use]
pub fn contains_text(axis: Axis, instant: i64) -> String {
    let instant = instant_text(instant);
    let axis = match axis {
        Axis::System => "system",
        Axis::Valid => "valid",
    };
    format!(
        "coalesce({axis}_from() <= {instant}, true) AND coalesce({axis}_to() > {instant}, true)"
    )
}

/// The state that is in force at an instant; an empty graph before the first.
#[must_use]
pub fn state_at(timeline: &Instants, instant: i64) -> Arc<MemoryGraph> {
    let state = timeline.range(..=instant).next_back();
    state.map_or_else(Arc::default, |(_, state)| Arc::clone(state))
}

fn unsupported<T>(what: &str) -> Evaluated<T> {
    Err(Stop::Unsupported(what.to_owned()))
}

impl<'a> Evaluator<'a> {
    /// The rows of the outermost query, under its time clause.
    pub(super) fn in_time(&mut self, query: &ast::Query) -> Evaluated<Table> {
        if let Some(time) = &query.time {
            if let Some((axis, period)) = self.range_of(time)? {
                return self.over_range(query, axis, period);
            }
            self.graph = Cow::Owned((*self.state_of(time)?).clone());
        }
        self.parts(query, vec![Row::new()])
    }

    /// The state that a time clause names.
    pub(super) fn state_of(&mut self, time: &ast::TimeClause) -> Evaluated<Arc<MemoryGraph>> {
        match (&time.system, &time.valid) {
            (Some(SystemTime::Version(version)), None) => {
                let version = self.version(version)?;
                Ok(Arc::clone(&self.versions[&version]))
            }
            (Some(SystemTime::AsOf(instant)), None) => match self.instant(instant)? {
                Some(instant) if self.instants.range(..=instant).next().is_some() => {
                    Ok(state_at(self.instants, instant))
                }
                _ => unsupported("an instant before the graph"),
            },
            (None | Some(SystemTime::Version(_)), Some(ValidTime::AsOf(instant))) => {
                let timeline = match &time.system {
                    Some(SystemTime::Version(version)) => {
                        let version = self.version(version)?;
                        self.valid
                            .range(..=version)
                            .next_back()
                            .map(|(_, timeline)| timeline)
                    }
                    _ => Some(self.timeline(Axis::Valid)),
                };
                match timeline.zip(self.instant(instant)?) {
                    Some((timeline, instant)) => Ok(state_at(timeline, instant)),
                    None => unsupported("this instant of valid time"),
                }
            }
            _ => unsupported("this time clause"),
        }
    }

    /// The states along an axis. Where no valid time was stated, a write holds from its commit on.
    fn timeline(&self, axis: Axis) -> &'a Instants {
        match (axis, self.valid.last_key_value()) {
            (Axis::Valid, Some((_, timeline))) => timeline,
            _ => self.instants,
        }
    }

    fn version(&mut self, version: &ast::Expression) -> Evaluated<u64> {
        match self.eval(version, &Row::new())? {
            Value::Int(version) if self.versions.contains_key(&version.cast_unsigned()) => {
                Ok(version.cast_unsigned())
            }
            _ => unsupported("this version"),
        }
    }

    /// None for null.
    fn instant(&mut self, instant: &ast::Expression) -> Evaluated<Option<i64>> {
        let instant = match self.eval(instant, &Row::new())? {
            Value::Null => return Ok(None),
            Value::String(text) => temporal::DateTime::parse(&text).ok(),
            Value::DateTime(instant) => Some((*instant).clone()),
            _ => None,
        };
        match instant {
            Some(instant) => Ok(Some(
                instant.epoch_second * 1_000_000 + i64::from(instant.nanosecond / 1_000),
            )),
            None => unsupported("an instant that is none"),
        }
    }

    fn period(
        &mut self,
        from: &ast::Expression,
        to: Option<&ast::Expression>,
        end: fn(i64) -> Bound<i64>,
    ) -> Evaluated<Period> {
        let to = to.map(|to| self.instant(to)).transpose()?.flatten();
        let from = self.instant(from)?;
        Ok((
            from.map_or(Bound::Unbounded, Bound::Included),
            to.map_or(Bound::Unbounded, end),
        ))
    }

    /// The range that a time clause names, if it names one.
    fn range_of(&mut self, time: &ast::TimeClause) -> Evaluated<Option<(Axis, Period)>> {
        let always = (Bound::Unbounded, Bound::Unbounded);
        Ok(Some(match (&time.system, &time.valid) {
            (Some(SystemTime::All), None) => (Axis::System, always),
            (None, Some(ValidTime::All)) => (Axis::Valid, always),
            (Some(SystemTime::Range { from, to }), None) => {
                (Axis::System, self.period(from, Some(to), Bound::Excluded)?)
            }
            (None, Some(ValidTime::Range { from, to })) => {
                (Axis::Valid, self.period(from, Some(to), Bound::Excluded)?)
            }
            (Some(SystemTime::Between { from, to }), None) => {
                (Axis::System, self.period(from, Some(to), Bound::Included)?)
            }
            (None, Some(ValidTime::Between { from, to })) => {
                (Axis::Valid, self.period(from, Some(to), Bound::Included)?)
            }
            _ => return Ok(None),
        }))
    }

    fn over_range(&mut self, query: &ast::Query, axis: Axis, period: Period) -> Evaluated<Table> {
        let mut query = query.clone();
        let timeline = self.timeline(axis);
        let instant = self.take_instant(&mut query.first.clauses, axis)?;
        let instants = match instant {
            Some(instant) if period.contains(&instant) => vec![instant],
            None if returns_distinct_properties(&query) => {
                let first = match period.0 {
                    Bound::Included(first) => Some(first),
                    _ => None,
                };
                let instants = first.into_iter().chain(timeline.keys().copied());
                instants
                    .filter(|instant| period.contains(instant))
                    .collect()
            }
            _ => return unsupported("this query over a range of time"),
        };
        let mut ask = |state: &MemoryGraph| {
            self.graph = Cow::Owned(state.clone());
            self.parts(&query, vec![Row::new()])
        };
        // The engine may test a predicate on any version, so the errors of all states count.
        for state in timeline.values() {
            ask(state)?;
        }
        let tables = instants
            .iter()
            .map(|instant| ask(&state_at(timeline, *instant)));
        let Some(mut table) =
            tables
                .collect::<Evaluated<Vec<_>>>()?
                .into_iter()
                .reduce(|mut all, table| {
                    all.rows.extend(table.rows);
                    all
                })
        else {
            return unsupported("an empty range of time");
        };
        if instant.is_none() {
            let rows = self.arranged(table.rows);
            table.rows = self.distinct(rows, table.columns.as_deref().unwrap_or_default());
        }
        Ok(table)
    }

    /// Takes out the filter that [`contains_text`] writes, if it stands between the last MATCH and the result.
    fn take_instant(&mut self, clauses: &mut Vec<Clause>, axis: Axis) -> Evaluated<Option<i64>> {
        let [matches @ .., Clause::Filter(filter), Clause::Return(_)] = &clauses[..] else {
            return Ok(None);
        };
        let (mut open, mut named) = (vec![filter.predicate.clone()], None);
        while let Some(part) = open.pop() {
            tree::children(&part, &mut |child| open.push(child.clone()));
            if matches!(&part.kind, ExpressionKind::Function(call) if call.name.to_string() == "datetime.fromEpoch")
            {
                named = self.instant(&part)?;
            }
        }
        let is_that_filter =
            |instant: &i64| filter.predicate.to_string() == contains_text(axis, *instant);
        let instant = named
            .filter(is_that_filter)
            .filter(|_| are_matches(matches));
        if instant.is_some() {
            clauses.remove(clauses.len() - 2);
        }
        Ok(instant)
    }

    /// The period for which a statement writes, and the statement without it. None if it states no period.
    pub(super) fn stated_period(
        &mut self,
        statement: &ast::Statement,
    ) -> Evaluated<Option<(Period, ast::Statement)>> {
        let mut plain = statement.clone();
        let StatementBody::Query(query) = &mut plain.body else {
            return Ok(None);
        };
        let period = match (query.time.take(), query.first.clauses.last_mut()) {
            (Some(time), _) => self.range_of(&time)?.map(|(_, period)| period),
            (None, Some(last)) => match last.clone() {
                Clause::Stated(ast::Stated {
                    clause,
                    valid: Some(valid),
                    ..
                }) => {
                    *last = *clause;
                    Some(self.period(&valid.from, valid.to.as_ref(), Bound::Excluded)?)
                }
                _ => None,
            },
            (None, None) => None,
        };
        Ok(period.map(|period| (period, plain)))
    }
}

/// Whether clauses are a MATCH, and then any number of MATCH and OPTIONAL MATCH.
fn are_matches(clauses: &[Clause]) -> bool {
    matches!(clauses.first(), Some(Clause::Match(first)) if !first.optional)
        && clauses
            .iter()
            .all(|clause| matches!(clause, Clause::Match(_)))
}

fn returns_distinct_properties(query: &ast::Query) -> bool {
    let [matches @ .., Clause::Return(result)] = &query.first.clauses[..] else {
        return false;
    };
    let ast::Projection {
        distinct,
        star,
        items,
        order_by,
        skip,
        limit,
        ..
    } = &result.projection;
    let is_property = |item: &ast::ProjectionItem| {
        matches!(item.expression.kind, ExpressionKind::Property { .. })
    };
    are_matches(matches)
        && *distinct
        && !star
        && items.iter().all(is_property)
        && order_by.is_empty()
        && skip.is_none()
        && limit.is_none()
}
