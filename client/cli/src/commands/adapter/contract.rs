//! `retrograph adapter test`: the checks that an adapter must pass, in temporary data directories.

use std::io;
use std::io::{BufRead, BufReader};
use std::num::NonZeroU64;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use clap::Args;
use retrograph_adapters::Target;
use retrograph_adapters::report::{Check, Verdict, badge, junit};
use retrograph_adapters::{Adapter, AdapterError, Expectation, Licence, Observer, Options, Tally};
use retrograph_engine::Output;
use retrograph_graph::value::{Map, Value};
use retrograph_ingest::Reject;

use super::target::GraphTarget;
use crate::failure::Failure;
use crate::options::ServerArguments;
use crate::output::{Format, Printer};
use crate::remote::Place;
use crate::{evidence, terminal};

/// What a run says that waits to be killed.
pub(super) const HALTED: &str = "halted";

const GRAPH: &str = "contract";
const LICENCE: &str = "the licence is on the list";
const BATCH: u64 = 5_000;

/// For how long the rate is watched.
const RATE_TIME: Duration = Duration::from_secs(2);

/// Queries of what a graph holds. Ids and the times of commits differ between runs, so periods count only if they began before the test.
const CONTENT: [&str; 4] = [
    "MATCH (n) RETURN apoc.coll.sort(labels(n)) AS labels, properties(n) AS properties",
    "MATCH (a)-[r]->(b) RETURN properties(a) AS start, type(r) AS type, properties(r) AS properties, properties(b) AS end",
    "FOR VALID_TIME ALL MATCH (n) WITH n, valid_from() AS from, valid_to() AS to WHERE from < $began \
     RETURN properties(n) AS properties, from, CASE WHEN to < $began THEN to END AS to",
    "FOR VALID_TIME ALL MATCH (a)-[r]->(b) WITH a, r, b, valid_from() AS from, valid_to() AS to WHERE from < $began \
     RETURN properties(a) AS start, type(r) AS type, properties(r) AS properties, properties(b) AS end, from, CASE WHEN to < $began THEN to END AS to",
];

