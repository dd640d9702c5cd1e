//! What other members ask of this one, and what it does for them.

use std::collections::BTreeSet;
use std::str::FromStr;
use std::sync::{Arc, Weak};

use retrograph_errors::chain;
use retrograph_extension::Host;
use retrograph_graph::CommitInfo;
use retrograph_graph::ids::SystemTime;
use retrograph_identity::FailedLogins;
use retrograph_identity::reset_password;
use retrograph_members::{MemberStream, Receive};
use retrograph_raft::{GroupId, MemberId, Request, Response};
use tracing::info;

use crate::guards::listed;
use crate::orders::MoveOrder;
use crate::orders::{Compared, PasswordReset};
use crate::{Answer, Cluster, topic};

impl Receive for Cluster {
    fn answer(&self, from: MemberId, group: GroupId, request: Request) -> Answer<Response> {
        let database = Arc::clone(&self.database);
        if from == MemberId(0) {
            let reason = "only members take part in groups".to_owned();
            return Box::pin(std::future::ready(Response::Refused { reason }));
        }
        database.answer(group, request)
    }

    fn ask(
        &self,
        from: MemberId,
        topic: &str,
        question: bytes::Bytes,
    ) -> Answer<Result<bytes::Bytes, String>> {
        let Some(cluster) = self.this.upgrade() else {
            return Box::pin(std::future::ready(
                Err("this member is stopping".to_owned()),
            ));
        };
        let topic = topic.to_owned();
        let answer = move || -> Result<bytes::Bytes, String> {
            if topic == topic::STATUS {
                let status = serde_json::to_vec(&cluster.status_for(from)?);
                return Ok(status.map_err(|error| error.to_string())?.into());
            }
            if topic == topic::DIGEST {
                let question = serde_json::from_slice(&question);
                let digested = cluster.digest(&question.map_err(|error| error.to_string())?)?;
                let digested = serde_json::to_vec(&digested);
                return Ok(digested.map_err(|error| error.to_string())?.into());
            }
            if topic == topic::DIGEST_ROWS {
                let question = serde_json::from_slice(&question);
                let digested =
                    cluster.digest_rows(&question.map_err(|error| error.to_string())?)?;
                let digested = serde_json::to_vec(&digested);
                return Ok(digested.map_err(|error| error.to_string())?.into());
            }
            if topic == topic::RULES {
                let caught_up = cluster.database.catch_up(cluster.database.system_graph());
                return caught_up
                    .map(|_| bytes::Bytes::new())
                    .map_err(|error| chain(&error));
            }
            if topic == topic::STATE {
                cluster.database.take_statements(&question)?;
                return Ok(bytes::Bytes::new());
            }
            if topic == topic::LISTENERS {
                let listeners = cluster.listeners.get().ok_or("this member is starting")?;
                return Ok((listeners.answer)(&question)?.into());
            }
            let host = cluster.host();
            if let Some(answer) = host
                .as_ref()
                .ok()
                .and_then(|host| host.answer(&topic, from.0, &question))
            {
                return Ok(answer?.into());
            }
            if topic == topic::COPY {
                let order = serde_json::from_slice(&question);
                let order = order.map_err(|error| error.to_string())?;
                let followed = cluster.database.follow_order(&order);
                followed.map_err(|error| chain(&error))?;
                return Ok(bytes::Bytes::new());
            }
            let question = std::str::from_utf8(&question).map_err(|error| error.to_string())?;
            if topic == topic::WITHDRAW {
                let (name, reason) = question.split_once('\n').ok_or("no reason")?;
                cluster.give_up(&cluster.graph(name)?, reason)?;
                return Ok(bytes::Bytes::new());
            }
            if topic == topic::STATED {
                let (instant, name) = question.split_once(' ').ok_or("no graph")?;
                let instant = SystemTime(instant.parse().map_err(|_| "no instant")?);
                let count = cluster.database.count_stated_before(name, instant);
                return Ok(count.map_err(|error| chain(&error))?.to_string().into());
            }
            if topic == topic::SAVE_TRAIL {
                return cluster
                    .database
                    .save_audit_trail(question)
                    .map(|()| bytes::Bytes::new());
            }
            if topic == topic::RECOVER_GRAPH {
                return cluster
                    .recover_own_graph(question)
                    .map(|()| bytes::Bytes::new());
            }
            if topic == topic::COMPARE {
                let compared = cluster.compare(question, |_| {})?;
                let members = compared
                    .members
                    .iter()
                    .map(|(member, is_equal)| (member.0, *is_equal))
                    .collect();
                let told: Compared = (compared.version.0, compared.elements, members);
                return Ok(serde_json::to_vec(&told)
                    .map_err(|error| error.to_string())?
                    .into());
            }
            if topic == topic::LEADERSHIP {
                return Ok(cluster.tell_leadership(question)?.into());
            }
            if topic == topic::OUTCOME {
                return Ok(cluster.tell_outcome(question)?.into());
            }
            if topic == topic::LEFT {
                let left = about_group(question, |group, member| {
                    cluster.database.goes_on_without(group, MemberId(member))
                });
                return Ok(left?.to_string().into());
            }
            if topic == topic::DELEGATE {
                return cluster
                    .accept_delegation(group(question)?)
                    .map(|()| bytes::Bytes::new());
            }
            if topic == topic::HAND_OVER || topic == topic::GIVE_BACK {
                return cluster
                    .hand_over(group(question)?, from, topic == topic::GIVE_BACK)
                    .map(|()| bytes::Bytes::new());
            }
            if topic == topic::CLOSE {
                // It is asked of the member that leads the graph.
                return Ok(cluster.do_as_leader(topic::CLOSE, question)?.into());
            }
            let topics = [
                topic::JOIN,
                topic::MOVE,
                topic::REGION,
                topic::REMOVE,
                topic::TRANSFER,
                topic::DRAIN,
                topic::RECALL,
                topic::MOVE_GRAPH,
                topic::RESET_PASSWORD,
                topic::FAILED_LOGINS,
            ];
            let topic = match topics.into_iter().find(|known| *known == topic) {
                None => host?.leader_topics().find(|known| *known == topic),
                known => known,
            };
            let topic = topic.ok_or("this member does not know what it was asked")?;
            Ok(cluster.ask_leader(topic, question.to_owned())?.into())
        };
        Box::pin(async move {
            let answered = tokio::task::spawn_blocking(answer).await;
            answered.unwrap_or_else(|_| Err("this member is stopping".to_owned()))
        })
    }

