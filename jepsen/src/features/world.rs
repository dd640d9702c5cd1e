//! One run: its servers, its users and its model, and the ways in which a step sends requests.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use rand::seq::IteratorRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use retrograph_bolt::message::request::{AuthToken, Mode};

use super::client::{Answer, Request, Verdict, login};
use super::invariant::{Invariant, require};
use super::model::{Content, Fates, Graph, TERMS};
use super::nemesis::Nemesis;
use super::operations::{Evidence, Spending};
use super::script::Step;
use super::site::{Ended, PATIENCE, PAUSE, Site};
use super::ticker::Ticker;
use super::{Script, Trial};
use crate::cluster::session::{Failure, Protocol};

/// The places of the graphs that are never dropped. The second is used by an alias, and the last belongs to another tenant. The third
/// is never administered, so that the leader of the cluster leaves it to another member.
pub(super) const MAIN: usize = 0;
pub(super) const SHOP: usize = 1;
pub(super) const APART: usize = 2;
pub(super) const THEIRS: usize = 3;

/// How long a statement waits for its answer: one that only uses a graph, and one that administers.
const ANSWER_TIME: Duration = Duration::from_secs(6);
const ADMINISTRATION_TIME: Duration = Duration::from_secs(30);

/// How often each graph is written. All graphs together get enough commits for their leaders to be spread.
const TICK_PERIOD: Duration = Duration::from_millis(350);

/// The users besides `admin`, with their tenants and roles.
const USERS: [(&str, &str, &str); 6] = [
    ("writer", "main", "editor"),
    ("clerk", "main", "reader, clerk"),
    ("analyst", "main", "analyst"),
    ("olga", "main", "steward, ombudsperson"),
    ("guest", "other", "auditor"),
    ("partner", "third", "reader"),
];

/// Something that an administrator does, as a statement and as the arguments of a command, with a query whose first value is true
/// once it is done.
pub(super) struct Task<'t> {
    pub graph: &'t str,
    pub statement: &'t str,
    pub command: &'t [&'t str],
    pub is_done: &'t str,
}

/// See the module. The fields are dropped in their order, so the writers end before the faults, and those before the servers.
pub(super) struct World {
    pub graphs: Vec<Graph>,
    pub nemesis: Nemesis,
    pub site: Arc<Site>,
    pub dice: ChaCha8Rng,
    users: BTreeMap<&'static str, AuthToken>,
    last_id: i64,
    pub fates: Fates,
    /// The people and the notes of the other tenant.
    pub theirs: BTreeSet<i64>,
    /// The notes that are not denied to the clerk yet, with the names of the graphs in which they were written.
    pub open_notes: BTreeMap<i64, String>,
    /// The notes that are denied, and whether all members are known to have the denial, so that it also holds for the past.
    pub denied_notes: BTreeMap<i64, bool>,
    pub spending: Spending,
    pub evidence: Evidence,
}

impl World {
    /// Starts the servers, and gives them the users and the graphs with which every script begins.
    pub(super) fn start(trial: &Trial, folder: &Path, script: &Script) -> Result<Self> {
        let site = Arc::new(Site::start(trial, folder, script)?);
        let credential = fs::read_to_string(site.members[0].data().join("admin.credential"))?;
        let (name, password) = credential
            .trim()
            .split_once(':')
            .context("there is no credential")?;
        let mut world = Self {
            graphs: Vec::new(),
            nemesis: Nemesis::start(&site, &login(name, password))?,
            dice: ChaCha8Rng::seed_from_u64(0),
            users: BTreeMap::from([("admin", login(name, password))]),
            last_id: 0,
            fates: Fates::new(),
            theirs: BTreeSet::new(),
            open_notes: BTreeMap::new(),
            denied_notes: BTreeMap::new(),
            spending: Spending::default(),
            evidence: Evidence::since(site.now()),
            site,
        };
        // A password takes a slow hash at every login.
        let admin = world.key_for("admin")?;
        world.users.insert("admin", admin);
        world.add_custodians()?;
        for text in [
            "CALL tenant.create('other')",
            "CALL tenant.create('third')",
            "CREATE ROLE clerk",
            "CREATE ROLE analyst",
            "CREATE ROLE steward",
            "CREATE ROLE ombudsperson",
            "GRANT PRIVATE ON GRAPH * TO analyst",
            "CREATE DATABASE `shop-1`",
            "CREATE ALIAS shop FOR DATABASE `shop-1`",
            "CREATE DATABASE theirs",
            "CREATE DATABASE apart",
            "CALL tenant.assignGraph('other', 'theirs')",
        ] {
            world.set(text)?;
        }
        for (name, tenant, roles) in USERS {
            world.set(&format!("CALL user.create('{name}', null)"))?;
            let key = world.key_for(name)?;
            world.users.insert(name, key);
            world.set(&format!("CALL tenant.assignUser('{tenant}', '{name}')"))?;
            world.set(&format!("GRANT ROLES {roles} TO {name}"))?;
        }
        for [name, own_name] in [["main"; 2], ["shop", "shop-1"], ["apart"; 2], ["theirs"; 2]] {
            world.write(
                name,
                "CREATE CONSTRAINT person_email FOR (p:Person) REQUIRE p.email IS PERSONAL",
            )?;
            world.write(name, &format!("CREATE (:Root {{stamp: 0}}) WITH 0 AS fee UNWIND range(1, {TERMS}) AS n CREATE (:Term {{key: n - 1, fee: fee}}) VALID FROM '2020-01-01'"))?;
            let graph = Graph {
                own_name: own_name.to_owned(),
                ..world.new_graph(name)
            };
            world.graphs.push(graph);
        }
        for graph in ["main", "shop"] {
            world.command(&["receipts", "keep", graph, "--for", "all"])?;
        }
        Ok(world)
    }

