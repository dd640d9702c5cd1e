//! Receipts by procedure: fetching and replaying them, and which answers get one.
//!
//! Who asked sees their own; those who may audit see all, and replay them.

use std::sync::{Arc, Weak};

use retrograph_engine::functions::{CallContext, Procedure, version_named};
use retrograph_engine::output::{NodeOutput, Output, RelationshipOutput, element_id};
use retrograph_engine::plan::Access;
use retrograph_engine::types::Type;
use retrograph_engine::{
    Effect, Needs, QueryError, Refusal, RequiredPrivileges, Right, RuntimeError,
};
use retrograph_errors::chain;
use retrograph_graph::Graph;
use retrograph_graph::GraphError;
use retrograph_graph::ids::{ElementId, Version};
use retrograph_graph::value::Value;
use retrograph_receipt::{Opening, ReceiptId, Statement};

use super::KeptOpening;
use super::releases::Release;
use super::replay::Replayer;
use super::replay::{Difference, ReplayError, Verdict};
use super::sight::Sight;
use super::{ReceiptPolicy, audit, disclosure, key_procedures, list};
use crate::database::{Database, SYSTEM};
use crate::procedures::{is_true, open, procedure, text};
use crate::registry::{self, SYSTEM_GROUP};

/// Makes them callable.
pub(crate) fn register(database: &Arc<Database>) {
    let policy = procedure(
        database,
        "graph.issueReceipts",
        "Says for what share of the answers of a graph receipts are kept, from 0 to 1: 0 is only for queries that ask for \
         one. With `required`, a query fails if its answer cannot be stated at once. All answers to the users of `roles` have one.",
        &[
            ("name", Type::String),
            ("share", Type::Number),
            ("required", Type::Boolean),
            ("roles", Type::List(Box::new(Type::String))),
        ],
        2,
        |database, by, arguments| {
            let share = match arguments.get(1) {
                Some(Value::Float(share)) => *share,
                Some(Value::Int(0)) => 0.0,
                Some(Value::Int(1)) => 1.0,
                _ => f64::NAN,
            };
            let is_required = is_true(arguments, 2);
            let policy = ReceiptPolicy { share, is_required };
            let roles: Vec<_> = match arguments.get(3) {
                Some(Value::List(roles)) => (0..roles.len()).map(|at| text(roles, at)).collect(),
                _ => Vec::new(),
            };
            database.set_receipt_roles_by(&text(arguments, 0), policy, &roles, by)
        },
    );
    let others = [
        policies(database),
        list::procedure(database),
        audit::procedure(database),
        fetch(database),
        fetch_of_commit(database),
        replay(database),
    ];
    let all = std::iter::once(policy).chain(others);
    let all = all.chain(disclosure::procedures(database));
    for procedure in all.chain(key_procedures::procedures(database)) {
        database.engine().register_procedure(procedure);
    }
}

type Body = dyn Fn(
        &Arc<Database>,
        &mut CallContext<'_>,
        &[Value],
        &mut dyn FnMut(Vec<Value>) -> Result<(), QueryError>,
    ) -> Result<(), QueryError>
    + Send
    + Sync;

pub(crate) fn listing(
    database: &Arc<Database>,
    (name, needs): (&str, Needs),
    description: &str,
    parameters: &[(&str, Type)],
    required: usize,
    results: &[(&str, Type)],
    body: Box<Body>,
) -> Procedure {
    let database: Weak<Database> = Arc::downgrade(database);
    let owned = |columns: &[(&str, Type)]| {
        let columns = columns.iter();
        columns
            .map(|(name, ty)| ((*name).to_owned(), ty.clone()))
            .collect()
    };
    Procedure {
        name: name.to_owned(),
        description: description.to_owned(),
        parameters: owned(parameters),
        required,
        results: owned(results),
        needs,
        body: Arc::new(move |context, arguments, sink| {
            body(&open(&database)?, context, arguments, sink)
        }),
    }
}

