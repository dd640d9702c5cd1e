//! The commands that need a repository and no database.

use std::path::Path;
use std::time::Duration;

use retrograph_backup::{BackupError, Options, Point, Repository, RepositoryKey, Restored};
use retrograph_daemon::backup_options;
use retrograph_engine::AsOf;
use retrograph_engine::functions::instant_utc;
use retrograph_graph::value::Value;
use retrograph_heads::SignedHead;

use super::arguments::{RepositoryArguments, RestoreArguments};
use super::{integer, print, watch};
use crate::failure::{Failure, Kind, chain};
use crate::output::Format;
use crate::{owner, settings, terminal};

/// A repository with the settings that concern it.
pub struct Opened {
    repository: Repository,
    options: Options,
    keep: Option<Duration>,
}

/// The options of this process, and the setting `backup.keep`.
pub fn options(arguments: &RepositoryArguments) -> Result<(Options, Option<Duration>), Failure> {
    let settings = settings::of_backup(arguments.config.as_deref())?;
    let mut options = backup_options(&settings);
    options.access.key_file = arguments.key.clone().or(options.access.key_file);
    Ok((options, settings.keep))
}

pub fn open(data: &Path, url: &str, arguments: &RepositoryArguments) -> Result<Opened, Failure> {
    let (options, keep) = options(arguments)?;
    let key = RepositoryKey::read(&options.access.key_path(data))?;
    Ok(Opened {
        repository: Repository::open(url, &options.access.credentials()?, key)?,
        options,
        keep,
    })
}

/// Tells of each damaged object, and fails if there is one.
fn report(damage: &[BackupError]) -> Result<(), Failure> {
    for error in damage {
        terminal::complain(&format!("error: {}", chain(error)));
    }
    match damage.len() {
        0 => Ok(()),
        count => Err(Failure::new(format!(
            "the repository has {}",
            terminal::count(count as u64, "fault")
        ))),
    }
}

pub fn list(opened: &Opened, indexes_to: Option<&Path>, format: Format) -> Result<(), Failure> {
    let listing = opened.repository.list()?;
    let rows = listing.graphs.into_iter().map(|graph| {
        let [from, until] = [graph.from, graph.until].map(|time| instant_utc(time.0));
        vec![
            Value::string(graph.backup),
            Value::string(graph.graph),
            integer(graph.version.0),
            from,
            until,
            integer(graph.bytes),
            integer(graph.uploaded),
        ]
    });
    print(
        format,
        &[
            "backup", "graph", "version", "from", "until", "bytes", "uploaded",
        ],
        rows,
    )?;
    report(&listing.damage)?;
    Ok(indexes_to.map_or(Ok(()), |directory| {
        opened.repository.save_indexes(directory)
    })?)
}

/// A restore on trial.
pub struct Trial<'a> {
    pub point: Point,
    pub is_partial: bool,
    pub head: Option<&'a Path>,
    pub scratch: Option<&'a Path>,
}

pub fn verify(
    opened: &Opened,
    share: f64,
    trial: Option<Trial<'_>>,
    format: Format,
) -> Result<(), Failure> {
    let (repository, rate) = (&opened.repository, opened.options.bytes_per_second);
    let head = trial
        .as_ref()
        .and_then(|trial| trial.head)
        .map(read_head)
        .transpose()?;
    let found = watch::job("verifying", rate, |job| repository.verify(share, job))?;
    report(&found.damage)?;
    let Some(trial) = trial else {
        let row = [
            found.backups,
            found.chunks,
            found.chunks_read,
            found.segments,
        ]
        .map(integer);
        return print(
            format,
            &["backups", "chunks", "chunksRead", "segments"],
            [row.to_vec()],
        );
    };
    let scratch = trial
        .scratch
        .map_or_else(std::env::temp_dir, Path::to_owned);
    let head = head.as_ref().map(SignedHead::head);
    let restored = watch::job("restoring on trial", rate, |job| {
        repository.restore_on_trial(&scratch, &trial.point, head, job)
    })?;
    if !restored.missing.is_empty() && !trial.is_partial {
        return Err(BackupError::Incomplete(restored.missing).into());
    }
    print_restored(&restored, format)
}

fn read_head(path: &Path) -> Result<SignedHead, Failure> {
    let unusable = |cause: String| {
        Failure::of(
            Kind::Usage,
            format!("cannot read a tree head from {}: {cause}", path.display()),
        )
    };
    SignedHead::parse(&std::fs::read(path).map_err(|error| unusable(chain(&error)))?)
        .map_err(|error| unusable(chain(&error)))
}

pub fn prune(
    opened: &Opened,
    keep: Option<Duration>,
    grace: Duration,
    is_dry_run: bool,
    format: Format,
) -> Result<(), Failure> {
    let keep = keep.or(opened.keep).ok_or_else(|| {
        Failure::of(
            Kind::Usage,
            "say how far back a restore has to reach, as in --keep 30d",
        )
    })?;
    let pruned = opened.repository.prune(keep, grace, is_dry_run)?;
    for hold in &pruned.held {
        terminal::complain(&format!(
            "warning: legal hold {hold} keeps backups that are older than --keep; if a restore or a recovery has lost that hold, \
             place it again where it is still needed, and delete its object in the folder `holds/` of the repository"
        ));
    }
    let backups = Value::from(Vec::from_iter(
        pruned.backups.into_iter().map(Value::string),
    ));
    let row = vec![
        backups,
        integer(pruned.segments),
        integer(pruned.chunks),
        integer(pruned.waiting),
    ];
    print(
        format,
        &["backups", "segments", "chunks", "chunksWaiting"],
        [row],
    )
}

pub fn restore_everything(
    data: &Path,
    url: &str,
    arguments: &RestoreArguments,
) -> Result<(), Failure> {
    let as_of = arguments.as_of.map(|moment| match moment {
        AsOf::Time(time) => Ok(time),
        AsOf::Version(_) => Err(Failure::of(
            Kind::Usage,
            "each graph has versions of its own; name an instant, or a graph",
        )),
    });
    let point = Point {
        as_of: as_of.transpose()?,
        backup: arguments.backup.clone(),
    };
    let Opened {
        repository,
        options,
        ..
    } = open(data, url, &arguments.repository)?;
    owner::act_as_owner_of(data)?;
    let restored = watch::job("restoring", options.bytes_per_second, |job| {
        repository.restore_everything(data, &point, arguments.partial, job)
    })?;
    print_restored(&restored, arguments.output)?;
    terminal::remark(&format!(
        "{} is restored: serve it, or run `retrograph cluster init` on it. Its users and their rights are those of that moment, so \
         repeat any later revocation first. Its former-signing.pub verifies earlier receipts.",
        data.display()
    ));
    Ok(())
}

fn print_restored(restored: &Restored, format: Format) -> Result<(), Failure> {
    if !restored.cut.is_empty() {
        terminal::complain(&format!(
            "warning: the archive has later commits of these graphs than of the users and policies, and they are left out: {}. After \
             repeating any later revocation, get them with `retrograph restore URL GRAPH --into NAME`",
            restored.cut.join(", ")
        ));
    }
    if !restored.missing.is_empty() {
        terminal::complain(&format!(
            "warning: these graphs have no backup, and are left out: {}",
            restored.missing.join(", ")
        ));
    }
    let rows = restored.graphs.iter().map(|graph| {
        vec![
            graph.name.as_str().into(),
            integer(graph.version.0),
            instant_utc(graph.through.0),
        ]
    });
    print(format, &["graph", "version", "through"], rows)
}
