//! `audit.inventory`: the audit trail of a period as lines of JSON, and a signed note that has the hash of those lines.

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;

use retrograph_engine::functions::{CallContext, Procedure, Rows};
use retrograph_engine::types::Type;
use retrograph_engine::{Caller, Needs, QueryError, Refusal, RuntimeError};
use retrograph_errors::{ErrorCode, chain};
use retrograph_graph::GraphError;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::value::{Map, Value};
use retrograph_keys::SignedNote;
use sha2::{Digest as _, Sha256};

use super::gaps::Gaps;
use super::graphs::AuditedGraph;
use super::source::Source;
use super::{AuditEntry, INVENTORY_TITLE, InventoryLine, InventoryScope, People, Period};
use crate::database::{Database, DatabaseError, SYSTEM};
use crate::procedures::text;
use crate::receipts::procedures::{int, listing};

const OPTIONS: [&str; 6] = ["from", "to", "user", "tenant", "purpose", "signed"];

/// About the memory of the lines of one portion.
const PORTION_BYTES: usize = 2 << 20;

pub(in crate::receipts) fn procedure(database: &Arc<Database>) -> Procedure {
    listing(
        database,
        ("audit.inventory", Needs::AUDIT),
        "The audit trail of the graphs that have had a name, dropped ones too: a `line` of JSON for each receipt, and for each period \
         that was not fully recorded. The options `from`, `to`, `user`, `tenant` and `purpose` select receipts. With `signed`, a last row \
         has the `note` that signs all lines. `retrograph audit` adds them up.",
        &[("graph", Type::String), ("options", Type::Map)],
        1,
        &[("line", Type::String), ("note", Type::String)],
        Box::new(|database, context, arguments, _| {
            let options = match arguments.get(1) {
                Some(Value::Map(options)) => Arc::clone(options),
                _ => Arc::default(),
            };
            let mut inventory =
                Inventory::begin(database, context.caller, text(arguments, 0), &options)?;
            context.later = Some(Rows {
                bytes: PORTION_BYTES,
                next: Box::new(move |context| inventory.next(context)),
            });
            Ok(())
        }),
    )
}

/// A graph whose entries are read.
struct Reading {
    name: Arc<str>,
    source: Source,
    /// Whether the auditor gets its openings.
    shows_openings: bool,
    /// Whether the auditor learns how many rows the answers had.
    shows_rows: bool,
}

/// One call of the procedure.
struct Inventory {
    database: Arc<Database>,
    scope: InventoryScope,
    period: Period,
    is_signed: bool,
    /// The tenant of an auditor who is no administrator.
    own_tenant: Option<Arc<str>>,
    people: People,
    graphs: VecDeque<Reading>,
    /// The ids of the receipts so far, if there are several graphs. A restored graph has the receipts of its original.
    seen: Option<HashSet<String>>,
    /// Whether the user and the tenant of the scope have been met. A token's user is known only from receipts.
    is_known: [bool; 2],
    gaps: Gaps,
    lines: VecDeque<InventoryLine>,
    /// The hash of the lines so far, until it is signed.
    hash: Option<Sha256>,
}

impl Inventory {
    fn begin(
        database: &Arc<Database>,
        caller: &Caller,
        name: Arc<str>,
        options: &Map,
    ) -> Result<Self, QueryError> {
        if let Some(unknown) = options.keys().find(|name| !OPTIONS.contains(&&***name)) {
            return Err(RuntimeError::argument(format!(
                "`{unknown:.40}` is no option; there are {}",
                OPTIONS.join(", ")
            ))
            .into());
        }
        let [from, to, user, tenant, purpose, signed] =
            OPTIONS.map(|name| options.get(name).cloned().unwrap_or_default());
        let text = |value| match value {
            Value::Null => Ok(None),
            Value::String(text) => Ok(Some(text)),
            _ => Err(RuntimeError::argument(
                "the options `user`, `tenant` and `purpose` are strings",
            )),
        };
        let asked = Period::of(&[from, to])?;
        if asked.to < asked.from {
            return Err(RuntimeError::argument("the period ends before it begins").into());
        }
        let period = Period {
            to: asked.to.min(MachineClock.now().0),
            ..asked
        };
        database.finish_stating();
        let scope = InventoryScope {
            graph: name,
            from: Some(period.from).filter(|from| *from > i64::MIN),
            to: period.to,
            user: text(user)?,
            tenant: text(tenant)?,
            purpose: text(purpose)?,
        };
        let (people, own_tenant) = (People::read(database)?, caller.audited_tenant()?);
        let is_visible = |tenant: &str| own_tenant.as_deref().is_none_or(|own| own == tenant);
        let is_known = [
            scope
                .user
                .as_deref()
                .is_none_or(|user| people.has(|name, tenant| name == user && is_visible(tenant))),
            scope.tenant.as_deref().is_none_or(|wanted| {
                is_visible(wanted) && people.has(|_, tenant| tenant == wanted)
            }),
        ];
        let mut inventory = Self {
            database: Arc::clone(database),
            lines: [InventoryLine::Scope(scope.clone())].into(),
            scope,
            period,
            is_signed: signed == Value::Bool(true),
            own_tenant,
            people,
            graphs: VecDeque::new(),
            seen: None,
            is_known,
            gaps: Gaps::new(period),
            hash: Some(Sha256::new()),
        };
        inventory.add_graphs(caller)?;
        Ok(inventory)
    }

