//! Regions: a member is in one, and a graph's residency rule names those in which it may be stored and read.
//!
//! The rule bounds the [holders](crate::registry::Holders) of the graph, so the thread for the places of graphs moves it. A
//! member outside of the regions also refuses to pass its rows on.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use retrograph_engine::Needs;
use retrograph_engine::functions::Procedure;
use retrograph_engine::types::Type;
use retrograph_graph::CommitInfo;
use retrograph_graph::rows::meta::POLICY_FORMAT;
use retrograph_graph::value::Value;
use retrograph_raft::{GroupId, MemberId};

use crate::cold::ColdPlace;
use crate::procedures::{open, procedure, text};
use crate::registry::{self, doing};
use crate::retention::Request;
use crate::{Database, DatabaseError, GraphInfo};

/// The longest name of a region, in bytes.
const NAME_BYTES_MAX: usize = 63;

/// The region that this process was started in, and how often it has refused to violate a rule.
#[derive(Default)]
pub(crate) struct Regional {
    region: OnceLock<Arc<str>>,
    refusals: AtomicU64,
}

/// A residency rule would be violated, or cannot be kept.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ResidencyError {
    /// This member is outside of the graph's regions.
    #[error(
        "graph `{graph}` may be stored and read only in {}, and this member is {}; connect to a member there (`neo4j://` \
         routes to one), or change the rule with `graph.setResidency`",
        regions.join(", "), own.as_ref().map_or("in no region".to_owned(), |own| format!("in {own}"))
    )]
    Outside {
        /// The graph.
        graph: String,
        /// Its regions.
        regions: Vec<Arc<str>>,
        /// The region of this member.
        own: Option<Arc<str>>,
    },
    /// A graph is to be forked or restored, which the leader of the cluster does, and that member is outside of its regions.
    #[error(
        "graph `{graph}` may be stored only in {}, and its copy is made by the leader of the cluster, which is {}; hand the lead \
         to a member there first, with `retrograph cluster transfer-leader`",
        regions.join(", "), own.as_ref().map_or("in no region".to_owned(), |own| format!("in {own}"))
    )]
    LeaderOutside {
        /// The graph.
        graph: String,
        /// Its regions.
        regions: Vec<Arc<str>>,
        /// The region of the leader.
        own: Option<Arc<str>>,
    },
    /// A member that is to hold the graph is outside of its regions.
    #[error(
        "graph `{graph}` may be stored only in {}, where member {member} is not; choose members there, or change the rule with \
         `graph.setResidency`",
        regions.join(", ")
    )]
    Holder {
        /// The graph.
        graph: Arc<str>,
        /// Its regions.
        regions: Vec<Arc<str>>,
        /// The member.
        member: MemberId,
    },
    /// The store of a graph's cold history is not known to be in its regions.
    #[error(
        "graph `{graph}` may be stored only in {}, and its cold store {} is {}; name a store there and its region with \
         `retention set --store URL --store-region REGION`, or keep the cold files on the members with `--store members`",
        regions.join(", "), place.url, place.region.as_ref().map_or("in no stated region".to_owned(), |own| format!("in {own}"))
    )]
    ColdStore {
        /// The graph.
        graph: String,
        /// Its regions.
        regions: Vec<Arc<str>>,
        /// The store.
        place: ColdPlace,
    },
    /// Nobody could hold the graph.
    #[error("no member is in {}; start one with `--region` first", .0.join(" or "))]
    NoMember(Vec<Arc<str>>),
    /// A name that regions cannot have.
    #[error(
        "`{0}` cannot be the name of a region: use 1 to {NAME_BYTES_MAX} letters, digits, `-`, `_` and `.`"
    )]
    BadName(String),
}

fn check_name(name: &str) -> Result<(), ResidencyError> {
    let is_part = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.');
    match (1..=NAME_BYTES_MAX).contains(&name.len()) && name.bytes().all(is_part) {
        true => Ok(()),
        false => Err(ResidencyError::BadName(name.to_owned())),
    }
}

impl Database {
    /// Says in which region this process runs. Only the first call counts.
    ///
    /// # Errors
    /// Regions cannot have the name.
    pub fn run_in_region(&self, region: &str) -> Result<(), DatabaseError> {
        check_name(region)?;
        self.regional.region.get_or_init(|| region.into());
        Ok(())
    }

