//! What this member has others do.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::Weak;
use std::time::Duration;

use retrograph_errors::chain;
use retrograph_extension::MemberLink;
use retrograph_graph::Graph;
use retrograph_graph::ids::Version;
use retrograph_raft::{GroupId, MemberId};
use retrograph_server::CopyOrder;
use retrograph_server::DatabaseError;
use serde::{Deserialize, Serialize};
use tokio::task::JoinSet;
use tokio::task::spawn_blocking;
use tokio::time::sleep;
use tokio::time::timeout;
use tracing::{debug, info};

use crate::comparison::Comparison;
use crate::comparison::Digested;
use crate::{COPY_TIME, Cluster, DIGEST_TIME, ELECTION_TIME, Located, PATIENCE, topic};

/// How long to wait before a region is announced again.
const ANNOUNCING_PAUSE: Duration = Duration::from_secs(1);

/// A comparison as one member tells it to another: the version, the number of elements, and whose copy is equal.
pub(crate) type Compared = (u64, u64, Vec<(u64, Option<bool>)>);

/// A new password for a user, from the owner of the data directory of a member.
#[derive(Serialize, Deserialize)]
pub struct PasswordReset {
    /// Who is recorded.
    pub actor: String,
    /// The user.
    pub user: String,
    /// The password.
    pub password: String,
}

impl PasswordReset {
    /// The topic under which a member is asked for it. The answer is `true` if the user was made an administrator.
    pub const TOPIC: &str = topic::RESET_PASSWORD;
}

/// Which members are to hold a graph, as one tells another.
#[derive(Serialize, Deserialize)]
pub(crate) struct MoveOrder {
    pub(crate) graph: String,
    /// None stands for all.
    pub(crate) members: BTreeSet<u64>,
    /// Who wants it.
    pub(crate) actor: String,
}

impl Cluster {
    /// Has a member leave, whether it runs or not, as somebody wants it.
    pub fn remove(&self, member: MemberId, is_forced: bool, actor: &str) -> Result<(), String> {
        if !is_forced {
            self.check_removal(member)?;
        }
        self.ask_leader(topic::REMOVE, format!("{member} {actor}"))
            .map(drop)
    }

    /// Has a member do without clients, or have some again, as somebody wants it.
    pub(crate) fn drain(
        &self,
        member: MemberId,
        is_drained: bool,
        actor: &str,
    ) -> Result<(), String> {
        let question = format!("{member} {is_drained} {actor}");
        self.ask_leader(topic::DRAIN, question).map(drop)
    }

    /// Has a member lead the cluster.
    pub(crate) fn transfer(&self, to: MemberId) -> Result<(), String> {
        self.peer(to)?;
        self.ask_leader(topic::TRANSFER, to.to_string()).map(drop)
    }

    /// Has some members hold a graph, and no others; none stands for all.
    pub(crate) fn move_graph(
        &self,
        graph: &str,
        members: &BTreeSet<MemberId>,
        actor: &str,
    ) -> Result<(), String> {
        let members = members.iter().map(|member| member.0).collect();
        let order = MoveOrder {
            graph: graph.to_owned(),
            members,
            actor: actor.to_owned(),
        };
        let order = serde_json::to_string(&order).map_err(|error| error.to_string())?;
        self.ask_leader(topic::MOVE_GRAPH, order).map(drop)
    }

    /// Whether the group of a graph goes on without this member, as the one says that leads it.
    pub(crate) fn has_left(&self, group: GroupId) -> bool {
        self.others_that_are_up().iter().any(|peer| {
            let question = format!("{group} {}", self.member);
            let answer = self.network.ask(peer, topic::LEFT, question.into());
            let answer = self.wait(PATIENCE, peer, answer);
            answer.is_ok_and(|answer| &answer[..] == b"true")
        })
    }

    /// Compares the copies of a graph, here or at the member that leads it if this one has no copy.
    pub(crate) fn compare_anywhere(&self, graph: &str) -> Result<Comparison, String> {
        if !matches!(
            self.database.graph(graph),
            Err(DatabaseError::Elsewhere { .. })
        ) {
            return self.compare(graph, |_| {});
        }
        let leader = self
            .reach_leader(&Located::Elsewhere(graph.into()), Ok)
            .map_err(|failure| failure.message)?;
        let peer = self.peer(leader.unwrap_or(self.member))?;
        let mut asked = std::pin::pin!(self.network.ask(
            &peer,
            topic::COMPARE,
            graph.to_owned().into()
        ));
        // It takes as long as the graph is large.
        let answer = self.runtime.block_on(async {
            loop {
                match timeout(PATIENCE, &mut asked).await {
                    Ok(answer) => return answer.map_err(|error| chain(&error)),
                    Err(_) if self.is_down(peer.member) => {
                        return Err(format!("{peer} does not answer"));
                    }
                    Err(_) => {}
                }
            }
        })?;
        let (version, elements, members): Compared =
            serde_json::from_slice(&answer).map_err(|error| error.to_string())?;
        let members = members
            .into_iter()
            .map(|(member, is_equal)| (MemberId(member), is_equal))
            .collect();
        Ok(Comparison {
            version: Version(version),
            elements,
            members,
        })
    }

