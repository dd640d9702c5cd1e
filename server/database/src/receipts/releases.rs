//! Whoever is shown the openings of others leaves a receipt of that, whatever the policy of the graph.

use std::sync::Arc;

use retrograph_engine::functions::CallContext;
use retrograph_engine::{Parameters, QueryError};
use retrograph_graph::Graph;
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_receipt::{Answer, Opening, Plan, ReceiptId, RowOrder, Secret};

use super::procedures::ledger_of;
use super::rows::Rows;
use super::values::write_parameters;
use super::{Answered, Asked};
use crate::database::Database;

/// What such a receipt has as its purpose.
const PURPOSE: &str = "release of openings";

/// The openings that one call, or one portion of a list, has shown. Its receipt has a row for each that is of somebody else, with the id.
pub(super) struct Release {
    actor: Arc<str>,
    secret: Secret,
    ids: Answer,
}

impl Release {
    pub fn to(context: &CallContext<'_>) -> Self {
        let secret = Secret(rand::random());
        Self {
            actor: Arc::clone(&context.caller.actor),
            ids: Answer::new(&secret, RowOrder::Total, ["id"]),
            secret,
        }
    }

    /// Notes that an opening is shown.
    pub fn add(&mut self, id: ReceiptId, opening: &Opening) {
        if opening.principal != self.actor {
            self.add_id(&id.to_string());
        }
    }

    /// The same for an opening of which only the id is at hand.
    pub fn add_id(&mut self, id: &str) {
        self.ids.row().text_of(id);
        self.ids.end_row();
    }

    /// Has it stated as the answer of a call of a procedure, if anything was shown.
    pub fn state(
        self,
        database: &Database,
        context: &CallContext<'_>,
        call: (&str, &[Value]),
    ) -> Result<(), QueryError> {
        self.state_in(
            database,
            context,
            (ledger_of(database, context)?, context.read.version()),
            call,
        )
    }

    /// The same in the ledger of any graph, as an answer about one of its versions.
    pub fn state_in(
        self,
        database: &Database,
        context: &CallContext<'_>,
        (graph, version): (Arc<Graph>, Version),
        (procedure, arguments): (&str, &[Value]),
    ) -> Result<(), QueryError> {
        let answer = self.ids.finish();
        if answer.rows == 0 {
            return Ok(());
        }
        let names: Vec<_> = (1..=arguments.len()).map(|at| format!("${at}")).collect();
        let keys = names.iter().map(|name| name[1..].to_owned());
        let parameters: Parameters = keys.zip(arguments.iter().cloned()).collect();
        database
            .receipts
            .outbox
            .check_room(&graph)
            .map_err(|error| error.of_query(None))?;
        let kept = database.keep(Answered {
            asked: Asked {
                is_overtaken: false,
                graph,
                text: format!("CALL {procedure}({})", names.join(", ")),
                parameters: write_parameters(&parameters),
                principal: self.actor,
                purpose: Some(PURPOSE.into()),
                secret: self.secret,
                // The arguments and the rows are times and ids.
                sealing: None,
            },
            version,
            time: None,
            valid_at: None,
            policy_epoch: super::policy_epoch(context.caller.authorizer.as_deref()),
            plan: Plan::NotReplayable,
            pins: None,
            rows: Rows::Hashed(answer),
            order: RowOrder::Total,
            is_complete: true,
        });
        kept.map_err(|error| error.of_query(None))
    }
}