    fn add_custodians(&mut self) -> Result<()> {
        for file in ["ana.key", "ben.key"] {
            self.site.prepare(&["escrow", "keygen", file])?;
        }
        let backup = self.site.store("keyring");
        self.command(&[
            "keyring",
            "create",
            "--backup",
            &backup,
            "--custodian",
            "ana.pub",
            "--custodian",
            "ben.pub",
        ])
        .map(drop)
    }

    /// An empty model of a graph that exists, with a ticker that writes to it.
    pub(super) fn new_graph(&mut self, name: &str) -> Graph {
        Graph {
            name: name.to_owned(),
            own_name: name.to_owned(),
            content: Content::default(),
            past: Vec::new(),
            retention: None,
            has_store: false,
            hold: None,
            ticker: Ticker::start(
                self.next_id(),
                // The leader of the cluster delegates the busiest graph first.
                if name == "apart" {
                    TICK_PERIOD / 2
                } else {
                    TICK_PERIOD
                },
                &self.request("admin", Mode::Write, name, ""),
                &self.site,
                &self.nemesis.weather,
            ),
        }
    }

    pub(super) fn key_for(&mut self, user: &str) -> Result<AuthToken> {
        let key = self.set(&format!(
            "CALL apiKey.create('{user}', 'features') YIELD key RETURN key"
        ))?;
        Ok(login(user, &key.texts().concat()))
    }

    /// Takes a step, and looks what has gone wrong beside it.
    pub(super) fn take(&mut self, step: Step) -> Result<()> {
        self.site.note(&step.to_string());
        self.dice = ChaCha8Rng::seed_from_u64(step.number.into());
        let outcome = self.perform(step.operation);
        // A member that has ended is the better explanation of an error.
        self.check().and(outcome)
    }

    pub(super) fn check(&self) -> Result<()> {
        self.site.check()?;
        let mut troubles = self
            .graphs
            .iter()
            .filter_map(|graph| graph.ticker.ticks.lock().trouble.take());
        troubles.next().map_or(Ok(()), Err)
    }

    /// Waits until no fault is in effect, and all members have all rules.
    pub(super) fn settle(&mut self) -> Result<()> {
        self.nemesis.settle()?;
        for place in 0..self.site.members.len() {
            // A read of the latest version needs the latest rules.
            self.must_at(
                Some(place),
                &self.request("clerk", Mode::Read, "main", "RETURN 1"),
            )?;
        }
        self.denied_notes
            .values_mut()
            .for_each(|is_everywhere| *is_everywhere = true);
        Ok(())
    }

    /// A number that nothing else has.
    pub(super) const fn next_id(&mut self) -> i64 {
        self.last_id += 1;
        self.last_id
    }

    pub(super) fn user(&self, name: &str) -> AuthToken {
        self.users.get(name).cloned().unwrap_or_default()
    }

    /// One of some things, if there is any.
    pub(super) fn any<T>(&mut self, all: impl IntoIterator<Item = T>) -> Option<T> {
        all.into_iter().choose(&mut self.dice)
    }