    /// The region of this process, or else the one that its cluster knows for this member.
    #[must_use]
    pub fn region(&self) -> Option<Arc<str>> {
        let known = || self.region_of(self.member.as_ref()?.id);
        self.regional.region.get().cloned().or_else(known)
    }

    /// The region that the cluster knows for a member.
    #[must_use]
    pub fn region_of(&self, member: MemberId) -> Option<Arc<str>> {
        self.holders
            .get(self.system.graph())
            .ok()?
            .regions
            .get(&member)
            .cloned()
    }

    /// Notes the region of a member. Only where `system` is [led](Self::leads).
    ///
    /// # Errors
    /// Regions cannot have the name, or the system graph cannot be changed here.
    pub fn note_region(&self, member: MemberId, region: &str) -> Result<(), DatabaseError> {
        check_name(region)?;
        if self.region_of(member).as_deref() != Some(region) {
            registry::set_region(&self.engine, self.system.graph(), member, region)?;
        }
        Ok(())
    }

    /// Binds a graph to some regions, or lifts its rule if none is named. Members elsewhere stop serving it at once, and
    /// remove their copies when the others have it.
    ///
    /// # Errors
    /// There is no such graph, no member is in the regions, or the system graph cannot be changed here.
    pub fn set_residency_by(
        &self,
        name: &str,
        regions: &[Arc<str>],
        by: CommitInfo,
    ) -> Result<(), DatabaseError> {
        regions.iter().try_for_each(|region| check_name(region))?;
        if let Some(place) = self.periods_after(name, &Request::default())?.store {
            self.check_cold_region(name, &place, regions)?;
        }
        let opening = self.opening.lock();
        let (info, system) = (self.known(name)?, self.system.graph());
        if !regions.is_empty() {
            let has_member = match self.member {
                Some(_) => !self.holders.get(system)?.within(regions).is_empty(),
                None => self.is_within(regions),
            };
            if !has_member {
                return Err(self.refused(ResidencyError::NoMember(regions.to_vec())));
            }
            self.require_system_format(POLICY_FORMAT)?;
        }
        let place = if regions.is_empty() {
            "any region".to_owned()
        } else {
            regions.join(", ")
        };
        let by = doing(by, format!("keep graph `{name}` in {place}"));
        registry::set_residency(&self.engine, system, &info, regions, by)?;
        drop(opening);
        self.spread_rules();
        Ok(())
    }

    /// Refuses, and counts that, if a graph may not be read through this member.
    ///
    /// # Errors
    /// It may not, or the system graph cannot be read.
    pub fn check_residency(&self, name: &str) -> Result<(), DatabaseError> {
        self.check_region(name, &self.residency_named(name)?)
    }

    /// Whether a graph is known to be readable through this member.
    #[must_use]
    pub fn is_in_region_of(&self, name: &str) -> bool {
        self.residency_named(name)
            .is_ok_and(|regions| self.is_within(&regions))
    }

    /// How often this process has refused to violate a residency rule.
    #[must_use]
    pub fn residency_refusals(&self) -> u64 {
        self.regional.refusals.load(Ordering::Relaxed)
    }

    fn residency_named(&self, name: &str) -> Result<Vec<Arc<str>>, DatabaseError> {
        if self.holders.get(self.system.graph())?.residency.is_empty() {
            return Ok(Vec::new());
        }
        self.group_named(name)
            .map_or(Ok(Vec::new()), |group| self.residency_of(group))
    }

    pub(crate) fn residency_of(&self, group: GroupId) -> Result<Vec<Arc<str>>, DatabaseError> {
        Ok(self
            .holders
            .get(self.system.graph())?
            .residency_of(group)
            .to_vec())
    }

    fn is_within(&self, regions: &[Arc<str>]) -> bool {
        regions.is_empty() || self.region().is_some_and(|own| regions.contains(&own))
    }

    /// Refuses if this member is outside of the regions of a graph.
    pub(crate) fn check_region(
        &self,
        graph: &str,
        regions: &[Arc<str>],
    ) -> Result<(), DatabaseError> {
        match self.is_within(regions) {
            true => Ok(()),
            false => Err(self.refused(ResidencyError::Outside {
                graph: graph.to_owned(),
                regions: regions.to_vec(),
                own: self.region(),
            })),
        }
    }

