//! `retrograph psi`. Apart from `run` and `key`, its subcommands call procedures on the graph `system` of a server.

use std::path::PathBuf;

use clap::Subcommand;
use retrograph_graph::value::Value;

use super::{SYSTEM, change, list, list_rows};
use crate::conversation::Conversation as _;
use crate::evidence::write_file;
use crate::failure::Failure;
use crate::options::{ListingArguments, ServerArguments};
use crate::past::literal;
use crate::psi::{PsiRunArguments, RUNS_DEFAULT};
use crate::remote::{Locate, Remote, served};
use crate::{psi, terminal};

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

/// `retrograph psi …`
pub fn run(locate: Locate<'_>, action: &PsiAction) -> Result<(), Failure> {
    match action {
        PsiAction::Run(arguments) => {
            let summary = psi::run(
                &|| locate(&arguments.server),
                arguments,
                &mut terminal::results(),
            )?;
            terminal::remark(&summary);
            Ok(())
        }
        PsiAction::Offers(arguments) => list(locate, "psi.offers", arguments),
        PsiAction::Runs(arguments) => list(locate, "psi.runs", arguments),
        PsiAction::Receipt { run, to, server } => {
            let mut session = Remote::open(&served(locate, server)?)?;
            session.use_graph(SYSTEM)?;
            match &session.first_row(&format!("CALL psi.receipt({})", literal(run)), "statement")?[..]
            {
                [_, Value::Bytes(receipt)] => write_file(to, receipt),
                _ => Err(Failure::new("the server has returned no receipt")),
            }
        }
        PsiAction::Checklist { offer, listing } => {
            let offer = offer.as_deref().map_or("null".to_owned(), literal);
            list_rows(locate, format!("CALL psi.checklist({offer})"), listing)
        }
        PsiAction::SignOff {
            offer,
            role,
            reason,
            server,
        } => {
            let [offer, role, reason] = [offer, role, reason].map(|text| literal(text));
            change(
                locate,
                format!("CALL psi.signOff({offer}, {role}, {reason})"),
                server,
            )
        }
        PsiAction::Key { runs } => Ok(writeln!(
            terminal::results(),
            "{}",
            psi::OwnKey::open(runs)?.public()
        )?),
    }
}