    /// A graph that may be administered.
    pub(super) fn any_graph(&mut self) -> usize {
        self.any((0..self.graphs.len()).filter(|place| *place != APART))
            .unwrap_or(MAIN)
    }

    /// The same of the tenant `main`.
    pub(super) fn any_own_graph(&mut self) -> usize {
        self.any((0..self.graphs.len()).filter(|place| ![APART, THEIRS].contains(place)))
            .unwrap_or(MAIN)
    }

    /// One of those among some ids that the most graphs have.
    pub(super) fn any_most_copied(
        &mut self,
        ids: Vec<i64>,
        ids_of: impl Fn(&Content) -> &BTreeSet<i64>,
    ) -> Option<i64> {
        let copies = |id: &i64| {
            self.graphs
                .iter()
                .filter(|graph| ids_of(&graph.content).contains(id))
                .count()
        };
        let most = ids.iter().map(copies).max();
        let best = Vec::from_iter(ids.iter().copied().filter(|id| Some(copies(id)) == most));
        self.any(best)
    }

    pub(super) fn any_member(&mut self) -> usize {
        self.dice.random_range(0..self.site.members.len())
    }

    pub(super) fn any_protocol(&mut self) -> Protocol {
        self.any([Protocol::Bolt, Protocol::Grpc, Protocol::Http])
            .unwrap_or(Protocol::Bolt)
    }

    pub(super) fn request(&self, user: &str, mode: Mode, graph: &str, text: &str) -> Request {
        Request::new(&self.user(user), mode, graph, text)
    }

    /// Sends a request once.
    pub(super) fn send(
        &self,
        request: &Request,
        way: (usize, Protocol),
        patience: Duration,
    ) -> Result<Answer, Failure> {
        let outcome = request.send(&self.site, way, patience);
        let shown = match &outcome {
            Ok(answer) => format!("{} rows at version {}", answer.rows.len(), answer.version),
            Err(failure) => failure.to_string(),
        };
        let (user, graph) = (
            request.user.principal.as_deref().unwrap_or_default(),
            request.graph(),
        );
        self.site.note(&format!(
            "  {user} on {graph} at {} by {:?}: {:.300}: {shown}",
            way.0 + 1,
            way.1,
            request.text
        ));
        outcome
    }

    /// Draws the ways of a request's attempts. The number of attempts does not change what the step draws afterwards. The first
    /// attempt may go to any member, and the others go to the majority.
    fn ways(&mut self, at: Option<usize>) -> impl FnMut() -> (usize, Protocol) + use<> {
        let (mut place, protocol, weather) = (
            self.any_member(),
            self.any_protocol(),
            Arc::clone(&self.nemesis.weather),
        );
        let mut attempts = 0;
        move || {
            let majority = weather.majority();
            if attempts > 0 {
                thread::sleep(PAUSE);
                place = majority
                    .get(attempts % majority.len().max(1))
                    .copied()
                    .unwrap_or(place);
            }
            attempts += 1;
            (at.unwrap_or(place), protocol)
        }
    }

    /// Repeats a request that does no harm if it takes effect twice, until it has a current answer or is refused for good.
    pub(super) fn attempt(
        &mut self,
        at: Option<usize>,
        request: &Request,
    ) -> Result<Result<Answer, Failure>> {
        let (begun, mut way) = (Instant::now(), self.ways(at));
        loop {
            let trouble = match self.send(request, way(), ANSWER_TIME) {
                Err(failure) if failure.message.contains("this token was committed") => {
                    return Ok(Ok(Answer::default()));
                }
                Err(failure) if failure.verdict() != Verdict::Refused => failure.to_string(),
                Ok(answer) if answer.is_local => "a local answer".to_owned(),
                outcome => return Ok(outcome),
            };
            self.check()?;
            require!(
                Invariant::Availability,
                begun.elapsed() < PATIENCE,
                "`{}` still gets {trouble}",
                request.text
            );
        }
    }

    /// The same for a request that has to succeed.
    pub(super) fn must_at(&mut self, at: Option<usize>, request: &Request) -> Result<Answer> {
        self.attempt(at, request)?
            .map_err(|failure| unexpected(request, &failure))
    }

    /// Reads as the administrator.
    pub(super) fn read(&mut self, graph: &str, text: &str) -> Result<Answer> {
        self.must_at(None, &self.request("admin", Mode::Read, graph, text))
    }