    fn stream(&self, from: MemberId, about: bytes::Bytes, stream: MemberStream) {
        // A stream that cannot be served ends here.
        if let Some(listeners) = self.listeners.get() {
            let _runtime = self.runtime.enter();
            (listeners.serve_relayed)(from, &about, stream);
        }
    }
}

impl Cluster {
    /// Does what only the member can do that leads `system`.
    pub(crate) fn do_as_leader(&self, topic: &str, question: &str) -> Result<String, String> {
        let member = |text: &str| {
            let id = text.parse().map(MemberId);
            id.map_err(|_| format!("`{text}` is no member"))
        };
        let done = match topic {
            topic::JOIN => {
                let id = self.database.add_member(question);
                let id = id.map_err(|error| chain(&error))?;
                info!(member = %id, address = question, "a member joins");
                return Ok(id.to_string());
            }
            topic::MOVE => {
                let (id, address) = question.split_once(' ').ok_or("no address")?;
                self.database.move_member(member(id)?, address)
            }
            topic::REGION => {
                let (id, region) = question.split_once(' ').ok_or("no region")?;
                self.database.note_region(member(id)?, region)
            }
            topic::REMOVE => {
                let (id, actor) = question.split_once(' ').ok_or("no actor")?;
                self.database.remove_member(member(id)?, author(actor))
            }
            topic::DRAIN => {
                let mut words = question.splitn(3, ' ');
                let id = member(words.next().unwrap_or_default())?;
                let is_drained = words.next() == Some("true");
                let by = author(words.next().unwrap_or_default());
                let drained = self.database.drain_member(id, is_drained, by);
                drained.map_err(|error| chain(&error))?;
                self.hand_over_if_drained();
                Ok(())
            }
            topic::RECALL => {
                let graph = self.database.graph_of(group(question)?);
                self.database
                    .recall(&graph.ok_or("the graph is not open here")?)
            }
            topic::CLOSE => {
                let (group, time) = about_group(question, |group, time| (group, SystemTime(time)))?;
                let graph = self
                    .database
                    .graph_of(group)
                    .ok_or("the graph is not open here")?;
                // Asked of one that does not lead, the question would come back here.
                self.wait_to_lead(&graph);
                if !graph.is_leading() {
                    return Err("this member does not lead the graph".to_owned());
                }
                graph.resolve(time).map_err(|error| chain(&error))?;
                Ok(())
            }
            topic::MOVE_GRAPH => return self.order_move(question).map(|()| String::new()),
            topic::RESET_PASSWORD => return self.reset_password(question),
            topic::FAILED_LOGINS => {
                return self.record_failed_logins(question).map(|()| String::new());
            }
            topic::TRANSFER => {
                let to = member(question)?;
                let transferred = self.database.try_transfer_leadership(to);
                transferred.map_err(|error| format!("member {to} does not lead: {error}"))?;
                Ok(())
            }
            topic => {
                let answer = self
                    .host()?
                    .answer_as_leader(&self.database, topic, question);
                return answer.ok_or_else(|| format!("this member knows nothing of `{topic}`"))?;
            }
        };
        done.map(|()| String::new()).map_err(|error| chain(&error))
    }

    fn record_failed_logins(&self, failures: &str) -> Result<(), String> {
        let failures: Vec<FailedLogins> =
            serde_json::from_str(failures).map_err(|error| chain(&error))?;
        let authenticator = self
            .listeners
            .get()
            .and_then(|listeners| listeners.authenticator.as_ref());
        let directory = authenticator
            .ok_or("the member that leads takes no logins")?
            .directory();
        directory
            .record_failures(&failures)
            .map_err(|error| chain(&error))
    }

