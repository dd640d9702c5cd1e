//! The arguments of `retrograph psi`.

use std::path::PathBuf;

use clap::{ArgGroup, Args, Subcommand};

use super::{ListingArguments, MomentArguments, ServerArguments};
use crate::output::Format;

const RUNS_DEFAULT: &str = "psi-runs";

/// `retrograph psi …`
#[derive(Debug, Subcommand)]
pub enum PsiAction {
    /// Learn which of your elements a partner has too, or how many, without showing them
    #[command(after_help = "Example: \
        retrograph psi run harbor --set 'MATCH (p:Person) RETURN p.passport' --peer https://partner:7688 --peer-credential login\n\
        Example: retrograph psi run --file passports.txt --count --peer https://partner:7688 --peer-credential login")]
    Run(Box<PsiRunArguments>),
    /// List the offers of a server, with what is left of their quotas
    #[command(
        after_help = "Example: retrograph psi offers --server https://partner:7688 --credential login"
    )]
    Offers(ListingArguments),
    /// List the runs that a server has taken part in
    #[command(after_help = "Example: retrograph psi runs --output csv")]
    Runs(ListingArguments),
    /// Fetch a server's receipt of a run that has ended
    #[command(
        after_help = "Example: retrograph psi receipt 0f3c9a7e5b1d4c2a8e6f0b9d7c5a3e1f --to run.cose"
    )]
    Receipt {
        /// The id of the run, as `psi runs` lists it
        run: String,
        /// The file to write; `retrograph verify` checks it
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Report the settings and evidence that a privacy review needs
    #[command(after_help = "Example: retrograph psi checklist passports")]
    Checklist {
        /// The offer [default: all]
        offer: Option<String>,
        #[command(flatten)]
        listing: ListingArguments,
    },
    /// Ask a second person to sign off the checklist of an offer
    #[command(
        after_help = "Example: retrograph psi sign-off passports --role auditor --reason 'review of case 12'"
    )]
    SignOff {
        /// The offer
        offer: String,
        /// The role of the approver
        #[arg(long)]
        role: String,
        /// Why the offer is needed
        #[arg(long, value_name = "TEXT")]
        reason: String,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Print the public key that signs the commitments of runs without a server of your own
    #[command(after_help = "Example: retrograph psi key")]
    Key {
        /// The folder that holds the key; it is made if need be
        #[arg(long, value_name = "DIR", default_value = RUNS_DEFAULT)]
        runs: PathBuf,
    },
}

/// `retrograph psi run`
#[derive(Debug, Default, Args)]
#[command(group(ArgGroup::new("source").required(true).args(["set", "file"])))]
pub struct PsiRunArguments {
    /// The graph of --set [default: the only one]
    #[arg(conflicts_with = "file")]
    pub graph: Option<String>,
    /// A query whose first column is your set
    #[arg(long, value_name = "QUERY")]
    pub set: Option<String>,
    /// A file with one element of your set on each line
    #[arg(long, value_name = "FILE", conflicts_with_all = ["as_of", "as_of_version", "server"])]
    pub file: Option<PathBuf>,
    #[command(flatten)]
    pub text: super::EncodingArguments,
    /// Read the file as CSV with a header, and take this column
    #[arg(long, value_name = "NAME", requires = "file", conflicts_with = "set")]
    pub column: Option<String>,
    /// The partner's offer [default: the only one]
    #[arg(long, value_name = "NAME")]
    pub offer: Option<String>,
    /// Learn only how many elements match
    #[arg(long)]
    pub count: bool,
    #[command(flatten)]
    pub peer: PeerArguments,
    /// The name of the run's files; an interrupted run with this name is resumed [default: the id of the run]
    #[arg(long, value_name = "NAME")]
    pub job: Option<String>,
    /// The folder for receipts and for the state of unfinished runs
    #[arg(long, value_name = "DIR", default_value = RUNS_DEFAULT)]
    pub runs: PathBuf,
    /// How the result is printed
    #[arg(long, value_enum, default_value_t)]
    pub output: Format,
    #[command(flatten)]
    pub moment: MomentArguments,
    #[command(flatten)]
    pub server: ServerArguments,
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
