//! `audit.inventory`: the audit trail of a period as lines of JSON, and a signed note that has the hash of those lines.

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;

use retrograph_engine::functions::{CallContext, Procedure, Rows};
use retrograph_engine::types::Type;
use retrograph_engine::{Caller, Needs, QueryError, Refusal, RuntimeError};
use retrograph_errors::ErrorCode;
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
use crate::receipts::releases::Release;

const OPTIONS: [&str; 6] = ["from", "to", "user", "tenant", "purpose", "proofs"];

/// About the memory of the lines of one portion.
const PORTION_BYTES: usize = 2 << 20;

pub(in crate::receipts) fn procedure(database: &Arc<Database>) -> Procedure {
    listing(
        database,
        ("audit.inventory", Needs::AUDIT),
        "The audit trail of the graphs that have had a name, dropped ones too: a `line` of JSON for each receipt, and for each period \
         that was not fully recorded. The options `from`, `to`, `user`, `tenant` and `purpose` select receipts. With `proofs`, the rows \
         have the `receipt` and its `opening` too, and a last row has the `note` that signs all lines. `retrograph audit` adds them up.",
        &[("graph", Type::String), ("options", Type::Map)],
        1,
        &[
            ("line", Type::String),
            ("note", Type::String),
            ("receipt", Type::Bytes),
            ("opening", Type::Bytes),
        ],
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
    /// The periods that the auditor may see, if the graph has since gone to another tenant.
    own_periods: Option<Vec<Period>>,
}

/// One call of the procedure.
struct Inventory {
    database: Arc<Database>,
    scope: InventoryScope,
    period: Period,
    has_proofs: bool,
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
        let [from, to, user, tenant, purpose, proofs] =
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
        if proofs == Value::Bool(true) && database.is_unserved_backup() {
            return Err(RuntimeError::argument(
                "a backup has no key that could sign receipts; export them from its database",
            )
            .into());
        }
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
            has_proofs: proofs == Value::Bool(true),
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

    /// The periods of a graph's life that the caller may audit; `None` for all of it. The auditors of a graph see its whole past, which
    /// moves with it, and those of an earlier tenant keep the time when it was theirs.
    fn own_periods(&self, caller: &Caller, graph: &AuditedGraph) -> Option<Vec<Period>> {
        let own = self.own_tenant.as_ref()?;
        let audits_all = match graph.is_dropped() {
            true => graph.keeping.last().is_some_and(|last| last.tenant == *own),
            false => *graph.name == *SYSTEM || caller.audits(&graph.name),
        };
        let periods = graph
            .keeping
            .iter()
            .filter(|keeping| keeping.tenant == *own);
        (!audits_all).then(|| {
            periods
                .filter_map(|keeping| keeping.period.overlap(self.period))
                .collect()
        })
    }

    fn add_graphs(&mut self, caller: &Caller) -> Result<(), QueryError> {
        let name = Arc::clone(&self.scope.graph);
        let graphs = self.database.audited_graphs(&name, self.period)?;
        let mut is_any_audited = false;
        for graph in &graphs {
            let own_periods = self.own_periods(caller, graph);
            if let Some(own_periods) = &own_periods {
                let others = graph
                    .keeping
                    .iter()
                    .filter(|keeping| Some(&keeping.tenant) != self.own_tenant.as_ref());
                for keeping in others.filter(|_| !(own_periods.is_empty() && graph.is_dropped())) {
                    self.gaps.add(
                        &name,
                        keeping.period,
                        "the name stood for a graph of another tenant",
                    );
                }
                if own_periods.is_empty() {
                    continue;
                }
            }
            is_any_audited = true;
            self.gaps
                .add_known(&self.database, graph, own_periods.as_deref())?;
            if graph.is_restored && graphs.len() == 1 {
                let reason = "the graph was restored, and has only those receipts of its original that the backup had";
                self.gaps.add(
                    &graph.name,
                    Period {
                        from: 0,
                        to: graph.life().from,
                    },
                    reason,
                );
            }
            let source = match graph.is_dropped() {
                true => self.saved_source(graph)?,
                false => self.live_source(caller, graph)?,
            };
            let shows_rows = !(graph.is_dropped() && self.may_have_restricted(caller, graph)?);
            let shows_openings = !graph.is_dropped() && caller.audits_texts(&graph.name);
            self.graphs.extend(source.map(|source| Reading {
                name: Arc::clone(&graph.name),
                source,
                shows_openings,
                shows_rows,
                own_periods,
            }));
        }
        self.seen = (self.graphs.len() > 1).then(HashSet::new);
        let message = || format!("there is no graph `{name}` that you may audit for that period");
        match (is_any_audited, caller.is_confined) {
            (true, _) => Ok(()),
            (false, true) => Err(Refusal::Forbidden(message()).into()),
            (false, false) => Err(RuntimeError::argument(message())
                .with_code(ErrorCode::GraphNotFound)
                .into()),
        }
    }

    /// Whether a policy of a dropped graph may have hidden data from the caller. Only a privilege of a role that a stored user lacks
    /// is known not to.
    fn may_have_restricted(
        &self,
        caller: &Caller,
        graph: &AuditedGraph,
    ) -> Result<bool, QueryError> {
        let text = "OPTIONAL MATCH (u:User {id: $user}) WITH u MATCH (p:Policy|FormerPolicy) WHERE (p.group IS NULL OR p.group = $group) \
                    AND (u IS NULL OR p.role IS NULL OR EXISTS { (u)-[:HAS_ROLE]->(:Role {name: p.role}) }) RETURN {} LIMIT 1";
        let user = caller.on_behalf_of.as_ref().unwrap_or(&caller.actor);
        let parameters = [("user", Value::from(&**user)), ("group", int(graph.group))];
        Ok(caller.is_confined && !self.database.records()?.run(text, parameters)?.is_empty())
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
        let failed = |error| RuntimeError::argument(retrograph_errors::chain(&error));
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
    fn read(&mut self, context: &CallContext<'_>) -> Result<bool, QueryError> {
        let Some(mut graph) = self.graphs.pop_front() else {
            self.lines
                .extend(self.gaps.take().into_iter().map(InventoryLine::Gap));
            return Ok(!self.lines.is_empty());
        };
        let Some(mut entries) = graph.source.portion(&self.people)? else {
            self.gaps.end_graph();
            return Ok(true);
        };
        entries.retain(|entry| self.period.contains(entry.answered_at));
        let (ledger, mut release) = (graph.source.graph(), Release::to(context));
        for entry in entries {
            self.gaps.see(&graph.name, &entry);
            let is_own = |periods: &Vec<Period>| {
                periods
                    .iter()
                    .any(|period| period.contains(entry.answered_at))
            };
            if graph.own_periods.as_ref().is_none_or(is_own) && self.selects(&entry) {
                let has_opening = entry.has_opening && graph.shows_openings;
                if has_opening && self.has_proofs {
                    release.add_id(&entry.id);
                }
                let rows = entry.rows.filter(|_| graph.shows_rows);
                let graph = ledger.map(|_| Arc::clone(&graph.name));
                self.lines.push_back(InventoryLine::Receipt(AuditEntry {
                    graph,
                    has_opening,
                    rows,
                    ..entry
                }));
            }
        }
        if let Some(ledger) = ledger {
            let call = ("audit.inventory", &[Value::from(&*self.scope.graph)][..]);
            release.state_in(
                &self.database,
                context,
                (Arc::clone(ledger), ledger.latest()),
                call,
            )?;
        }
        self.graphs.push_front(graph);
        Ok(true)
    }

    /// The receipt and the opening of a line of the graph that is being read, as far as they are wanted.
    fn proof(&self, line: &InventoryLine) -> Result<[Value; 2], QueryError> {
        let ledger = self.graphs.front().and_then(|graph| graph.source.graph());
        let (InventoryLine::Receipt(entry), Some(ledger), true) = (line, ledger, self.has_proofs)
        else {
            return Ok([Value::Null, Value::Null]);
        };
        let found = entry
            .id
            .parse()
            .ok()
            .map(|id| self.database.receipt(ledger, id))
            .transpose();
        let found = found.map_err(|error| error.of_query(None))?.flatten();
        let gone = || {
            RuntimeError::argument(format!(
                "the opening of receipt {} has gone meanwhile; try again",
                entry.id
            ))
        };
        let proof = found
            .filter(|proof| !(entry.has_opening && proof.opening.is_empty()))
            .ok_or_else(gone)?;
        let opening = entry
            .has_opening
            .then(|| Value::Bytes(proof.opening.into()));
        Ok([
            Value::Bytes(proof.receipt.into()),
            opening.unwrap_or_default(),
        ])
    }

    fn next(&mut self, context: &CallContext<'_>) -> Result<Option<Vec<Value>>, QueryError> {
        while self.lines.is_empty() && self.read(context)? {
            (context.check)(0)?;
        }
        if let Some(line) = self.lines.pop_front() {
            let ([receipt, opening], line) =
                (self.proof(&line)?, serde_json::json!(line).to_string());
            self.hash
                .iter_mut()
                .for_each(|hash| hash.update(format!("{line}\n")));
            return Ok(Some(vec![
                Value::string(line),
                Value::Null,
                receipt,
                opening,
            ]));
        }
        self.check_names()?;
        let hash = self.hash.take().filter(|_| self.has_proofs);
        hash.map(|hash| {
            Ok(vec![
                Value::Null,
                Value::string(self.sign(hash)?),
                Value::Null,
                Value::Null,
            ])
        })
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
        let mut note = note.map_err(crate::failed)?;
        let key = self.database.signing_key();
        key.and_then(|key| self.database.sign_note(&mut note, &key.key))
            .map_err(|error| error.of_query(None))?;
        Ok(note.to_string())
    }
}
