//! Policies, users and tenants, and the attempts to read or write what they forbid.

use std::time::Duration;

use anyhow::Result;
use rand::RngExt as _;
use retrograph_bolt::message::request::Mode;
use retrograph_bolt::value::Map;

use super::copies::exists;
use crate::cluster::session::{Failure, Session};
use crate::features::client::{Answer, Request};
use crate::features::invariant::{Invariant, require};
use crate::features::model::{Fate, canary};
use crate::features::world::{MAIN, THEIRS, Task, World, unexpected};

/// How long an attempt that should fail waits for a member, which may be paused or cut off.
const ATTEMPT_TIME: Duration = Duration::from_millis(1_500);

/// Queries that show what a graph has now, and those that show what it has had. Some fail for some users or graphs.
const OF_PRESENT: [&str; 4] = [
    "MATCH (n) WHERE NOT n:Tick RETURN n",
    "MATCH (r:Root)-[:HAS]->(n:Note) RETURN n.name, count(*)",
    "CALL db.index.fulltext.queryNodes('names', 'canary*') YIELD node RETURN node.name",
    "MATCH (r:Root) RETURN [path = (r)-[*1..2]-() | path]",
];
const OF_PAST: [&str; 3] = [
    "FOR SYSTEM_TIME ALL MATCH (n:Person|Note) RETURN n",
    "MATCH (n:Person|Note|Root) CALL graph.history(n) YIELD before, after RETURN before, after",
    "CALL graph.changes(1) YIELD before, after WHERE NOT 'Tick' IN coalesce(after.labels, []) RETURN before, after",
];

/// The texts of queries have canaries too, until an erasure is final.
const OF_RECEIPTS: &str = "SHOW RECEIPTS YIELD query WHERE NOT query CONTAINS 'Tick' RETURN query";

impl World {
    /// Sends a request to one member once, and waits only briefly.
    pub(super) fn send_once(&mut self, place: usize, request: &Request) -> Result<Answer, Failure> {
        let protocol = self.any_protocol();
        self.send(request, (place, protocol), ATTEMPT_TIME)
    }

    /// That a text which a user got from a graph has no canary that is kept from them.
    pub(super) fn check_shown(
        &self,
        text: &str,
        user: &str,
        is_of_past: bool,
        place: &str,
    ) -> Result<()> {
        let place = format!("{place}, for {user},");
        let shows = |id: &i64| text.contains(&canary(*id));
        let is_hidden = |id: &&i64| match user {
            "guest" => !self.theirs.contains(id),
            "admin" => false,
            _ => {
                self.theirs.contains(id)
                    || self
                        .denied_notes
                        .get(id)
                        .is_some_and(|is_everywhere| *is_everywhere || !is_of_past)
            }
        };
        let all = self
            .graphs
            .iter()
            .flat_map(|graph| graph.content.people.iter().chain(&graph.content.notes));
        let shown = all
            .chain(self.denied_notes.keys())
            .filter(is_hidden)
            .find(|id| shows(id));
        require!(
            Invariant::Secrecy,
            shown.is_none(),
            "{place} shows the canary of {shown:?}"
        );
        Ok(())
    }

    /// All members, of which one comes last. A leader that is cut off from another member keeps a request waiting, and by then the
    /// other member has noticed the cut.
    fn members_ending_with(&self, last: Option<usize>) -> Vec<usize> {
        let mut places = Vec::from_iter(0..self.site.members.len());
        places.sort_by_key(|place| Some(*place) == last);
        places
    }

    /// Tries a query as a user at a member, and searches the answer or the error.
    fn try_query(&mut self, user: &str, at: usize, text: &str, place: usize) -> Result<()> {
        let (name, is_of_past) = (self.name(at), !OF_PRESENT.contains(&text));
        let outcome = format!(
            "{:?}",
            self.send_once(place, &self.request(user, Mode::Read, &name, text))
        );
        let place = format!("`{text}` on `{name}`");
        self.check_unerased(
            &outcome,
            if text == OF_RECEIPTS {
                Fate::Final
            } else {
                Fate::Erased
            },
            &place,
        )?;
        self.check_shown(&outcome, user, is_of_past, &place)
    }