    /// Commits once, as the administrator. Returns the token of the commit.
    pub(super) fn write(&mut self, graph: &str, text: &str) -> Result<String> {
        let token = format!("write {}", self.next_id());
        self.must_at(
            None,
            &self.request("admin", Mode::Write, graph, text).once(&token),
        )?;
        Ok(token)
    }

    /// Runs a statement of administration that can be repeated.
    pub(super) fn set(&mut self, text: &str) -> Result<Answer> {
        self.set_at(None, text)
    }

    /// The same at one member, or at any.
    pub(super) fn set_at(&mut self, at: Option<usize>, text: &str) -> Result<Answer> {
        self.must_at(at, &self.request("admin", Mode::Write, "system", text))
    }

    /// Whether the first value of a query is true.
    pub(super) fn is_true(&mut self, graph: &str, text: &str) -> Result<bool> {
        Ok(*self.read(graph, text)?.value() == retrograph_bolt::Value::Bool(true))
    }

    /// Repeats a command at a server until it succeeds, or `is_done` says that a failed attempt has done the job. A command does not
    /// say whether the cause of its failure will pass, so it may fail whenever there is a fault.
    pub(super) fn command_until(
        &mut self,
        user: &str,
        arguments: &[&str],
        is_done: impl Fn(&mut Self, &Ended) -> Result<bool>,
    ) -> Result<Ended> {
        let (begun, mut way, user, dice) = (
            Instant::now(),
            self.ways(None),
            self.user(user),
            self.dice.clone(),
        );
        loop {
            let ended = self.site.command(Some((way().0, &user)), arguments)?;
            if ended.code == Some(0) || is_done(self, &ended)? {
                self.dice = dice;
                return Ok(ended);
            }
            self.check()?;
            let has_cause =
                self.nemesis.weather.was_disturbed_since(begun) && begun.elapsed() < PATIENCE;
            require!(
                Invariant::Retry,
                has_cause,
                "`retrograph {}` has ended with {:?}: {}",
                arguments.join(" "),
                ended.code,
                ended.errors
            );
        }
    }

    /// Runs a command of the administrator that can be repeated. Returns its output.
    pub(super) fn command(&mut self, arguments: &[&str]) -> Result<String> {
        Ok(self
            .command_until("admin", arguments, |_, _| Ok(false))?
            .output)
    }

    /// Has a task done, by its statement or by its command, and checks that it is.
    pub(super) fn administer(&mut self, task: &Task<'_>) -> Result<()> {
        let is_done = |world: &mut Self| world.is_true("system", task.is_done);
        if self.dice.random() && !task.command.is_empty() {
            self.command_until("admin", task.command, |world, _| is_done(world))?;
        } else {
            let request = self.request("admin", Mode::Write, task.graph, task.statement);
            let (begun, mut way, mut may_be_under_way, dice) =
                (Instant::now(), self.ways(None), false, self.dice.clone());
            while let Err(failure) = self.send(&request, way(), ADMINISTRATION_TIME) {
                may_be_under_way |= failure.verdict() == Verdict::Unknown;
                if may_be_under_way && is_done(self)? {
                    break;
                }
                self.check()?;
                if failure.verdict() == Verdict::Refused && !may_be_under_way
                    || begun.elapsed() > PATIENCE
                {
                    return Err(unexpected(&request, &failure));
                }
            }
            self.dice = dice;
        }
        require!(
            Invariant::Command,
            is_done(self)?,
            "`{}` is false after `{}`",
            task.is_done,
            task.statement
        );
        Ok(())
    }

    /// Waits until something is so that the servers do by themselves.
    pub(super) fn await_that(
        &mut self,
        invariant: Invariant,
        what: &str,
        is_so: impl Fn(&mut Self) -> Result<bool>,
    ) -> Result<()> {
        let (begun, dice) = (Instant::now(), self.dice.clone());
        while !is_so(self)? {
            self.check()?;
            require!(
                invariant,
                begun.elapsed() < PATIENCE,
                "it is not so within {PATIENCE:?} that {what}"
            );
            thread::sleep(PAUSE);
        }
        self.dice = dice;
        Ok(())
    }
}

/// The error for a request that had no reason to be refused.
pub(super) fn unexpected(request: &Request, failure: &Failure) -> anyhow::Error {
    Invariant::Retry.broken(format!(
        "`{}` on `{}` got {failure}",
        request.text,
        request.graph()
    ))
}