    fn add_graphs(&mut self, caller: &Caller) -> Result<(), QueryError> {
        let name = Arc::clone(&self.scope.graph);
        let may_audit = |graph: &AuditedGraph| match graph.is_dropped() {
            true => self
                .own_tenant
                .as_ref()
                .is_none_or(|own| *own == graph.tenant),
            false => *graph.name == *SYSTEM || caller.audits(&graph.name),
        };
        let (graphs, others): (Vec<_>, Vec<_>) = self
            .database
            .audited_graphs(&name, self.period)?
            .into_iter()
            .partition(may_audit);
        if graphs.is_empty() {
            let message = format!(
                "there is no graph `{name}` that you may audit, and there was none in that period"
            );
            return Err(match caller.is_confined {
                true => Refusal::Forbidden(message).into(),
                false => RuntimeError::argument(message)
                    .with_code(ErrorCode::GraphNotFound)
                    .into(),
            });
        }
        for other in others.iter().filter(|other| !other.is_dropped()) {
            self.gaps.add(
                &name,
                other.life(),
                "the name also stood for a graph that you may not audit",
            );
        }
        if let [only] = &graphs[..]
            && only.is_restored
        {
            let before = Period {
                from: i64::MIN,
                to: only.life().from,
            };
            let reason = "the graph was restored, and has only those receipts of its original that the backup had";
            let first = self
                .database
                .current_graph(&only.name)
                .ok()
                .map(|graph| graph.oldest_time())
                .transpose()?;
            self.gaps.add(
                &only.name,
                Period {
                    from: first.map_or(0, |time| time.0),
                    ..before
                },
                reason,
            );
        }
        let has_live_graph = graphs.iter().any(|graph| !graph.is_dropped());
        self.seen = (graphs.len() > 1).then(HashSet::new);
        for graph in &graphs {
            self.gaps.add_known(&self.database, graph)?;
            let source = match graph.is_dropped() {
                true => self.saved_source(graph)?,
                false => self.live_source(caller, graph)?,
            };
            // A policy of a dropped graph may have hidden data from this auditor. A successor has the same denials.
            let shows_rows = !caller.is_confined || has_live_graph || !self.had_policies(graph)?;
            let shows_openings = !graph.is_dropped() && caller.audits_texts(&graph.name);
            self.graphs.extend(source.map(|source| Reading {
                name: Arc::clone(&graph.name),
                source,
                shows_openings,
                shows_rows,
            }));
        }
        Ok(())
    }

    fn had_policies(&self, graph: &AuditedGraph) -> Result<bool, QueryError> {
        let text =
            "MATCH (p:FormerPolicy) WHERE p.group IS NULL OR p.group = $group RETURN {} LIMIT 1";
        Ok(!self
            .database
            .records()?
            .run(text, [("group", int(graph.group))])?
            .is_empty())
    }

    fn saved_source(&mut self, graph: &AuditedGraph) -> Result<Option<Source>, QueryError> {
        let (source, until) = self.database.saved_audit_trail(graph.group)?.unzip();
        let life = graph.life();
        match until.flatten() {
            Some(from) => self.gaps.add(
                &graph.name,
                Period { from, ..life },
                "the graph was being dropped",
            ),
            None => self.gaps.add(
                &graph.name,
                life,
                "the receipts have gone with the graph; restore it from a backup to audit them",
            ),
        }
        Ok(source)
    }

