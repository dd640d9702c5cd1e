//! Forks, aliases, releases, backups, restores and drops.

use std::fs;

use anyhow::{Context as _, Result};
use rand::RngExt as _;
use retrograph_bolt::message::request::Mode;

use crate::features::client::text;
use crate::features::invariant::{Invariant, require};
use crate::features::model::{Content, Fate, Graph, Snapshot};
use crate::features::world::{MAIN, SHOP, THEIRS, Task, World};

/// How many graphs there are at most.
const GRAPHS_MAX: usize = 6;

/// A query that says whether a graph exists, or does not.
pub(super) fn exists(name: &str, is_there: bool) -> String {
    format!("RETURN EXISTS {{ (:Graph {{name: '{name}'}}) }} = {is_there}")
}

impl World {
    /// A version of a graph that retention cannot have removed; none for the present.
    fn any_moment(&mut self, at: usize) -> Option<Snapshot> {
        let (graph, now) = (&self.graphs[at], self.site.now());
        let kept = Vec::from_iter(
            graph
                .past
                .iter()
                .filter(|it| graph.must_have(it, now))
                .cloned(),
        );
        self.any(kept).filter(|_| self.dice.random())
    }

    /// The model of a copy of a graph, as that is now or was at a moment. A copy of the present has all ticks up to an instant.
    fn add_copy(
        &mut self,
        source: &Graph,
        name: &str,
        moment: Option<&Snapshot>,
        (invariant, until): (Invariant, i64),
    ) -> Result<Graph> {
        if moment.is_none() {
            let found = self.read(name, &source.ticker.query())?.texts();
            source.ticker.judge(
                invariant,
                &found,
                until,
                &format!("the copy `{name}` of `{}`", source.name),
            )?;
        }
        let mut past = source.past.clone();
        past.retain(|it| moment.is_none_or(|moment| it.version <= moment.version));
        Ok(Graph {
            content: moment.map_or(&source.content, |it| &it.content).clone(),
            past,
            retention: source.retention,
            has_store: source.has_store,
            ..self.new_graph(name)
        })
    }

    /// Makes room for a copy, has a task make it of a graph, and judges it. Returns the place of the copy.
    fn copy(
        &mut self,
        invariant: Invariant,
        make: impl FnOnce(&mut Self, [&str; 2], Option<i64>) -> Result<()>,
    ) -> Result<usize> {
        if self.graphs.len() == GRAPHS_MAX {
            self.drop_graph(THEIRS + 1)?;
        }
        let (at, name) = (self.any_own_graph(), format!("copy{}", self.next_id()));
        // Later erasures and denials have to reach these in the copy.
        for _ in 0..2 {
            self.add_person(at)?;
            self.add_note(at)?;
        }
        self.observe(at)?;
        let (moment, begun, own_name) = (
            self.any_moment(at),
            self.site.now(),
            self.graphs[at].own_name.clone(),
        );
        make(
            self,
            [&own_name, &name],
            moment.as_ref().map(|it| it.version),
        )?;
        let source = self.graphs.remove(at);
        let copy = self.add_copy(&source, &name, moment.as_ref(), (invariant, begun));
        self.graphs.insert(at, source);
        self.graphs.push(copy?);
        let place = self.graphs.len() - 1;
        self.observe_for(place, invariant)?;
        self.probe_graph(place).map(|()| place)
    }

    pub(super) fn fork(&mut self) -> Result<usize> {
        self.copy(Invariant::Command, |world, [source, name], version| {
            let (moment, as_of) = (
                version.map(|it| it.to_string()),
                version.map_or_else(String::new, |it| format!(", {it}")),
            );
            let option = moment.iter().flat_map(|moment| ["--as-of", moment]);
            world.administer(&Task {
                graph: "system",
                statement: &format!("CALL graph.fork('{source}', '{name}'{as_of})"),
                command: &Vec::from_iter(["graph", "fork", source, name].into_iter().chain(option)),
                is_done: &exists(name, true),
            })
        })
    }

    fn restore(&mut self, [source, name]: [&str; 2], version: Option<i64>) -> Result<()> {
        let (moment, as_of) = (
            version.map(|it| it.to_string()),
            version.map_or_else(String::new, |it| format!(", {it}")),
        );
        let url = self.site.store("repository");
        let option = moment.iter().flat_map(|moment| ["--as-of", moment]);
        self.administer(&Task {
            graph: "system",
            statement: &format!("CALL backup.restore('{url}', '{source}', '{name}'{as_of})"),
            command: &Vec::from_iter(
                ["restore", &url, source, "--into", name]
                    .into_iter()
                    .chain(option),
            ),
            is_done: &exists(name, true),
        })
    }

    pub(super) fn restore_graph(&mut self) -> Result<()> {
        self.copy(Invariant::Restore, Self::restore).map(drop)
    }

