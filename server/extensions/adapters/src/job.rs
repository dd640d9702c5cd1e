//! A run as a job in the ledger of its graph, whose steps say how many records are done.
//!
//! A step follows the commit that it reports, so a run that is killed between the two repeats some records. Mappings allow that.

use std::time::{Duration, Instant};

use retrograph_graph::value::{Map, Value};
use sha2::{Digest, Sha256};

use crate::{Refusal, Target};

/// How often a step is recorded.
const STEP_TIME: Duration = Duration::from_secs(1);

pub(crate) struct Job {
    name: String,
    /// The digest of the adapter and its input.
    subject: String,
    version: u64,
    steps: u64,
    stepped_at: Instant,
    pub done: u64,
}

impl Job {
    /// Goes on with the last run of an adapter if that has the same subject and is unfinished. Otherwise begins one.
    pub fn open(target: &mut dyn Target, adapter: &str, subject: String) -> Result<Self, Refusal> {
        let query = "CALL graph.jobs() YIELD kind, job, state, subject, version, steps, done, started \
            WHERE kind = 'adapter' AND job STARTS WITH $prefix RETURN job, state, subject, version, steps, done ORDER BY started DESC LIMIT 1";
        let answer = target.run(
            "job",
            query,
            Map::from([("prefix".into(), Value::string(format!("{adapter}@")))]),
        )?;
        let text = |column| {
            answer
                .rows
                .first()
                .and_then(|row| row.get(column)?.as_str())
                .unwrap_or_default()
        };
        let number = |column| {
            answer
                .rows
                .first()
                .and_then(|row| row.get(column)?.as_u64())
                .unwrap_or_default()
        };
        let mut job = Self {
            name: text("job").to_owned(),
            subject,
            version: number("version"),
            steps: number("steps"),
            stepped_at: Instant::now(),
            done: number("done"),
        };
        // The step is refused if the job is that of another user.
        if text("subject") == job.subject
            && matches!(text("state"), "running" | "at rest")
            && job.step(target, job.done, false).is_ok()
        {
            return Ok(job);
        }
        job = Self {
            name: format!("{adapter}@{}", now_ms()),
            version: answer.version,
            steps: 0,
            ..job
        };
        job.step(target, 0, false).map(|()| job)
    }

    pub fn is_due(&self) -> bool {
        self.stepped_at.elapsed() >= STEP_TIME
    }

    pub fn step(
        &mut self,
        target: &mut dyn Target,
        done: u64,
        is_complete: bool,
    ) -> Result<(), Refusal> {
        let (step, version) = (self.steps + 1, self.version);
        let call = format!(
            "CALL graph.recordStep($job, 'adapter', {step}, {version}, $subject, {done}, $subject, {is_complete})"
        );
        target.run(
            "job",
            &call,
            Map::from([
                ("job".into(), self.name.as_str().into()),
                ("subject".into(), self.subject.as_str().into()),
            ]),
        )?;
        (self.steps, self.done, self.stepped_at) = (step, done, Instant::now());
        Ok(())
    }
}

/// The latest version of a Singer stream that a run has activated. Each activation is a job of one step, whose subject has the version.
pub(crate) fn active_version(
    target: &mut dyn Target,
    stream: &str,
) -> Result<Option<i64>, Refusal> {
    let query = "CALL graph.jobs() YIELD kind, job, subject WHERE kind = 'adapter' AND job STARTS WITH $prefix \
        RETURN max(toInteger(split(subject, ' ')[-1])) AS version";
    let prefix = Value::string(activation_prefix(stream));
    let answer = target.run("job", query, Map::from([("prefix".into(), prefix)]))?;
    Ok(answer.rows.first().and_then(|row| row["version"].as_i64()))
}

/// Records that a version of a Singer stream is active.
pub(crate) fn activate(
    target: &mut dyn Target,
    stream: &str,
    version: i64,
    graph_version: u64,
) -> Result<(), Refusal> {
    let mut job = Job {
        name: format!("{}{}", activation_prefix(stream), now_ms()),
        subject: format!("Singer version {version}"),
        version: graph_version,
        steps: 0,
        stepped_at: Instant::now(),
        done: 0,
    };
    job.step(target, 0, true)
}

/// The name of a job is short, so a hash tells apart the streams whose names begin alike.
fn activation_prefix(stream: &str) -> String {
    let start = &stream[..stream.floor_char_boundary(100)];
    format!("{start} #{}@", hex::encode(&Sha256::digest(stream)[..4]))
}

fn now_ms() -> u128 {
    std::time::UNIX_EPOCH
        .elapsed()
        .unwrap_or_default()
        .as_millis()
}
