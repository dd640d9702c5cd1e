//! Writes on both time axes, imports, feeds, schemas, refactoring and undo, and the reads that compare a graph with the model.

use std::fs;

use anyhow::Result;
use rand::RngExt as _;
use retrograph_bolt::message::request::Mode;

use crate::features::invariant::{Invariant, require};
use crate::features::model::{
    Content, Fate, PERIODS, Snapshot, TERMS, canary, fee_query, property_of,
};
use crate::features::world::{THEIRS, World, unexpected};

const ADAPTER: &str = r#"name = "values"
licence = { spdx = "CC0-1.0", terms = "none", attribution = "nobody" }
streams = [{ name = "items", files = "*.jsonl", key = ["key"], mapping = "mapping.cypher" }]
"#;

/// The statements that create and that drop each index and constraint.
const SCHEMA: [[&str; 2]; 3] = [
    [
        "CREATE INDEX item_value IF NOT EXISTS FOR (i:Item) ON (i.v)",
        "DROP INDEX item_value IF EXISTS",
    ],
    [
        "CREATE FULLTEXT INDEX names IF NOT EXISTS FOR (n:Person|Note) ON EACH [n.name]",
        "DROP INDEX names IF EXISTS",
    ],
    [
        "CREATE CONSTRAINT item_key IF NOT EXISTS FOR (i:Item) REQUIRE i.key IS UNIQUE",
        "DROP CONSTRAINT item_key IF EXISTS",
    ],
];

impl World {
    pub(super) fn name(&self, at: usize) -> String {
        self.graphs[at].name.clone()
    }

    /// Compares the present of a graph with the model, and notes its version as one that must not change.
    pub(super) fn observe(&mut self, at: usize) -> Result<()> {
        self.observe_for(at, Invariant::Durability)
    }

    pub(super) fn observe_for(&mut self, at: usize, invariant: Invariant) -> Result<()> {
        let (name, time, content) = (
            self.name(at),
            self.site.now(),
            self.graphs[at].content.clone(),
        );
        let answer = self.read(&name, &Content::query(true))?;
        let ticks = self.compare(
            &content,
            answer.texts(),
            (invariant, true),
            &format!("`{name}`"),
        )?;
        let period = self.dice.random_range(self.graphs[at].periods());
        let fees = self.read(&name, &fee_query(period, ""))?.texts();
        require!(
            invariant,
            fees == content.fees_in(period),
            "`{name}` has the fees {fees:?} in {:?}",
            PERIODS[period]
        );
        let found = self.read(&name, &self.graphs[at].ticker.query())?.texts();
        self.graphs[at]
            .ticker
            .judge(invariant, &found, time, &format!("`{name}`"))?;
        self.graphs[at].past.push(Snapshot {
            version: answer.version,
            time,
            content,
            ticks,
        });
        Ok(())
    }

    /// Compares the answer to [`Content::query`] with a content. Returns the number of ticks.
    pub(super) fn compare(
        &self,
        content: &Content,
        found: Vec<String>,
        (invariant, has_keyring): (Invariant, bool),
        place: &str,
    ) -> Result<String> {
        self.check_unerased(&found.join(" "), Fate::Erased, place)?;
        let held = self.fates.iter().filter(|(id, fate)| {
            **fate == Fate::Deferred && found.contains(&format!("person {id} -"))
        });
        let invariant = if has_keyring && held.count() > 0 {
            Invariant::Hold
        } else {
            invariant
        };
        content
            .compare(found, &self.fates, has_keyring)
            .map_err(|difference| invariant.broken(format!("{place} {difference}")))
    }

    pub(super) fn read_any_past(&mut self) -> Result<()> {
        let at = self.any_graph();
        match self.any(self.graphs[at].past.clone()) {
            Some(snapshot) => self.read_past(at, &snapshot),
            None => self.observe(at),
        }
    }

