//! Retention, cold history, legal holds and erasures.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;
use rand::RngExt as _;
use retrograph_bolt::message::request::Mode;

use crate::features::client::text;
use crate::features::invariant::{Invariant, require};
use crate::features::model::{DAY, Fate, Hold, canary};
use crate::features::world::{APART, MAIN, THEIRS, Task, World};

/// The files below a folder. A server may delete some meanwhile.
fn files(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path());
    paths
        .flat_map(|path| {
            if path.is_dir() {
                files(&path)
            } else {
                vec![path]
            }
        })
        .collect()
}

impl World {
    /// Whether the erasure of a person has come so far.
    pub(super) fn has_reached(&self, person: i64, fate: Fate) -> bool {
        self.fates
            .get(&person)
            .is_some_and(|it| *it as u8 >= fate as u8)
    }

    /// That a text has no canary of a person whose erasure has come so far.
    pub(super) fn check_unerased(&self, text: &str, fate: Fate, place: &str) -> Result<()> {
        let shown = self
            .fates
            .keys()
            .find(|id| self.has_reached(**id, fate) && text.contains(&canary(**id)));
        require!(
            Invariant::Secrecy,
            shown.is_none(),
            "{place} shows the erased person {shown:?}"
        );
        Ok(())
    }

    /// Has a graph delete its history after some days.
    pub(super) fn retain(&mut self) -> Result<()> {
        let (at, days) = (self.any_own_graph(), self.dice.random_range(1..20));
        let graph = &mut self.graphs[at];
        graph.retention = Some(graph.retention.unwrap_or(i64::MAX).min(days * DAY));
        if graph.has_store {
            return self.set_store(at, Some(days));
        }
        self.command(&[
            "retention",
            "set",
            &self.name(at),
            "--keep",
            &format!("{days}d"),
            "--accept-loss",
        ])?;
        self.read_all_past(at)
    }

    pub(super) fn move_cold(&mut self) -> Result<()> {
        let at = self.any_graph();
        self.change_items(at)?;
        self.observe(at)?;
        self.pass_time(90)?;
        self.set_store(at, self.graphs[at].retention.map(|period| period / DAY))
    }

    /// Gives a graph one of the places for cold files, and moves all its history there that is older than a minute.
    fn set_store(&mut self, at: usize, days: Option<i64>) -> Result<()> {
        let (name, own_name) = (self.name(at), self.graphs[at].own_name.clone());
        let store = self
            .any([
                self.site.store("cold-a"),
                self.site.store("cold-b"),
                "members".to_owned(),
            ])
            .unwrap_or_default();
        let cold = days.map_or_else(|| "forever".to_owned(), |days| format!("{days}d"));
        self.command(&[
            "retention",
            "set",
            &name,
            "--hot",
            "1m",
            "--cold",
            &cold,
            "--store",
            &store,
            "--accept-loss",
        ])?;
        self.graphs[at].has_store = true;
        self.administer(&Task {
            graph: &name,
            statement: &format!("CALL tier.run('{name}')"),
            command: &["tier", "run", &name],
            is_done: "RETURN true",
        })?;
        let elsewhere = format!(
            "CALL tier.files('{own_name}') YIELD url WHERE NOT url STARTS WITH '{store}/' RETURN count(*) = 0"
        );
        self.await_that(
            Invariant::Command,
            &format!("all cold files of `{name}` are in {store}"),
            |world| world.is_true(&name, &elsewhere),
        )?;
        self.read_all_past(at)
    }

    /// Reads the oldest, the newest and another version that were read before.
    fn read_all_past(&mut self, at: usize) -> Result<()> {
        let past = self.graphs[at].past.clone();
        for snapshot in [past.first(), past.last(), self.any(&past)]
            .into_iter()
            .flatten()
        {
            self.read_past(at, snapshot)?;
        }
        Ok(())
    }

