//! The definitions of views. They are records of `system`, so all members have them.
//!
//! ```text
//! (:View {group, name, query})
//! ```

use std::collections::HashMap;
use std::sync::OnceLock;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use parking_lot::{Mutex, RwLock};
use retrograph_cypher::ast::Query;
use retrograph_engine::Tickets;
use retrograph_engine::materialized::{Rewrite, ViewCatalog, ViewSet};
use retrograph_engine::{AsOf, Collected, Engine, Output, Parameters, QueryError, RunOptions};
use retrograph_extension::JobKind;
use retrograph_graph::Graph;
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_identity::DEFAULT_TENANT;
use retrograph_server::Database;

use crate::quota::{DEFAULT_CAP, Quota};
use crate::refused;
use crate::rewriting::definition::Definition;
use crate::source::Source;
use crate::view::View;
use crate::worker::Worker;

/// Finds the tenant whose cap counts for the graph `g`, and that cap.
const QUOTA_OF: &str = "OPTIONAL MATCH (own:Tenant {name: coalesce(g.tenant, $default)}) \
    WITH *, coalesce(own.quotaOf, g.tenant, $default) AS tenant OPTIONAL MATCH (t:Tenant {name: tenant})";

/// The views of one graph, by name.
pub(crate) struct Set {
    pub views: Vec<Arc<View>>,
    handle: Weak<Graph>,
    worker: Arc<Worker>,
}

impl ViewSet for Set {
    fn rewrites(&self, query: &Query) -> Vec<Rewrite> {
        let rewritten = |view: &'_ Arc<View>| {
            Some((
                Arc::clone(view),
                view.definition.rewrite(query, || self.width(view))?,
            ))
        };
        let mut found = Vec::from_iter(self.views.iter().filter_map(rewritten));
        // A view that the query reads whole comes first, and after that the one with the fewest keys.
        found.sort_by_key(|(_, it)| (!it.needs_all, it.columns.len()));
        let rewrites = found.into_iter().map(|(view, it)| Rewrite {
            view: view.name.clone(),
            columns: it.columns,
            clauses: it.clauses,
            source: Box::new(Source {
                view: Arc::downgrade(&view),
                worker: Arc::clone(&self.worker),
                rows: it.rows,
                anchor: it.anchor,
                needs_all: it.needs_all,
            }),
        });
        rewrites.collect()
    }
}

impl Set {
    /// The number of columns of a view's query.
    fn width(&self, view: &View) -> Option<usize> {
        let (graph, text) = (self.handle.upgrade()?, format!("EXPLAIN {}", view.text));
        let explained = self.worker.engine.run(
            &graph,
            &text,
            &Parameters::new(),
            &RunOptions::default(),
            &mut Collected::default(),
        );
        explained.ok().map(|summary| summary.columns.len())
    }
}

/// The views as one version of `system` defines them, by group.
#[derive(Default)]
struct Loaded {
    version: Option<Version>,
    definitions: HashMap<u64, (Arc<str>, Vec<Arc<View>>)>,
    /// Those of the graphs that have been queried.
    sets: HashMap<u64, Arc<Set>>,
}

pub(crate) struct Catalog {
    database: Weak<Database>,
    pub worker: Arc<Worker>,
    jobs: JobKind,
    loaded: RwLock<Loaded>,
    /// Every view that is in memory, with its group. A definition that is loaded takes over the rows of an equal one.
    alive: Mutex<Vec<(u64, Weak<View>)>>,
    quotas: Mutex<HashMap<Arc<str>, Weak<Quota>>>,
    pub tickets: OnceLock<Arc<dyn Tickets>>,
}

impl ViewCatalog for Catalog {
    fn of(&self, graph: &Arc<Graph>) -> Option<Arc<dyn ViewSet>> {
        // A query does without views if their definitions cannot be read. `SHOW VIEWS` reports the error.
        Some(self.set_of(graph).ok()??)
    }
}

impl Catalog {
    pub fn new(database: &Arc<Database>, engine: Arc<Engine>, jobs: JobKind) -> Self {
        Self {
            database: Arc::downgrade(database),
            worker: Arc::new(Worker::new(engine)),
            jobs,
            loaded: RwLock::default(),
            alive: Mutex::default(),
            quotas: Mutex::default(),
            tickets: OnceLock::new(),
        }
    }

    /// All views, each with the name of its graph, as the last query found them.
    pub fn all(&self) -> Vec<(Arc<str>, Arc<View>)> {
        let loaded = self.loaded.read();
        let mut all = Vec::from_iter(
            loaded
                .definitions
                .values()
                .flat_map(|(graph, views)| views.iter().map(|view| (graph.clone(), view.clone()))),
        );
        all.sort_by(|one, other| one.0.cmp(&other.0));
        all
    }

    /// The views of a graph, if it has any.
    pub fn set_of(&self, graph: &Arc<Graph>) -> Result<Option<Arc<Set>>, QueryError> {
        let Some(database) = self.database.upgrade() else {
            return Ok(None);
        };
        let system = database.system_graph();
        let (version, is_empty) = {
            let loaded = self.loaded.read();
            (loaded.version, loaded.definitions.is_empty())
        };
        if version != Some(system.latest()) {
            self.load(system)?;
        } else if is_empty {
            return Ok(None);
        }
        let Some(group) = database.group_number(graph) else {
            return Ok(None);
        };
        let loaded = self.loaded.read();
        let known = loaded
            .sets
            .get(&group)
            .filter(|set| set.handle.as_ptr() == Arc::as_ptr(graph));
        if known.is_some() || !loaded.definitions.contains_key(&group) {
            return Ok(known.cloned());
        }
        drop(loaded);
        let mut loaded = self.loaded.write();
        let set = loaded.definitions.get(&group).cloned().map(|(_, views)| {
            Arc::new(Set {
                views,
                handle: Arc::downgrade(graph),
                worker: Arc::clone(&self.worker),
            })
        });
        loaded.sets.extend(set.clone().map(|set| (group, set)));
        Ok(set)
    }