fn policies(database: &Arc<Database>) -> Procedure {
    listing(
        database,
        ("graph.receiptPolicies", Needs::READ),
        "For what share of the answers of each graph receipts are kept, whether queries fail without, and for which roles all are.",
        &[],
        0,
        &[
            ("graph", Type::String),
            ("share", Type::Float),
            ("required", Type::Boolean),
            ("roles", Type::List(Box::new(Type::String))),
        ],
        Box::new(|database, context, _, sink| {
            let failed = |error: &dyn std::error::Error| RuntimeError::argument(chain(error));
            let mut graphs = database.graphs().map_err(|error| failed(&error))?;
            if let Some(authorizer) = &context.caller.authorizer {
                graphs.retain(|info| authorizer.may_see(&info.name));
            }
            if context.caller.is_tool {
                graphs.retain(|info| {
                    info.name == database.graph_name(context.caller.origin.database())
                });
            }
            let statings =
                registry::statings(database.system_graph()).map_err(|error| failed(&error))?;
            let keeps_system =
                context.caller.is_auditor && statings.iter().any(|of| of.group == SYSTEM_GROUP);
            let graphs = graphs.into_iter().map(|info| (info.name, info.group));
            for (name, group) in graphs.chain(keeps_system.then(|| (SYSTEM.into(), SYSTEM_GROUP.0)))
            {
                let stating = statings.iter().find(|of| of.group.0 == group);
                let policy = stating.map(|of| of.policy).unwrap_or_default();
                let roles = stating.iter().flat_map(|of| of.roles.clone());
                sink(vec![
                    Value::String(name),
                    Value::Float(policy.share),
                    Value::Bool(policy.is_required),
                    Value::List(roles.map(Value::String).collect()),
                ])?;
            }
            Ok(())
        }),
    )
}

/// The graph that a procedure is called on, for its ledger. Whoever takes it has to keep hidden data from a restricted caller.
pub(crate) fn ledger_of(
    database: &Database,
    context: &CallContext<'_>,
) -> Result<Arc<Graph>, QueryError> {
    // Openings and replays may quote any subject.
    context.read.note_any_subject();
    if let Ok(graph) = context.read.graph_for("the ledger") {
        return Ok(Arc::clone(graph));
    }
    let gone = || RuntimeError::argument("the graph is not on this member any more");
    Ok(database.graph_behind(context.read).ok_or_else(gone)?)
}

/// Whether a caller may see the receipts of everybody. The questions of others may quote data that a policy hides.
pub(crate) fn sees_all(context: &CallContext<'_>) -> bool {
    audits(context) && !context.read.is_restricted()
}

fn audits(context: &CallContext<'_>) -> bool {
    context.caller.is_graph_auditor || !context.caller.is_confined
}

/// Refuses an auditor who is under a policy, and so cannot be shown the records of others.
pub(super) fn refuse_restricted_auditor(context: &CallContext<'_>) -> Result<(), GraphError> {
    match audits(context) && context.read.is_restricted() {
        true => Err(GraphError::Restricted(
            "auditing the receipts and jobs of others",
        )),
        false => Ok(()),
    }
}

/// Refuses a procedure to those who may not audit.
pub(crate) fn may_audit(context: &CallContext<'_>, procedure: &str) -> Result<(), QueryError> {
    refuse_restricted_auditor(context)?;
    let refused = || Refusal::Forbidden(format!("`{procedure}` needs the action `audit`"));
    Ok(sees_all(context).then_some(()).ok_or_else(refused)?)
}

pub(crate) fn int(number: u64) -> Value {
    Value::Int(i64::try_from(number).unwrap_or(i64::MAX))
}

fn fetch(database: &Arc<Database>) -> Procedure {
    listing(
        database,
        ("graph.receipt", Needs::new(Right::Receipts, Effect::Record)),
        "A receipt of this graph: the signed message with its proof, and the opening, which says who asked what. No row if \
         there is none for the caller.",
        &[("id", Type::String)],
        1,
        &[("receipt", Type::Bytes), ("opening", Type::Bytes)],
        Box::new(|database, context, arguments, sink| {
            let id = receipt_id(&text(arguments, 0))?;
            let graph = ledger_of(database, context)?;
            let found = database.receipt(&graph, id);
            let found = found.map_err(|error| error.of_query(None))?;
            let Some(receipt) = found else {
                return Ok(());
            };
            let opening = Opening::decode(&receipt.opening).ok();
            let asker = match &opening {
                Some(opening) => Some(Arc::clone(&opening.principal)),
                None => find(database, context, arguments, None)?
                    .opening
                    .principal()
                    .cloned(),
            };
            match Sight::of(database, context, &graph)? {
                _ if asker.as_ref() == Some(&context.caller.actor) => {}
                Sight::All => {}
                Sight::Own => return Ok(()),
                // A receipt says nothing without its opening.
                Sight::WithoutTexts | Sight::Tenant(_) => {
                    return sink(vec![Value::Bytes(receipt.receipt.into()), Value::Null]);
                }
            }
            if let Some(opening) = &opening {
                let mut release = Release::to(context);
                release.add(id, opening);
                release.state(database, context, ("graph.receipt", arguments))?;
            }
            let opening = match receipt.opening.is_empty() {
                true => Value::Null,
                false => Value::Bytes(receipt.opening.into()),
            };
            sink(vec![Value::Bytes(receipt.receipt.into()), opening])
        }),
    )
}