/// `retrograph adapter test`
#[derive(Debug, Args)]
pub struct ContractArguments {
    /// The folder of the adapter
    pub folder: PathBuf,
    /// The input [default: the adapter's fixtures]
    #[arg(long, value_name = "INPUT")]
    pub from: Option<PathBuf>,
    /// The operator's list of SPDX licences [default: open licences that ask for attribution at most]
    #[arg(long, value_name = "FILE")]
    pub licences: Option<PathBuf>,
    /// Write the results as JUnit XML
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// Write badges to this folder, with the receipt of the results
    #[arg(long, value_name = "FOLDER", requires = "graph")]
    pub badges: Option<PathBuf>,
    /// The graph in which the results are recorded for --badges; made if there is none of that name
    #[arg(long, value_name = "GRAPH", requires = "badges")]
    pub graph: Option<String>,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// Checks the adapter in a folder, on an input or else on its fixtures.
pub fn checks_of(
    adapter: &Adapter,
    folder: &Path,
    input: Option<&Path>,
    licences: &str,
) -> Result<Checks, Failure> {
    let scratch = tempfile::tempdir()
        .map_err(|error| Failure::new(format!("cannot make a temporary folder: {error}")))?;
    let began = retrograph_engine::functions::instant_utc(
        std::time::UNIX_EPOCH
            .elapsed()
            .unwrap_or_default()
            .as_micros() as i64,
    );
    let contract = Contract {
        adapter,
        folder,
        input: input.unwrap_or(&adapter.fixtures),
        scratch: scratch.path(),
        began,
    };
    let mut checks = Checks::default();
    checks.add(LICENCE, || {
        Ok(adapter
            .licence
            .check(licences)
            .map_or_else(Verdict::Failed, |()| {
                Verdict::Passed(adapter.licence.spdx.clone())
            }))
    });
    contract.check(&mut checks)?;
    Ok(checks)
}

pub(super) fn run(place: &Place, arguments: &ContractArguments) -> Result<(), Failure> {
    let adapter = Adapter::read(&arguments.folder)?;
    let licences = arguments
        .licences
        .as_deref()
        .map_or_else(|| Ok(Licence::OPEN.to_owned()), evidence::read_text)?;
    let checks = checks_of(
        &adapter,
        &arguments.folder,
        arguments.from.as_deref(),
        &licences,
    )?;
    print(&checks.0)?;
    if let Some(path) = &arguments.junit {
        evidence::write_file(path, junit(&adapter.name, &checks.0).as_bytes())?;
    }
    if let Some((folder, graph)) = arguments.badges.as_deref().zip(arguments.graph.as_deref()) {
        write_badges(
            GraphTarget::open(place, graph, &None)?,
            &adapter,
            &checks.0,
            folder,
        )?;
    }
    match checks.0.iter().filter(|check| has_failed(check)).count() {
        0 => Ok(()),
        count => Err(Failure::new(format!(
            "the adapter has failed {}",
            terminal::count(count as u64, "check")
        ))),
    }
}

/// Whether a check does not hold.
pub fn has_failed(check: &Check) -> bool {
    matches!(check.verdict, Verdict::Failed(_))
}

/// Checks with their results.
#[derive(Default)]
pub struct Checks(pub Vec<Check>);

impl Checks {
    /// Runs a check. If it cannot be run, it has failed.
    pub fn add(&mut self, name: &str, check: impl FnOnce() -> Result<Verdict, Failure>) {
        let began = Instant::now();
        let verdict =
            check().unwrap_or_else(|failure| Verdict::Failed(failure.reason().to_owned()));
        self.0.push(Check {
            name: name.to_owned(),
            verdict,
            time: began.elapsed(),
        });
    }
}

fn verdict(holds: bool, details: String) -> Verdict {
    if holds {
        Verdict::Passed(details)
    } else {
        Verdict::Failed(details)
    }
}

/// Notes the highest rate of a run, which it ends after some time.
struct Meter {
    began: Instant,
    time_max: Duration,
    rate_max: f64,
}

impl Meter {
    fn new(time_max: Duration) -> Self {
        Self {
            began: Instant::now(),
            time_max,
            rate_max: 0.0,
        }
    }
}

impl Observer for Meter {
    fn committed(&mut self, tally: &Tally) -> Result<(), AdapterError> {
        let elapsed = self.began.elapsed();
        self.rate_max = self
            .rate_max
            .max((tally.records - tally.rejects) as f64 / elapsed.as_secs_f64());
        if elapsed < self.time_max {
            Ok(())
        } else {
            Err(AdapterError::Stopped)
        }
    }

    fn reject(&mut self, _: &Reject) -> io::Result<()> {
        Ok(())
    }
}

struct Contract<'c> {
    adapter: &'c Adapter,
    folder: &'c Path,
    input: &'c Path,
    scratch: &'c Path,
    began: Value,
}

