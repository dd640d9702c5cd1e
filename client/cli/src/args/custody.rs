//! The arguments of `retrograph hold`, `erase`, `erasure` and `keyring`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::ListingArguments;
use crate::parameters::{Pair, parse_pair};
use crate::past::Point;

/// `retrograph hold …`
#[derive(Debug, Subcommand)]
pub enum HoldAction {
    /// Keep a graph, or the elements that a query finds, from retention, erasure, dropping and pruning
    #[command(
        after_help = "Example: retrograph hold place harbor --case 12 --authority 'Court order 88' --query 'MATCH (a:Account {id: \"A-1177\"}) RETURN a'"
    )]
    Place(PlaceArguments),
    /// List the holds
    #[command(after_help = "Example: retrograph hold list --output json")]
    List(ListingArguments),
    /// Ask an ombudsperson to approve the release of a hold; after the approval, release it
    #[command(after_help = "Example: retrograph hold release 3f9a1c07b2e4 --reason 'case closed'")]
    Release {
        /// The id of the hold
        id: String,
        /// Why, for the ombudsperson
        #[arg(long, value_name = "TEXT")]
        reason: Option<String>,
        #[command(flatten)]
        step: StepArguments,
    },
    /// Say that a restored database has all holds that are in force, so that retention and erasure go on
    #[command(after_help = "Example: retrograph hold confirm")]
    Confirm(ListingArguments),
}

/// A step whose receipt can be kept.
#[derive(Debug, Args)]
pub struct StepArguments {
    /// Write the receipt of this step to a file
    #[arg(long, value_name = "FILE")]
    pub receipt: Option<PathBuf>,
    #[command(flatten)]
    pub listing: ListingArguments,
}

/// `retrograph hold place`
#[derive(Debug, Args)]
pub struct PlaceArguments {
    /// The graph
    pub graph: String,
    /// The case
    #[arg(long, value_name = "TEXT")]
    pub case: String,
    /// Who has ordered the hold
    #[arg(long, value_name = "TEXT")]
    pub authority: String,
    /// A query that returns the nodes and relationships to hold [default: the whole graph]
    #[arg(long, value_name = "CYPHER")]
    pub query: Option<String>,
    /// A parameter of the query: JSON where the value is JSON, else a string. Can be given many times
    #[arg(long = "param", value_name = "NAME=VALUE", value_parser = parse_pair, requires = "query")]
    pub parameters: Vec<Pair>,
    /// The beginning of the held history: an instant or a version [default: the oldest that is kept]
    #[arg(long, value_name = "MOMENT", value_parser = Point::parse)]
    pub from: Option<Point>,
    /// The end of the period that the case is about [default: open]
    #[arg(long, value_name = "MOMENT", value_parser = Point::parse)]
    pub to: Option<Point>,
    #[command(flatten)]
    pub step: StepArguments,
}

/// `retrograph erase`
#[derive(Debug, Args)]
#[command(
    after_help = "Example: retrograph erase harbor --subject 'MATCH (p:Person {id: 7}) RETURN p' --record erasure.txt"
)]
pub struct EraseArguments {
    /// The graph
    pub graph: String,
    /// A query that returns the nodes and relationships whose personal properties are erased
    #[arg(long, value_name = "CYPHER")]
    pub subject: String,
    /// A parameter of the query: JSON where the value is JSON, else a string. Can be given many times
    #[arg(long = "param", value_name = "NAME=VALUE", value_parser = parse_pair)]
    pub parameters: Vec<Pair>,
    /// Why, such as the number of a request. It is kept for ever, so it must not hold personal data
    #[arg(long, value_name = "TEXT")]
    pub reason: Option<String>,
    /// Refuse if the query finds more elements [default: 20]
    #[arg(long, value_name = "NUMBER")]
    pub at_most: Option<u32>,
    /// Also erase the query texts of all receipts of the graph so far
    #[arg(long)]
    pub texts: bool,
    /// Show what would be erased, and change nothing
    #[arg(long, conflicts_with = "record")]
    pub dry_run: bool,
    /// Write the signed record to this file
    #[arg(long, value_name = "FILE")]
    pub record: Option<PathBuf>,
    #[command(flatten)]
    pub listing: ListingArguments,
}

/// `retrograph erasure …`
#[derive(Debug, Subcommand)]
pub enum ErasureAction {
    /// List the erasures, and what each still waits for
    #[command(after_help = "Example: retrograph erasure list")]
    List(ListingArguments),
    /// Print the signed record of an erasure as it stands
    #[command(after_help = "Example: retrograph erasure record 3f9a1c07b2e4 > erasure.txt")]
    Record {
        /// The id of the erasure
        id: String,
        #[command(flatten)]
        server: super::ServerArguments,
    },
    /// Check the signature of a record without a server, and print its content as JSON
    #[command(after_help = "Example: retrograph erasure verify erasure.txt --log-key signing.pub")]
    Verify {
        /// The record
        record: PathBuf,
        /// The file with the public keys that are trusted, one a line
        #[arg(long, value_name = "FILE")]
        log_key: PathBuf,
    },
}

/// `retrograph keyring …`
#[derive(Debug, Subcommand)]
pub enum KeyringAction {
    /// Make the keyring that personal properties need, with a backup that two custodians can open
    #[command(
        after_help = "Example: retrograph keyring create --backup file:///mnt/keys --custodian ana.pub --custodian ben.pub"
    )]
    Create(KeyringArguments),
    /// Move the backup of the keyring, or seal it to other custodians
    #[command(
        after_help = "Example: retrograph keyring configure --backup s3://keys/prod --custodian ana.pub --custodian cleo.pub"
    )]
    Configure(KeyringArguments),
    /// List the members that may have the keyring, and the state of their copies
    #[command(after_help = "Example: retrograph keyring status")]
    Status(ListingArguments),
    /// Put the keyring from its backup into a data directory, without a server
    #[command(
        after_help = "Example: retrograph keyring restore keys.escrow --key ana.key --key ben.key --data restored"
    )]
    Restore(super::escrow::OpenArguments),
    /// Declare that the copy on a former member, or at a former URL, was destroyed by other means
    #[command(after_help = "Example: retrograph keyring write-off 3")]
    WriteOff {
        /// The id of the member, or the URL
        copy: String,
        #[command(flatten)]
        listing: ListingArguments,
    },
}

/// `retrograph keyring create` and `configure`
#[derive(Debug, Args)]
pub struct KeyringArguments {
    /// Where the backup is kept: the URL of a directory (file:///…) or of a bucket without versioning, apart from the backups of the data
    #[arg(long, value_name = "URL")]
    pub backup: String,
    /// The public key of a custodian, who is named after the file. Give it twice
    #[arg(long = "custodian", value_name = "FILE", required = true)]
    pub custodians: Vec<PathBuf>,
    #[command(flatten)]
    pub listing: ListingArguments,
}