fn fetch_of_commit(database: &Arc<Database>) -> Procedure {
    listing(
        database,
        ("graph.commitReceipt", Needs::READ),
        "The receipt of the commit that made a `version` of this graph: who made it, when and as what, signed, with the proof \
         that the ledger holds it. Acts of administration are commits of `system`. No row if there is none for the caller: \
         who may not audit gets those of their own commits.",
        &[("version", Type::Integer)],
        1,
        &[("receipt", Type::Bytes)],
        Box::new(|database, context, arguments, sink| {
            let Some(Value::Int(version @ 1..)) = arguments.first() else {
                return Err(RuntimeError::argument("a version is a number from 1 on").into());
            };
            let (graph, version) = (
                &ledger_of(database, context)?,
                Version(version.cast_unsigned()),
            );
            if version > graph.latest() {
                return Ok(());
            }
            let header = graph.commit_header(version)?;
            if !header.is_some_and(|of| sees_all(context) || of.actor == context.caller.actor) {
                return Ok(());
            }
            let found = database.commit_receipt(graph, version);
            let found = found.map_err(|error| error.of_query(None))?;
            found.map_or(Ok(()), |receipt| sink(vec![Value::Bytes(receipt.into())]))
        }),
    )
}

fn replay(database: &Arc<Database>) -> Procedure {
    listing(
        database,
        ("graph.replay", Needs::READ),
        "Runs the query of a receipt again over the version that it read, and says whether the answer is `identical`, \
         `differs`, is `not replayable`, `pruned`, `erased` or of `other semantics`, has `no opening`, or has `failed`. \
         With `against`, a moment, `changes` has the rows that were removed \
         and added by then. The `opening` is needed if the graph does not keep it. For who asked, and those who may audit.",
        &[("id", Type::String), ("options", Type::Map)],
        1,
        &[
            ("verdict", Type::String),
            ("reason", Type::String),
            ("columns", Type::List(Box::new(Type::String))),
            ("changes", Type::List(Box::new(Type::Map))),
        ],
        Box::new(|database, context, arguments, sink| {
            let options = match arguments.get(1) {
                Some(Value::Map(options)) => Arc::clone(options),
                _ => Arc::default(),
            };
            if let Some(name) = options
                .keys()
                .find(|name| !matches!(&***name, "against" | "opening"))
            {
                let message = format!("`{name}` is no option; there are `against` and `opening`");
                return Err(RuntimeError::argument(message).into());
            }
            let found = find(database, context, arguments, options.get("opening"))?;
            let against = match options.get("against") {
                None | Some(Value::Null) => None,
                Some(moment) => Some(moment_of(context, moment)?),
            };
            if found.opening.principal() != Some(&context.caller.actor) {
                may_audit(context, "graph.replay")?;
            }
            if let (Some(_), Some(authorizer), false) =
                (against, &context.caller.authorizer, sees_all(context))
            {
                authorizer.authorize(&RequiredPrivileges {
                    reads_past: true,
                    ..RequiredPrivileges::only(Access::Read)
                })?;
            }
            let replayed = match found.opening.for_replay() {
                Err(error) => Err(error),
                Ok(opening) => {
                    let replayer = &Replayer::of(context)?;
                    database.replay_until(
                        &found.graph,
                        &found.statement,
                        opening,
                        against,
                        replayer,
                    )
                }
            };
            // A replay that was ended with this query has no verdict.
            (context.check)(0)?;
            let row = match replayed {
                Ok(replayed) => {
                    let verdict = match replayed.verdict {
                        Verdict::Identical => "identical",
                        Verdict::Differs => "differs",
                        Verdict::NotReplayable => "not replayable",
                    };
                    let columns = replayed.columns.iter();
                    let columns = columns.map(|name| Value::String(Arc::clone(name)));
                    let changes = replayed.differences.iter();
                    let changes = changes.map(|change| shown_change(&replayed.columns, change));
                    vec![
                        Value::string(verdict),
                        Value::Null,
                        Value::List(columns.collect()),
                        Value::List(changes.collect()),
                    ]
                }
                Err(error) => {
                    let verdict = match error {
                        ReplayError::Pruned(_) => "pruned",
                        ReplayError::Erased => "erased",
                        ReplayError::NoOpening | ReplayError::Expired => "no opening",
                        ReplayError::OtherSemantics(_) => "other semantics",
                        _ => "failed",
                    };
                    let none = || Value::List(Arc::default());
                    let reason = Value::string(chain(&error));
                    vec![Value::string(verdict), reason, none(), none()]
                }
            };
            sink(row)
        }),
    )
}

