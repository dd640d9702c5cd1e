//! Reads beside writes.
//!
//! Writers commit to one graph. A twin gets their changes between the turns, and absorbs them at once: it gives the time at rest. Asked
//! while the writers run, it also gives the limit, which is what sharing the cores and the disk with them costs. With a core apart for the
//! reader, only their changes of the graph and of the caches slow it.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use retrograph_graph::value::Value;
use serde_json::json;

use super::{Apart, Asked, COMPARED, Tell, micros};
use crate::family::Family;
use crate::limit::Answer;
use crate::measure::Cap;
use crate::social::{Social, since};
use crate::write;

/// How many threads write: each waits for the disk.
const WRITERS: u32 = 16;

/// A turn at rest takes this part of the time of a measurement.
const TURN_PART: u32 = 10;

/// A turn has one commit for so many relationships at most. A small graph would outgrow its readers, and their turn never end.
const RELATIONSHIPS_PER_COMMIT: usize = 100;

/// What is written: each commit makes or changes one element, anywhere in the graph.
#[derive(Clone, Copy)]
enum Writes {
    NewRelationships,
    People,
    Relationships,
}

/// The parameters of a commit.
type Fields = [(&'static str, Value); 3];

impl Writes {
    /// What makes the graph larger comes last.
    const ALL: [Self; 3] = [Self::People, Self::Relationships, Self::NewRelationships];

    const fn name(self) -> &'static str {
        match self {
            Self::NewRelationships => "new relationships",
            Self::People => "properties of people",
            Self::Relationships => "properties of relationships",
        }
    }

    const fn text(self) -> &'static str {
        match self {
            Self::NewRelationships => write::RELATIONSHIP.1,
            Self::People => "MATCH (p:Person {id: $id}) SET p.age = $age, p.city = $city",
            Self::Relationships => {
                "MATCH (:Person {id: $id})-[k:KNOWS]->(:Person {id: $other}) SET k.since = $since"
            }
        }
    }

    /// Each writer changes elements of its own, so that the order among writers does not matter.
    fn draw(self, social: &Social, writer: u32, rng: &mut ChaCha8Rng) -> Fields {
        let (people, writers) = (&social.people, WRITERS as usize);
        let mut own =
            |count: usize| rng.random_range(0..count / writers) * writers + writer as usize;
        let [one, other] = match self {
            Self::Relationships => {
                let known = &social.relationships[own(social.relationships.len())];
                [known.source as usize, known.target as usize]
            }
            _ => [own(people.len()), rng.random_range(0..people.len())],
        };
        let (id, other) = (("id", Value::Int(people[one].id)), &people[other]);
        match self {
            Self::People => {
                let city = Value::String(social.cities[usize::from(other.city)].as_ref().into());
                [id, ("age", Value::Int(other.age.into())), ("city", city)]
            }
            _ => [
                id,
                ("other", Value::Int(other.id)),
                ("since", Value::Int(since(rng))),
            ],
        }
    }
}

/// Two graphs with the same data.
pub(super) struct Twins<'a> {
    pub written: Asked<'a>,
    pub twin: Asked<'a>,
    pub social: &'a Social,
    /// Commits a second.
    pub rate: u32,
    pub turns: u32,
    pub apart: Option<&'a Apart>,
}

/// Median times in microseconds, and the commits a second that the writers have reached.
struct Turn {
    at_rest: f64,
    beside: f64,
    limit: f64,
    commits: f64,
}