    /// Has the leader record the logins that have failed at this member.
    ///
    /// # Errors
    /// No member leads, or the leader does not record them.
    pub fn forward_failed_logins(&self, failures: &[FailedLogins]) -> Result<(), String> {
        let failures = serde_json::to_string(failures).map_err(|error| chain(&error))?;
        retrograph_extension::MemberLink::ask_leader(self, topic::FAILED_LOGINS, failures).map(drop)
    }

    fn host(&self) -> Result<Arc<Host>, String> {
        let host = self.host.get().and_then(Weak::upgrade);
        host.ok_or_else(|| "this member is starting or stopping".to_owned())
    }

    /// Sets a password. Whoever can ask has the keys of a member, and so all data.
    fn reset_password(&self, order: &str) -> Result<String, String> {
        let order: PasswordReset =
            serde_json::from_str(order).map_err(|_| "the request is malformed")?;
        let listeners = self
            .listeners
            .get()
            .ok_or("the member that leads is starting; try again")?;
        let Some(authenticator) = &listeners.authenticator else {
            return Err("the member that leads runs with --no-auth; start it without".to_owned());
        };
        let password = Some(order.password.into());
        let reset = reset_password(
            authenticator.directory(),
            self.database.path(),
            &order.actor,
            &order.user,
            password,
        );
        Ok(reset
            .map_err(|error| chain(&error))?
            .is_new_admin
            .to_string())
    }

    /// Says which members are to hold a graph.
    fn order_move(&self, order: &str) -> Result<(), String> {
        let order: MoveOrder = serde_json::from_str(order).map_err(|error| error.to_string())?;
        let wanted: BTreeSet<_> = order.members.into_iter().map(MemberId).collect();
        let mut leaving = Vec::new();
        let holders = self.database.holders().map_err(|error| chain(&error))?;
        let holders = holders.get(&*order.graph);
        let (up, voters) = (self.probe()?, self.voters_of(&order.graph));
        let is_voter = |id: &MemberId| voters.as_ref().is_none_or(|voters| voters.contains(id));
        let down: Vec<_> = wanted
            .iter()
            .filter(|id| !up.contains(id) && self.peer(**id).is_ok())
            .collect();
        // A member that is down may keep a graph that it has, as long as most of the holders are up.
        let stays = voters.as_ref() == Some(&wanted)
            || down.len() * 2 < wanted.len() && down.iter().all(|id| is_voter(id));
        if !down.is_empty() && !stays {
            return Err(format!(
                "these members are down: {}; move the graph to members that are up",
                listed(down)
            ));
        }
        let own = self.status();
        {
            let heard = self.heard.lock();
            for member in self.database.members().map_err(|error| chain(&error))? {
                let status = match member.id == self.member {
                    true => Some(&own),
                    false => heard.get(&member.id).map(|heard| &heard.status),
                };
                // It has to be done with the copy that it had before it can get another.
                let has_copy =
                    status.is_some_and(|status| status.graphs.contains_key(&order.graph));
                let is_holder = holders.is_none_or(|holders| holders.contains(&member.id));
                let is_wanted = wanted.is_empty() || wanted.contains(&member.id);
                if has_copy
                    && !is_holder
                    && is_wanted
                    && up.contains(&member.id)
                    && !is_voter(&member.id)
                {
                    leaving.push(member.id.to_string());
                }
            }
        }
        if !leaving.is_empty() {
            let leaving = leaving.join(", ");
            return Err(format!(
                "the graph is still being moved away from {leaving}; try again in a moment"
            ));
        }
        let _ordering = self.ordering_move.lock();
        // A move that has just become complete must not count as cancelled by this one.
        self.follow_moves()?;
        let moved = self
            .database
            .move_graph_by(&order.graph, &wanted, author(&order.actor));
        moved.map_err(|error| chain(&error))?;
        let recorded = self.record_new_move(&order.graph, &order.actor);
        recorded.map_err(|cause| {
            format!("the graph is being moved, but no job shows the move: {cause}")
        })
    }
}

/// Reads a question that names a group.
fn group(question: &str) -> Result<GroupId, String> {
    question
        .parse()
        .map(GroupId)
        .map_err(|_| "a group is expected".to_owned())
}

/// Reads a question about a group that has a number besides.
fn about_group<N: FromStr, T>(
    question: &str,
    read: impl FnOnce(GroupId, N) -> T,
) -> Result<T, String> {
    let parts = question
        .split_once(' ')
        .and_then(|(group, number)| Some((GroupId(group.parse().ok()?), number.parse().ok()?)));
    let (group, number) = parts.ok_or("a group and a number are expected")?;
    Ok(read(group, number))
}

/// Who is recorded with what is done to a member.
fn author(actor: &str) -> CommitInfo {
    CommitInfo {
        actor: actor.into(),
        ..CommitInfo::default()
    }
}
