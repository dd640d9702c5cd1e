//! Writes for a period of valid time, and the states in valid time that they leave.
//!
//! All stated periods begin and end at one of a few [`BOUNDARIES`], so the reference needs one state for each of them.

use std::ops::RangeBounds as _;
use std::sync::Arc;

use anyhow::anyhow;
use retrograph_cypher::ast::Statement;
use retrograph_engine::RuleSettings;
use retrograph_graph::ids::SystemTime;

use super::{Found, World};
use crate::answer::of_graph;
use crate::generate::BOUNDARIES;
use crate::reference::graph::MemoryGraph;
use crate::reference::time::{Period, state_at};
use crate::reference::{Eagerness, Instants};
use crate::verdict::{Kind, Verdict, different};

impl World {
    /// Whether a valid time was ever stated.
    #[must_use]
    pub fn is_timed(&self) -> bool {
        !self.valid.is_empty()
    }

    /// The states in valid time as a version knew them. If no time was stated, they are those of the commits.
    #[must_use]
    pub fn valid_timeline(&self, version: u64) -> &Instants {
        let known = self.valid.range(..=version).next_back();
        known.map_or(&self.instants, |(_, timeline)| timeline)
    }

    /// Commits a write for a period, and compares the state at each boundary. `plain` is the write without its period.
    pub(super) fn commit_for_period(
        &mut self,
        text: &str,
        period: Period,
        plain: &Statement,
    ) -> anyhow::Result<Verdict> {
        let found = self.ask(text, RuleSettings::default(), None);
        if !matches!(found, Found::Rows(_)) {
            return Ok(different(
                Kind::Failure,
                found.sequence().concat(),
                String::new(),
            ));
        }
        let read = self.graph.read_latest();
        let before = self.valid.values().next_back().cloned().unwrap_or_default();
        let mut timeline = Instants::new();
        for instant in BOUNDARIES {
            let state = state_at(&before, instant);
            let expected = match period.contains(&instant) {
                true => of_graph(
                    &self
                        .reference(plain, &state, 0, Eagerness::Whole)
                        .map_err(|stop| anyhow!("{text}: {stop}"))?
                        .graph,
                ),
                false => of_graph(&state),
            };
            let after = MemoryGraph::copy_of(&read.valid_at(SystemTime(instant))?)?;
            if of_graph(&after) != expected {
                let engine = format!("-- at {instant}:\n{}", of_graph(&after).join("\n"));
                return Ok(different(Kind::State, engine, expected.join("\n")));
            }
            timeline.insert(instant, Arc::new(after));
        }
        self.latest = state_at(&timeline, self.instant);
        self.valid.insert(read.version().0, timeline);
        self.note_version()?;
        Ok(Verdict::Same)
    }
}