impl Twins<'_> {
    /// Tells of each question the middle ratios of all turns.
    pub fn measure(&self, families: &[Family], tell: &mut Tell<'_>) -> anyhow::Result<()> {
        self.written.graph.warm()?;
        self.twin.graph.warm()?;
        for writes in Writes::ALL {
            for &family in families {
                let cap = self.cap(family)?;
                let turns = (0..self.turns).map(|number| self.turn(number, writes, family, cap));
                let turns = turns.collect::<anyhow::Result<Vec<_>>>()?;
                self.compare(family)?;
                let middle = |of: fn(&Turn) -> f64| {
                    let mut all = Vec::from_iter(turns.iter().map(of));
                    *all.select_nth_unstable_by(turns.len() / 2, f64::total_cmp)
                        .1
                };
                tell(json!({
                    "cores": self.apart.map_or("shared", |_| "apart"),
                    "writes": writes.name(),
                    "commits_a_second": middle(|turn| turn.commits).round(),
                    "family": family.name(),
                    "at_rest": middle(|turn| turn.at_rest),
                    "ratio": middle(|turn| turn.beside / turn.at_rest),
                    "limit_ratio": middle(|turn| turn.limit / turn.at_rest),
                }))?;
            }
        }
        Ok(())
    }

    /// As many calls as fit into a turn at rest. All make these, so that they ask about the same people.
    fn cap(&self, family: Family) -> anyhow::Result<Cap> {
        let cap = Cap {
            time: self.twin.cap.time / TURN_PART,
            ..self.twin.cap
        };
        Ok(Cap {
            calls: self.twin.time_within(cap, family)?.calls,
            time: Duration::MAX,
        })
    }

    /// The two graphs take turns in being asked first.
    fn turn(&self, number: u32, writes: Writes, family: Family, cap: Cap) -> anyhow::Result<Turn> {
        let time = |asked: &Asked<'_>| {
            let times = asked.time_within(cap, family);
            times.map(|times| micros(times.median_ns))
        };
        let (at_rest, first) = (time(&self.twin)?, number as usize % 2);
        let (is_over, begun) = (&AtomicBool::new(false), Instant::now());
        let (times, took, rows) = std::thread::scope(|scope| {
            let start = |writer| scope.spawn(move || self.write(writes, writer, begun, is_over));
            let writers = Vec::from_iter((0..WRITERS).map(start));
            let bound = self.apart.map(Apart::bind).transpose();
            let mut both = [&self.twin, &self.written];
            both.rotate_left(first);
            let mut times = both.map(time);
            times.rotate_right(first);
            is_over.store(true, Ordering::Relaxed);
            let mut rows = Vec::new();
            for writer in writers {
                rows.extend(writer.join().ok().context("a writer has panicked")??);
            }
            bound?;
            anyhow::Ok((times, begun.elapsed(), rows))
        })?;
        let commits = rows.len() as f64 / took.as_secs_f64();
        self.catch_up(writes, rows)?;
        let [limit, beside] = times;
        Ok(Turn {
            at_rest,
            beside: beside?,
            limit: limit?,
            commits,
        })
    }

    /// Makes the commits of one writer when they are due, and gives them.
    fn write(
        &self,
        writes: Writes,
        writer: u32,
        begun: Instant,
        is_over: &AtomicBool,
    ) -> anyhow::Result<Vec<Fields>> {
        let mut rng = ChaCha8Rng::seed_from_u64(self.written.graph.latest().0);
        rng.set_stream(writer.into());
        let (pause, mut done) = (Duration::from_secs(1) / self.rate, Vec::new());
        let commits_max =
            self.social.relationships.len() / RELATIONSHIPS_PER_COMMIT / WRITERS as usize;
        while !is_over.load(Ordering::Relaxed) && done.len() < commits_max {
            let due = pause * (writer + WRITERS * done.len() as u32);
            std::thread::sleep(due.saturating_sub(begun.elapsed()));
            let fields = writes.draw(self.social, writer, &mut rng);
            let parameters = write::parameters(fields.clone());
            self.written
                .ask(writes.text(), &parameters, &mut Answer::default())?;
            done.push(fields);
        }
        Ok(done)
    }

    /// Makes the changes of some commits to the twin.
    fn catch_up(&self, writes: Writes, rows: Vec<Fields>) -> anyhow::Result<()> {
        let text = format!("UNWIND $rows AS row {}", writes.text().replace('$', "row."));
        let rows = Value::list(Vec::from_iter(rows.into_iter().map(write::row)));
        let parameters = write::parameters([("rows", rows)]);
        self.twin.ask(&text, &parameters, &mut Answer::default())?;
        Ok(self.twin.graph.warm()?)
    }

    fn compare(&self, family: Family) -> anyhow::Result<()> {
        let (mut found, mut expected) = (Answer::default(), Answer::default());
        for draw in &self.twin.draws[..COMPARED] {
            let (text, parameters) = (family.text(), family.parameters(draw));
            self.written.ask(text, &parameters, &mut found)?;
            self.twin.ask(text, &parameters, &mut expected)?;
            let is_same = found.sorted() == expected.sorted();
            ensure!(is_same, "{} differs behind writes", family.name());
        }
        Ok(())
    }
}