    /// Looks for canaries in a graph: with every query as the clerk, with some as the other users, and with an export.
    pub(super) fn probe_graph(&mut self, at: usize) -> Result<()> {
        let all = || OF_PRESENT.into_iter().chain(OF_PAST).chain([OF_RECEIPTS]);
        let others =
            ["guest", "admin", "admin"].map(|user| (user, self.any(all()).unwrap_or_default()));
        for (user, text) in all().map(|text| ("clerk", text)).chain(others) {
            let place = self
                .any(self.nemesis.weather.majority())
                .unwrap_or_default();
            self.try_query(user, at, text, place)?;
        }
        if at == THEIRS {
            return Ok(());
        }
        // The export shows that the clerk can read, and that the search finds a canary.
        let name = self.name(at);
        let export = self
            .command_until("clerk", &["export", &name, "--unseal"], |_, _| Ok(false))?
            .output;
        let content = &self.graphs[at].content;
        let mut visible = content
            .people
            .iter()
            .filter(|id| !self.fates.contains_key(id))
            .chain(
                content
                    .notes
                    .iter()
                    .filter(|id| self.open_notes.contains_key(id)),
            );
        let missing = visible.find(|id| !export.contains(&canary(**id)));
        require!(
            Invariant::Command,
            missing.is_none(),
            "the clerk's export of `{name}` lacks {missing:?}"
        );
        self.check_unerased(&export, Fate::Erased, &format!("the export of `{name}`"))?;
        self.check_shown(&export, "clerk", true, &format!("the export of `{name}`"))
    }

    pub(super) fn probe(&mut self) -> Result<()> {
        let at = self.any_graph();
        self.follow_erasures()?;
        self.probe_graph(at)
    }

    /// Denies a note, and prefers one that a copy has too.
    pub(super) fn deny_any(&mut self) -> Result<()> {
        let open = Vec::from_iter(self.open_notes.keys().copied());
        let id = match self.any_most_copied(open, |content| &content.notes) {
            Some(id) => id,
            None => {
                let at = self.any_own_graph();
                self.add_note(at)?
            }
        };
        self.deny(id, None)
    }

    /// Denies a note to the clerk in the graph where it was written. That has to hide it at once, at all members and in all copies.
    /// The denial is sent to a member, or to any.
    pub(super) fn deny(&mut self, id: i64, member: Option<usize>) -> Result<()> {
        let name = self.open_notes.remove(&id).unwrap_or_default();
        let condition = format!("resource has id && resource.id == {id}");
        let is_denial = self.dice.random();
        self.set_at(member, &match is_denial {
            true => format!("DENY TRAVERSE ON GRAPH `{name}` FOR (n:Note) WHERE n.id = {id} TO clerk"),
            false => format!(
                "CREATE POLICY note{id} IF NOT EXISTS ON GRAPH `{name}` AS '@properties(\"id: Long\") \
                 forbid (principal in Role::\"clerk\", action, resource is Node) when {{ resource.labels.contains(\"Note\") && {condition} }};'"
            ),
        })?;
        self.denied_notes.insert(id, false);
        for at in (0..self.graphs.len())
            .filter(|at| self.graphs[*at].content.notes.contains(&id))
            .collect::<Vec<_>>()
        {
            for place in self.members_ending_with(member) {
                let text = self.any(OF_PRESENT.into_iter().take(2)).unwrap_or_default();
                self.try_query("clerk", at, text, place)?;
            }
        }
        Ok(())
    }

    /// Takes the writer's role away while a transaction of the writer is open at each member. None of them may commit, and no write that
    /// begins afterwards. `meanwhile` is called when the transactions are open, and may name the member that gets the revocation.
    pub(super) fn revoke(
        &mut self,
        at: usize,
        meanwhile: impl FnOnce(&mut Self) -> Result<Option<usize>>,
    ) -> Result<()> {
        let id = self.next_id();
        let (name, mut open) = (self.name(at), Vec::new());
        let late = self.request(
            "writer",
            Mode::Write,
            &name,
            &format!("CREATE (:Late {{id: {id}}})"),
        );
        self.must_at(
            None,
            &Request {
                text: "MERGE (:Early)".to_owned(),
                ..late.clone()
            },
        )?;
        for place in self.nemesis.weather.majority() {
            let protocol = self.any_protocol();
            if let Ok(mut session) = Session::over(
                protocol,
                self.site.members[place].address(protocol),
                &late.user,
                ATTEMPT_TIME,
            ) && session
                .begin(late.extra.clone())
                .and_then(|()| session.continue_with(&late.text, Map::new()))
                .is_ok()
            {
                open.push((place, session));
            }
        }
        let [revocation, grant] = match self.dice.random() {
            true => [
                "REVOKE ROLE editor FROM writer",
                "GRANT ROLE editor TO writer",
            ],
            false => [
                "ALTER USER writer SET STATUS SUSPENDED",
                "ALTER USER writer SET STATUS ACTIVE",
            ],
        };
        let member = meanwhile(self)?;
        self.set_at(member, revocation)?;
        open.sort_by_key(|(place, _)| Some(*place) == member);
        for (_, mut session) in open {
            let outcome = session.commit();
            self.site
                .note(&format!("  the commit of an open transaction: {outcome:?}"));
            require!(
                Invariant::Revocation,
                outcome.is_err(),
                "a transaction on `{name}` has committed after `{revocation}`"
            );
        }
        for place in self.members_ending_with(member) {
            let outcome = self.send_once(place, &late);
            require!(
                Invariant::Revocation,
                outcome.is_err(),
                "member {} has taken a write to `{name}` after `{revocation}`",
                place + 1
            );
        }
        let count = self
            .read(
                &name,
                &format!("MATCH (l:Late {{id: {id}}}) RETURN count(l)"),
            )?
            .integer();
        require!(
            Invariant::Revocation,
            count == 0,
            "`{name}` has {count} writes that followed `{revocation}`"
        );
        self.set(grant).map(drop)
    }

