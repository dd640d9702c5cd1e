//! What a change of rules would do to recent requests.
//!
//! Each request that has a receipt is authorised under both states. If the user sees the graph differently, a query that
//! only reads is run under both, at one version, and its rows are compared by their hashes.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use retrograph_admission::Usage;
use retrograph_engine::functions::CallContext;
use retrograph_engine::{
    AsOf, Authorizer, Collected, Control, Listener, Listeners, Origin, Output, QueryError, Refusal,
    Report, RequiredPrivileges, Restriction, Rights, RowSink, RunOptions, ViewRequest, Views,
};
use retrograph_errors::ErrorCode;
use retrograph_graph::Graph;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_identity::{Action, Directory, Proof, UserAuthorizer};
use retrograph_receipt::cbor::Writer;
use retrograph_server::{Database, DatabaseError, RecordedRequest, write_output};
use retrograph_usage::{UsageRecord, hour_of};
use sha2::{Digest as _, Sha256};

use crate::{failed, int};

/// How long one request may run.
const REQUEST_TIME: Duration = Duration::from_secs(30);

/// What changes for some requests.
#[derive(Clone, Copy, Default)]
struct Effect {
    requests: u64,
    gained: u64,
    lost: u64,
    allowed: u64,
    refused: u64,
    /// Thousandths of request units before and after, without the part for time.
    cost: [u64; 2],
}

/// The result of a replay under two states.
#[derive(Default)]
pub(crate) struct Impact {
    /// By what they are grouped, the graph, and the name of the group.
    effects: BTreeMap<(&'static str, Arc<str>, String), Effect>,
    /// The statements of the period by the usage record, without those on `system`.
    queries: u64,
    receipts: u64,
    /// The requests whose rows were compared or cannot differ, and those that write, which were only authorised.
    replayed: u64,
    authorised: u64,
    versions: BTreeMap<Arc<str>, Version>,
    elsewhere: Vec<Value>,
    /// The graphs that were left out because of the caller's rights.
    withheld: u64,
}

/// The requests to replay, and the users and policies before and after.
pub(crate) struct Replay<'r, 'c> {
    pub database: &'r Database,
    pub context: &'r CallContext<'c>,
    /// The caller, unless that is the owner of the process.
    pub user: Option<&'r UserAuthorizer>,
    pub states: [Arc<Directory>; 2],
    pub since: SystemTime,
    /// The most receipts of one graph.
    pub sample: u64,
}

/// A graph at the version at which it is read.
struct Target {
    name: Arc<str>,
    graph: Arc<Graph>,
    version: Version,
    valid_at: Option<SystemTime>,
}

/// The rows of an answer by their hashes, and its cost.
#[derive(Default)]
struct Answer {
    rows: HashMap<[u8; 32], u64>,
    cost: u64,
}

impl RowSink for Answer {
    fn columns(&mut self, _: &[Arc<str>]) -> Result<(), QueryError> {
        Ok(())
    }

    fn row(&mut self, row: &[Value], views: &Views) -> Result<Control, QueryError> {
        let mut bytes = Writer::default();
        for value in row {
            write_output(&Output::of(value, views)?, &mut bytes);
        }
        *self
            .rows
            .entry(Sha256::digest(bytes.into_bytes()).into())
            .or_default() += 1;
        Ok(Control::Continue)
    }
}

impl Answer {
    /// How many of its rows another answer lacks.
    fn beyond(&self, other: &Self) -> u64 {
        self.rows
            .iter()
            .map(|(row, count)| count.saturating_sub(other.rows.get(row).copied().unwrap_or(0)))
            .sum()
    }
}

#[derive(Debug, Default)]
struct Cost(AtomicU64);

impl Listener for Cost {
    fn ended(&self, report: &Report<'_>) {
        self.0.store(
            Usage {
                time: Duration::ZERO,
                ..report.usage
            }
            .units()
            .0,
            Ordering::Relaxed,
        );
    }
}

/// A user whose statement is authorised already. The fixed version must not make it need the right to read the past.
#[derive(Debug)]
struct Authorised(Arc<UserAuthorizer>);

impl Authorizer for Authorised {
    fn authorize_text(&self, _: &str) -> Result<(), Refusal> {
        Ok(())
    }

    fn authorize(&self, _: &RequiredPrivileges<'_>) -> Result<(), Refusal> {
        Ok(())
    }

    fn view(&self, request: &ViewRequest) -> Result<Restriction, Refusal> {
        self.0.view(request)
    }

    fn is_restricted_on(&self, database: &str) -> bool {
        self.0.is_restricted_on(database)
    }

    fn may_see(&self, database: &str) -> bool {
        self.0.may_see(database)
    }

