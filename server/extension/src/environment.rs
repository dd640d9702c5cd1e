//! What there is beside the database: users, a server and other members.

use std::sync::{Arc, Weak};
use std::time::Duration;

use retrograph_admission::{Admission, SlowLog};
use retrograph_graph::Graph;
use retrograph_graph::ids::SystemTime;
use retrograph_identity::Authenticator;

/// The surroundings of a database. The default is that of a local command, which has neither users nor a server.
#[derive(Default)]
pub struct Environment {
    /// Recognises users, if they log in.
    pub authenticator: Option<Arc<Authenticator>>,
    /// The server, if the database is served.
    pub server: Option<Serving>,
}

/// What a feature may use of a server.
#[derive(Clone)]
pub struct Serving {
    /// Decides when statements run, and counts their memory.
    pub admission: Arc<Admission>,
    /// The latest queries that took long.
    pub slow_queries: Arc<SlowLog>,
    /// Tells when the server's certificate ends. A server without TLS has none.
    pub certificate_end: Option<Arc<dyn Fn() -> Option<SystemTime> + Send + Sync>>,
    /// The cluster, if the server is a member of one.
    pub members: Option<Members>,
}

/// The connections of a member to the others. The methods are those of [`Members`].
pub trait MemberLink: Send + Sync {
    /// See [`Members::ask`].
    ///
    /// # Errors
    /// The member does not answer, or refuses.
    fn ask(
        &self,
        member: u64,
        topic: &'static str,
        question: Vec<u8>,
        patience: Duration,
    ) -> Result<Vec<u8>, String>;

    /// See [`Members::ask_leader`].
    ///
    /// # Errors
    /// No member leads, or the leader does not answer or refuses.
    fn ask_leader(&self, topic: &'static str, question: String) -> Result<String, String>;

    /// See [`Members::wait_to_lead`].
    fn wait_to_lead(&self, graph: &Arc<Graph>);
}

/// The cluster, as one member sees it. A feature may keep this value, because it does not keep the member alive.
#[derive(Clone)]
pub struct Members {
    /// The id of this member.
    pub own_id: u64,
    /// Its connections.
    pub link: Weak<dyn MemberLink>,
}

impl Members {
    fn link(&self) -> Result<Arc<dyn MemberLink>, String> {
        let link = self.link.upgrade();
        link.ok_or_else(|| "this member is stopping".to_owned())
    }

    /// Asks what another member has registered with [`Registry::answer`](crate::Registry::answer), and waits for the answer.
    ///
    /// # Errors
    /// The member does not answer in time, or refuses.
    pub fn ask(
        &self,
        member: u64,
        topic: &'static str,
        question: Vec<u8>,
        patience: Duration,
    ) -> Result<Vec<u8>, String> {
        self.link()?.ask(member, topic, question, patience)
    }

    /// Asks what the leader of the cluster has registered with [`Registry::answer_as_leader`](crate::Registry::answer_as_leader).
    ///
    /// # Errors
    /// No member leads, or the leader does not answer or refuses.
    pub fn ask_leader(&self, topic: &'static str, question: String) -> Result<String, String> {
        self.link()?.ask_leader(topic, question)
    }

    /// Waits until this member leads a graph, if it is about to.
    pub fn wait_to_lead(&self, graph: &Arc<Graph>) {
        if let Ok(link) = self.link() {
            link.wait_to_lead(graph);
        }
    }
}