impl Contract<'_> {
    fn check(&self, checks: &mut Checks) -> Result<(), Failure> {
        let (mut first, mut loaded) = (self.graph("first")?, None);
        checks.add("the fixtures load", || {
            let (began, tally) = (Instant::now(), self.load(&mut first, BATCH)?);
            loaded = Some((tally.clone(), began.elapsed(), self.content(&mut first)?));
            let has_written = loaded
                .as_ref()
                .is_some_and(|(.., content)| !content.is_empty());
            Ok(verdict(
                has_written,
                format!(
                    "{}, {}{}",
                    terminal::count(tally.records, "record"),
                    terminal::count(tally.rejects, "reject"),
                    if has_written {
                        ""
                    } else {
                        ", and the graph is empty"
                    }
                ),
            ))
        });
        let Some((tally, time, content)) = loaded else {
            return Ok(());
        };
        for (number, expectation) in (1..).zip(&self.adapter.expectations) {
            checks.add(&format!("expected result {number}"), || {
                if self.input == self.adapter.fixtures {
                    expect(&mut first, expectation)
                } else {
                    Ok(Verdict::Skipped(
                        "it describes the fixtures, and --from names another input".to_owned(),
                    ))
                }
            });
        }
        let small_batch = (tally.records / 5).clamp(1, BATCH);
        checks.add("two runs give the same graph", || {
            let mut second = self.graph("second")?;
            self.load(&mut second, small_batch)?;
            Ok(compare(&content, &self.content(&mut second)?))
        });
        checks.add("a further run changes nothing", || {
            let Tally {
                first_version,
                last_version,
                ..
            } = self.load(&mut first, small_batch)?;
            Ok(verdict(
                first_version == last_version,
                terminal::count(last_version - first_version, "commit"),
            ))
        });
        checks.add("a killed run ends the same", || {
            self.kill(
                small_batch,
                tally.records.saturating_sub(tally.rejects).clamp(1, 2),
            )?;
            let mut killed = self.graph("killed")?;
            self.load(&mut killed, small_batch)?;
            Ok(compare(&content, &self.content(&mut killed)?))
        });
        checks.add("the rate limit holds", || {
            self.adapter.records_per_second.map_or_else(
                || {
                    Ok(Verdict::Skipped(
                        "no `records_per_second` is stated".to_owned(),
                    ))
                },
                |limit| self.rate(limit),
            )
        });
        checks.add("the throughput holds", || {
            let rate = (tally.records as f64 / time.as_secs_f64()) as u64;
            Ok(self.adapter.throughput_min.map_or_else(
                || Verdict::Skipped("no `throughput_min` is stated".to_owned()),
                |least| {
                    verdict(
                        rate >= least,
                        format!("{rate} records a second; at least {least} are stated"),
                    )
                },
            ))
        });
        Ok(())
    }

    fn graph(&self, name: &str) -> Result<GraphTarget, Failure> {
        GraphTarget::open(&Place::Here(self.scratch.join(name)), GRAPH, &None)
    }

    fn load(&self, target: &mut GraphTarget, batch: u64) -> Result<Tally, AdapterError> {
        let options = Options {
            batch,
            records_per_second: None,
            rejects_max: self.adapter.rejects_max,
            deletions_max: self.adapter.deletions_max,
            adopts: false,
        };
        retrograph_adapters::run(
            self.adapter,
            self.input,
            options,
            target,
            &mut Meter::new(Duration::MAX),
        )
    }

    fn content(&self, target: &mut GraphTarget) -> Result<Vec<String>, AdapterError> {
        let mut rows = Vec::new();
        for query in CONTENT {
            let found = target.run(
                "query",
                query,
                Map::from([("began".into(), self.began.clone())]),
            )?;
            rows.extend(
                found
                    .rows
                    .into_iter()
                    .map(|row| serde_json::Value::from(row).to_string()),
            );
        }
        rows.sort_unstable();
        Ok(rows)
    }

    /// Runs the adapter in another process, and kills that between a commit and the step that would report it.
    fn kill(&self, batch: u64, commits: u64) -> Result<(), Failure> {
        let failed =
            |error: io::Error| Failure::new(format!("cannot run another process: {error}"));
        let mut command = Command::new(std::env::current_exe().map_err(failed)?);
        command
            .arg("--data")
            .arg(self.scratch.join("killed"))
            .args(["adapter", "run", "--graph", GRAPH]);
        command
            .args([
                format!("--batch={batch}"),
                format!("--halt-after={commits}"),
            ])
            .arg("--rejects")
            .arg(self.scratch.join("rejects.csv"));
        command
            .arg("--from")
            .arg(std::path::absolute(self.input).map_err(failed)?)
            .arg("--")
            .arg(self.folder);
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .map_err(failed)?;
        let mut said = String::new();
        let mut lines = child
            .stderr
            .take()
            .into_iter()
            .flat_map(|errors| BufReader::new(errors).lines().map_while(Result::ok));
        let has_halted = lines.any(|line| line == HALTED || (said += &line, false).1);
        child.kill().and_then(|()| child.wait()).map_err(failed)?;
        if has_halted {
            Ok(())
        } else {
            Err(Failure::new(format!(
                "the run has ended before it could be killed: {said}"
            )))
        }
    }

    fn rate(&self, limit: NonZeroU64) -> Result<Verdict, Failure> {
        let options = Options {
            batch: BATCH,
            records_per_second: Some(limit),
            rejects_max: u64::MAX,
            deletions_max: self.adapter.deletions_max,
            adopts: false,
        };
        let (mut target, mut meter) = (self.graph("paced")?, Meter::new(RATE_TIME));
        match retrograph_adapters::run(self.adapter, self.input, options, &mut target, &mut meter) {
            Ok(_) | Err(AdapterError::Stopped) => Ok(verdict(
                meter.rate_max <= limit.get() as f64,
                format!(
                    "{:.0} records a second; at most {limit} are allowed",
                    meter.rate_max
                ),
            )),
            Err(error) => Err(error.into()),
        }
    }
}