    fn live_source(
        &mut self,
        caller: &Caller,
        graph: &AuditedGraph,
    ) -> Result<Option<Source>, QueryError> {
        // The numbers of rows tell of data that a policy hides.
        if *graph.name != *SYSTEM
            && caller
                .authorizer
                .as_ref()
                .is_some_and(|it| it.is_restricted_on(&graph.name))
        {
            return Err(GraphError::Restricted("auditing the receipts and jobs of others").into());
        }
        let failed = |error| RuntimeError::argument(chain(&error));
        self.database.check_residency(&graph.name).map_err(failed)?;
        match self.database.current_graph(&graph.name) {
            Ok(ledger) => Source::of_ledger(&self.database, ledger, self.period).map(Some),
            Err(DatabaseError::Elsewhere { .. }) => {
                self.gaps.add(
                    &graph.name,
                    graph.life(),
                    "other members hold this graph; audit it by its own name",
                );
                Ok(None)
            }
            Err(error) => Err(failed(error).with_code(ErrorCode::Unavailable).into()),
        }
    }

    /// Whether an entry is within the scope, and is one that the auditor may see.
    fn selects(&mut self, entry: &AuditEntry) -> bool {
        let is_hidden = *self.scope.graph == *SYSTEM
            && self
                .own_tenant
                .as_ref()
                .is_some_and(|own| !entry.concerns(own));
        if is_hidden
            || self
                .seen
                .as_mut()
                .is_some_and(|seen| !seen.insert(entry.id.clone()))
        {
            return false;
        }
        let scope = &self.scope;
        let matches = [
            scope.user.is_none() || scope.user == entry.user || scope.user == entry.on_behalf_of,
            scope.tenant.is_none() || scope.tenant == entry.tenant,
        ];
        self.is_known = [0, 1].map(|at| self.is_known[at] || matches[at]);
        matches == [true; 2] && (scope.purpose.is_none() || scope.purpose == entry.purpose)
    }

    /// Reads the next portion, and the gaps after the last. Returns false if all was read before.
    fn read(&mut self) -> Result<bool, QueryError> {
        let Some(mut graph) = self.graphs.pop_front() else {
            self.lines
                .extend(self.gaps.take().into_iter().map(InventoryLine::Gap));
            return Ok(!self.lines.is_empty());
        };
        let Some(entries) = graph.source.portion(&self.people)? else {
            self.gaps.end_graph();
            return Ok(true);
        };
        let period = self.period;
        for entry in entries
            .into_iter()
            .filter(|entry| period.contains(entry.answered_at))
        {
            self.gaps.see(&graph.name, &entry);
            if self.selects(&entry) {
                self.lines.push_back(InventoryLine::Receipt(AuditEntry {
                    graph: (!graph.source.is_saved()).then(|| Arc::clone(&graph.name)),
                    has_opening: entry.has_opening && graph.shows_openings,
                    rows: entry.rows.filter(|_| graph.shows_rows),
                    ..entry
                }));
            }
        }
        self.graphs.push_front(graph);
        Ok(true)
    }

    fn next(&mut self, context: &CallContext<'_>) -> Result<Option<Vec<Value>>, QueryError> {
        while self.lines.is_empty() && self.read()? {
            (context.check)(0)?;
        }
        if let Some((line, hash)) = self.lines.pop_front().zip(self.hash.as_mut()) {
            let line = serde_json::json!(line).to_string();
            hash.update(format!("{line}\n"));
            return Ok(Some(vec![Value::string(line), Value::Null]));
        }
        self.check_names()?;
        let hash = self.hash.take().filter(|_| self.is_signed);
        hash.map(|hash| Ok(vec![Value::Null, Value::string(self.sign(hash)?)]))
            .transpose()
    }

    /// Refuses a user or a tenant that is probably misspelt, whose empty report would look like a finding.
    fn check_names(&self) -> Result<(), QueryError> {
        let names = [("user", &self.scope.user), ("tenant", &self.scope.tenant)];
        match names
            .into_iter()
            .zip(self.is_known)
            .find(|(_, is_known)| !is_known)
        {
            Some(((kind, Some(name)), _)) => Err(RuntimeError::argument(format!(
                "no {kind} `{name}` is known, and no receipt of the period names one"
            ))
            .into()),
            _ => Ok(()),
        }
    }

    fn sign(&self, hash: Sha256) -> Result<String, QueryError> {
        let note = SignedNote::new(format!(
            "{INVENTORY_TITLE}\n{}\n",
            hex::encode(hash.finalize())
        ));
        let mut note = note.map_err(|error| RuntimeError::argument(chain(&error)))?;
        let key = self.database.signing_key();
        key.and_then(|key| self.database.sign_note(&mut note, &key.key))
            .map_err(|error| error.of_query(None))?;
        Ok(note.to_string())
    }
}
