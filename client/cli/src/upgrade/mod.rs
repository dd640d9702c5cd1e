//! `retrograph upgrade plan`: what this program would change for the data and the clients of an older one.
//!
//! The data is opened only for reading, so the old program can still serve it afterwards.

mod earlier;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use retrograph_config::Loaded;
use retrograph_errors::ErrorCode;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::rows::meta::NEWEST_FORMAT;
use retrograph_graph::value::Value;
use retrograph_server::{Database, DatabaseError, FormatChange, ReplayError, Verdict};

use self::earlier::Release;
use crate::conversation::Conversation as _;
use crate::failure::{Failure, Kind, chain};
use crate::options::ServerArguments;
use crate::output::{Format, print_table};
use crate::progress::Progress;
use crate::remote::{Place, Remote};
use crate::session::open_to_read;
use crate::settings::SettingArguments;
use crate::terminal;

/// The width of a finding in a table.
const LINE_MAX: usize = 90;

/// `retrograph upgrade …`
#[derive(Debug, Subcommand)]
pub enum UpgradeAction {
    /// Report changed settings, formats, interfaces and receipts, and the order of members. Nothing is changed
    #[command(
        after_help = "Run it with the new program. The exit code is 1 if something blocks the upgrade.\n\n\
        Example: new/retrograph upgrade plan --config retrograph.toml --backup backup/"
    )]
    Plan(PlanArguments),
}

/// `retrograph upgrade plan`
#[derive(Debug, Args)]
pub struct PlanArguments {
    /// The configuration of the server [default: $RETROGRAPH_CONFIG, else none]
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// A backup directory to read in place of the data directory, which a running server holds
    #[arg(long, value_name = "DIR")]
    pub backup: Option<PathBuf>,
    /// How many receipts of each graph are replayed at most
    #[arg(long, value_name = "COUNT", default_value_t = 10_000)]
    pub sample: u64,
    /// How the findings are printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// How much a finding matters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Level {
    Note,
    /// Something changes that the operator has to know of.
    Warning,
    /// The upgrade should not be made like this.
    Blocker,
}

struct Finding {
    level: Level,
    topic: &'static str,
    subject: String,
    text: String,
}

impl Finding {
    /// Its rows in a table for people. A long text goes on in further rows.
    fn wrapped(&self) -> Vec<[Value; 4]> {
        let mut lines = Vec::<String>::new();
        for word in self.text.split_whitespace() {
            match lines
                .last_mut()
                .filter(|line| line.len() + word.len() < LINE_MAX)
            {
                Some(line) => *line += &format!(" {word}"),
                None => lines.push(word.to_owned()),
            }
        }
        let heads = [[self.topic, &self.subject, self.level.name()]]
            .into_iter()
            .chain(std::iter::repeat([""; 3]));
        heads
            .zip(&lines)
            .map(|([topic, subject, level], line)| [topic, subject, level, line].map(Value::from))
            .collect()
    }
}

impl Level {
    fn of(self, topic: &'static str, subject: &str, text: impl Into<String>) -> Finding {
        Finding {
            level: self,
            topic,
            subject: subject.to_owned(),
            text: text.into(),
        }
    }

    const fn name(self) -> &'static str {
        match self {
            Self::Note => "note",
            Self::Warning => "warning",
            Self::Blocker => "blocker",
        }
    }
}

