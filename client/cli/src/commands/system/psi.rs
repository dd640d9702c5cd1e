//! `retrograph psi`. Apart from `run` and `key`, its subcommands call procedures on the graph `system` of a server.

use retrograph_graph::value::Value;

use super::{Locate, SYSTEM, change, list, list_rows, served};
use crate::args::PsiAction;
use crate::conversation::Conversation as _;
use crate::evidence::write_file;
use crate::failure::Failure;
use crate::past::literal;
use crate::remote::Remote;
use crate::{psi, terminal};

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
