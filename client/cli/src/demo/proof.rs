//! The last chapter of the tour: an answer that can be proven, repeated and compared with today's.

use std::fmt::Write as _;
use std::path::Path;

use retrograph_graph::ids::SystemTime;
use retrograph_server::Wanted;

use super::tour::show;
use crate::commands::replay::ReplayArguments;
use crate::commands::verify::VerifyArguments;
use crate::commands::{replay, verify};
use crate::conversation::{Conversation, Origin};
use crate::evidence;
use crate::failure::Failure;
use crate::moment::Moment;
use crate::options::ServerArguments;
use crate::output::{Format, Printer};
use crate::past::Point;
use crate::session::Session;

/// 10 January 2026, noon.
const THEN: SystemTime = SystemTime(1_768_046_400_000_000);

const QUERY: &str =
    "MATCH (:Account {id: 'A-1177'})-[:PAID*1..2]->(b) RETURN DISTINCT b.id AS account";

/// Asks with a receipt, checks it, and asks again.
pub fn prove(session: &mut Session, number: usize, data: &Path) -> Result<(), Failure> {
    let receipt = data.join("demo.cose");
    let log_key = data.join("signing.pub");
    let mut text = String::new();
    let shown = receipt.display();
    // A text takes any text.
    let _ = write!(
        text,
        "{number:>2} ▸ Can we show in court what the system answered about 10 January?\n\
         \x20    The answer is stated in the ledger of the graph and signed. Whoever has the receipt checks it without\n\
         \x20    Retrograph; the opening beside it says who asked what.\n\n\
         \x20      retrograph query harbor --as-of 2026-01-10T12:00:00Z --receipt {shown} '…'\n\
         \x20      retrograph verify {shown} --log-key {}\n\n",
        log_key.display()
    );
    show(text.as_bytes())?;
    session.travel(Moment::Instant(THEN))?;
    session.ask_for(Wanted::Receipt);
    let origin = Origin {
        script: QUERY,
        name: "tour",
    };
    let mut answer = Vec::new();
    let mut printer = Printer::new(Format::Table, &mut answer, None);
    let ran = session.run(QUERY, origin, &mut printer)?;
    printer.finish()?;
    session.ask_for(Wanted::Nothing);
    session.travel(Moment::Now)?;
    let Some(proof) = &ran.proof else {
        return Err(Failure::new("the answer has no receipt"));
    };
    evidence::write(&receipt, proof)?;
    verify::verify(
        data,
        &VerifyArguments {
            receipt: Some(receipt.clone()),
            log_key: Some(log_key),
            ..VerifyArguments::default()
        },
    )?;
    let text = format!(
        "\n     The same question to the same version gives the same answer; today's differs:\n\n\
         \x20      retrograph replay {} --against now\n\n",
        receipt.display()
    );
    show(text.as_bytes())?;
    let again = ReplayArguments {
        receipt: Some(receipt),
        all: None,
        open: None,
        against: Some(Point::now()),
        output: Format::Table,
        server: ServerArguments::default(),
    };
    replay::replay_in(session, &again)?;
    show(b"\n")
}
