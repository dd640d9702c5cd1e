//! What an erasure reaches: the keys of its elements in a graph and in every copy of that graph, and what it cannot reach.

use std::cell::LazyCell;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_engine::output::element_id;
use retrograph_graph::ids::{ElementId, Version};
use retrograph_graph::{Graph, GraphError, RuleKind};
use retrograph_keyring::KeyRange;
use retrograph_server::{Database, GraphInfo, generation_domain, subject_key};

use crate::procedure::failed;

/// Is asked now and then whether to go on.
pub(super) type Check<'a> = &'a dyn Fn() -> Result<(), QueryError>;

/// What an erasure concerns.
#[derive(Default)]
pub(super) struct Reach {
    pub keys: Vec<KeyRange>,
    /// The names of the properties that have sealed versions, and of those that have plain ones.
    pub sealed: BTreeSet<Arc<str>>,
    pub plain: BTreeSet<Arc<str>>,
    /// What else may give a value back.
    pub unreached: BTreeSet<String>,
}

impl Reach {
    /// Finds the keys and properties of some elements, with those that the same elements have in forks and restored copies.
    pub(super) fn of(
        database: &Database,
        (info, graph): (&GraphInfo, &Arc<Graph>),
        elements: &BTreeSet<ElementId>,
        check: Check<'_>,
    ) -> Result<Self, QueryError> {
        let (mut copies, mut readable) = (Vec::new(), HashSet::new());
        for other in database
            .graphs()
            .map_err(failed)?
            .into_iter()
            .filter(|other| other.group != info.group)
        {
            let is_copy = database
                .graph(&other.name)
                .is_ok_and(|it| generation_domain(&it) == generation_domain(graph));
            if is_copy && let Ok(copy) = database.current_graph(&other.name) {
                readable.insert(other.group);
                copies.push((common_version(graph, &copy)?, copy));
            }
        }
        let mut unreadable = database.relatives(info.group).map_err(failed)?;
        unreadable.retain(|relative| !readable.contains(&relative.group));
        let commons = copies
            .iter()
            .map(|(common, _)| *common)
            .chain(unreadable.iter().map(|it| it.common));
        // What retention has removed of an element that is older than a declaration may have been plain.
        let (horizon, catalog) = (graph.horizon(), graph.read_latest().catalog());
        let rules = catalog.rules();
        let declarations = rules.iter().filter(|rule| rule.kind == RuleKind::Personal);
        let declared = declarations
            .map(|rule| rule.created)
            .max()
            .unwrap_or(Version(0))
            .min(horizon);
        let births = births(graph, elements, commons.fold(declared, Version::max), check)?;
        let backed_up = LazyCell::new(|| {
            database
                .repositories()
                .map_or(Ok(None), |it| it.oldest_version(info.group))
        });

        let mut all = Self::default();
        all.unreached.extend(super::moved::partners(graph, elements, check)?.into_iter().map(|other| {
            let id = element_id(other);
            format!("a value was moved from or to {id}, as by a merge; find that element with FOR SYSTEM_TIME ALL, and erase it too")
        }));
        for &element in elements {
            check()?;
            let sealed_since = all.add(graph, element)?;
            if births.get(&element).is_some_and(|birth| *birth < declared)
                && let Some(sealed_since) = sealed_since
            {
                all.unreached.extend(match &*backed_up {
                    Ok(oldest) if oldest.is_none_or(|oldest| oldest >= sealed_since.min(horizon)) => None,
                    Ok(_) => Some("the repository has backups from before the values were sealed; prune them before an erasure".to_owned()),
                    Err(error) => Some(format!("the repository may have backups from before the values were sealed, and cannot be read: {error}")),
                });
            }
            // After a fork, the two graphs give the same ids to different elements.
            let is_shared =
                |common: Version| births.get(&element).is_some_and(|birth| *birth <= common);
            for (_, copy) in copies.iter().filter(|(common, _)| is_shared(*common)) {
                all.add(copy, element)?;
            }
            // An element keeps its key for life, so a copy has another one only if the element had none when the copy was made.
            let has_own_key = |common: Version| {
                is_shared(common) && sealed_since.is_none_or(|since| since > common)
            };
            all.unreached.extend(unreadable.iter().filter(|it| has_own_key(it.common)).map(|relative| {
                format!("graph `{}` is dropped or not readable here, and it or its backups may hold the values without these keys", relative.name)
            }));
        }
        Ok(all)
    }

    /// Adds what an element has in one graph. Returns the first version in which it has a sealed value there.
    fn add(
        &mut self,
        graph: &Arc<Graph>,
        element: ElementId,
    ) -> Result<Option<Version>, GraphError> {
        let (subject, catalog) = (graph.subject(element)?, graph.read_latest().catalog());
        let is_personal = |key| {
            catalog
                .rules()
                .iter()
                .any(|rule| rule.kind == RuleKind::Personal && rule.keys.contains(key))
        };
        let never_sealed = subject
            .plain
            .difference(&subject.sealed)
            .filter(|key| is_personal(*key));
        self.unreached.extend(
            never_sealed
                .filter_map(|key| catalog.key_name(*key))
                .map(|name| has_plain_versions(&name)),
        );
        self.keys.extend(
            subject
                .keys
                .into_iter()
                .map(|key| KeyRange::from(subject_key(key))),
        );
        self.sealed.extend(
            subject
                .sealed
                .into_iter()
                .filter_map(|key| catalog.key_name(key)),
        );
        self.plain.extend(
            subject
                .plain
                .into_iter()
                .filter_map(|key| catalog.key_name(key)),
        );
        Ok(subject.sealed_since)
    }
}

/// How it is said that a personal property stays readable.
pub(super) fn has_plain_versions(name: &str) -> String {
    format!("the property `{name}` has plain versions")
}

/// The last version that two graphs of one family have in common. Their equal commits form a prefix.
fn common_version(one: &Graph, other: &Graph) -> Result<Version, GraphError> {
    let (mut low, mut high) = (0, one.latest().min(other.latest()).0);
    while low < high {
        let middle = (low + high).div_ceil(2);
        match one.commit_header(Version(middle))? == other.commit_header(Version(middle))? {
            true => low = middle,
            false => high = middle - 1,
        }
    }
    Ok(Version(low))
}

/// The versions that made some elements, for those that were made up to `last`. Retention keeps the commits, so this also
/// works before the horizon.
fn births(
    graph: &Graph,
    elements: &BTreeSet<ElementId>,
    last: Version,
    check: Check<'_>,
) -> Result<HashMap<ElementId, Version>, QueryError> {
    let mut births = HashMap::new();
    for commit in graph.commits(Version(1)).take(last.0 as usize) {
        check()?;
        let commit = commit?;
        for element in commit.touched.iter().filter(|it| elements.contains(it)) {
            births.entry(*element).or_insert(commit.header.version);
        }
        if births.len() == elements.len() {
            break;
        }
    }
    Ok(births)
}