    fn rights(&self) -> Rights {
        self.0.rights()
    }

    fn may_audit(&self, database: &str) -> bool {
        self.0.may_audit(database)
    }
}

impl Replay<'_, '_> {
    pub(crate) fn run(&self) -> Result<Impact, QueryError> {
        let mut impact = Impact::default();
        UsageRecord(self.database).each_tenant_hour(
            hour_of(self.since)..i64::MAX,
            None,
            |row| {
                impact.queries += row
                    .figures
                    .queries
                    .saturating_sub(row.figures.administrative);
                Ok(())
            },
        )?;
        let users = HashMap::<_, _>::from_iter(
            self.states[0]
                .users()?
                .into_iter()
                .map(|user| (user.id, user.name)),
        );
        for [name, shown] in self.database.names_in_service().map_err(failed)? {
            if !self.may_replay(&name) {
                impact.withheld += 1;
                continue;
            }
            let graph = match self.database.current_graph(&name) {
                Err(DatabaseError::Elsewhere { .. }) => {
                    impact.elsewhere.push(Value::String(shown));
                    continue;
                }
                graph => graph.map_err(failed)?,
            };
            let (read, traffic) = (
                graph.read_latest(),
                self.database
                    .traffic(&graph, self.since, self.sample)
                    .map_err(failed)?,
            );
            let target = Target {
                version: read.version(),
                valid_at: read.valid_instant(),
                name,
                graph,
            };
            let labels = read
                .label_names()?
                .into_iter()
                .map(|(_, name)| name)
                .chain(read.type_names()?.into_iter().map(|(_, name)| name));
            let labels = BTreeSet::from_iter(labels);
            impact.receipts += traffic.receipts;
            impact.versions.insert(Arc::clone(&shown), target.version);
            for request in &traffic.requests {
                (self.context.check)(0)?;
                // The claims of a token are not kept, and a request that fails under either state says nothing.
                let Some((user, Ok(effect))) = users
                    .get(&request.opening.principal)
                    .map(|user| (user, self.effect(&target, request, user)))
                else {
                    continue;
                };
                *if request.is_repeatable() {
                    &mut impact.replayed
                } else {
                    &mut impact.authorised
                } += 1;
                if let Some(effect) = effect {
                    impact.add(&shown, user, &request.opening.text, &labels, effect);
                }
            }
        }
        (self.context.check)(0)?;
        Ok(impact)
    }

    /// Whether the caller may learn the requests of a graph, and the rows that they gain or lose. Those numbers tell of the data,
    /// because the caller chooses the policies.
    fn may_replay(&self, graph: &str) -> bool {
        self.user.is_none_or(|user| {
            let reads = || {
                user.on(graph)
                    .decide(&[Action::Read, Action::ReadPast])
                    .is_ok_and(|it| it.is_allowed())
            };
            user.may_audit(graph) && reads() && !user.is_restricted_on(graph)
        })
    }

    /// What changes for a request, if anything does.
    fn effect(
        &self,
        target: &Target,
        request: &RecordedRequest,
        user: &str,
    ) -> Result<Option<Effect>, QueryError> {
        let users = [
            self.authorise(&self.states[0], target, request, user)?,
            self.authorise(&self.states[1], target, request, user)?,
        ];
        let view =
            |user: &UserAuthorizer| user.view(&ViewRequest::READING).map(|view| view.visibility);
        let (allowed, refused) = match &users {
            [Some(before), Some(after)]
                if request.is_repeatable() && view(before)? != view(after)? =>
            {
                (0, 0)
            }
            [None, Some(_)] => (1, 0),
            [Some(_), None] => (0, 1),
            _ => return Ok(None),
        };
        let [before, after] = users.map(|user| {
            user.filter(|_| request.is_repeatable()).map_or_else(
                || Ok(Answer::default()),
                |user| self.answer(target, request, user),
            )
        });
        let (before, after) = (before?, after?);
        let effect = Effect {
            requests: 1,
            gained: after.beyond(&before),
            lost: before.beyond(&after),
            allowed,
            refused,
            cost: [before.cost, after.cost],
        };
        Ok(
            (effect.gained + effect.lost + allowed + refused > 0 || before.cost != after.cost)
                .then_some(effect),
        )
    }

    fn options(&self, target: &Target, request: &RecordedRequest) -> RunOptions {
        RunOptions {
            as_of: request
                .past
                .filter(|_| request.is_repeatable())
                .map(AsOf::Version),
            valid_at: request.valid_at,
            now: Some(request.now),
            is_anew: true,
            is_stated: true,
            cancel: (self.context.ending)().cancel,
            timeout: Some(REQUEST_TIME),
            origin: Origin {
                database: Some(Arc::clone(&target.name)),
                ..Origin::default()
            },
            ..RunOptions::default()
        }
    }

