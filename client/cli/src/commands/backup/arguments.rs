//! The arguments of `retrograph backup` and `retrograph restore`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use retrograph_config::parse_duration;
use retrograph_engine::AsOf;
use retrograph_graph::ids::{SystemTime, Version};

use crate::moment::parse_instant;
use crate::options::{ListingArguments, Location, ServerArguments, location, url};
use crate::output::Format;

fn moment(text: &str) -> Result<AsOf, String> {
    match text.parse::<u64>() {
        Ok(version) if i64::try_from(version).is_ok() => Ok(AsOf::Version(Version(version))),
        _ => parse_instant(text).map(AsOf::Time).map_err(|reason| {
            format!("{reason}; a version is a number, as `retrograph log` lists it")
        }),
    }
}

/// A time that names its unit. `--keep 30` must not mean 30 seconds.
fn time(text: &str) -> Result<Duration, String> {
    match text.ends_with(|c: char| c.is_ascii_alphabetic()) {
        true => parse_duration(text),
        false => Err("write the unit, as in 30d or 12h".to_owned()),
    }
}

fn share(text: &str) -> Result<f64, &'static str> {
    text.parse()
        .ok()
        .filter(|share| (0.0..=1.0).contains(share))
        .ok_or("a share is between 0 and 1")
}

/// How this process reaches a repository. A server uses its own settings.
#[derive(Debug, Default, Args)]
#[command(next_help_heading = "Repository")]
pub struct RepositoryArguments {
    /// The file with the key of the repository [default: the setting backup.key_file, else backup.key in the data directory]
    #[arg(long, value_name = "FILE")]
    pub key: Option<PathBuf>,
    /// The configuration of the server, for its section [backup] [default: $RETROGRAPH_CONFIG, else none]
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
}

/// `retrograph backup …`
#[derive(Debug, Subcommand)]
pub enum BackupAction {
    /// Make a backup in a repository, or as a directory that `retrograph serve` can open
    #[command(
        after_help = "A repository gets only what it lacks, encrypted, so the same command resumes an interrupted backup. \
        Credentials are taken from AWS_*, AZURE_* and GOOGLE_* in the environment of the server. A directory is on the server's \
        machine, and shares files with the data if it is on the same volume.\n\n\
        Example: retrograph backup create s3://bucket/prod --data ./data"
    )]
    Create {
        /// The URL of a repository (s3://, az://, gs://, file://), or a directory that does not exist or is empty
        #[arg(value_name = "URL|DIR", value_parser = location())]
        location: Location,
        /// Succeed although the backup lacks graphs that are on other members
        #[arg(long)]
        partial: bool,
        /// Back up this graph and the users only; may be repeated
        #[arg(long = "graph", value_name = "GRAPH")]
        graphs: Vec<String>,
        /// How the graphs in it are printed, with their latest versions
        #[arg(long, value_enum, default_value_t = Format::Table)]
        output: Format,
        #[command(flatten)]
        repository: RepositoryArguments,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// List the backups of a repository, with the times that each can restore
    #[command(after_help = "Example: retrograph backup list s3://bucket/prod --key backup.key")]
    List {
        /// The repository
        #[arg(value_parser = url)]
        url: String,
        /// Also copy the signed indexes into this directory, for `retrograph-anchor`
        #[arg(long, value_name = "DIR")]
        indexes_to: Option<PathBuf>,
        /// How they are printed
        #[arg(long, value_enum, default_value_t = Format::Table)]
        output: Format,
        #[command(flatten)]
        repository: RepositoryArguments,
    },
    /// Check the signatures and objects of a repository, and that its archive has no hole
    #[command(
        after_help = "Example: retrograph backup verify s3://bucket/prod --key backup.key --deep"
    )]
    Verify {
        /// The repository
        #[arg(value_parser = url)]
        url: String,
        /// Read only this random share of the chunks; the others are checked by their size
        #[arg(long, default_value = "1", value_parser = share)]
        share: f64,
        /// Also restore everything on trial, check every row and commit, and compare with the tree heads
        #[arg(long)]
        deep: bool,
        /// Succeed although some graphs have no backup
        #[arg(long, requires = "deep")]
        partial: bool,
        /// The instant that is restored on trial [default: the last one]
        #[arg(long, value_name = "INSTANT", value_parser = parse_instant, requires = "deep")]
        as_of: Option<SystemTime>,
        /// The backup that is restored on trial [default: the last one, with the archive]
        #[arg(long, value_name = "ID", requires = "deep")]
        backup: Option<String>,
        /// A tree head from a witness or a server, which a restored graph has to contain
        #[arg(long, value_name = "FILE", requires = "deep")]
        head: Option<PathBuf>,
        /// Where the trial has room for all graphs [default: the directory for temporary files]
        #[arg(long, value_name = "DIR", requires = "deep")]
        scratch: Option<PathBuf>,
        /// How the result is printed
        #[arg(long, value_enum, default_value_t = Format::Table)]
        output: Format,
        #[command(flatten)]
        repository: RepositoryArguments,
    },
    /// Remove the backups and the log that are not needed to restore recent moments
    #[command(
        after_help = "The last backup always stays. Chunks are deleted by the first prune after their grace time.\n\n\
        Example: retrograph backup prune s3://bucket/prod --key backup.key --keep 30d"
    )]
    Prune {
        /// The repository
        #[arg(value_parser = url)]
        url: String,
        /// How far back a restore has to reach, such as 30d [default: the setting backup.keep]
        #[arg(long, value_name = "TIME", value_parser = time)]
        keep: Option<Duration>,
        /// How long unused chunks stay; a backup that runs for longer fails
        #[arg(long, value_name = "TIME", value_parser = time, default_value = "24h")]
        grace: Duration,
        /// Only say what would be removed
        #[arg(long)]
        dry_run: bool,
        /// How the result is printed
        #[arg(long, value_enum, default_value_t = Format::Table)]
        output: Format,
        #[command(flatten)]
        repository: RepositoryArguments,
    },
    /// Make a key for a new repository
    #[command(
        after_help = "Every member needs this file. Keep a copy off the members: nothing can be restored without it.\n\n\
        Example: retrograph backup key /etc/retrograph/backup.key"
    )]
    Key {
        /// A file that does not exist
        file: PathBuf,
    },
}

