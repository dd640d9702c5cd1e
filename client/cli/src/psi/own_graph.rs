//! A set from the asker's own graph, and the record of the run at the asker's own server.

use std::io;
use std::io::Write;

use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_psi::{Question, Statement as _};

use super::PsiRunArguments;
use super::elements::Elements;
use super::exchange::Outcome;
use crate::conversation::{Conversation, Origin, choose};
use crate::failure::{Failure, Kind};
use crate::moment::Moment;
use crate::output::{Format, Printer};
use crate::query;
use crate::query::QueryArguments;
use crate::remote::{Place, Remote};

/// The purpose that policies and receipts see.
const PURPOSE: &str = "psi";

/// A conversation with the graph.
pub struct OwnGraph {
    session: Box<dyn Conversation>,
    /// The graph `system` of its server. The owner of a data directory needs no flag, and gets no record.
    system: Option<Remote>,
}

impl OwnGraph {
    pub fn open(place: Place, arguments: &PsiRunArguments) -> Result<Self, Failure> {
        let mut session = query::begin(
            &place,
            &QueryArguments {
                only_looks: true,
                ..QueryArguments::default()
            },
        )?;
        if !choose(&mut *session, arguments.graph.as_deref())? {
            return Err(Failure::of(
                Kind::Usage,
                "name the graph of your set, as in `retrograph psi run harbor --set …`",
            ));
        }
        session.travel(arguments.moment.moment())?;
        session.set_purpose(Some(PURPOSE));
        session.forbid_changes();
        let mut system = match &place {
            Place::Here(_) => None,
            Place::There(server) => Some(Remote::open(server)?),
        };
        system
            .iter_mut()
            .try_for_each(|system| system.use_graph("system"))?;
        Ok(Self { session, system })
    }

    pub const fn is_served(&self) -> bool {
        self.system.is_some()
    }

    /// Adds the first column of a query, and returns the version that it has read. A resumed run reads its first version
    /// again, which needs the right to read the past only if the graph has changed since.
    pub fn read(
        &mut self,
        query: &str,
        earlier: Option<u64>,
        elements: &mut Elements,
    ) -> Result<Option<u64>, Failure> {
        // A mistake in the text is shown in full, because nothing has been read by then.
        let (explained, mut nowhere) = (format!("EXPLAIN {query}"), io::sink());
        self.session.run(
            &explained,
            Origin {
                script: &explained,
                name: "--set",
            },
            &mut Printer::new(Format::Json, &mut nowhere, None),
        )?;
        let version = self.add_rows(query, elements)?;
        let Some(earlier) = earlier.filter(|earlier| Some(*earlier) != version) else {
            return Ok(version);
        };
        elements.clear();
        self.session.travel(Moment::Version(Version(earlier)))?;
        self.add_rows(query, elements)
    }

    fn add_rows(&self, query: &str, elements: &mut Elements) -> Result<Option<u64>, Failure> {
        let mut rows = FirstColumn {
            elements,
            line: Vec::new(),
        };
        let mut printer = Printer::new(Format::Json, &mut rows, None);
        let ran = self.session.run(
            query,
            Origin {
                script: query,
                name: "--set",
            },
            &mut printer,
        );
        printer
            .finish()
            .map_err(|error| Failure::new(format!("--set: {error}")))?;
        ran.map(|ran| ran.version).map_err(|failure| match failure.code() == Kind::Interrupted as u8 {
            true => failure,
            false => Failure::new("the query of --set has failed, or would change something; its message is withheld, because it could quote a selector"),
        })
    }

    /// Has the server check its flag, record the run, and sign the commitment.
    pub fn begin(&mut self, peer: &str, question: &Question) -> Result<String, Failure> {
        let graph = self.session.graph_name().unwrap_or_default().into();
        match self.call(
            "psi.begin",
            vec![graph, peer.into(), Value::string(question.json())],
        )? {
            Value::String(commitment) => Ok(commitment.to_string()),
            _ => Err(Failure::new("your server has returned no commitment")),
        }
    }

    /// Has the server record the end of the run, and returns its receipt.
    pub fn finish(
        &mut self,
        run: &str,
        outcome: &Outcome,
        matches: u64,
    ) -> Result<Vec<u8>, Failure> {
        let arguments = vec![
            run.into(),
            outcome.commitment.as_str().into(),
            Value::Bytes(outcome.receipt[..].into()),
            Value::Int(matches.cast_signed()),
        ];
        match self.call("psi.finish", arguments)? {
            Value::Bytes(receipt) => Ok(receipt.to_vec()),
            _ => Err(Failure::new("your server has returned no receipt")),
        }
    }

    fn call(&mut self, procedure: &str, arguments: Vec<Value>) -> Result<Value, Failure> {
        let Some(system) = &mut self.system else {
            return Ok(Value::Null);
        };
        let names = Vec::from_iter((0..arguments.len()).map(|place| format!("p{place}")));
        let text = format!("CALL {procedure}(${})", names.join(", $"));
        *system.parameters_mut() = names.into_iter().zip(arguments).collect();
        Ok(system
            .first_row(&text, "statement")?
            .into_iter()
            .next()
            .unwrap_or_default())
    }
}

/// Takes the first value of each row that a [`Printer`] writes as JSON.
struct FirstColumn<'e> {
    elements: &'e mut Elements,
    line: Vec<u8>,
}

impl Write for FirstColumn<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        for part in bytes.split_inclusive(|byte| *byte == b'\n') {
            self.line.extend_from_slice(part);
            if part.ends_with(b"\n") {
                let row: serde_json::Map<_, _> =
                    serde_json::from_slice(&self.line).unwrap_or_default();
                self.line.clear();
                let added = match row.values().next() {
                    Some(serde_json::Value::Null) => self.elements.add(""),
                    Some(serde_json::Value::String(text)) => self.elements.add(text),
                    Some(serde_json::Value::Number(number)) if number.is_i64() => {
                        self.elements.add(&number.to_string())
                    }
                    _ => {
                        return Err(io::Error::other(
                            "the first column must be a string or an integer",
                        ));
                    }
                };
                added.map_err(io::Error::other)?;
            }
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