    fn load(&self, system: &Arc<Graph>) -> Result<(), QueryError> {
        let mut loaded = self.loaded.write();
        let read = system.read_latest();
        if loaded.version == Some(read.version()) {
            return Ok(());
        }
        let text = format!(
            "MATCH (v:View), (g:Graph {{group: v.group}}) {QUOTA_OF} RETURN tenant, t.viewBytes, g.group, g.name, v.name, v.query ORDER BY v.name"
        );
        let rows = match read.catalog().label("View") {
            Some(_) => self.read(system, &text, 0, Some(read.version()))?,
            None => Vec::new(),
        };
        let mut definitions = HashMap::<u64, (Arc<str>, Vec<Arc<View>>)>::new();
        for row in rows {
            let [
                Value::String(tenant),
                cap,
                Value::Int(group),
                Value::String(graph),
                Value::String(name),
                Value::String(text),
            ] = &row[..]
            else {
                return Err(refused("the record of a materialised view is damaged"));
            };
            let (group, quota) = (group.cast_unsigned(), self.quota(tenant, cap));
            let is_it = |view: &Arc<View>| {
                view.name == *name && view.text == *text && Arc::ptr_eq(&view.quota, &quota)
            };
            let known = self
                .alive
                .lock()
                .iter()
                .rev()
                .filter(|(of, _)| *of == group)
                .filter_map(|(_, view)| view.upgrade())
                .find(is_it);
            let view = known.map_or_else(|| self.register(group, name, text, quota), Ok)?;
            view.name_graph(graph);
            definitions
                .entry(group)
                .or_insert_with(|| (graph.clone(), Vec::new()))
                .1
                .push(view);
        }
        // The plans of a set's rewrites stay cached while the set does.
        let is_same = |set: &Set, (_, views): &(Arc<str>, Vec<Arc<View>>)| {
            set.views
                .iter()
                .map(Arc::as_ptr)
                .eq(views.iter().map(Arc::as_ptr))
        };
        loaded.sets.retain(|group, set| {
            definitions
                .get(group)
                .is_some_and(|defined| is_same(set, defined))
        });
        (loaded.version, loaded.definitions) = (Some(read.version()), definitions);
        Ok(())
    }

    /// A view that is not defined yet. Once its record is committed, the catalog takes it over with its rows.
    pub fn stage(
        &self,
        system: &Arc<Graph>,
        group: u64,
        name: &Arc<str>,
        text: &Arc<str>,
    ) -> Result<Arc<View>, QueryError> {
        let rows = self.read(
            system,
            &format!("MATCH (g:Graph {{group: $group}}) {QUOTA_OF} RETURN tenant, t.viewBytes"),
            group,
            None,
        )?;
        match rows.first().map(Vec::as_slice) {
            Some([Value::String(tenant), cap]) => {
                self.register(group, name, text, self.quota(tenant, cap))
            }
            _ => Err(refused("this graph cannot have materialised views")),
        }
    }

    fn register(
        &self,
        group: u64,
        name: &Arc<str>,
        text: &Arc<str>,
        quota: Arc<Quota>,
    ) -> Result<Arc<View>, QueryError> {
        let view = Arc::new(View::new(
            name.clone(),
            text.clone(),
            Definition::parse(text)?,
            quota,
            self.jobs.clone(),
        ));
        let mut alive = self.alive.lock();
        alive.retain(|(_, view)| view.strong_count() > 0);
        alive.push((group, Arc::downgrade(&view)));
        Ok(view)
    }

    /// The quota of a tenant, which gets the given cap.
    fn quota(&self, tenant: &Arc<str>, cap: &Value) -> Arc<Quota> {
        let mut quotas = self.quotas.lock();
        let quota = quotas
            .get(tenant)
            .and_then(Weak::upgrade)
            .unwrap_or_else(|| Arc::new(Quota::new(tenant.clone(), self.tickets.get().cloned())));
        quotas.insert(tenant.clone(), Arc::downgrade(&quota));
        let cap = match cap {
            Value::Int(bytes) => usize::try_from(*bytes).unwrap_or(0),
            _ => DEFAULT_CAP,
        };
        quota.cap.store(cap, Ordering::Relaxed);
        quota
    }

    fn read(
        &self,
        system: &Arc<Graph>,
        text: &str,
        group: u64,
        version: Option<Version>,
    ) -> Result<Vec<Vec<Value>>, QueryError> {
        let parameters = Parameters::from([
            ("group".to_owned(), Value::Int(group.cast_signed())),
            ("default".to_owned(), DEFAULT_TENANT.into()),
        ]);
        let (options, mut found) = (
            RunOptions {
                as_of: version.map(AsOf::Version),
                is_anew: true,
                ..RunOptions::default()
            },
            Collected::default(),
        );
        self.worker
            .engine
            .run(system, text, &parameters, &options, &mut found)?;
        let value = |output| match output {
            Output::Value(value) => value,
            _ => Value::Null,
        };
        Ok(found
            .rows
            .into_iter()
            .map(|row| row.into_iter().map(value).collect())
            .collect())
    }
}