/// `retrograph restore`
#[derive(Debug, Args)]
#[command(
    args_conflicts_with_subcommands = true,
    subcommand_negates_reqs = true,
    disable_help_subcommand = true,
    after_help = "One graph comes back with its history, beside the graphs that are there. Without a graph, everything in a \
    repository is restored into the new directory of --data, which is then served or made a cluster. The same command resumes an \
    interrupted restore. A backup directory has to be on the machine of the member that leads.\n\n\
    Example: retrograph restore s3://bucket/prod harbor --as-of 2027-01-10T12:00:00Z --into harbor-jan --data ./data"
)]
pub struct RestoreArguments {
    #[command(subcommand)]
    pub action: Option<RestoreAction>,
    /// The URL of a repository, or a backup directory
    #[arg(value_name = "URL|DIR", value_parser = location(), required = true)]
    pub location: Option<Location>,
    /// The graph in it [default: everything]
    pub graph: Option<String>,
    /// The name it gets [default: the one it has]
    #[arg(long, value_name = "GRAPH", requires = "graph")]
    pub into: Option<String>,
    /// The instant, or the version of the graph, to restore [default: the last one]
    #[arg(long, value_name = "MOMENT", value_parser = moment)]
    pub as_of: Option<AsOf>,
    /// The backup of the repository to restore, or to begin with if there is a moment
    #[arg(long, value_name = "ID")]
    pub backup: Option<String>,
    /// When restoring everything, leave out the graphs that have no backup
    #[arg(long, conflicts_with = "graph")]
    pub partial: bool,
    /// How the graphs are printed after restoring everything
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    pub repository: RepositoryArguments,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// What follows a restore of everything.
#[derive(Debug, Subcommand)]
pub enum RestoreAction {
    /// List what may be outdated in a restored database, and end its state as a copy
    #[command(
        after_help = "Until it is confirmed, a restored database admits only administrators, deletes nothing, and writes nothing to the \
        repository, the cold stores or the keyring's backup. Do not confirm a copy whose original is still in use.\n\n\
        Example: retrograph restore confirm --data ./restored"
    )]
    Confirm {
        /// Only list what may be outdated
        #[arg(long)]
        dry_run: bool,
        #[command(flatten)]
        listing: ListingArguments,
    },
}
