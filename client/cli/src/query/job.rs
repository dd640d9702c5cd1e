//! A long query as a job: its rows go to a [file](super::job_file) that is gone on with after an interruption.
//!
//! Steps are stated in one conversation while the rows come in another, which has a thread of its own.

use std::io;
use std::io::BufWriter;
use std::path::Path;

use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_graph::value::text::to_text;
use retrograph_server::job_kinds;

use super::Opener;
use super::job_file::{JobFile, Order};
use crate::conversation::{Conversation, Origin};
use crate::failure::{Failure, Kind};
use crate::manifest::hash_of;
use crate::moment::Moment;
use crate::output::{Format, Printer};

/// Runs a statement as the job of a name, which writes to a path.
pub fn run(
    begin: &Opener<'_>,
    (statement, origin): (&str, Origin<'_>),
    format: Format,
    (name, path): (&str, &Path),
) -> Result<(), Failure> {
    if format == Format::Table {
        let message = "a job writes its rows one by one: say --output json or --output csv";
        return Err(Failure::of(Kind::Usage, message));
    }
    let mut session = begin()?;
    let parameters = std::mem::take(session.parameters_mut());
    let parameters = Value::map(parameters.iter().map(|(name, of)| (&**name, of.clone())));
    let asked = format!("{format:?} {} {}", to_text(&parameters), statement.trim());
    let order = Order {
        kind: job_kinds::QUERY,
        name,
        subject: &hash_of(asked.as_bytes())?,
        version: version_of(&*session)?,
        is_named: session.moment() != Moment::Now,
        path,
    };
    session.travel(Moment::Now)?;
    let mut file = JobFile::open(session, order)?;
    let version = file.version();
    let (mut rows, pipe) = io::pipe()?;
    let ask = move || {
        let mut session = begin()?;
        session.travel(Moment::Version(version))?;
        let mut out = BufWriter::new(pipe);
        let mut printer = Printer::new(format, &mut out, None);
        session.run(statement, origin, &mut printer)?;
        Ok::<_, Failure>(printer.finish()?)
    };
    std::thread::scope(|scope| {
        let asking = std::thread::Builder::new().spawn_scoped(scope, ask);
        let asking =
            asking.map_err(|error| Failure::new(format!("cannot start a thread: {error}")))?;
        let copied = io::copy(&mut rows, &mut file);
        // A query whose rows nobody takes ends.
        drop(rows);
        let asked = asking.join();
        copied?;
        asked.map_err(|_| Failure::new("the query has ended without an answer"))?
    })?;
    file.finish()
}

/// The version that a conversation reads.
fn version_of(session: &dyn Conversation) -> Result<Version, Failure> {
    let (script, mut nowhere) = ("RETURN 1", io::sink());
    let origin = Origin {
        script,
        name: "query",
    };
    let mut printer = Printer::new(Format::Json, &mut nowhere, None);
    let version = session.run(script, origin, &mut printer)?.version;
    let version = version.ok_or_else(|| Failure::new("the server tells no version"))?;
    Ok(Version(version))
}