    /// Refuses to make a copy of a graph outside of its regions.
    pub(crate) fn check_region_of_copy(
        &self,
        graph: &str,
        regions: &[Arc<str>],
    ) -> Result<(), DatabaseError> {
        if self.is_member() && !self.is_within(regions) {
            return Err(self.refused(ResidencyError::LeaderOutside {
                graph: graph.to_owned(),
                regions: regions.to_vec(),
                own: self.region(),
            }));
        }
        self.check_region(graph, regions)
    }

    /// Refuses to download a listed graph outside of its regions.
    ///
    /// # Errors
    /// This member is outside of them.
    pub fn check_restorable_here(&self, name: &str) -> Result<(), DatabaseError> {
        match self.known(name) {
            Ok(info) => self.check_region_of_copy(name, &self.residency_of(GroupId(info.group))?),
            Err(_) => Ok(()),
        }
    }

    /// Refuses a place for the cold files of a graph that is outside of the graph's regions.
    ///
    /// # Errors
    /// The place is outside of them, its region is not stated, or regions cannot have that name.
    pub fn check_cold_place(&self, name: &str, place: &ColdPlace) -> Result<(), DatabaseError> {
        place.region.as_deref().map(check_name).transpose()?;
        self.check_cold_region(name, place, &self.residency_named(name)?)
    }

    fn check_cold_region(
        &self,
        graph: &str,
        place: &ColdPlace,
        regions: &[Arc<str>],
    ) -> Result<(), DatabaseError> {
        let is_within = place
            .region
            .as_ref()
            .is_some_and(|own| regions.contains(own));
        match is_within || regions.is_empty() || place.is_of_members() {
            true => Ok(()),
            false => Err(self.refused(ResidencyError::ColdStore {
                graph: graph.to_owned(),
                regions: regions.to_vec(),
                place: place.clone(),
            })),
        }
    }

    /// Refuses if one of some members is outside of the regions of a graph.
    pub(crate) fn check_holders(
        &self,
        info: &GraphInfo,
        members: &BTreeSet<MemberId>,
    ) -> Result<(), DatabaseError> {
        let regions = self.residency_of(GroupId(info.group))?;
        let allowed = self.holders.get(self.system.graph())?.within(&regions);
        match members.iter().find(|member| !allowed.contains_key(member)) {
            Some(&member) => Err(self.refused(ResidencyError::Holder {
                graph: Arc::clone(&info.name),
                regions,
                member,
            })),
            None => Ok(()),
        }
    }

    fn refused(&self, error: ResidencyError) -> DatabaseError {
        self.regional.refusals.fetch_add(1, Ordering::Relaxed);
        error.into()
    }
}

/// Makes the procedures callable.
pub(crate) fn register(database: &Arc<Database>) {
    let regions = || Type::List(Box::new(Type::String));
    database.engine().register_procedure(procedure(
        database,
        "graph.setResidency",
        "Names the `regions` in which a graph may be stored and read. An empty list lifts the rule.",
        &[("name", Type::String), ("regions", regions())],
        2,
        |database, by, arguments| {
            let regions = match arguments.get(1) {
                Some(Value::List(regions)) => (0..regions.len()).map(|at| text(regions, at)).collect(),
                // Null is no list, and must not lift the rule.
                _ => vec![Arc::default()],
            };
            database.set_residency_by(&text(arguments, 0), &regions, by)
        },
    ));
    let weak = Arc::downgrade(database);
    database.engine().register_procedure(Procedure {
        name: "graph.residency".to_owned(),
        description: "The regions in which each graph may be stored and read; none for a graph without a rule.".to_owned(),
        parameters: Vec::new(),
        required: 0,
        results: vec![("graph".to_owned(), Type::String), ("regions".to_owned(), regions())],
        needs: Needs::INSPECT,
        body: Arc::new(move |_, _, sink| {
            let (database, failed) = (open(&weak)?, crate::failed);
            for info in database.graphs().map_err(failed)? {
                let regions = database.residency_of(GroupId(info.group)).map_err(failed)?;
                sink(vec![Value::String(info.name), Value::List(regions.into_iter().map(Value::String).collect())])?;
            }
            Ok(())
        }),
    });
}