    /// Has another member digest a stretch of a graph.
    pub(crate) fn ask_digest(
        &self,
        member: MemberId,
        topic: &'static str,
        question: &impl Serialize,
    ) -> Result<Option<Digested>, String> {
        let peer = self.peer(member)?;
        let question = serde_json::to_vec(question).map_err(|error| error.to_string())?;
        let answer = self.network.ask(&peer, topic, question.into());
        let answer = self.wait(DIGEST_TIME, &peer, answer)?;
        serde_json::from_slice(&answer).map_err(|error| error.to_string())
    }

    /// Tells all others that are up of a copy of a graph, and waits until they have it. Who cannot make it is sent one.
    pub(crate) fn tell_all(&self, order: &CopyOrder) {
        let Ok(order) = serde_json::to_vec(order) else {
            return;
        };
        let order = bytes::Bytes::from(order);
        self.runtime.block_on(async {
            let mut told = JoinSet::new();
            for peer in self.others_that_are_up() {
                let (network, order) = (Arc::clone(&self.network), order.clone());
                told.spawn(async move {
                    let done = timeout(COPY_TIME, network.ask(&peer, topic::COPY, order)).await;
                    match done {
                        Ok(Ok(_)) => {}
                        Ok(Err(error)) => {
                            info!(%peer, error = chain(&error), "a member makes no copy")
                        }
                        Err(_) => info!(%peer, "a member takes too long to make a copy"),
                    }
                });
            }
            told.join_all().await;
        });
    }

    /// Tells another member that its copy of a graph is not to be used any more.
    pub(crate) fn ask_to_withdraw(
        &self,
        member: MemberId,
        graph: &str,
        reason: &str,
    ) -> Result<(), String> {
        let peer = self.peer(member)?;
        let question = format!("{graph}\n{reason}");
        let answer = self.network.ask(&peer, topic::WITHDRAW, question.into());
        self.wait(DIGEST_TIME, &peer, answer).map(drop)
    }

    /// Says where this member is reached, if the others know another address.
    ///
    /// # Errors
    /// If there is no leader to be told, or the data directory cannot be written.
    pub fn announce(&self, address: &str) -> Result<(), String> {
        // What is known here may be old.
        self.ask_leader(topic::MOVE, format!("{} {address}", self.member))?;
        let noted = self.database.note_address(address);
        noted.map_err(|error| chain(&error))
    }

    /// Tells the cluster in which region this member is, in the background and until a leader has noted it.
    pub fn announce_region(&self, region: &str) {
        let (cluster, question) = (Weak::clone(&self.this), format!("{} {region}", self.member));
        self.runtime.spawn(async move {
            while let Some(cluster) = cluster.upgrade() {
                let question = question.clone();
                match spawn_blocking(move || cluster.ask_leader(topic::REGION, question)).await {
                    Ok(Err(error)) => debug!(error, "the region of this member is not noted yet"),
                    Ok(Ok(_)) | Err(_) => return,
                }
                sleep(ANNOUNCING_PAUSE).await;
            }
        });
    }

    /// Does what only the member can do that leads `system`, wherever that is. On a thread that may wait.
    pub(crate) fn ask_leader(
        &self,
        topic: &'static str,
        question: String,
    ) -> Result<String, String> {
        self.ask_leader_of(&self.system(), topic, question)
    }

    /// The same for the member that leads a graph.
    pub(crate) fn ask_leader_of(
        &self,
        graph: &Located,
        topic: &'static str,
        question: String,
    ) -> Result<String, String> {
        let leader = self.reach_leader(graph, Ok);
        let Some(leader) = leader.map_err(|failure| failure.message)? else {
            return self.do_as_leader(topic, &question);
        };
        let peer = self.peer(leader)?;
        let answer = self.network.ask(&peer, topic, question.into());
        let answer = self.wait(ELECTION_TIME, &peer, answer)?;
        String::from_utf8(answer.into()).map_err(|error| error.to_string())
    }

    /// Hands statements to the member that leads their graph. Without one it fails at once: they are tried again.
    pub(crate) fn forward_statements(
        &self,
        graph: &Arc<Graph>,
        message: Vec<u8>,
    ) -> Result<(), String> {
        let leader = self.leader_of(&Located::Here(Arc::clone(graph)));
        match leader.ok_or("no member leads the graph")? {
            leader if leader == self.member => self.database.take_statements(&message),
            leader => {
                let peer = self.peer(leader)?;
                let answer = self.network.ask(&peer, topic::STATE, message.into());
                self.wait(ELECTION_TIME, &peer, answer).map(drop)
            }
        }
    }
}

impl MemberLink for Cluster {
    fn ask(
        &self,
        member: u64,
        topic: &'static str,
        question: Vec<u8>,
        patience: Duration,
    ) -> Result<Vec<u8>, String> {
        let peer = self.peer(MemberId(member))?;
        let answer = self.network.ask(&peer, topic, question.into());
        self.wait(patience, &peer, answer).map(Vec::from)
    }

    /// Without a leader the question fails at once, because tasks ask again.
    fn ask_leader(&self, topic: &'static str, question: String) -> Result<String, String> {
        self.leading_member().ok_or("no member leads")?;
        Self::ask_leader(self, topic, question)
    }

    fn wait_to_lead(&self, graph: &Arc<Graph>) {
        Self::wait_to_lead(self, graph);
    }
}