    /// Compares an earlier version with what it was.
    pub(super) fn read_past(&mut self, at: usize, snapshot: &Snapshot) -> Result<()> {
        let (name, as_of) = (self.name(at), format!("AS OF VERSION {}", snapshot.version));
        let (place, period) = (
            format!("`{name}` {as_of}"),
            self.dice.random_range(self.graphs[at].periods()),
        );
        let mut answers = Vec::new();
        for text in [
            format!("{as_of} CALL () {{ {} }} RETURN line", Content::query(true)),
            fee_query(period, &as_of),
        ] {
            let request = self.request("admin", Mode::Read, &name, &text);
            match self.attempt(None, &request)? {
                Ok(answer) => answers.push(answer.texts()),
                Err(failure) if failure.message.contains("oldest readable") => {
                    let graph = &self.graphs[at];
                    let invariant = if graph.hold.is_some() {
                        Invariant::Hold
                    } else {
                        Invariant::Past
                    };
                    require!(
                        invariant,
                        !graph.must_have(snapshot, self.site.now()),
                        "{place} is gone: {failure}"
                    );
                    return Ok(());
                }
                Err(failure) => return Err(unexpected(&request, &failure)),
            }
        }
        let ticks = self.compare(
            &snapshot.content,
            answers.remove(0),
            (Invariant::Past, true),
            &place,
        )?;
        require!(
            Invariant::Past,
            ticks == snapshot.ticks,
            "{place} has {ticks}, and had {}",
            snapshot.ticks
        );
        require!(
            Invariant::Past,
            answers[0] == snapshot.content.fees_in(period),
            "{place} has the fees {answers:?} in {:?}",
            PERIODS[period]
        );
        Ok(())
    }

    /// Some different items of a graph, which are created if it has too few.
    fn items<const N: usize>(&mut self, at: usize) -> Result<[i64; N]> {
        while self.graphs[at].content.items.len() < N + 2 {
            let [start, end, link] = [(); 3].map(|()| self.next_id());
            self.write(&self.name(at), &format!("CREATE (:Item {{key: {start}, v: 0}})-[:NEXT {{id: {link}}}]->(:Item {{key: {end}, v: 0}})"))?;
            let content = &mut self.graphs[at].content;
            content.items.extend([(start, 0), (end, 0)]);
            content.links.insert(link, [start, end]);
        }
        let mut keys = Vec::from_iter(self.graphs[at].content.items.keys().copied());
        Ok([(); N].map(|()| keys.swap_remove(self.dice.random_range(0..keys.len()))))
    }

    pub(super) fn change_items(&mut self, at: usize) -> Result<()> {
        let ([one, other, last], id) = (self.items(at)?, self.next_id());
        let content = &mut self.graphs[at].content;
        let mut text = format!(
            "MATCH (a:Item {{key: {one}}}), (b:Item {{key: {other}}}), (c:Item {{key: {last}}}) SET a.v = a.v + {id} CREATE (a)-[:NEXT {{id: {id}}}]->(b)"
        );
        content.items.entry(one).and_modify(|value| *value += id);
        content.links.insert(id, [one, other]);
        if self.dice.random() {
            text += " DETACH DELETE c";
            content.items.remove(&last);
            content.links.retain(|_, ends| !ends.contains(&last));
        }
        self.write(&self.name(at), &text).map(drop)
    }

    pub(super) fn set_fee(&mut self, at: usize) -> Result<()> {
        let (key, period, fee) = (
            self.dice.random_range(0..TERMS),
            self.dice.random_range(self.graphs[at].periods()),
            self.next_id(),
        );
        let ([from, to], term) = (
            <[i64; 2]>::from(PERIODS[period]).map(|year| format!("'{year}-01-01'")),
            format!("MATCH (t:Term {{key: {key}}}) SET t.fee = {fee}"),
        );
        self.graphs[at].content.fees.insert((key, period), fee);
        let text = match self.dice.random() {
            true => format!("{term} VALID FROM {from} TO {to}"),
            false => format!("FOR VALID_TIME FROM {from} TO {to} {term}"),
        };
        self.write(&self.name(at), &text).map(drop)
    }