/// A receipt of the graph that is read.
pub(super) struct Found {
    pub graph: Arc<Graph>,
    pub statement: Statement,
    /// What it keeps to itself, as far as that is known.
    pub opening: KeptOpening,
}

/// The receipt whose id is the first argument, with the opening that is given or kept. A fork has the receipts of its
/// parent only for those who bring the opening.
pub(super) fn find(
    database: &Database,
    context: &CallContext<'_>,
    arguments: &[Value],
    opening: Option<&Value>,
) -> Result<Found, QueryError> {
    let id = receipt_id(&text(arguments, 0))?;
    let graph = ledger_of(database, context)?;
    let leaf = graph.statement(&id.0)?.ok_or_else(|| unknown(id))?;
    let statement = Statement::decode(&leaf.public).map_err(|_| unreadable(&id.0))?;
    let opening = match opening {
        Some(Value::Bytes(opening)) => {
            Opening::decode(opening).map_or(KeptOpening::None, KeptOpening::Whole)
        }
        _ if database.is_own(&graph, &statement)? => {
            KeptOpening::read(&graph, &statement, &leaf.private)?
        }
        _ => return Err(unknown(id)),
    };
    if opening
        .opening()
        .is_some_and(|opening| opening.commitments() != statement.commitments)
    {
        let message = "the opening is not that of the receipt";
        return Err(RuntimeError::argument(message).into());
    }
    Ok(Found {
        graph,
        statement,
        opening,
    })
}

fn shown_change(columns: &[Arc<str>], change: &Difference) -> Value {
    let row = columns.iter().zip(&change.row);
    let row = row.map(|(column, value)| (&**column, shown(value)));
    let what = match change.is_added {
        true => "added",
        false => "removed",
    };
    Value::map([("change", Value::string(what)), ("row", Value::map(row))])
}

/// A value with its elements spelled out as maps: they are of other versions than the one that is read.
fn shown(output: &Output) -> Value {
    match output {
        Output::Value(value) => value.clone(),
        Output::List(items) => Value::List(items.iter().map(shown).collect()),
        Output::Map(entries) => {
            let entries = entries.iter();
            Value::map(entries.map(|(name, value)| (&**name, shown(value))))
        }
        Output::Node(node) => shown_node(node),
        Output::Relationship(relationship) => shown_relationship(relationship),
        Output::Path(path) => {
            let relationships = path.relationships.iter().map(|(of, _)| of);
            let mut relationships = relationships.map(shown_relationship);
            let nodes = path.nodes.iter();
            let parts = nodes.flat_map(|node| [Some(shown_node(node)), relationships.next()]);
            Value::List(parts.flatten().collect())
        }
    }
}

fn shown_node(node: &NodeOutput) -> Value {
    let labels = node.labels.iter();
    let labels = labels.map(|label| Value::String(Arc::clone(label)));
    let properties = node.properties.iter();
    let properties = properties.map(|(name, value)| (&**name, value.clone()));
    Value::map([
        ("elementId", element_text(node.id.into())),
        ("labels", Value::List(labels.collect())),
        ("properties", Value::map(properties)),
    ])
}

fn shown_relationship(of: &RelationshipOutput) -> Value {
    let properties = of.properties.iter();
    let properties = properties.map(|(name, value)| (&**name, value.clone()));
    Value::map([
        ("elementId", element_text(of.id.into())),
        ("type", Value::String(Arc::clone(&of.type_name))),
        ("start", element_text(of.start.into())),
        ("end", element_text(of.end.into())),
        ("properties", Value::map(properties)),
    ])
}

fn element_text(element: ElementId) -> Value {
    Value::string(element_id(element))
}

/// The version that a moment names; that which is read for `'now'`.
fn moment_of(context: &CallContext<'_>, moment: &Value) -> Result<Version, QueryError> {
    match moment {
        Value::String(text) if text.eq_ignore_ascii_case("now") => Ok(context.read.version()),
        moment => version_named(context.read, (context.now_us)(), moment),
    }
}

fn receipt_id(text: &str) -> Result<ReceiptId, RuntimeError> {
    text.parse().map_err(|_| {
        let message = format!("{text:?} is no id of a receipt; `SHOW RECEIPTS` lists them");
        RuntimeError::argument(message)
    })
}

fn unknown(id: ReceiptId) -> QueryError {
    let message = format!("this graph has no receipt {id} for you; `SHOW RECEIPTS` lists them");
    RuntimeError::argument(message).into()
}

pub(super) fn unreadable(id: &[u8; 16]) -> QueryError {
    let message = format!("the statement of receipt {} cannot be read", ReceiptId(*id));
    RuntimeError::argument(message).into()
}