/// Prints the plan. `data` is what `--data` says, and `place` names a running cluster, if it is a server.
pub fn plan(data: Option<&Path>, place: &Place, arguments: &PlanArguments) -> Result<(), Failure> {
    let loaded = SettingArguments::of_file(arguments.config.clone()).load(data);
    let general = loaded.settings.as_ref().map(|settings| &settings.general);
    let Some(path) = arguments
        .backup
        .as_deref()
        .or(data)
        .or(general.map(|general| &*general.data))
    else {
        let problems =
            Vec::from_iter(loaded.problems.iter().map(ToString::to_string)).join("\nerror: ");
        return Err(Failure::of(
            Kind::Usage,
            format!(
                "{problems}\nerror: with these problems the data directory is not known; name it with --data or --backup"
            ),
        ));
    };
    let database =
        open_to_read(path).map_err(|failure| {
            match retrograph_daemon::address_file::find(path) {
                Some(_) => Failure::of(
                    Kind::Data,
                    format!(
                        "a server has {} open; make a backup, and name it with --backup",
                        path.display()
                    ),
                ),
                None => failure,
            }
        })?;
    let level = general.and_then(|general| u32::try_from(general.format_level?).ok());
    let changes = database.format_changes(level)?;
    let newest = changes
        .iter()
        .map(|change| change.stored)
        .max()
        .unwrap_or_default();
    let release = Release::of_format(newest);
    let origin = match newest > release.format {
        true => format!(
            "the data has format {newest}, so a release after {0} has written it; settings and interfaces are compared with {0}",
            release.commit
        ),
        false => format!(
            "the data has format {newest}, so settings and interfaces are compared with release {}",
            release.commit
        ),
    };
    let mut findings = vec![Level::Note.of("release", release.commit, origin)];
    findings.extend(configuration(&loaded));
    findings.extend(release.settings(&loaded));
    findings.extend(formats(&changes, level, newest.max(release.format)));
    findings.extend(release.interfaces(&database)?);
    findings.extend(receipts(&database, arguments.sample)?);
    findings.extend(members(&database, place)?);
    let row = |it: &Finding| [it.topic, &it.subject, it.level.name(), &it.text].map(Value::from);
    let rows = findings.iter().flat_map(|finding| match arguments.output {
        Format::Table => finding.wrapped(),
        _ => vec![row(finding)],
    });
    print_table(
        arguments.output,
        &["topic", "subject", "level", "finding"],
        rows,
    )?;
    match findings
        .iter()
        .filter(|finding| finding.level == Level::Blocker)
        .count()
    {
        0 => Ok(()),
        count => Err(Failure::new(format!(
            "the plan has {}",
            terminal::count(count as u64, "blocker")
        ))),
    }
}

fn configuration(loaded: &Loaded) -> impl Iterator<Item = Finding> {
    let problems = loaded
        .problems
        .iter()
        .map(|problem| Level::Blocker.of("setting", &problem.place, &problem.message));
    problems.chain(
        loaded
            .warnings
            .iter()
            .map(|warning| Level::Warning.of("setting", "configuration", warning)),
    )
}

/// The formats of the graphs, and the point of no return. `known` is the newest format that the old program surely reads.
fn formats(changes: &[FormatChange], level: Option<u32>, known: u32) -> Vec<Finding> {
    let mut findings = Vec::from_iter(changes.iter().map(
        |FormatChange {
             graph,
             stored,
             opened,
         }| match opened > stored {
            true => Level::Warning.of(
                "format",
                graph,
                format!("format {stored} becomes format {opened}"),
            ),
            false => Level::Note.of("format", graph, format!("format {stored} stays")),
        },
    ));
    let opened = changes
        .iter()
        .map(|change| change.opened)
        .max()
        .unwrap_or_default();
    let (importance, text) = match level.unwrap_or(NEWEST_FORMAT) {
        _ if known == 1 => (Level::Warning, "the first command of this program that opens the data, whatever format_level is; to go back, keep a copy of the stopped data directory".to_owned()),
        _ if opened > known => (Level::Warning, format!("the first start of this program, or of the last member of a cluster; set format_level = {known} to put that off")),
        _ if known >= NEWEST_FORMAT => (Level::Note, "none, because the data has the newest format already".to_owned()),
        level if level <= known => (Level::Note, format!("none while format_level = {level} is in force, from the first command of this program on; it comes when you remove that setting")),
        _ => (Level::Warning, format!("the first use of a feature with a format above {known} ({}); set format_level = {known} to refuse those", features_above(known))),
    };
    findings.push(importance.of("format", "point of no return", text));
    findings
}

/// The features whose first use raises the format of the data above a given one.
fn features_above(known: u32) -> String {
    let features = [
        (3, "retention"),
        (4, "a stated valid time"),
        (5, "the provenance of a deletion"),
        (6, "a fork"),
        (7, "a policy"),
        (8, "cold history"),
        (9, "a legal hold or personal data"),
        (10, "an alias"),
    ];
    Vec::from_iter(
        features
            .into_iter()
            .filter(|(format, _)| *format > known)
            .map(|(_, name)| name),
    )
    .join(", ")
}