    /// Adds a person whose canary is in the past too. Returns the id.
    pub(super) fn add_person(&mut self, at: usize) -> Result<i64> {
        let (name, id) = (
            self.name(at),
            2 * self.next_id() + self.dice.random_range(1_000..1_002),
        );
        self.write(
            &name,
            &format!(
                "CREATE (:Person {{id: {id}, {}: '{}'}})",
                property_of(id),
                canary(id)
            ),
        )?;
        self.write(
            &name,
            &format!("MATCH (p:Person {{id: {id}}}) SET p.seen = true"),
        )?;
        self.graphs[at].content.people.insert(id);
        self.theirs.extend((at == THEIRS).then_some(id));
        Ok(id)
    }

    /// Adds a note, and returns its id.
    pub(super) fn add_note(&mut self, at: usize) -> Result<i64> {
        let (name, id) = (self.name(at), self.next_id());
        self.write(
            &name,
            &format!(
                "MATCH (r:Root) CREATE (r)-[:HAS]->(:Note {{id: {id}, name: '{}'}})",
                canary(id)
            ),
        )?;
        self.graphs[at].content.notes.insert(id);
        match at {
            THEIRS => drop(self.theirs.insert(id)),
            _ => drop(self.open_notes.insert(id, name)),
        }
        Ok(id)
    }

    /// Imports items in several batches. The file also has the people whom the graph has erased, and who must not come back.
    pub(super) fn import(&mut self, at: usize) -> Result<()> {
        let (name, keys) = (self.name(at), [(); 12].map(|()| self.next_id()));
        let mut rows = Vec::from_iter(keys.map(|key| format!("Item,{key},{key},,\n")));
        let erased = self.graphs[at]
            .content
            .people
            .iter()
            .filter(|id| property_of(**id) == "name" && self.has_reached(**id, Fate::Erased));
        rows.splice(
            3..3,
            erased.map(|id| format!("Person,,,{id},{}\n", canary(*id))),
        );
        let file = format!("import{}.csv", keys[0]);
        fs::write(
            self.site.folder.join(&file),
            format!(":LABEL,key:int,v:int,id:int,name\n{}", rows.concat()),
        )?;
        let is_loaded = format!("RETURN EXISTS {{ (:Item {{key: {}}}) }}", keys[11]);
        self.command_until(
            "admin",
            &[
                "import", "csv", "--graph", &name, "--nodes", &file, "--batch", "5",
            ],
            |world, _| world.is_true(&name, &is_loaded),
        )?;
        self.graphs[at]
            .content
            .items
            .extend(keys.map(|key| (key, key)));
        self.observe_for(at, Invariant::Command)
    }

    /// Has an adapter change two items and create one.
    pub(super) fn feed(&mut self, at: usize) -> Result<()> {
        let ([one, other], id, folder) = (
            self.items(at)?,
            self.next_id(),
            self.site.folder.join("adapter"),
        );
        fs::create_dir_all(&folder)?;
        fs::write(folder.join("adapter.toml"), ADAPTER)?;
        fs::write(
            folder.join("mapping.cypher"),
            "MERGE (i:Item {key: record.key}) SET i.v = record.v;",
        )?;
        let (file, keys) = (format!("delivery{id}.jsonl"), [one, other, id]);
        fs::write(
            self.site.folder.join(&file),
            keys.map(|key| format!("{{\"key\": {key}, \"v\": {id}}}\n"))
                .concat(),
        )?;
        self.command(&[
            "adapter",
            "run",
            "adapter",
            "--from",
            &file,
            "--graph",
            &self.name(at),
        ])?;
        self.graphs[at]
            .content
            .items
            .extend(keys.map(|key| (key, id)));
        self.observe_for(at, Invariant::Command)
    }

