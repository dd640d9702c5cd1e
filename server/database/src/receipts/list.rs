//! `graph.receipts`: which receipts there are.
//!
//! They may be far more than a query can hold, so they are read in portions. The release of the openings of each is on its way
//! into the ledger before one of its rows is shown.

use std::sync::Arc;

use retrograph_engine::functions::{CallContext, Procedure, Rows, instant_named, instant_utc};
use retrograph_engine::types::Type;
use retrograph_engine::{Effect, Needs, QueryError, Right, RuntimeError};
use retrograph_errors::chain;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_receipt::{Plan, Statement};

use super::KeptOpening;
use super::policies_in_force;
use super::procedures::{int, listing, sees_all, unreadable};
use super::procedures::{ledger_of, refuse_restricted_auditor};
use super::records::LAST_RECEIPT;
use super::releases::Release;
use super::start_of_id;
use super::values::read_parameters;
use crate::database::Database;
use crate::registry;

/// A portion ends once its rows have so many bytes.
const PORTION_BYTES: usize = 4 << 20;

pub(super) fn procedure(database: &Arc<Database>) -> Procedure {
    listing(
        database,
        ("graph.receipts", Needs::new(Right::Read, Effect::Record)),
        "The receipts of this graph, oldest first: of all answers, or of those given from one instant up to another. Who \
         may not audit sees those of their own queries.",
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
        let mut bounds = [[0; 16], [0xff; 16]];
        for (at, bound) in bounds.iter_mut().enumerate() {
            if let Some(time) = instant(arguments.get(at))? {
                bound[8..].fill(0);
                bound[..8].copy_from_slice(&start_of_id(time.0));
            }
        }
        let bounds = bounds.map(|bound| bound.min(LAST_RECEIPT));
        // With the answers that are given meanwhile it might never end.
        let last = ledger_of(database, context)?.last_statement(bounds)?;
        Ok(Self {
            database: Arc::clone(database),
            arguments: arguments.to_vec(),
            left: last.map(|last| [bounds[0], last]),
        })
    }

    /// The next rows; none only at the end.
    fn portion(&mut self, context: &CallContext<'_>) -> Result<Vec<Vec<Value>>, QueryError> {
        let (mut rows, mut bytes) = (Vec::new(), 0);
        let Some([first, last]) = self.left.take() else {
            return Ok(rows);
        };
        let system = self.database.system.graph();
        let failed = |error| RuntimeError::argument(chain(&error));
        let users = registry::users(system).map_err(failed)?;
        let tenants = registry::tenants(system).map_err(failed)?;
        let name = |actor: &Arc<str>| {
            (
                users.get(actor).unwrap_or(actor).clone(),
                tenants.get(actor).cloned(),
            )
        };
        let graph = ledger_of(&self.database, context)?;
        let own_since = self.database.own_since(&graph).map_err(failed)?;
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
            if sees_all(context) || opening.principal() == Some(&context.caller.actor) {
                if let Some(opening) = opening.opening() {
                    release.add(statement.id, opening);
                }
                let row = row(&statement, opening, name);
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

fn row(
    statement: &Statement,
    opening: KeptOpening,
    name: impl Fn(&Arc<str>) -> (Arc<str>, Option<Arc<str>>),
) -> Vec<Value> {
    let (mut asked, mut rows) = ([const { Value::Null }; 5], Value::Null);
    let policies = opening.opening().map(policies_in_force).unwrap_or_default();
    if let KeptOpening::Withheld(principal, _) = &opening {
        let (name, tenant) = name(principal);
        (asked[0], asked[1]) = (
            Value::String(name),
            tenant.map_or(Value::Null, Value::String),
        );
    }
    if let KeptOpening::Whole(opening) = opening {
        let mut parameters = read_parameters(&opening.parameters).unwrap_or_default();
        let stated = super::spend::take_asker(&mut parameters);
        let parameters = parameters.iter();
        let parameters = parameters.map(|(name, value)| (name.as_str(), value.clone()));
        let stored = name(&opening.principal);
        let (name, tenant) = stated
            .filter(|_| stored.0 == opening.principal)
            .unwrap_or(stored);
        asked = [
            Value::String(name),
            tenant.map_or(Value::Null, Value::String),
            Value::String(opening.text),
            Value::map(parameters),
            opening.purpose.map_or(Value::Null, Value::String),
        ];
        rows = int(opening.rows);
    }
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
    let mut row = vec![Value::string(statement.id.to_string())];
    row.extend(asked);
    row.extend([
        rows,
        instant_utc(statement.answered_at),
        int(statement.version),
        Value::string(repeats),
        Value::Bool(statement.is_complete),
        run,
        number,
        Value::List(policies.into_iter().map(Value::String).collect()),
    ]);
    row
}

fn instant(value: Option<&Value>) -> Result<Option<SystemTime>, QueryError> {
    match value {
        None | Some(Value::Null) => Ok(None),
        Some(value) => instant_named(value).map(Some),
    }
}