    pub(super) fn drop_named(&mut self, name: &str) -> Result<()> {
        self.administer(&Task {
            graph: "system",
            statement: &format!("CALL graph.drop('{name}')"),
            command: &["graph", "drop", name],
            is_done: &exists(name, false),
        })
    }

    /// Drops a copy while it is written. Returns its model.
    fn drop_graph(&mut self, at: usize) -> Result<Graph> {
        let name = self.name(at);
        // A graph that was restored under a hold has that hold too.
        if self.is_true("system", &format!("CALL hold.list() YIELD graph, state WHERE graph = '{name}' AND state = 'active' RETURN count(*) > 0"))? {
            self.release_holds()?;
        }
        self.check()?;
        self.graphs[at].ticker.ticks.lock().is_closing = true;
        self.drop_named(&name)?;
        let mut dropped = self.graphs.remove(at);
        dropped.ticker.stop();
        self.open_notes.retain(|_, graph| *graph != name);
        Ok(dropped)
    }

    /// Drops a graph, and gets all its commits and its denials back from the repository.
    pub(super) fn drop_and_restore(&mut self) -> Result<()> {
        let at = match self.any(THEIRS + 1..self.graphs.len()) {
            Some(at) => at,
            None => self.fork()?,
        };
        let note = self.add_note(at)?;
        self.deny(note, None)?;
        let (dropped, name) = (self.drop_graph(at)?, format!("copy{}", self.next_id()));
        self.restore([&dropped.name, &name], None)?;
        let restored = self.add_copy(&dropped, &name, None, (Invariant::Restore, i64::MAX))?;
        self.graphs.push(restored);
        self.observe_for(self.graphs.len() - 1, Invariant::Restore)?;
        self.probe_graph(self.graphs.len() - 1)
    }

    /// Points an alias to one graph and then to another. A write that follows has to reach the second, at every member.
    pub(super) fn switch_alias(&mut self) -> Result<()> {
        let [first, second] = [MAIN, SHOP].map(|at| self.graphs[at].own_name.clone());
        self.set(&format!(
            "CREATE OR REPLACE ALIAS switched FOR DATABASE `{first}`"
        ))?;
        for place in 0..self.site.members.len() {
            let _ = self.send_once(
                place,
                &self.request("admin", Mode::Read, "switched", "RETURN 1"),
            );
        }
        // The switch by `ALTER ALIAS` is refused if the second graph lacks a denial of the first.
        self.set("DROP ALIAS switched IF EXISTS FOR DATABASE")?;
        self.set(&format!(
            "CREATE ALIAS switched IF NOT EXISTS FOR DATABASE `{second}`"
        ))?;
        for place in 0..self.site.members.len() {
            let _ = self.send_once(
                place,
                &self.request("admin", Mode::Write, "switched", "CREATE (:Switched)"),
            );
        }
        self.set("DROP ALIAS switched IF EXISTS FOR DATABASE")?;
        let strays = self
            .read(&first, "MATCH (s:Switched) RETURN count(s)")?
            .integer();
        require!(
            Invariant::Revocation,
            strays == 0,
            "a write by an alias has reached `{first}` after the switch to `{second}`"
        );
        Ok(())
    }

    /// Releases a change of the graph behind the alias, which is switched if nobody writes meanwhile, and may take the change back.
    pub(super) fn release(&mut self) -> Result<()> {
        let (stamp, before) = (self.next_id(), self.graphs[SHOP].content.stamp);
        let (change, file) = (
            format!("MATCH (r:Root) SET r.stamp = {stamp};"),
            format!("change{stamp}.cypher"),
        );
        fs::write(self.site.folder.join(&file), &change)?;
        self.graphs[SHOP].ticker.rest(self.dice.random());
        let mut steps = vec![
            (
                format!("start('shop', '{change}')"),
                vec!["start", "shop", "--apply", &file],
                "rehearsed",
                before,
            ),
            (
                "promote('shop', {force: 'a test'})".to_owned(),
                vec!["promote", "shop", "--force", "--reason", "a test"],
                "promoted",
                stamp,
            ),
        ];
        if self.dice.random() {
            steps.push((
                "rollback('shop')".to_owned(),
                vec!["rollback", "shop"],
                "rolled back",
                before,
            ));
        }
        for (call, arguments, state, stamp) in steps {
            self.administer(&Task {
                graph: "system",
                statement: &format!("CALL release.{call}"),
                command: &[&["release"][..], &arguments].concat(),
                is_done: &format!("CALL release.list() YIELD change, state WHERE change = '{change}' AND state = '{state}' RETURN count(*) > 0"),
            })?;
            let behind = self.read(
                "system",
                "MATCH (a:Alias {name: 'shop'}), (g:Graph {group: a.group}) RETURN g.name",
            )?;
            let (graph, behind) = (&mut self.graphs[SHOP], text(behind.value()));
            if state == "rolled back" && behind != graph.own_name {
                // The versions of the candidate have stayed with it.
                graph.past.retain(|it| it.content.stamp <= before);
            }
            (graph.content.stamp, graph.own_name) = (stamp, behind);
            self.observe_for(SHOP, Invariant::Command)?;
        }
        self.graphs[SHOP].ticker.rest(false);
        self.probe_graph(SHOP)
    }

