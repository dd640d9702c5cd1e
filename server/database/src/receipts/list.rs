//! `graph.receipts`: which receipts there are.
//!
//! They may be far more than a query can hold, so they are read in portions. The release of the openings of each is on its way
//! into the ledger before one of its rows is shown.

use std::sync::Arc;

use retrograph_engine::functions::{CallContext, Procedure, Rows, instant_utc};
use retrograph_engine::types::Type;
use retrograph_engine::{Effect, Needs, QueryError, Right, Shape};
use retrograph_graph::value::Value;
use retrograph_receipt::{Plan, Statement};

use super::KeptOpening;
use super::attribution::given_parameters;
use super::audit::{AuditEntry, People, Period};
use super::policies_in_force;
use super::procedures::{int, listing, unreadable};
use super::procedures::{ledger_of, refuse_restricted_auditor};
use super::releases::Release;
use super::sight::Sight;
use crate::database::Database;

/// A portion ends once its rows have so many bytes.
const PORTION_BYTES: usize = 4 << 20;

pub(super) fn procedure(database: &Arc<Database>) -> Procedure {
    listing(
        database,
        (
            "graph.receipts",
            Needs::new(Right::Receipts, Effect::Record),
        ),
        "The receipts of this graph, oldest first: of all answers, or of those given from one instant up to another. Who \
         may not audit sees those of their own queries. Users have the name and the tenant that they had at the time.",
        &[("from", Type::Any), ("to", Type::Any)],
        0,
        &[
            ("id", Type::String),
            ("user", Type::String),
            ("tenant", Type::String),
            ("query", Type::String),
            ("parameters", Type::Map),
            ("purpose", Type::String),
            ("rows", Type::Integer),
            ("answeredAt", Type::DateTime),
            ("version", Type::Integer),
            ("repeats", Type::String),
            ("complete", Type::Boolean),
            ("run", Type::String),
            ("number", Type::Integer),
            ("policies", Type::List(Box::new(Type::String))),
            ("onBehalfOf", Type::String),
            ("refused", Type::Boolean),
        ],
        Box::new(|database, context, arguments, sink| {
            let mut list = List::of(database, context, arguments)?;
            list.portion(context)?.into_iter().try_for_each(sink)?;
            context.later = list.left.is_some().then(|| list.into_rows());
            Ok(())
        }),
    )
}

/// One call of the procedure.
struct List {
    database: Arc<Database>,
    arguments: Vec<Value>,
    people: People,
    /// The first and the last id that are still to be read.
    left: Option<[[u8; 16]; 2]>,
}

impl List {
    fn of(
        database: &Arc<Database>,
        context: &CallContext<'_>,
        arguments: &[Value],
    ) -> Result<Self, QueryError> {
        refuse_restricted_auditor(context)?;
        let bounds = Period::of(arguments)?.ids();
        // With the answers that are given meanwhile it might never end.
        let last = ledger_of(database, context)?.last_statement(bounds)?;
        Ok(Self {
            database: Arc::clone(database),
            arguments: arguments.to_vec(),
            people: People::read(database)?,
            left: last.map(|last| [bounds[0], last]),
        })
    }

    /// The next rows; none only at the end.
    fn portion(&mut self, context: &CallContext<'_>) -> Result<Vec<Vec<Value>>, QueryError> {
        let (mut rows, mut bytes) = (Vec::new(), 0);
        let Some([first, last]) = self.left.take() else {
            return Ok(rows);
        };
        let graph = ledger_of(&self.database, context)?;
        let (own_since, sight) = (
            self.database.own_since(&graph)?,
            Sight::of(&self.database, context, &graph)?,
        );
        let mut release = Release::to(context);
        graph.statements([first, last], |stated| {
            if bytes >= PORTION_BYTES {
                self.left = Some([stated.id, last]);
                return Ok(false);
            }
            (context.check)(0)?;
            let statement = Statement::decode(stated.public).map_err(|_| unreadable(&stated.id))?;
            if statement.incarnation < own_since {
                return Ok(true);
            }
            let opening = KeptOpening::read(&graph, &statement, stated.private)?;
            let is_whole =
                matches!(sight, Sight::All) || opening.principal() == Some(&context.caller.actor);
            if !is_whole && matches!(sight, Sight::Own) {
                return Ok(true);
            }
            let entry = self.people.entry(&statement, opening.attribution());
            if is_whole || !matches!(&sight, Sight::Tenant(tenant) if !entry.concerns(tenant)) {
                if let Some(opening) = opening.opening().filter(|_| is_whole) {
                    release.add(statement.id, opening);
                }
                let row = row(
                    &statement,
                    &opening,
                    entry,
                    if is_whole { &Sight::All } else { &sight },
                );
                bytes += size_of_val(&row[..]) + row.iter().map(Value::heap_bytes).sum::<usize>();
                rows.push(row);
            }
            Ok::<_, QueryError>(true)
        })?;
        release.state(&self.database, context, ("graph.receipts", &self.arguments))?;
        Ok(rows)
    }

    /// Those that are left, as they are wanted.
    fn into_rows(mut self) -> Rows {
        let mut rows = Vec::new().into_iter();
        Rows {
            bytes: PORTION_BYTES,
            next: Box::new(move |context| {
                if rows.len() == 0 {
                    rows = self.portion(context)?.into_iter();
                }
                Ok(rows.next())
            }),
        }
    }
}

/// As much of the text of another user's query as a caller may see.
fn shown_text(text: &str, sight: &Sight) -> String {
    match (sight, Shape::of(text)) {
        (Sight::All, _) => text.to_owned(),
        // The statements of administration name the users and the graphs of all tenants.
        (Sight::Tenant(_), Shape::Call(procedure)) => format!("CALL {procedure}(?)"),
        (Sight::Tenant(_), Shape::Unreadable) => "?".to_owned(),
        _ => retrograph_cypher::redact(text),
    }
}

/// The row of a receipt.
fn row(
    statement: &Statement,
    opening: &KeptOpening,
    entry: AuditEntry,
    sight: &Sight,
) -> Vec<Value> {
    let text = |text: Option<Arc<str>>| text.map_or(Value::Null, Value::String);
    let policies = opening.opening().map(policies_in_force).unwrap_or_default();
    let query = opening
        .opening()
        .map(|opening| shown_text(&opening.text, sight).into());
    let parameters = opening
        .opening()
        .filter(|_| matches!(sight, Sight::All))
        .map_or(Value::Null, |opening| {
            let parameters = given_parameters(opening).unwrap_or_default();
            Value::map(
                parameters
                    .iter()
                    .map(|(name, value)| (name.as_str(), value.clone())),
            )
        });
    let purpose = opening
        .opening()
        .map_or(entry.purpose, |opening| opening.purpose.clone());
    let repeats = match statement.plan {
        Plan::Deterministic => "yes",
        Plan::Pinned => "with the same plan",
        Plan::NotReplayable => "no",
    };
    let (run, number) = match statement.place {
        Some(place) => (
            Value::string(format!("{:016x}", place.run)),
            int(place.number),
        ),
        None => (Value::Null, Value::Null),
    };
    vec![
        Value::string(entry.id),
        text(entry.user),
        text(entry.tenant),
        text(query),
        parameters,
        text(purpose),
        entry.rows.map_or(Value::Null, int),
        instant_utc(statement.answered_at),
        int(statement.version),
        Value::string(repeats),
        Value::Bool(statement.is_complete),
        run,
        number,
        Value::List(policies.into_iter().map(Value::String).collect()),
        text(entry.on_behalf_of),
        Value::Bool(entry.is_refused),
    ]
}
