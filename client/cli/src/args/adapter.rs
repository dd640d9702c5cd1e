//! What `adapter` and `import singer` are told.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::{EncodingArguments, ServerArguments};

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
