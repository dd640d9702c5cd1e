//! Random holds, releases, retention, moves to the cold tier, erasures, prunes, restarts and restores, against a model of what
//! has to be readable and what must not be.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use retrograph_graph::ids::Version;

use crate::support::{DECLARE, Site};

const PEOPLE: i64 = 6;

#[derive(Clone)]
struct Held {
    from: u64,
    /// `None` for the whole graph.
    person: Option<i64>,
}

/// What a backup has.
#[derive(Clone, Default)]
struct Data {
    /// For each version, each person's address with the generation of its key.
    versions: BTreeMap<u64, BTreeMap<i64, (String, u32)>>,
    holds: BTreeMap<String, Held>,
    horizon: u64,
    /// The people whose erasure waits, each with the keys that it will destroy.
    deferred: Vec<(i64, BTreeSet<u32>)>,
}

#[derive(Default)]
struct Model {
    data: Data,
    backup: Option<Data>,
    /// It outlives a restore, as the keyring does.
    destroyed: BTreeSet<u32>,
    keys: u32,
}

impl Model {
    fn is_held(&self, person: i64) -> bool {
        self.data
            .holds
            .values()
            .any(|hold| hold.person.is_none_or(|held| held == person))
    }

    fn write(&mut self, person: i64, email: String, version: u64) {
        let mut state = self
            .data
            .versions
            .last_key_value()
            .map(|(_, state)| state.clone())
            .unwrap_or_default();
        let key = state
            .get(&person)
            .map(|(_, key)| *key)
            .filter(|key| !self.destroyed.contains(key));
        self.keys += 1;
        state.insert(person, (email, key.unwrap_or(self.keys)));
        self.data.versions.insert(version, state);
    }

    fn carry_out(&mut self) {
        for (person, keys) in std::mem::take(&mut self.data.deferred) {
            match self.is_held(person) {
                true => self.data.deferred.push((person, keys)),
                false => self.destroyed.extend(keys),
            }
        }
    }

    fn check(&self, site: &Site, trail: &[String]) {
        let graph = site.database.graph("g").unwrap();
        assert_eq!(graph.horizon().0, self.data.horizon, "{trail:#?}");
        assert!(
            self.data
                .holds
                .values()
                .all(|hold| self.data.horizon <= hold.from),
            "{trail:#?}"
        );
        for (version, state) in self.data.versions.range(self.data.horizon..) {
            let expected = state.values().map(|(email, key)| {
                if self.destroyed.contains(key) {
                    "null"
                } else {
                    email
                }
            });
            let found = site.ask(
                None,
                "g",
                &format!("AS OF VERSION {version} MATCH (p:Person) RETURN p.email ORDER BY p.id"),
            );
            assert_eq!(
                found,
                Ok(Vec::from_iter(expected).join(";")),
                "version {version}: {trail:#?}"
            );
        }
    }
}

fn play(seed: u64, steps: u32, done: &mut BTreeSet<&'static str>) {
    let (mut site, mut model, mut random) = (
        Site::new(),
        Model::default(),
        ChaCha8Rng::seed_from_u64(seed),
    );
    let mut trail = vec![format!("seed {seed}")];
    site.owner("g", DECLARE);
    for step in 0..steps {
        let graph = site.database.graph("g").unwrap();
        let (person, latest) = (random.random_range(0..PEOPLE), graph.latest().0);
        let version = random.random_range(1..=latest);
        let what = match random.random_range(0..20) {
            0..=6 => {
                site.owner(
                    "g",
                    &format!("MERGE (p:Person {{id: {person}}}) SET p.email = 'e{step}'"),
                );
                model.write(person, format!("e{step}"), graph.latest().0);
                "write"
            }
            7..=9 => {
                let exists = model
                    .data
                    .versions
                    .last_key_value()
                    .is_some_and(|(_, state)| state.contains_key(&person));
                let held = Held {
                    from: version,
                    person: (exists && random.random_bool(0.7)).then_some(person),
                };
                let query = held.person.map_or("null".to_owned(), |id| {
                    format!("'MATCH (p:Person {{id: {id}}}) RETURN p'")
                });
                let placed = site.ask(Some("root"), "system", &format!("CALL hold.place('g', '12', 'Court', {{from: {version}, query: {query}}}) YIELD id"));
                assert_eq!(
                    placed.is_ok(),
                    version >= model.data.horizon,
                    "{placed:?} {trail:#?}"
                );
                placed.map_or("late hold", |id| {
                    model.data.holds.insert(id, held);
                    "hold"
                })
            }
            10 | 11 if !model.data.holds.is_empty() => {
                // The ids are random, so the choice goes by the versions.
                let id = model
                    .data
                    .holds
                    .iter()
                    .min_by_key(|(_, hold)| (hold.from, hold.person))
                    .unwrap()
                    .0
                    .clone();
                site.release(&id);
                model.data.holds.remove(&id);
                model.carry_out();
                "release"
            }
            12 | 13 => {
                let is_held = model.data.holds.values().any(|hold| hold.from < version);
                let retained = graph.retain_from(Version(version));
                graph.sweep(&|| true).unwrap();
                assert_eq!(retained.is_err(), is_held, "{retained:?} {trail:#?}");
                model.data.horizon = if is_held {
                    model.data.horizon
                } else {
                    model.data.horizon.max(version)
                };
                if is_held {
                    "held retention"
                } else {
                    "retention"
                }
            }
            14 => {
                site.move_to_cold("g", Version(version.max(model.data.horizon)));
                "cold"
            }
            15 | 16
                if model
                    .data
                    .versions
                    .last_key_value()
                    .is_some_and(|(_, state)| state.contains_key(&person)) =>
            {
                let keys = model
                    .data
                    .versions
                    .values()
                    .filter_map(|state| Some(state.get(&person)?.1));
                model.data.deferred.push((person, keys.collect()));
                model.carry_out();
                let state = if model.is_held(person) {
                    "deferred"
                } else {
                    "final"
                };
                assert!(site.erase("g", person).starts_with(state), "{trail:#?}");
                state
            }
            17 => {
                site.back_up();
                site.repository()
                    .prune(Duration::ZERO, Duration::ZERO, false)
                    .unwrap();
                model.backup = Some(model.data.clone());
                "backup"
            }
            18 if model.backup.is_some() => {
                drop(graph);
                site = site.restored();
                site.restore_keyring();
                site.user("root", "CALL restore.confirm()");
                model.data = model.backup.take().unwrap();
                "restore"
            }
            _ => {
                let dropped = site.ask(
                    Some("root"),
                    "system",
                    if model.data.holds.is_empty() {
                        "SHOW HOLDS"
                    } else {
                        "DROP DATABASE g"
                    },
                );
                assert_eq!(dropped.is_ok(), model.data.holds.is_empty(), "{trail:#?}");
                drop(graph);
                site = site.reopened();
                "restart"
            }
        };
        trail.push(format!("{what}: person {person}, version {version}"));
        done.insert(what);
        model.check(&site, &trail);
    }
    site.database.graph("g").unwrap().verify().unwrap();
}

#[test]
#[ignore = "slow: make test-long"]
fn no_held_version_is_lost_and_no_erased_value_returns() {
    let mut done = BTreeSet::new();
    (0..6).for_each(|seed| play(seed, 70, &mut done));
    assert_eq!(
        done.len(),
        12,
        "some kind of step was never taken: {done:?}"
    );
}
