//! Options that several commands have.

use std::path::PathBuf;

use clap::Args;
use clap::builder::{PathBufValueParser, TypedValueParser};

use crate::moment::Moment;
use crate::output::Format;
use crate::past::Point;

/// The server a command is about, if it is not about a data directory.
#[derive(Debug, Default, Args)]
pub struct ServerArguments {
    /// Ask a server in place of opening the data directory: http://host:port or https://host:port
    /// [default: $RETROGRAPH_SERVER, unless --data is given]
    #[arg(long, value_name = "URL")]
    pub server: Option<String>,
    /// Log in with what this file holds: user:password or an API key [default: $RETROGRAPH_API_KEY, else
    /// $RETROGRAPH_USER and $RETROGRAPH_PASSWORD, else admin.credential of the data directory of a server on
    /// this machine]
    #[arg(long, value_name = "FILE")]
    pub credential: Option<PathBuf>,
    /// Trust the servers that these authorities vouch for, in PEM [default: $RETROGRAPH_CA, else those the
    /// system trusts]
    #[arg(long, value_name = "FILE")]
    pub ca: Option<PathBuf>,
    /// Show this certificate to the server, in PEM with its chain; it is the login where no other credentials
    /// are given [default: $RETROGRAPH_CLIENT_CERTIFICATE, else none]
    #[arg(long, value_name = "FILE")]
    pub client_certificate: Option<PathBuf>,
    /// The private key of that certificate, in PEM [default: $RETROGRAPH_CLIENT_KEY, else the file of the
    /// certificate]
    #[arg(long, value_name = "FILE")]
    pub client_key: Option<PathBuf>,
    /// Send credentials to another machine unencrypted
    #[arg(long)]
    pub allow_plaintext: bool,
}

/// The moment a command reads.
#[derive(Debug, Default, Args)]
#[group(multiple = false)]
pub struct MomentArguments {
    /// Read the graph as it was at an instant, such as 2026-01-10T12:00:00Z
    #[arg(long, value_name = "INSTANT", value_parser = crate::moment::parse_instant)]
    as_of: Option<retrograph_graph::ids::SystemTime>,
    /// Read the graph as it was after a commit
    #[arg(long, value_name = "VERSION")]
    as_of_version: Option<u64>,
}

impl MomentArguments {
    /// The moment that was asked for.
    pub fn moment(&self) -> Moment {
        match (self.as_of, self.as_of_version) {
            (Some(instant), _) => Moment::Instant(instant),
            (None, Some(version)) => Moment::Version(retrograph_graph::ids::Version(version)),
            (None, None) => Moment::Now,
        }
    }
}

/// Reads a path, and refuses an address such as `s3://bucket/monday`, which would make a folder `s3:`.
pub fn local_path() -> impl TypedValueParser<Value = PathBuf> {
    PathBufValueParser::new().try_map(|path| {
        let text = path.to_string_lossy();
        let is_scheme = |name: &str| {
            name.starts_with(|c: char| c.is_ascii_alphabetic())
                && name.chars().all(|c| c.is_ascii_alphanumeric() || "+.-".contains(c))
        };
        match text.split_once(":/").is_some_and(|(scheme, _)| is_scheme(scheme)) {
            true => Err("that is an address; name a directory of this machine, and copy it from or to there"),
            false => Ok(path),
        }
    })
}

/// A list that a server gives.
#[derive(Debug, Args)]
pub struct ListingArguments {
    /// How it is printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// Reads a percentage such as `12.5%`. The sign is required, so that nobody takes 0.5 for a half.
pub fn parse_percent(text: &str) -> Result<f64, String> {
    let percent = text
        .strip_suffix('%')
        .and_then(|number| number.trim_end().parse().ok());
    percent
        .filter(|percent| (0.0..=100.0).contains(percent))
        .ok_or_else(|| "write a percentage from 0% to 100%".to_owned())
}

/// Where a backup is.
#[derive(Clone, Debug)]
pub enum Location {
    /// A data directory of its own.
    Directory(PathBuf),
    /// The URL of a repository.
    Repository(String),
}

/// Reads a path or a URL. A mistyped URL is refused, because as a path it would make a folder such as `s3:`.
pub fn location() -> impl TypedValueParser<Value = Location> {
    PathBufValueParser::new().try_map(|path| {
        let text = path.to_string_lossy();
        let is_scheme = |name: &str| {
            name.starts_with(|c: char| c.is_ascii_alphabetic())
                && name
                    .chars()
                    .all(|c| c.is_ascii_alphanumeric() || "+.-".contains(c))
        };
        match text
            .split_once(":/")
            .is_some_and(|(scheme, _)| is_scheme(scheme))
        {
            true => url(&text).map(Location::Repository),
            false => Ok(Location::Directory(path)),
        }
    })
}

pub fn url(text: &str) -> Result<String, &'static str> {
    match ["s3://", "az://", "gs://", "file://"]
        .iter()
        .any(|scheme| text.starts_with(scheme))
    {
        true => Ok(text.to_owned()),
        false => Err(
            "the address of a repository begins with s3://, az://, gs:// or file://; `retrograph verify --store` checks a backup directory",
        ),
    }
}

