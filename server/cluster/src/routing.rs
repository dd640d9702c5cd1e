//! Which servers drivers are sent to for a graph.

/// How long clients may keep a routing table of one server.
const SECONDS: i64 = 300;

/// How long they may keep one of a cluster, where members come and go.
const CLUSTER_SECONDS: i64 = 10;

/// Where a database is served, for whom.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Servers {
    /// For those who ask who serves it.
    pub route: Vec<String>,
    /// For those who read.
    pub read: Vec<String>,
    /// For those who write; nobody while there is no leader.
    pub write: Vec<String>,
    is_cluster: bool,
}

impl Servers {
    /// One server for all.
    #[must_use]
    pub fn only(address: &str) -> Self {
        let one = vec![address.to_owned()];
        Self {
            route: one.clone(),
            read: one.clone(),
            write: one,
            is_cluster: false,
        }
    }

    /// Those of a cluster, to which its members are [added](Self::add).
    pub(crate) const fn of_cluster() -> Self {
        Self {
            route: Vec::new(),
            read: Vec::new(),
            write: Vec::new(),
            is_cluster: true,
        }
    }

    /// Those of a member that reaches no majority. It can still serve reads of the past.
    pub(crate) fn without_majority(own: &str, others: Vec<String>) -> Self {
        let all: Vec<_> = others.iter().cloned().chain([own.to_owned()]).collect();
        Self {
            route: all.clone(),
            read: all,
            write: others,
            is_cluster: true,
        }
    }

    /// Adds a member that is up. Who has no copy of the database can still tell who has one.
    pub(crate) fn add(&mut self, address: String, has_copy: bool, is_leader: bool) {
        match (is_leader, has_copy) {
            (true, _) => self.write.push(address),
            (false, true) => self.read.push(address),
            (false, false) => self.route.push(address),
        }
    }

    /// With all members added: the leader is last, and reads only if nobody else does.
    pub(crate) fn complete(mut self) -> Self {
        self.route
            .extend(self.read.iter().chain(&self.write).cloned());
        if self.read.is_empty() {
            self.read.clone_from(&self.write);
        }
        self
    }

    /// How long clients may keep the table.
    #[must_use]
    pub const fn seconds(&self) -> i64 {
        match self.is_cluster {
            true => CLUSTER_SECONDS,
            false => SECONDS,
        }
    }

    /// The addresses by role, as a routing table names the roles.
    #[must_use]
    pub fn roles(&self) -> [(&'static str, &[String]); 3] {
        [
            ("ROUTE", &self.route),
            ("READ", &self.read),
            ("WRITE", &self.write),
        ]
    }
}