fn expect(target: &mut GraphTarget, expectation: &Expectation) -> Result<Verdict, Failure> {
    let found = target
        .run("expect", &expectation.query, Map::new())
        .map_err(AdapterError::from)?;
    let [found, wanted]: [serde_json::Value; 2] = [
        found
            .rows
            .into_iter()
            .map(|row| Vec::from_iter(row.into_values()))
            .collect(),
        expectation.rows.clone().into(),
    ];
    Ok(if found == wanted {
        Verdict::Passed(found.to_string())
    } else {
        Verdict::Failed(format!(
            "`{}` gives {found}, not {wanted}",
            expectation.query
        ))
    })
}

/// Compares the sorted rows of two graphs.
fn compare(first: &[String], other: &[String]) -> Verdict {
    let at = first
        .iter()
        .zip(other)
        .take_while(|(one, other)| one == other)
        .count();
    match (first.get(at), other.get(at)) {
        (None, None) => Verdict::Passed(format!("{} compared", terminal::count(at as u64, "row"))),
        (one, other) => {
            let [one, other] = [one, other].map(|row| row.map_or("nothing more", String::as_str));
            Verdict::Failed(format!("one graph has {one}, and the other has {other}"))
        }
    }
}

fn print(checks: &[Check]) -> Result<(), Failure> {
    let mut out = terminal::results();
    let mut printer = Printer::new(Format::Table, &mut out, terminal::width());
    printer.head(&["check", "result", "details"]);
    for check in checks {
        let (result, details) = check.verdict.parts();
        printer
            .print(&[check.name.as_str(), result, details].map(|text| Output::Value(text.into())));
    }
    Ok(printer.finish()?)
}

/// Records the results in a graph, and writes the answer of a query of them with its receipt.
fn write_badges(
    mut target: GraphTarget,
    adapter: &Adapter,
    checks: &[Check],
    folder: &Path,
) -> Result<(), Failure> {
    const RECEIPT: &str = "results.receipt";
    let (is_declared, has_passed) = (
        checks
            .iter()
            .any(|check| check.name == LICENCE && !has_failed(check)),
        !checks.iter().any(has_failed),
    );
    let results = Value::List(
        checks
            .iter()
            .map(|check| Value::string(format!("{}: {}", check.name, check.verdict.parts().0)))
            .collect(),
    );
    let fields = Value::map([
        ("adapter", adapter.name.as_str().into()),
        ("licence", adapter.licence.spdx.as_str().into()),
        ("passed", Value::Bool(has_passed)),
        ("results", results),
    ]);
    let parameters = Map::from([
        ("digest".into(), adapter.digest.as_str().into()),
        ("fields".into(), fields),
    ]);
    target.describe(&format!("adapter test {}", adapter.name), None);
    target
        .run(
            "results",
            "MERGE (t:AdapterTest {digest: $digest}) SET t += $fields",
            parameters.clone(),
        )
        .map_err(AdapterError::from)?;
    let (answer, proof) = target.proven("MATCH (t:AdapterTest {digest: $digest}) RETURN t.adapter AS adapter, t.digest AS digest, t.licence AS licence, t.passed AS passed, t.results AS results", parameters)?;
    std::fs::create_dir_all(folder)
        .map_err(|error| Failure::new(format!("cannot make {}: {error}", folder.display())))?;
    evidence::write(&folder.join(RECEIPT), &proof)?;
    evidence::write_file(&folder.join("results.json"), &answer)?;
    evidence::write_file(
        &folder.join("licence.svg"),
        badge(
            "licence declared",
            &adapter.licence.spdx,
            is_declared,
            RECEIPT,
        )
        .as_bytes(),
    )?;
    evidence::write_file(
        &folder.join("contract.svg"),
        badge(
            "adapter contract",
            if has_passed { "passed" } else { "failed" },
            has_passed,
            RECEIPT,
        )
        .as_bytes(),
    )
}
