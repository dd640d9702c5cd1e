//! A graph in a data directory or at a server, as adapters write to it.

use retrograph_adapters::{Answer, Refusal, Target};
use retrograph_daemon::actor;
use retrograph_errors::ErrorCode;
use retrograph_graph::value::Map;
use retrograph_server::Wanted;

use crate::conversation::{Conversation, Origin, Proof, Ran};
use crate::failure::Failure;
use crate::output::{Format, Printer};
use crate::remote::{Connection, Place, Remote};
use crate::session::{Session, open_or_create};

pub(super) struct GraphTarget(Box<dyn Conversation>);

impl GraphTarget {
    /// Makes the graph if neither a graph nor an alias has that name.
    pub fn open(place: &Place, graph: &str, named_actor: &Option<String>) -> Result<Self, Failure> {
        let mut session: Box<dyn Conversation> = match place {
            Place::Here(data) => {
                let database = open_or_create(data)?;
                crate::session::graph(&database, graph)?;
                Box::new(Session::new(database, actor(named_actor.as_deref())))
            }
            Place::There(server) => {
                server.refuse_local(named_actor, &None)?;
                let mut remote = Remote::open(server)?;
                // The list of graphs would not show an alias.
                if remote
                    .use_graph(graph)
                    .is_err_and(|failure| failure.error_code == Some(ErrorCode::GraphNotFound))
                {
                    let connection = Connection::open(server)?;
                    connection.wait(connection.client().create_graph(graph))?;
                }
                Box::new(remote)
            }
        };
        session.use_graph(graph)?;
        Ok(Self(session))
    }

    /// The rows of a statement as JSON Lines.
    fn lines(
        &mut self,
        name: &str,
        text: &str,
        parameters: Map,
    ) -> Result<(Vec<u8>, Ran), Failure> {
        *self.0.parameters_mut() = parameters
            .into_iter()
            .map(|(name, value)| (name.to_string(), value))
            .collect();
        let mut lines = Vec::new();
        let mut printer = Printer::new(Format::Json, &mut lines, None);
        let ran = self
            .0
            .run(text, Origin { script: text, name }, &mut printer)?;
        printer.finish()?;
        Ok((lines, ran))
    }

    /// The same with its receipt.
    pub fn proven(&mut self, text: &str, parameters: Map) -> Result<(Vec<u8>, Proof), Failure> {
        self.0.ask_for(Wanted::Receipt);
        let (lines, ran) = self.lines("query", text, parameters)?;
        Ok((
            lines,
            ran.proof
                .ok_or_else(|| Failure::new("the answer has no receipt"))?,
        ))
    }

    pub fn finish(self) -> Result<(), Failure> {
        self.0.finish_builds()
    }
}

impl Target for GraphTarget {
    fn describe(&mut self, source: &str, activity: Option<&str>) {
        self.0.set_provenance(source, activity);
    }

    fn run(&mut self, name: &str, text: &str, parameters: Map) -> Result<Answer, Refusal> {
        let (lines, ran) = self
            .lines(name, text, parameters)
            .map_err(|failure| Refusal {
                message: failure.reason().to_owned(),
                code: failure.error_code,
            })?;
        let rows = serde_json::Deserializer::from_slice(&lines)
            .into_iter()
            .collect::<Result<_, _>>();
        let rows = rows.map_err(|error| Refusal {
            message: error.to_string(),
            code: Some(ErrorCode::Internal),
        })?;
        Ok(Answer {
            rows,
            version: ran.version.unwrap_or_default(),
        })
    }
}