    pub(super) fn back_up(&mut self) -> Result<()> {
        let url = self.site.store("repository");
        self.command(&["backup", "create", &url])?;
        let ended = self
            .site
            .command(None, &["backup", "verify", &url, "--key", "backup.key"])?;
        // A prune that runs meanwhile removes what the command has listed.
        let is_whole = ended.code == Some(0)
            || self
                .site
                .command(None, &["backup", "verify", &url, "--key", "backup.key"])?
                .code
                == Some(0);
        require!(
            Invariant::Restore,
            is_whole,
            "the repository does not verify: {}",
            ended.errors
        );
        Ok(())
    }

    /// Restores everything into a new directory, whatever the members do meanwhile, and reads that without a server.
    pub(super) fn restore_all(&mut self) -> Result<()> {
        let (url, data) = (
            self.site.store("repository"),
            format!("restored{}", self.next_id()),
        );
        let arguments = [
            "restore",
            &url,
            "--key",
            "backup.key",
            "--data",
            &data,
            "--partial",
            "--output",
            "json",
        ];
        self.await_that(Invariant::Restore, "the repository has a backup", |world| {
            Ok(world
                .site
                .command(None, &["backup", "list", &url, "--key", "backup.key"])?
                .output
                .contains("theirs"))
        })?;
        let restored = self.site.command(None, &arguments)?;
        require!(
            Invariant::Restore,
            restored.code == Some(0),
            "a restore of everything fails: {}",
            restored.errors
        );
        let rows = restored
            .output
            .lines()
            .map(serde_json::from_str)
            .collect::<Result<Vec<serde_json::Value>, _>>()?;
        let through = |name: &str| {
            let row = rows.iter().find(|row| row["graph"] == name)?;
            Some(
                row["through"]["$datetime"]
                    .as_str()?
                    .parse::<jiff::Timestamp>()
                    .ok()?
                    .as_microsecond(),
            )
        };
        let of_system = through("system")
            .with_context(|| format!("a restore has printed {}", restored.output))?;
        for graph in &self.graphs {
            let Some(until) = through(&graph.own_name) else {
                continue;
            };
            let place = format!("`{}` in {data}", graph.own_name);
            require!(
                Invariant::Restore,
                until <= of_system,
                "{place} is newer than the users and their rights"
            );
            let read = |text: &str| -> Result<Vec<String>> {
                let ended = self.site.command(
                    None,
                    &[
                        "query",
                        &graph.own_name,
                        "--data",
                        &data,
                        "--output",
                        "csv",
                        text,
                    ],
                )?;
                require!(
                    Invariant::Restore,
                    ended.code == Some(0),
                    "{place} cannot be read: {}",
                    ended.errors
                );
                Ok(ended.output.lines().skip(1).map(str::to_owned).collect())
            };
            graph.ticker.judge(
                Invariant::Restore,
                &read(&graph.ticker.query())?,
                until,
                &place,
            )?;
            let now = self.site.now();
            // The time of a snapshot is a little earlier than its read, so the next one shows that the restore has it.
            let is_restored = |[snapshot, next]: &&[Snapshot; 2]| {
                next.time <= until && graph.must_have(snapshot, now)
            };
            if let Some([snapshot, _]) = graph.past.array_windows().rfind(is_restored) {
                let found = read(&format!(
                    "AS OF VERSION {} CALL () {{ {} }} RETURN line",
                    snapshot.version,
                    Content::query(false)
                ))?;
                self.compare(
                    &snapshot.content,
                    found,
                    (Invariant::Restore, false),
                    &place,
                )?;
            }
            self.check_unerased(
                &read("FOR SYSTEM_TIME ALL MATCH (p:Person) RETURN p.name")?.join(" "),
                Fate::Erased,
                &place,
            )?;
        }
        Ok(fs::remove_dir_all(self.site.folder.join(&data))?)
    }

    /// Has the members compare their copies of a graph, or a single server verify its own.
    pub(super) fn compare_copies(&mut self) -> Result<()> {
        let at = self.any_graph();
        let (name, job) = (
            self.graphs[at].own_name.clone(),
            format!("check{}", self.next_id()),
        );
        if self.site.members.len() > 1 {
            let compared = self.command(&["cluster", "compare", &name, "--output", "csv"])?;
            require!(
                Invariant::Durability,
                !compared.contains("false"),
                "the copies of `{name}` differ: {compared}"
            );
        }
        self.command(&["job", "verify", &name, &job]).map(drop)
    }
}