/// How the bytes of files become text.
#[derive(Clone, Copy, Debug, Default, Args)]
pub struct EncodingArguments {
    /// The encoding of files without a byte order mark, such as utf-16 or windows-1252 [default: utf-8]
    #[arg(long, visible_alias = "input-encoding", value_name = "NAME")]
    pub encoding: Option<retrograph_textfile::Encoding>,
}

/// `retrograph import singer`
#[derive(Debug, Args)]
#[command(
    after_help = "The states of the tap go to standard output.\n\nExample: tap-postgres --config tap.json | retrograph import singer --graph crm >> states.jsonl"
)]
pub struct SingerArguments {
    /// An adapter with mappings for the streams [default: each record is a node, with its stream as the label]
    #[arg(long, value_name = "FOLDER")]
    pub adapter: Option<PathBuf>,
    /// A name for this tap, if another tap feeds streams of the same names into the graph
    #[arg(long, value_name = "NAME")]
    pub source: Option<String>,
    /// Create a node for every record of a stream without a key
    #[arg(long)]
    pub append: bool,
    /// The command of the tap, whose exit status tells that its tables are whole [default: read standard input]
    #[arg(last = true, value_name = "TAP")]
    pub tap: Vec<std::ffi::OsString>,
    #[command(flatten)]
    pub feed: FeedArguments,
}

/// The partner's server. Nothing about it is taken from the environment, which holds the login for your own.
#[derive(Debug, Default, Args)]
pub struct PeerArguments {
    /// The partner's gRPC address: https://host:port
    #[arg(long = "peer", value_name = "URL")]
    pub url: String,
    /// Log in there with what this file holds: user:password or an API key
    #[arg(
        long,
        value_name = "FILE",
        required_unless_present = "peer_client_certificate"
    )]
    pub peer_credential: Option<PathBuf>,
    /// Trust the authorities in this PEM file for the partner's certificate [default: those the system trusts]
    #[arg(long, value_name = "FILE")]
    pub peer_ca: Option<PathBuf>,
    /// Show the partner this certificate, in PEM
    #[arg(long, value_name = "FILE")]
    pub peer_client_certificate: Option<PathBuf>,
    /// The private key of that certificate [default: the file of the certificate]
    #[arg(long, value_name = "FILE", requires = "peer_client_certificate")]
    pub peer_client_key: Option<PathBuf>,
    /// Accept only commitments and receipts that one of the public keys in this file has signed
    #[arg(long, value_name = "FILE")]
    pub peer_key: Option<PathBuf>,
}

/// From when to when answers were given.
#[derive(Debug, Args)]
pub struct PeriodArguments {
    /// Answers given from this instant on, such as 2026-01-01
    #[arg(long, value_name = "INSTANT", value_parser = Point::parse_instant)]
    pub from: Option<Point>,
    /// Answers given before this instant
    #[arg(long, value_name = "INSTANT", value_parser = Point::parse_instant)]
    pub to: Option<Point>,
}

/// Where records are written.
#[derive(Debug, Args)]
pub struct FeedArguments {
    /// The graph; made if there is none of that name
    #[arg(long, value_name = "GRAPH")]
    pub graph: String,
    /// Records in one commit
    #[arg(long, value_name = "RECORDS", default_value_t = 5_000, value_parser = clap::value_parser!(u64).range(1..))]
    pub batch: u64,
    /// Where records go that do not fit [default: <adapter>.rejects.csv]
    #[arg(long, value_name = "FILE")]
    pub rejects: Option<PathBuf>,
    /// Stop when there are more rejects than this [default: what the adapter says, else 0]
    #[arg(long, value_name = "COUNT", conflicts_with = "skip_rejects")]
    pub rejects_max: Option<u64>,
    /// Never stop because of rejects
    #[arg(long)]
    pub skip_rejects: bool,
    /// Stop before deleting more records that the input lacks: a count, or a share such as 25% [default: what the adapter says, else 10%]
    #[cfg(feature = "adapters")]
    #[arg(long, value_name = "LIMIT")]
    pub deletions_max: Option<retrograph_adapters::DeletionsMax>,
    /// Delete missing records even if other sources have created them
    #[arg(long)]
    pub adopt: bool,
    /// Who writes, as recorded with each commit [default: the user of the system]
    #[arg(long, value_name = "NAME")]
    pub actor: Option<String>,
    #[command(flatten)]
    pub server: ServerArguments,
}