    /// Places a hold on a person of the main graph, or releases that.
    pub(super) fn hold_or_release(&mut self) -> Result<()> {
        if self.graphs[MAIN].hold.is_some() {
            return self.release_holds();
        }
        let person = self.add_person(MAIN)?;
        let (case, query) = (
            format!("case {person}"),
            format!("MATCH (p:Person {{id: {person}}}) RETURN p"),
        );
        let listed =
            format!("CALL hold.list() YIELD `case`, fromVersion WHERE `case` = '{case}' RETURN");
        self.administer(&Task {
            graph: "system",
            statement: &format!(
                "CALL hold.place('main', '{case}', 'a court', {{query: '{query}'}})"
            ),
            command: &[
                "hold",
                "place",
                "main",
                "--case",
                &case,
                "--authority",
                "a court",
                "--query",
                &query,
            ],
            is_done: &format!("{listed} count(*) > 0"),
        })?;
        let from = self
            .read("system", &format!("{listed} min(fromVersion)"))?
            .integer();
        self.graphs[MAIN].hold = Some(Hold { person, from });
        let dropped = self.attempt(
            None,
            &self.request("admin", Mode::Write, "system", "CALL graph.drop('main')"),
        )?;
        require!(
            Invariant::Hold,
            dropped
                .as_ref()
                .is_err_and(|it| it.message.contains("legal hold")),
            "the drop of a held graph got {dropped:?}"
        );
        self.observe(MAIN)
    }

    /// Has an ombudsperson approve the release of every hold. The erasures that have waited may take effect at any moment.
    pub(super) fn release_holds(&mut self) -> Result<()> {
        self.graphs[MAIN].hold = None;
        self.fates
            .values_mut()
            .filter(|it| **it == Fate::Deferred)
            .for_each(|it| *it = Fate::Erasing);
        let active = "CALL hold.list() YIELD id, state WHERE state = 'active'";
        while let Some(id) = self
            .read("system", &format!("{active} RETURN id"))?
            .texts()
            .pop()
        {
            let request = self.request(
                "admin",
                Mode::Write,
                "system",
                &format!("CALL hold.release('{id}', 'the case is closed')"),
            );
            // A repetition finds the hold released.
            let outcome = self.attempt(None, &request)?;
            if self.approve_all()? == 0 {
                let is_released = self.is_true(
                    "system",
                    &format!("{active} AND id = '{id}' RETURN count(*) = 0"),
                )?;
                require!(
                    Invariant::Command,
                    is_released,
                    "hold {id} stays although its release is approved: {outcome:?}"
                );
            }
        }
        Ok(())
    }

    /// Approves the requests that are pending. Returns how many there were.
    pub(super) fn approve_all(&mut self) -> Result<usize> {
        let pending = self
            .read(
                "system",
                "CALL approval.list() YIELD id, state WHERE state = 'pending' RETURN id",
            )?
            .texts();
        for id in &pending {
            // A repetition finds the request approved.
            let outcome = self.attempt(
                None,
                &self.request(
                    "olga",
                    Mode::Write,
                    "system",
                    &format!("CALL approval.approve('{id}')"),
                ),
            )?;
            let is_pending = format!(
                "CALL approval.list() YIELD id, state WHERE id = '{id}' RETURN state = 'pending'"
            );
            require!(
                Invariant::Retry,
                !self.is_true("system", &is_pending)?,
                "the approval of {id} got {outcome:?}"
            );
        }
        Ok(pending.len())
    }

    /// Erases a person in a graph, and so in all its copies. The erasure of a held person has to wait.
    pub(super) fn erase(&mut self) -> Result<()> {
        let held = self.graphs[MAIN].hold.map(|hold| hold.person);
        let erasable = self
            .graphs
            .iter()
            .enumerate()
            .filter(|(at, _)| *at != APART);
        let people = erasable.flat_map(|(_, graph)| &graph.content.people);
        let living = Vec::from_iter(people.copied().filter(|id| !self.fates.contains_key(id)));
        let waiting = held.filter(|id| living.contains(id) && self.dice.random());
        let person =
            match waiting.or_else(|| self.any_most_copied(living, |content| &content.people)) {
                Some(person) => person,
                None => {
                    let at = self.any_graph();
                    self.add_person(at)?
                }
            };
        let holders = Vec::from_iter(
            (0..self.graphs.len()).filter(|at| self.graphs[*at].content.people.contains(&person)),
        );
        let at = self.any(holders).unwrap_or(MAIN);
        // The name of a property has to be known to the graph.
        self.write(&self.name(at), "MATCH (r:Root) SET r.name = 'root'")?;
        self.fates.insert(
            person,
            if held == Some(person) {
                Fate::Deferred
            } else {
                Fate::Erasing
            },
        );
        let (name, subject) = (
            self.name(at),
            format!("MATCH (p:Person {{id: {person}}}) RETURN p"),
        );
        let count = "CALL erasure.list() YIELD id RETURN count(id)";
        let before = self
            .read("system", "CALL erasure.list() YIELD id RETURN id")?
            .texts();
        self.administer(&Task {
            graph: "system",
            statement: &format!(
                "CALL erasure.request('{name}', '{subject}', {{properties: ['name']}})"
            ),
            command: &[
                "erase",
                &name,
                "--subject",
                &subject,
                "--properties",
                "name",
            ],
            is_done: &format!("{count} > {}", before.len()),
        })?;
        let new = self
            .read("system", "CALL erasure.list() YIELD id RETURN id")?
            .texts()
            .into_iter()
            .filter(|id| !before.contains(id));
        self.evidence.erasures.extend(new.map(|id| (id, person)));
        if held != Some(person) {
            self.await_that(
                Invariant::Command,
                &format!("person {person} is erased"),
                |world| {
                    world
                        .follow_erasures()
                        .map(|()| world.has_reached(person, Fate::Erased))
                },
            )?;
        }
        self.follow_erasures()?;
        (0..self.graphs.len())
            .filter(|other| (*other == THEIRS) == (at == THEIRS))
            .try_for_each(|other| self.observe(other))?;
        self.read_all_past(at)
    }

