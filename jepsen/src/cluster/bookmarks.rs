//! Programs that pass their bookmark from request to request, as drivers do, and mix writes with reads of the present
//! and of the past. No bookmark goes back, each read of the present has the program's own writes, and the past is exact.
//!
//! A client stays with one member, so the programs belong to the workload and move between members and protocols.

use anyhow::Result;
use parking_lot::Mutex;
use rand::RngExt as _;
use rand::seq::IndexedRandom as _;
use rand_chacha::ChaCha8Rng;
use retrograph_bolt::Value;
use retrograph_bolt::client::Answer;
use retrograph_bolt::message::request::{Extra, Mode};
use retrograph_bolt::value::Map;

use super::session::{Failed, Session, extra};
use super::workload::{Outcome, Seen, Workload};
use crate::violation::hold;

const PROGRAMS: usize = 3;
const READ: &str = "MATCH (o:Own {id: $id}) RETURN o.n";
const INCREMENT: &str = "MATCH (o:Own {id: $id}) SET o.n = o.n + 1 RETURN o.n";

/// See the module.
#[derive(Default)]
pub(crate) struct Bookmarks {
    programs: [Mutex<Program>; PROGRAMS],
    /// The acknowledged writes of all programs, in the order of their answers.
    writes: Mutex<Vec<Written>>,
    present: Mutex<Seen>,
    past: Mutex<Seen>,
}

/// A program, which increases a counter of its own and makes one request at a time.
#[derive(Debug, Default)]
struct Program {
    bookmark: Option<String>,
    /// The highest value of its counter that the program has seen.
    least: i64,
}

/// The counter of a program had this value at this version.
#[derive(Clone, Copy, Debug)]
struct Written {
    program: usize,
    version: i64,
    value: i64,
}

/// What a request answered. A value of -1 stands for a missing row.
#[derive(Debug)]
struct Found {
    value: i64,
    version: Option<i64>,
    bookmark: Option<String>,
}

impl From<Answer> for Found {
    fn from((rows, summary): Answer) -> Self {
        Self {
            value: match rows.first().map(Vec::as_slice) {
                Some([Value::Int(value)]) => *value,
                _ => -1,
            },
            version: match summary.get("version") {
                Some(Value::Int(version)) => Some(*version),
                _ => None,
            },
            bookmark: match summary.get("bookmark") {
                Some(Value::String(bookmark)) => Some(bookmark.clone()),
                _ => None,
            },
        }
    }
}

/// The version that a bookmark names.
fn version_of(bookmark: Option<&String>) -> Option<u64> {
    bookmark?.rsplit(':').next()?.parse().ok()
}

impl Program {
    fn extra(&self, mode: Mode) -> Extra {
        Extra {
            bookmarks: self.bookmark.iter().cloned().collect(),
            ..extra(mode)
        }
    }

    /// Replaces the bookmark by that of an answer, if the answer has one.
    fn advance(&mut self, found: &Found) -> Result<()> {
        let Some(bookmark) = &found.bookmark else {
            return Ok(());
        };
        let sent = self.bookmark.replace(bookmark.clone());
        hold!(
            version_of(Some(bookmark)) >= version_of(sent.as_ref()),
            "the bookmark went back from {sent:?} to {bookmark}"
        );
        Ok(())
    }

    /// Judges an answer about the present, from a request that added `added` to the counter.
    fn judge_present(&mut self, found: &Found, added: i64) -> Result<()> {
        self.advance(found)?;
        let least = self.least + added;
        hold!(
            found.value >= least,
            "a program found its counter at {}, and had seen enough to expect {least}",
            found.value
        );
        self.least = found.value;
        Ok(())
    }

    /// Judges an answer about the version of an earlier write.
    fn judge_past(&mut self, found: &Found, written: Written) -> Result<()> {
        self.advance(found)?;
        hold!(
            found.value == written.value,
            "the past has {} in place of {written:?}",
            found.value
        );
        Ok(())
    }
}

/// Runs a statement about the counter of a program, by itself or in an explicit transaction.
fn ask(
    session: &mut Session,
    text: &str,
    program: usize,
    extra: Extra,
    is_explicit: bool,
) -> Result<Found, Failed> {
    let id = i64::try_from(program).unwrap_or(-1);
    let parameters = Map::from([("id".to_owned(), Value::Int(id))]);
    if !is_explicit {
        return session.run(text, parameters, extra).map(Found::from);
    }
    session.begin(extra)?;
    let found = Found::from(session.continue_with(text, parameters)?);
    let bookmark = session.commit()?;
    Ok(Found { bookmark, ..found })
}