    /// The user of a request in a state, if that allows the request.
    fn authorise(
        &self,
        state: &Arc<Directory>,
        target: &Target,
        request: &RecordedRequest,
        user: &str,
    ) -> Result<Option<Arc<UserAuthorizer>>, QueryError> {
        let Some(mut principal) = state.principal(user)? else {
            return Ok(None);
        };
        // A password that has to be changed is no matter of the rules.
        principal.proof = Proof::Certificate;
        let user = Arc::new(
            UserAuthorizer::new(&principal, state, Arc::clone(&target.name))
                .for_statements(None, request.opening.purpose.clone()),
        );
        let options = RunOptions {
            authorizer: Some(Arc::clone(&user) as _),
            ..self.options(target, request)
        };
        match self.database.engine().run(
            &target.graph,
            &format!("EXPLAIN {}", request.opening.text),
            &request.parameters,
            &options,
            &mut Collected::default(),
        ) {
            Err(error) if error.code() == ErrorCode::Forbidden => Ok(None),
            explained => explained.map(|_| Some(user)),
        }
    }

    fn answer(
        &self,
        target: &Target,
        request: &RecordedRequest,
        user: Arc<UserAuthorizer>,
    ) -> Result<Answer, QueryError> {
        let (cost, asked, mut answer) = (
            Arc::new(Cost::default()),
            self.options(target, request),
            Answer::default(),
        );
        let options = RunOptions {
            as_of: asked.as_of.or(Some(AsOf::Version(target.version))),
            valid_at: asked
                .valid_at
                .or(target.valid_at.filter(|_| asked.as_of.is_none())),
            is_read_only: true,
            authorizer: Some(Arc::new(Authorised(user))),
            listeners: Listeners::from_iter([Arc::clone(&cost) as Arc<dyn Listener>]),
            ..asked
        };
        self.database.engine().run(
            &target.graph,
            &request.opening.text,
            &request.parameters,
            &options,
            &mut answer,
        )?;
        Ok(Answer {
            cost: cost.0.load(Ordering::Relaxed),
            ..answer
        })
    }
}

impl Impact {
    fn add(
        &mut self,
        graph: &Arc<str>,
        user: &str,
        text: &str,
        labels: &BTreeSet<Arc<str>>,
        effect: Effect,
    ) {
        let query = retrograph_cypher::redact(text);
        let words = query
            .split(|letter: char| !(letter.is_alphanumeric() || letter == '_'))
            .chain(query.split('`').skip(1).step_by(2));
        let named = BTreeSet::from_iter(words.filter(|word| labels.contains(*word)));
        let groups = [("graph", &**graph), ("user", user), ("query", &query)]
            .into_iter()
            .chain(named.into_iter().map(|label| ("label", label)));
        for (by, name) in groups {
            let sum = self
                .effects
                .entry((by, Arc::clone(graph), name.to_owned()))
                .or_default();
            *sum = Effect {
                requests: sum.requests + effect.requests,
                gained: sum.gained + effect.gained,
                lost: sum.lost + effect.lost,
                allowed: sum.allowed + effect.allowed,
                refused: sum.refused + effect.refused,
                cost: [0, 1].map(|side| sum.cost[side] + effect.cost[side]),
            };
        }
    }

    /// One map for each graph, user, label and query whose requests change.
    pub(crate) fn effects(&self) -> Value {
        let row = |((by, graph, name), effect): (&(&str, Arc<str>, String), &Effect)| {
            Value::map([
                ("by", (*by).into()),
                ("graph", (&**graph).into()),
                ("name", name.as_str().into()),
                ("requests", int(effect.requests)),
                ("gained", int(effect.gained)),
                ("lost", int(effect.lost)),
                ("allowed", int(effect.allowed)),
                ("refused", int(effect.refused)),
                ("unitsBefore", Value::Float(effect.cost[0] as f64 / 1e3)),
                ("unitsAfter", Value::Float(effect.cost[1] as f64 / 1e3)),
            ])
        };
        Value::List(self.effects.iter().map(row).collect())
    }

    /// How much of the traffic was seen.
    pub(crate) fn coverage(&self) -> Value {
        Value::map([
            ("queries", int(self.queries)),
            ("receipts", int(self.receipts)),
            ("replayed", int(self.replayed)),
            ("authorised", int(self.authorised)),
            (
                "versions",
                Value::map(
                    self.versions
                        .iter()
                        .map(|(graph, version)| (&**graph, int(version.0))),
                ),
            ),
            ("withheld", int(self.withheld)),
            ("elsewhere", Value::list(self.elsewhere.clone())),
        ])
    }
}
