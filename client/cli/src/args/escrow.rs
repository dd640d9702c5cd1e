//! The arguments of `retrograph escrow`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::ListingArguments;
use super::custody::StepArguments;

/// `retrograph escrow …`
#[derive(Debug, Subcommand)]
pub enum EscrowAction {
    /// Make a key pair for a custodian or a requester, without a server
    #[command(after_help = "Example: retrograph escrow keygen ana.key")]
    Keygen {
        /// The file of the private key. The public key is written beside it, with the extension .pub
        key: PathBuf,
    },
    /// Become a custodian. Only the public key is sent
    #[command(after_help = "Example: retrograph escrow enrol ana.pub --credential ana.credential")]
    Enrol {
        /// Your public key
        key: PathBuf,
        #[command(flatten)]
        step: StepArguments,
    },
    /// List the custodians
    #[command(after_help = "Example: retrograph escrow custodians")]
    Custodians(ListingArguments),
    /// Seal a file to two custodians, and keep it on the server
    #[command(
        after_help = "Example: retrograph escrow deposit minutes.pdf --custodian ana --custodian ben --description 'Minutes, case 12' --receipt minutes.cose"
    )]
    Deposit(DepositArguments),
    /// List the deposits
    #[command(after_help = "Example: retrograph escrow list")]
    List(ListingArguments),
    /// Ask an ombudsperson to approve the release of a deposit to you
    #[command(
        after_help = "Example: retrograph escrow request 9c1f0a7e5b3d4c2a8e6f1b0d7a5c3e91 --key ida.pub --reason 'hearing on 3 March'"
    )]
    Request {
        /// The id of the deposit
        deposit: String,
        /// Your public key, to which the custodians will seal their shares
        #[arg(long, value_name = "FILE")]
        key: PathBuf,
        /// Why, for the ombudsperson and the custodians
        #[arg(long, value_name = "TEXT")]
        reason: String,
        /// After how many days the request expires
        #[arg(long, value_name = "NUMBER", default_value_t = 7)]
        days: u32,
        #[command(flatten)]
        step: StepArguments,
    },
    /// List the requests that you have made, or for which you are a custodian
    #[command(after_help = "Example: retrograph escrow requests")]
    Requests(ListingArguments),
    /// As a custodian, pass your share on to the requester of an approved request
    #[command(
        after_help = "Example: retrograph escrow unlock 3f9a1c07b2e4 --key ana.key --for ida.pub"
    )]
    Unlock {
        /// The id of the request
        request: String,
        /// Your private key, which stays on this machine
        #[arg(long, value_name = "FILE")]
        key: PathBuf,
        /// The requester's public key, from the requester. The request is refused if it names another
        #[arg(long = "for", value_name = "FILE")]
        recipient: Option<PathBuf>,
        #[command(flatten)]
        step: StepArguments,
    },
    /// As the requester, collect a deposit once both custodians have unlocked it. This works once
    #[command(
        after_help = "Example: retrograph escrow release 3f9a1c07b2e4 --key ida.key --to minutes.pdf"
    )]
    Release {
        /// The id of the request
        request: String,
        /// Your private key, which stays on this machine
        #[arg(long, value_name = "FILE")]
        key: PathBuf,
        /// The file to write, which must not exist
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
        #[command(flatten)]
        step: StepArguments,
    },
    /// Open an envelope with the keys of both custodians, without a server
    #[command(
        after_help = "Example: retrograph escrow open minutes.escrow --key ana.key --key ben.key --to minutes.pdf"
    )]
    Open {
        #[command(flatten)]
        envelope: OpenArguments,
        /// The file to write, which must not exist
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
    },
    /// Check without a server that a receipt is that of the deposit of a file
    #[command(
        after_help = "Example: retrograph escrow verify minutes.cose --file minutes.pdf --log-key signing.pub"
    )]
    Verify {
        /// The receipt of the deposit
        receipt: PathBuf,
        /// The file that is said to have been deposited
        #[arg(long, value_name = "FILE")]
        file: PathBuf,
        /// The salt that `deposit` wrote [default: beside the receipt]
        #[arg(long, value_name = "FILE")]
        salt: Option<PathBuf>,
        /// The file with the public keys that are trusted, one a line
        #[arg(long, value_name = "FILE")]
        log_key: PathBuf,
    },
}

/// `retrograph escrow deposit`
#[derive(Debug, Args)]
pub struct DepositArguments {
    /// The document, the opening of a receipt, or the key
    pub file: PathBuf,
    /// The name of a custodian, and the file with the public key that the custodian must have enrolled. Give it twice
    #[arg(long = "custodian", value_name = "USER[=FILE]", required = true)]
    pub custodians: Vec<String>,
    /// What it is. Custodians, ombudspersons and auditors can read this
    #[arg(long, value_name = "TEXT")]
    pub description: String,
    /// Write the receipt to this file, and beside it the salt, with the extension .salt
    #[arg(long, value_name = "FILE")]
    pub receipt: PathBuf,
    /// Also write the sealed envelope to this file. Both custodians together can open that copy without an approval
    #[arg(long, value_name = "FILE")]
    pub envelope: Option<PathBuf>,
    #[command(flatten)]
    pub listing: ListingArguments,
}

/// An envelope with the keys that open it.
#[derive(Debug, Args)]
pub struct OpenArguments {
    /// The envelope
    pub envelope: PathBuf,
    /// The private key of a custodian. Give it twice
    #[arg(long = "key", value_name = "FILE", required = true)]
    pub keys: Vec<PathBuf>,
}
