//! `retrograph adapter` and `retrograph import singer`.

pub mod contract;
mod target;

use std::io;
use std::io::BufReader;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use clap::Subcommand;
use retrograph_adapters::{
    Adapter, AdapterError, Observer, Options, Sample, SingerOptions, Tally, Tap, scaffold,
};
use retrograph_ingest::Reject;

use self::contract::ContractArguments;
use self::target::GraphTarget;
use crate::failure::{Failure, Kind};
use crate::interrupt::interruptible;
use crate::options::FeedArguments;
use crate::options::{EncodingArguments, ServerArguments, SingerArguments};
use crate::progress::Progress;
use crate::rejects::Rejects;
use crate::remote::Place;
use crate::terminal;

/// `retrograph adapter …`
#[derive(Debug, Subcommand)]
pub enum AdapterAction {
    /// Make the folder of an adapter, with a key and a mapping that are guessed from a sample
    #[command(
        after_help = "Example: retrograph adapter init suppliers --from suppliers.jsonl --label Supplier"
    )]
    Init {
        /// The folder
        folder: PathBuf,
        /// Some records: JSON, CSV, Parquet or xlsx
        #[arg(long, value_name = "SAMPLE")]
        from: PathBuf,
        /// The label of their nodes [default: from the name of the sample]
        #[arg(long, value_name = "LABEL")]
        label: Option<String>,
        /// The fields that identify a record [default: a field that is named like an identifier]
        #[arg(long, value_name = "FIELD,FIELD…", value_delimiter = ',')]
        key: Vec<String>,
        #[command(flatten)]
        text: EncodingArguments,
    },
    /// Write what has changed in an input to a graph; the same command resumes a run that was stopped
    #[command(
        after_help = "Example: retrograph adapter run suppliers --from tonight/ --graph shop"
    )]
    Run {
        /// The folder of the adapter
        folder: PathBuf,
        /// The folder of the input, or the file of the only stream [default: the adapter's fixtures]
        #[arg(long, value_name = "INPUT")]
        from: Option<PathBuf>,
        #[command(flatten)]
        text: EncodingArguments,
        /// Print a line after so many commits, and wait to be killed; `adapter test` does that
        #[arg(long, value_name = "COMMITS", hide = true)]
        halt_after: Option<u64>,
        #[command(flatten)]
        feed: FeedArguments,
    },
    /// Check an adapter against the contract, with its fixtures and in temporary graphs
    #[command(after_help = "Example: retrograph adapter test suppliers --junit report.xml")]
    Test(ContractArguments),
}

pub fn run(
    reachable: &dyn Fn(&ServerArguments) -> Place,
    action: &AdapterAction,
) -> Result<(), Failure> {
    match action {
        AdapterAction::Init {
            folder,
            from,
            label,
            key,
            text,
        } => {
            let sample = Sample {
                path: from,
                encoding: text.encoding,
                label: label.as_deref(),
                key,
            };
            let key = scaffold(folder, &sample)?.join("`, `");
            let folder = folder.display();
            terminal::remark(&format!(
                "made {folder} with the key `{key}`; declare the licence in adapter.toml, edit mapping.cypher, and run `retrograph adapter test {folder}`"
            ));
            Ok(())
        }
        AdapterAction::Run {
            folder,
            from,
            text,
            halt_after,
            feed,
        } => {
            let mut adapter = Adapter::read(folder)?;
            if let Some(encoding) = text.encoding {
                adapter.set_encoding(encoding);
            }
            let input = from.as_deref().unwrap_or(&adapter.fixtures);
            feed_graph(
                &reachable(&feed.server),
                feed,
                Some(&adapter),
                *halt_after,
                |options, target, watcher| {
                    retrograph_adapters::run(&adapter, input, options, target, watcher)
                },
            )
        }
        AdapterAction::Test(arguments) => contract::run(&reachable(&arguments.server), arguments),
    }
}

pub fn singer(place: &Place, arguments: &SingerArguments) -> Result<(), Failure> {
    let adapter = arguments
        .adapter
        .as_deref()
        .map(Adapter::read)
        .transpose()?;
    feed_graph(
        place,
        &arguments.feed,
        adapter.as_ref(),
        None,
        |options, target, watcher| {
            retrograph_adapters::singer(
                match &arguments.tap[..] {
                    [] => Tap::of(BufReader::with_capacity(1 << 16, io::stdin())),
                    [program, words @ ..] => Tap::start(Command::new(program).args(words)),
                }
                .map_err(|error| AdapterError::Invalid(format!("cannot start the tap: {error}")))?,
                &mut io::stdout(),
                SingerOptions {
                    adapter: adapter.as_ref(),
                    source: arguments.source.as_deref(),
                    appends: arguments.append,
                },
                options,
                target,
                watcher,
            )
        },
    )
}