    /// Creates or drops each index and constraint. A constraint has to refuse a duplicate.
    pub(super) fn change_schema(&mut self, at: usize) -> Result<()> {
        let (name, [key], wanted) = (
            self.name(at),
            self.items(at)?,
            SCHEMA.map(|_| self.dice.random_bool(0.7)),
        );
        for (statements, is_wanted) in SCHEMA.iter().zip(wanted) {
            self.must_at(
                None,
                &self.request(
                    "admin",
                    Mode::Write,
                    &name,
                    statements[usize::from(!is_wanted)],
                ),
            )?;
        }
        self.must_at(
            None,
            &self.request("admin", Mode::Write, &name, "CALL db.awaitIndexes(30)"),
        )?;
        if wanted[2] {
            let request = self.request(
                "admin",
                Mode::Write,
                &name,
                &format!("CREATE (:Item {{key: {key}, v: 0}})"),
            );
            let outcome = self.attempt(None, &request)?;
            let is_refused = outcome
                .as_ref()
                .is_err_and(|it| it.is(&["ConstraintValidationFailed", "CONSTRAINT_VIOLATED"]));
            require!(
                Invariant::Command,
                is_refused,
                "a duplicate under a constraint of `{name}` got {outcome:?}"
            );
        }
        Ok(())
    }

    pub(super) fn change_view(&mut self, at: usize) -> Result<()> {
        let text = "CREATE OR REPLACE MATERIALIZED VIEW notes AS MATCH (r:Root)-[:HAS]->(n:Note) RETURN r, n, count(*)";
        self.must_at(
            None,
            &self.request("admin", Mode::Write, &self.name(at), text),
        )?;
        self.add_note(at).map(drop)
    }

    /// Merges one item into another, or turns a relationship around.
    pub(super) fn refactor(&mut self, at: usize) -> Result<()> {
        let [kept, merged] = self.items(at)?;
        let link = self
            .any(self.graphs[at].content.links.clone().into_keys())
            .filter(|_| self.dice.random());
        let content = &mut self.graphs[at].content;
        let text = match link {
            Some(id) => {
                content.links.entry(id).and_modify(|ends| ends.reverse());
                format!(
                    "MATCH ()-[r:NEXT {{id: {id}}}]->() CALL apoc.refactor.invert(r) YIELD output RETURN count(*)"
                )
            }
            None => {
                content.items.remove(&merged);
                content
                    .links
                    .values_mut()
                    .flatten()
                    .filter(|end| **end == merged)
                    .for_each(|end| *end = kept);
                format!(
                    "MATCH (a:Item {{key: {kept}}}), (b:Item {{key: {merged}}}) \
                     CALL apoc.refactor.mergeNodes([a, b], {{properties: 'discard'}}) YIELD node RETURN count(*)"
                )
            }
        };
        self.write(&self.name(at), &text).map(drop)
    }

    /// Deletes an item with its relationships, and takes that back.
    pub(super) fn undo(&mut self, at: usize) -> Result<()> {
        let (name, [key]) = (self.name(at), self.items(at)?);
        let token = self.write(
            &name,
            &format!("MATCH (i:Item {{key: {key}}}) DETACH DELETE i"),
        )?;
        let version = self
            .read(
                &name,
                &format!("CALL graph.committed('{token}') YIELD version RETURN version"),
            )?
            .integer();
        let is_back = format!("RETURN EXISTS {{ (:Item {{key: {key}}}) }}");
        match self.dice.random() {
            true => drop(self.write(&name, &format!("CALL graph.revert({version})"))?),
            false => drop(self.command_until(
                "admin",
                &["undo", &name, &version.to_string()],
                |world, _| world.is_true(&name, &is_back),
            )?),
        }
        self.observe_for(at, Invariant::Command)
    }
}