    /// Notes how far the database says that each erasure is.
    pub(super) fn follow_erasures(&mut self) -> Result<()> {
        for row in self
            .read(
                "system",
                "CALL erasure.list() YIELD id, state RETURN id, state",
            )?
            .rows
        {
            let (state, person) = (text(&row[1]), self.evidence.erasures.get(&text(&row[0])));
            let Some(fate) = person.and_then(|person| self.fates.get_mut(person)) else {
                continue;
            };
            require!(
                Invariant::Hold,
                *fate != Fate::Deferred || state == "deferred",
                "the erasure of the held person {person:?} is {state}"
            );
            match &*state {
                "erased" if *fate != Fate::Final => *fate = Fate::Erased,
                "final" => *fate = Fate::Final,
                _ => {}
            }
        }
        Ok(())
    }

    /// That no cold file is plain, that no file has a canary whose erasure is final, and that the stores keep only the cold files which
    /// a graph names, once some days have passed.
    pub(super) fn check_stores(&mut self) -> Result<()> {
        self.graphs.iter().for_each(|graph| graph.ticker.rest(true));
        let folder = self.site.folder.join("stores");
        let cold_files = || {
            let all = files(&folder)
                .into_iter()
                .map(|path| format!("file://{}", path.display()));
            BTreeSet::from_iter(
                all.filter(|url| url.contains("/stores/cold-") && url.contains(".parquet")),
            )
        };
        let plain = cold_files()
            .into_iter()
            .find(|url| fs::read(&url["file://".len()..]).is_ok_and(|it| it.starts_with(b"PAR1")));
        require!(
            Invariant::Secrecy,
            plain.is_none(),
            "the cold file {plain:?} is not encrypted"
        );
        let (mut left, mut rounds) = (cold_files(), 0);
        // Each jump may make more history cold, and each file is due a day after its graph has let go of it.
        while !left.is_empty() {
            for name in self
                .read("system", "MATCH (g:Graph) RETURN g.name")?
                .texts()
            {
                let named = self
                    .read(
                        "system",
                        &format!("CALL tier.files('{name}') YIELD url RETURN url"),
                    )?
                    .texts();
                left.retain(|url| !named.contains(url));
            }
            left = &left & &cold_files();
            if !left.is_empty() {
                rounds += 1;
                require!(
                    Invariant::Command,
                    rounds < 10,
                    "no graph names the cold files {left:?}, and they are not deleted"
                );
                self.pass_time(25 * 3_600)?;
                std::thread::sleep(std::time::Duration::from_secs(1));
            }
        }
        self.follow_erasures()?;
        if self.fates.values().any(|fate| *fate == Fate::Final) {
            for path in self
                .site
                .members
                .iter()
                .map(|member| member.data())
                .chain([folder.clone()])
                .flat_map(|it| files(&it))
            {
                let bytes = fs::read(&path).unwrap_or_default();
                let words = memchr::memmem::find_iter(&bytes, b"canary")
                    .map(|at| String::from_utf8_lossy(&bytes[at..bytes.len().min(at + 16)]));
                self.check_unerased(
                    &words.collect::<String>(),
                    Fate::Final,
                    &path.display().to_string(),
                )?;
            }
        }
        Ok(())
    }
}