fn feed_graph(
    place: &Place,
    arguments: &FeedArguments,
    adapter: Option<&Adapter>,
    halt_after: Option<u64>,
    write: impl FnOnce(Options, &mut GraphTarget, &mut Watcher) -> Result<Tally, AdapterError>,
) -> Result<(), Failure> {
    let name = adapter.map_or("singer", |adapter| &adapter.name);
    let rejects_max = arguments
        .rejects_max
        .or(adapter.map(|adapter| adapter.rejects_max))
        .unwrap_or(0);
    let options = Options {
        batch: arguments.batch,
        records_per_second: adapter.and_then(|adapter| adapter.records_per_second),
        rejects_max: if arguments.skip_rejects {
            u64::MAX
        } else {
            rejects_max
        },
        deletions_max: arguments
            .deletions_max
            .or(adapter.map(|adapter| adapter.deletions_max))
            .unwrap_or_default(),
        adopts: arguments.adopt,
    };
    let mut target = GraphTarget::open(place, &arguments.graph, &arguments.actor)?;
    let mut watcher = Watcher {
        progress: Progress::without_end(name),
        rejects: Rejects::new(arguments.rejects.clone(), name, Vec::new()),
        is_stopped: Arc::default(),
        halt_after,
    };
    let stop = Arc::clone(&watcher.is_stopped);
    let interruptible = interruptible(move || stop.store(true, Ordering::Relaxed));
    let written = write(options, &mut target, &mut watcher);
    drop(interruptible);
    watcher.progress.finish();
    tell(
        &written.map_err(|error| failure(error, watcher.rejects.path()))?,
        watcher.rejects.path(),
    );
    target.finish()
}

fn failure(error: AdapterError, rejects: &Path) -> Failure {
    match error {
        AdapterError::Rejects(_) => Failure::of(
            Kind::Rejects,
            format!(
                "{error}. It is in {}. Fix it and run again, or pass over such records with --skip-rejects or --rejects-max",
                rejects.display()
            ),
        ),
        AdapterError::Deletions { missing, .. } | AdapterError::Unterminated { missing, .. } => {
            Failure::new(format!(
                "{error}. Check that the input is whole. If it is, run again with --deletions-max {missing}, or set limits.deletions_max in an adapter"
            ))
        }
        error => error.into(),
    }
}

impl From<AdapterError> for Failure {
    fn from(error: AdapterError) -> Self {
        match error {
            AdapterError::Stopped => {
                Self::interrupted("the run was stopped; the same command resumes it")
            }
            error => Self::new(error.to_string()),
        }
    }
}

/// Standard output belongs to the states of a tap, so this goes to standard error.
fn tell(tally: &Tally, rejects: &Path) {
    let mut parts = vec![terminal::count(tally.records, "record")];
    parts.extend((tally.resumed > 0).then(|| {
        format!(
            "after {} of an earlier run",
            terminal::number(tally.resumed)
        )
    }));
    parts.extend(
        (tally.deleted > 0).then(|| format!("{} deleted", terminal::number(tally.deleted))),
    );
    parts.extend((tally.rejects > 0).then(|| {
        format!(
            "{} in {}",
            terminal::count(tally.rejects, "reject"),
            rejects.display()
        )
    }));
    parts.push(match tally.last_version == tally.first_version {
        true => "nothing has changed".to_owned(),
        false => format!("version {}", tally.last_version),
    });
    if tally.suppressed > 0 {
        parts.push(format!("{} skipped as erased", tally.suppressed));
    }
    terminal::remark(&parts.join(", "));
    if let Some(place) = &tally.first_repeat {
        terminal::complain(&format!(
            "warning: several records have the same key ({}, first at {place}); they were applied in their order, so the last one decides",
            terminal::count(tally.repeated_keys, "key")
        ));
    }
    if tally.foreign > 0 {
        terminal::complain(&format!(
            "warning: kept {} that the input lacks or deletes, because this stream is not known to have created them; --adopt deletes such records",
            terminal::count(tally.foreign, "record")
        ));
    }
    if tally.with_gaps > 0 {
        terminal::complain(&format!(
            "warning: nothing was deleted from {}, because a reject has no key",
            terminal::count(tally.with_gaps, "stream")
        ));
    }
    if tally.uncertain_ends > 0 {
        terminal::complain(&format!(
            "warning: nothing was deleted from {} and the last state is withheld, because a pipe does not tell whether the tap has ended well; \
             write `retrograph import singer … -- TAP …`",
            terminal::count(tally.uncertain_ends, "stream")
        ));
    }
}

/// Shows progress, writes rejects, and ends the run after Ctrl-C.
struct Watcher {
    progress: Progress,
    rejects: Rejects,
    is_stopped: Arc<AtomicBool>,
    halt_after: Option<u64>,
}

impl Observer for Watcher {
    fn committed(&mut self, tally: &Tally) -> Result<(), AdapterError> {
        self.progress.set(tally.resumed + tally.records, 0, || {
            terminal::count(tally.resumed + tally.records, "record")
        });
        self.halt_after = self.halt_after.map(|commits| commits.saturating_sub(1));
        if self.halt_after == Some(0) {
            terminal::remark(contract::HALTED);
            // The input ends if the process that is to kill this one dies first.
            let _ = io::stdin().read_line(&mut String::new());
            return Err(AdapterError::Stopped);
        }
        match self.is_stopped.load(Ordering::Relaxed) {
            true => Err(AdapterError::Stopped),
            false => Ok(()),
        }
    }

    fn reject(&mut self, reject: &Reject) -> io::Result<()> {
        self.rejects
            .write(reject)
            .and_then(|()| self.rejects.finish())
    }
}