/// Replays the receipts that the graphs keep, and counts them by what has come of it.
fn receipts(database: &Database, sample: u64) -> Result<Vec<Finding>, Failure> {
    let mut findings = Vec::new();
    for info in database.graphs()? {
        let graph = match database.graph(&info.name) {
            Err(DatabaseError::Elsewhere { .. }) => {
                findings.push(Level::Warning.of(
                    "receipts",
                    &info.name,
                    "the graph is on other members; make the plan for one of those too",
                ));
                continue;
            }
            graph => graph?,
        };
        let traffic = database
            .traffic(&graph, SystemTime(0), sample)
            .map_err(|error| Failure::new(chain(&error)))?;
        let (mut progress, mut outcomes) = (Progress::new("replaying"), BTreeMap::new());
        for (done, request) in (0..).zip(&traffic.requests) {
            progress.set(done, traffic.requests.len() as u64, || {
                info.name.to_string()
            });
            let (level, outcome) = match database
                .replay(&graph, &request.statement, &request.opening, None)
                .map(|replay| replay.verdict)
            {
                Ok(Verdict::Identical) => (Level::Note, "identical".to_owned()),
                Ok(Verdict::Differs) => (Level::Blocker, "different".to_owned()),
                Ok(Verdict::NotReplayable) | Err(ReplayError::Pruned(_) | ReplayError::Erased) => {
                    (Level::Note, "not replayable".to_owned())
                }
                Err(ReplayError::OtherSemantics(reason)) => {
                    (Level::Warning, format!("different after a fix ({reason})"))
                }
                Err(_) => (Level::Blocker, "failing".to_owned()),
            };
            outcomes
                .entry(outcome)
                .or_insert((level, 0, request.statement.id))
                .1 += 1;
        }
        progress.finish();
        for (outcome, (level, count, first)) in outcomes {
            let example = if level == Level::Note {
                String::new()
            } else {
                format!(", the first being {first}")
            };
            findings.push(level.of(
                "receipts",
                &info.name,
                format!("{outcome}: {count} of {}{example}", traffic.receipts),
            ));
        }
        match traffic.receipts - traffic.requests.len() as u64 {
            0 if traffic.receipts == 0 => findings.push(Level::Note.of("receipts", &info.name, "the graph has no receipts")),
            0 => {}
            left => findings.push(Level::Note.of("receipts", &info.name, format!("not replayed: {left} of {}, which are beyond --sample, private, of failed queries or without an opening", traffic.receipts))),
        }
    }
    Ok(findings)
}

/// The order in which the members are upgraded. Only a running cluster knows who leads and who is down.
fn members(database: &Database, place: &Place) -> Result<Vec<Finding>, Failure> {
    let mut members = Vec::from_iter(
        database
            .members()?
            .into_iter()
            .map(|member| (false, member.id.0, member.address, true)),
    );
    if let Place::There(server) = place {
        let mut session = Remote::open(server)?;
        session.use_graph("system")?;
        session.forbid_changes();
        let text = "CALL cluster.members() YIELD id, address, role, isUp RETURN collect([role = 'leader', id, address, isUp])";
        let found = match session.first_row(text, "statement") {
            // A server that is no member has no such procedure.
            Err(failure) if failure.error_code == Some(ErrorCode::ProcedureNotFound) => Vec::new(),
            found => found?,
        };
        let member = |fields: &Value| match items(fields) {
            [
                Value::Bool(leads),
                Value::Int(id),
                Value::String(address),
                Value::Bool(is_up),
            ] => Some((*leads, id.cast_unsigned(), address.to_string(), *is_up)),
            _ => None,
        };
        members = found.iter().flat_map(items).filter_map(member).collect();
    }
    members.sort();
    let (count, successor) = (members.len(), members.first().map_or(0, |first| first.1));
    let mut findings = Vec::from_iter((1..).zip(&members).map(|(incarnation_entry, (leads, id, address, is_up))| {
        let subject = format!("member {id}");
        match (leads, is_up) {
            (_, false) => Level::Blocker.of("order", &subject, format!("{address} is down; stopping another member could take the majority away")),
            (true, _) if count > 1 => Level::Note.of("order", &subject, format!("{incarnation_entry} of {count}: {address} leads; first run `cluster transfer-leader {successor}`")),
            _ => Level::Note.of("order", &subject, format!("{incarnation_entry} of {count}: {address}")),
        }
    }));
    if count < 3 {
        findings.push(Level::Warning.of(
            "order",
            "availability",
            "with fewer than three members, clients are not served while a server restarts",
        ));
    } else if !members.iter().any(|(leads, ..)| *leads) {
        findings.push(Level::Note.of(
            "order",
            "leader",
            "upgrade the leader last; with --server, the plan puts it there",
        ));
    }
    Ok(findings)
}

fn items(value: &Value) -> &[Value] {
    match value {
        Value::List(items) => items,
        _ => &[],
    }
}
