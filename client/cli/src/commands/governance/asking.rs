//! Statements on the graph `system` of a server, with their rows in JSON.

use std::io::Write;

use retrograph_errors::ErrorCode;
use retrograph_graph::value::Value;
use retrograph_server::Wanted;
use serde_json::Value as Json;

use crate::conversation::{Conversation as _, Origin, Proof, Ran};
use crate::failure::{Failure, Kind, chain};
use crate::options::ServerArguments;
use crate::output::{Format, Printer};
use crate::remote::{Locate, Remote, served};
use crate::terminal;

/// A conversation with `system`.
pub(super) struct System(Remote);

/// An answer as it was printed in JSON, with its receipt if that was asked for.
pub(super) struct Answer {
    pub lines: Vec<u8>,
    pub proof: Option<Proof>,
}

impl Answer {
    pub(super) fn rows(&self) -> Result<Vec<Json>, Failure> {
        serde_json::Deserializer::from_slice(&self.lines)
            .into_iter()
            .collect::<Result<_, _>>()
            .map_err(|error| Failure::new(chain(&error)))
    }
}

/// A text as a parameter, or null.
pub(super) fn optional(text: Option<&str>) -> Value {
    text.map_or(Value::Null, Value::from)
}

/// The items of a list; none of anything else.
pub(super) fn items(list: &Json) -> &[Json] {
    list.as_array().map_or(&[], Vec::as_slice)
}

impl System {
    pub(super) fn open(locate: Locate<'_>, server: &ServerArguments) -> Result<Self, Failure> {
        let mut session = Remote::open(&served(locate, server)?)?;
        session.use_graph("system")?;
        Ok(Self(session))
    }

    /// Sets parameters for the statements that follow.
    pub(super) fn with<const N: usize>(&mut self, parameters: [(&str, Value); N]) -> &mut Self {
        self.0
            .parameters_mut()
            .extend(parameters.map(|(name, value)| (name.to_owned(), value)));
        self
    }

    pub(super) fn ask_for_receipts(&mut self) {
        self.0.ask_for(Wanted::Receipt);
    }

    fn run(&self, text: &str, format: Format, out: &mut dyn Write) -> Result<Ran, Failure> {
        let mut printer = Printer::new(format, out, terminal::width());
        let ran = self
            .0
            .run(
                text,
                Origin {
                    script: text,
                    name: "statement",
                },
                &mut printer,
            )
            .map_err(|failure| match failure.error_code {
                Some(ErrorCode::ProcedureNotFound) => Failure::of(
                    Kind::Usage,
                    "this command needs a server of this version whose users log in",
                ),
                _ => failure,
            })?;
        printer.finish()?;
        Ok(ran)
    }

    pub(super) fn print(&self, text: &str, format: Format) -> Result<(), Failure> {
        self.run(text, format, &mut terminal::results()).map(drop)
    }

    pub(super) fn answer(&self, text: &str) -> Result<Answer, Failure> {
        let mut lines = Vec::new();
        let proof = self.run(text, Format::Json, &mut lines)?.proof;
        Ok(Answer { lines, proof })
    }

    pub(super) fn rows(&self, text: &str) -> Result<Vec<Json>, Failure> {
        self.answer(text)?.rows()
    }

    /// The row of a statement that has one.
    pub(super) fn row(&self, text: &str) -> Result<Json, Failure> {
        self.rows(text)?
            .pop()
            .ok_or_else(|| Failure::new("the server's answer has no row"))
    }
}
