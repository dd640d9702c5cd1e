//! The recent requests of a graph, as its receipts record them, for sending them again elsewhere.

use std::sync::Arc;

use retrograph_engine::Parameters;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::{Graph, GraphError};
use retrograph_receipt::{Opening, Plan, Statement};

use super::attribution::given_parameters;
use super::pins::{Pins, VALID_AT_ASKED};
use super::records::LAST_RECEIPT;
use super::{KeptOpening, ReceiptError, spend_of, start_of_id};
use crate::database::Database;

/// A request that has a receipt. It says who asked what, so it must not be shown to anybody who may not audit.
#[derive(Clone, Debug)]
pub struct RecordedRequest {
    /// The public part of its receipt.
    pub statement: Statement,
    /// The private part.
    pub opening: Opening,
    /// Its parameters.
    pub parameters: Parameters,
    /// When it began.
    pub now: SystemTime,
    /// The version that it read, unless that was the latest.
    pub past: Option<Version>,
    /// The valid time that the client named beside the text.
    pub valid_at: Option<SystemTime>,
    /// The name by which the client reached the graph.
    pub database: Option<Arc<str>>,
}

impl RecordedRequest {
    /// The request of a receipt, unless it ended early or was a private query.
    fn of(statement: Statement, opening: &Opening) -> Option<Self> {
        if !statement.is_complete || spend_of(&statement, opening).is_some() {
            return None;
        }
        let pins = Pins::of(opening).ok()?;
        let trailer = pins.as_ref().and_then(|pins| pins.trailer.as_ref());
        let is_valid_at_asked =
            pins.as_ref().and_then(|pins| pins.has(VALID_AT_ASKED)) == Some(true);
        let version = Version(statement.version);
        Some(Self {
            parameters: given_parameters(opening)?,
            now: pins
                .as_ref()
                .map_or(SystemTime(statement.answered_at), |pins| pins.now),
            past: trailer
                .filter(|trailer| version < trailer.circumstances.latest)
                .map(|_| version),
            valid_at: statement
                .valid_time
                .filter(|_| is_valid_at_asked)
                .map(SystemTime),
            database: trailer.and_then(|trailer| trailer.database.clone()),
            opening: opening.clone(),
            statement,
        })
    }

    /// Whether it only reads, and gives the same answer over the same data.
    #[must_use]
    pub fn is_repeatable(&self) -> bool {
        self.statement.plan != Plan::NotReplayable
    }
}

/// A sample of the requests of a period.
#[derive(Clone, Debug, Default)]
pub struct Traffic {
    /// The requests, oldest first.
    pub requests: Vec<RecordedRequest>,
    /// How many receipts the period has.
    pub receipts: u64,
    /// How many receipts of the sample give no request: the opening is not kept, the query failed, or it was private.
    pub unusable: u64,
}

impl Database {
    /// The requests that a graph has answered since an instant. Of more than `limit`, that many are taken at even distances.
    ///
    /// # Errors
    /// The ledger cannot be read.
    pub fn traffic(
        &self,
        graph: &Arc<Graph>,
        since: SystemTime,
        limit: u64,
    ) -> Result<Traffic, ReceiptError> {
        self.finish_stating();
        let mut first = [0; 16];
        first[..8].copy_from_slice(&start_of_id(since.0));
        let mut traffic = Traffic::default();
        let Some(last) = graph.last_statement([first, LAST_RECEIPT])? else {
            return Ok(traffic);
        };
        let own_since = self.own_since(graph)?;
        let own = |public: &[u8]| {
            Statement::decode(public)
                .ok()
                .filter(|statement| statement.incarnation >= own_since)
        };
        graph.statements([first, last], |stated| {
            traffic.receipts += u64::from(own(stated.public).is_some());
            Ok::<_, GraphError>(true)
        })?;
        let mut credit = 0_u64;
        graph.statements([first, last], |stated| {
            let Some(statement) = own(stated.public) else {
                return Ok(true);
            };
            credit += limit.min(traffic.receipts);
            if credit >= traffic.receipts {
                credit -= traffic.receipts;
                let kept = KeptOpening::read(graph, &statement, stated.private)?;
                match kept
                    .opening()
                    .and_then(|opening| RecordedRequest::of(statement, opening))
                {
                    Some(request) => traffic.requests.push(request),
                    None => traffic.unusable += 1,
                }
            }
            Ok::<_, GraphError>(true)
        })?;
        Ok(traffic)
    }
}