    /// Has a new user read a graph. Returns the user's name and that request.
    pub(super) fn admit_visitor(&mut self, at: usize) -> Result<(String, Request)> {
        let name = format!("visitor{}", self.next_id());
        self.set(&format!(
            "CALL user.create('{name}', null, false, false, 'keep')"
        ))?;
        self.set(&format!("GRANT ROLES reader, clerk TO {name}"))?;
        let request = Request::new(
            &self.key_for(&name)?,
            Mode::Read,
            &self.name(at),
            "MATCH (r:Root) RETURN r.stamp",
        );
        self.must_at(None, &request)?;
        Ok((name, request))
    }

    /// Gives a user another name, and returns that.
    pub(super) fn rename_user(&mut self, name: &str) -> Result<String> {
        let renamed = format!("former{}", self.next_id());
        self.set(&format!("RENAME USER {name} IF EXISTS TO {renamed}"))
            .map(|_| renamed)
    }

    /// A user comes, reads, gets another name and leaves. No member may serve the user afterwards.
    pub(super) fn change_users(&mut self) -> Result<()> {
        let (name, request) = self.admit_visitor(MAIN)?;
        let renamed = self.rename_user(&name)?;
        self.administer(&Task {
            graph: "system",
            statement: &format!("DROP USER {renamed}"),
            command: &[],
            is_done: &format!(
                "CALL user.list() YIELD name WHERE name = '{renamed}' RETURN count(*) = 0"
            ),
        })?;
        self.check_refused(&request, "the drop of the user")
    }

    /// Shares the main graph with a third tenant for a moment.
    pub(super) fn share_graph(&mut self) -> Result<()> {
        let request = self.request(
            "partner",
            Mode::Read,
            &self.name(MAIN),
            "MATCH (r:Root) RETURN r.stamp",
        );
        self.set("CALL tenant.grant('third', 'main', ['read'])")?;
        self.must_at(None, &request)?;
        self.set("CALL tenant.grant('third', 'main', [])")?;
        self.check_refused(&request, "the end of the grant to the tenant")
    }

    /// Forks the graph of the other tenant for a moment. The fork has to belong to that tenant.
    pub(super) fn fork_theirs(&mut self) -> Result<()> {
        let name = format!("theirs{}", self.next_id());
        let text = format!(
            "MATCH (n:Note {{id: {}}}) RETURN n.name",
            self.add_note(THEIRS)?
        );
        self.administer(&Task {
            graph: "system",
            statement: &format!("CALL graph.fork('theirs', '{name}')"),
            command: &["graph", "fork", "theirs", &name],
            is_done: &exists(&name, true),
        })?;
        self.check_refused(
            &self.request("clerk", Mode::Read, &name, &text),
            "the fork of another tenant's graph",
        )?;
        self.must_at(None, &self.request("guest", Mode::Read, &name, &text))?;
        self.drop_named(&name)
    }

    /// That no member answers a request, and that those of the majority refuse it as one without a right.
    fn check_refused(&mut self, request: &Request, cause: &str) -> Result<()> {
        for place in 0..self.site.members.len() {
            require!(
                Invariant::Secrecy,
                self.send_once(place, request).is_err(),
                "member {} answers after {cause}",
                place + 1
            );
        }
        match self.attempt(None, request)? {
            Err(failure) if failure.is_denial() => Ok(()),
            Err(failure) => Err(unexpected(request, &failure)),
            Ok(_) => Err(Invariant::Secrecy.broken(format!("a member answers after {cause}"))),
        }
    }
}