impl Bookmarks {
    fn write(&self, session: &mut Session, id: usize, program: &mut Program) -> Result<(), Failed> {
        let found = ask(session, INCREMENT, id, program.extra(Mode::Write), false)?;
        self.present.lock().note(program.judge_present(&found, 1));
        self.writes
            .lock()
            .extend(found.version.map(|version| Written {
                program: id,
                version,
                value: found.value,
            }));
        Ok(())
    }

    fn read_present(
        &self,
        session: &mut Session,
        id: usize,
        program: &mut Program,
        is_explicit: bool,
    ) -> Result<(), Failed> {
        let found = ask(session, READ, id, program.extra(Mode::Read), is_explicit)?;
        self.present.lock().note(program.judge_present(&found, 0));
        Ok(())
    }

    /// Reads the version of the first, the last or any write of any program. The last may be after the bookmark.
    fn read_past(
        &self,
        session: &mut Session,
        program: &mut Program,
        random: &mut ChaCha8Rng,
    ) -> Result<(), Failed> {
        let writes = self.writes.lock();
        let written = match random.random_range(0..3) {
            0 => writes.first(),
            1 => writes.last(),
            _ => writes.choose(random),
        };
        let written = written.copied();
        drop(writes);
        let written = written.ok_or_else(|| Failed::NotDone("there is no past".to_owned()))?;
        let mut extra = program.extra(match random.random_bool(0.2) {
            true => Mode::Write,
            false => Mode::Read,
        });
        let is_in_text = random.random_bool(0.3);
        let text = if is_in_text {
            format!("AS OF VERSION {} {READ}", written.version)
        } else {
            let version = Value::Int(written.version);
            extra.metadata.insert("as_of".to_owned(), version);
            READ.to_owned()
        };
        let is_explicit = !is_in_text && random.random_bool(0.5);
        let found = ask(session, &text, written.program, extra, is_explicit)?;
        self.past.lock().note(program.judge_past(&found, written));
        Ok(())
    }
}

impl Workload for Bookmarks {
    fn name(&self) -> &'static str {
        "bookmarks"
    }

    fn prepare(&self, session: &mut Session) -> Result<()> {
        let text = format!("UNWIND range(0, {PROGRAMS} - 1) AS id CREATE (:Own {{id: id, n: 0}})");
        session.run(&text, Map::new(), extra(Mode::Write))?;
        Ok(())
    }

    fn step(&self, session: &mut Session, random: &mut ChaCha8Rng) -> Outcome {
        let id = random.random_range(0..PROGRAMS);
        let program = &mut self.programs[id].lock();
        Outcome::from(&match random.random_range(0..3) {
            0 => self.write(session, id, program),
            1 => self.read_present(session, id, program, random.random_bool(0.3)),
            _ => self.read_past(session, program, random),
        })
    }

    fn judge(&self, members: &mut [Session]) -> Result<String> {
        for member in members {
            for (id, program) in self.programs.iter().enumerate() {
                self.read_present(member, id, &mut program.lock(), false)?;
            }
        }
        let (present, past) = (self.present.lock().end()?, self.past.lock().end()?);
        hold!(past > 0, "no read of the past was answered");
        Ok(format!(
            "none went back in {present} answers about the present and {past} about the past"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn program() -> Program {
        Program {
            bookmark: Some("rg:0:1:10".to_owned()),
            least: 4,
        }
    }

    fn found(value: i64, bookmark: Option<u64>) -> Found {
        Found {
            value,
            version: None,
            bookmark: bookmark.map(|version| format!("rg:0:1:{version}")),
        }
    }

    #[test]
    fn a_stale_read_and_a_lost_write_are_noticed() {
        assert!(program().judge_present(&found(4, Some(10)), 0).is_ok());
        assert!(program().judge_present(&found(3, Some(10)), 0).is_err());
        assert!(program().judge_present(&found(4, Some(11)), 1).is_err());
    }

    #[test]
    fn a_wrong_past_and_a_bookmark_that_goes_back_are_noticed() {
        let written = Written {
            program: 0,
            version: 9,
            value: 2,
        };
        assert!(program().judge_past(&found(2, Some(10)), written).is_ok());
        assert!(program().judge_past(&found(2, None), written).is_ok());
        assert!(program().judge_past(&found(3, Some(10)), written).is_err());
        assert!(program().judge_past(&found(2, Some(9)), written).is_err());
    }
}
