//! Receipts and audits, which have to say the same however much later they are checked.

use std::collections::BTreeMap;
use std::fs;
use std::thread;
use std::time::Duration;

use anyhow::Result;
use jiff::Timestamp;

use crate::features::invariant::{Invariant, require};
use crate::features::model::{Content, fee_query};
use crate::features::site::Ended;
use crate::features::world::{MAIN, SHOP, World};

/// A receipt is in the ledger within a second of its answer.
const RECORDING_TIME: Duration = Duration::from_millis(1_500);

/// What the clients have kept.
#[derive(Debug, Default)]
pub(in crate::features) struct Evidence {
    /// The files of receipts, each with the graph that it is of.
    receipts: Vec<(String, String)>,
    /// The arguments of audits with their reports, and the end of the last period.
    audits: Vec<(Vec<String>, String)>,
    audited_until: i64,
    /// The person of each erasure, by its id.
    pub erasures: BTreeMap<String, i64>,
}

impl Evidence {
    pub(in crate::features) fn since(instant: i64) -> Self {
        Self {
            audited_until: instant,
            ..Self::default()
        }
    }
}

impl World {
    /// Writes the keys of all members to the file `keys.pub`.
    pub(super) fn write_keys(&self) -> Result<()> {
        let keys = self
            .site
            .members
            .iter()
            .map(|member| fs::read_to_string(member.data().join("signing.pub")));
        Ok(fs::write(
            self.site.folder.join("keys.pub"),
            keys.collect::<Result<String, _>>()?,
        )?)
    }

    /// Takes the receipt of a query whose answer depends on the clock, on a policy, on the order of rows, or on valid time.
    pub(super) fn take_receipt(&mut self) -> Result<()> {
        let (at, file) = (
            self.any_own_graph(),
            format!("receipt{}.cose", self.next_id()),
        );
        let queries = [
            format!("CALL () {{ {} }} RETURN line", Content::query(true)),
            "MATCH (i:Item) WHERE i.v >= 0 RETURN i.key, datetime() LIMIT 3".to_owned(),
            "MATCH (r:Root)-[:HAS]->(n:Note) RETURN n.name, count(*)".to_owned(),
            "MATCH (i:Item)-[r]->() RETURN i.v, collect(r.id) ORDER BY i.v LIMIT 4".to_owned(),
            "FOR SYSTEM_TIME ALL MATCH (i:Item) RETURN i.key, i.v, system_from(i)".to_owned(),
            fee_query(self.graphs[at].periods().start, ""),
        ];
        let (text, user) = (
            self.any(queries).unwrap_or_default(),
            self.any(["admin", "clerk"]).unwrap_or_default(),
        );
        self.command_until(
            user,
            &["query", &self.name(at), "--receipt", &file, &text],
            |_, _| Ok(false),
        )?;
        self.evidence
            .receipts
            .push((file, self.graphs[at].own_name.clone()));
        Ok(())
    }

    /// Verifies and replays one receipt.
    pub(super) fn replay(&mut self) -> Result<()> {
        if self.evidence.receipts.is_empty() {
            self.take_receipt()?;
        }
        self.any(self.evidence.receipts.clone())
            .iter()
            .try_for_each(|receipt| self.check_receipt(receipt))
    }

    fn check_receipt(&mut self, (file, graph): &(String, String)) -> Result<()> {
        self.write_keys()?;
        let verified = self
            .site
            .command(None, &["verify", file, "--log-key", "keys.pub"])?;
        require!(
            Invariant::Receipt,
            verified.code == Some(0),
            "{file} does not verify: {}",
            verified.errors
        );
        if !self.is_true(
            "system",
            &format!("RETURN EXISTS {{ (:Graph {{name: '{graph}'}}) }}"),
        )? {
            return Ok(());
        }
        let is_pruned = |ended: &Ended| ended.errors.starts_with("error: pruned");
        let is_wrong = |ended: &Ended| {
            ["differs", "not replayable"]
                .iter()
                .any(|it| ended.errors.contains(it))
        };
        let ended = self.command_until("admin", &["replay", file], |_, ended| {
            Ok(is_pruned(ended) || is_wrong(ended))
        })?;
        require!(
            Invariant::Receipt,
            !is_wrong(&ended),
            "{file} replays as {}{}",
            ended.errors,
            ended.output
        );
        Ok(())
    }

    /// Audits the time since the last audit, and an earlier period again. One user of the period gets another name afterwards.
    pub(super) fn audit(&mut self) -> Result<()> {
        self.any(self.evidence.audits.clone())
            .iter()
            .try_for_each(|audit| self.check_audit(audit))?;
        // A member that is cut off sends its receipts later.
        self.settle()?;
        let graph = self.any([MAIN, SHOP]).unwrap_or_default();
        let (visitor, _) = self.admit_visitor(graph)?;
        let (from, to) = (self.evidence.audited_until, self.site.now());
        thread::sleep(RECORDING_TIME);
        let [from_text, to_text] = [from, to].map(|it| {
            Timestamp::from_microsecond(it)
                .unwrap_or_default()
                .to_string()
        });
        let arguments = [
            "audit",
            &self.name(graph),
            "--from",
            &from_text,
            "--to",
            &to_text,
            "--output",
            "csv",
        ];
        let report = self.command(&arguments)?;
        self.evidence
            .audits
            .push((arguments.map(str::to_owned).into(), report));
        self.evidence.audited_until = to;
        self.rename_user(&visitor).map(drop)
    }

    fn check_audit(&mut self, (arguments, before): &(Vec<String>, String)) -> Result<()> {
        let report = self.command(&Vec::from_iter(arguments.iter().map(String::as_str)))?;
        require!(
            Invariant::Audit,
            report == *before,
            "`{}` gives\n{report}and gave\n{before}",
            arguments.join(" ")
        );
        Ok(())
    }

    /// Checks all receipts and audits that were kept, and replays all that the main graph has kept by itself.
    pub(super) fn check_all_evidence(&mut self) -> Result<()> {
        self.evidence
            .receipts
            .clone()
            .iter()
            .try_for_each(|receipt| self.check_receipt(receipt))?;
        self.evidence
            .audits
            .clone()
            .iter()
            .try_for_each(|audit| self.check_audit(audit))?;
        let ended = self.command_until(
            "admin",
            &["replay", "--all", "main", "--output", "csv"],
            |_, ended| Ok(!ended.output.is_empty()),
        )?;
        require!(
            Invariant::Receipt,
            ended.code == Some(0),
            "the receipts of `main` replay as\n{}{}",
            ended.output,
            ended.errors
        );
        Ok(())
    }
}
