//! Private queries and private set intersection.

use std::collections::BTreeSet;
use std::fs;

use anyhow::Result;
use rand::RngExt as _;
use retrograph_bolt::message::request::Mode;

use crate::features::client::{integer, text};
use crate::features::invariant::{Invariant, require};
use crate::features::model::{Fate, canary};
use crate::features::world::{MAIN, Task, World, unexpected};

/// How many queries the budget of a month pays for. Each costs an epsilon of 1.
const QUERIES: i64 = 2;

/// What is known of the budget of the tenant `main`.
#[derive(Debug, Default)]
pub(in crate::features) struct Spending {
    is_declared: bool,
    /// The end of the period that the next three figures are of.
    renews: String,
    spent: i64,
    answers: i64,
    appeals: i64,
    /// The answers of all periods.
    total: i64,
}

impl World {
    /// Asks until the budget is used up, in the main graph or a copy of it, and may appeal for more.
    pub(super) fn ask_privately(&mut self) -> Result<()> {
        if !std::mem::replace(&mut self.spending.is_declared, true) {
            self.set("CALL privacy.declare('main', {unit: 'Person'})")?;
            self.set(&format!("CALL privacy.setBudget('main', 'tenant', 'main', {{epsilon: {QUERIES}, period: 'month', approver: 'steward'}})"))?;
        }
        let of_main = self
            .read(
                "system",
                "MATCH (m:Graph {name: 'main'}), (g:Graph {source: m.group}) RETURN g.name",
            )?
            .texts();
        let at = self
            .any(Vec::from_iter((0..self.graphs.len()).filter(|at| {
                *at == MAIN || of_main.contains(&self.graphs[*at].name)
            })));
        let (name, release) = (
            self.name(at.unwrap_or(MAIN)),
            format!("release{}", self.next_id()),
        );
        self.administer(&Task {
            graph: "system",
            statement: &format!("CALL privacy.release('{name}', '{release}')"),
            command: &[],
            is_done: &format!("CALL privacy.releases('{name}') YIELD name WHERE name = '{release}' RETURN count(*) > 0"),
        })?;
        self.check_budget()?;
        if self.dice.random() {
            // An appeal whose answer was lost is filed twice.
            self.must_at(
                None,
                &self.request(
                    "analyst",
                    Mode::Write,
                    "system",
                    "CALL privacy.appeal('main', 1.0, 'one more')",
                ),
            )?;
            self.spending.appeals += self.approve_all()? as i64;
        }
        loop {
            let text = format!(
                "PRIVATE EPSILON 1 RELEASE {release} MATCH (p:Person) WHERE p.id > {} RETURN count(*)",
                self.next_id()
            );
            let request = self.request("analyst", Mode::Read, &name, &text);
            match self.attempt(None, &request)? {
                Ok(_) => {
                    (self.spending.answers, self.spending.total) =
                        (self.spending.answers + 1, self.spending.total + 1)
                }
                Err(failure)
                    if failure.is(&["PrivacyBudgetExceeded", "PRIVACY_BUDGET_EXCEEDED"]) =>
                {
                    return self.check_budget();
                }
                Err(failure) => return Err(unexpected(&request, &failure)),
            }
            let Spending {
                answers, appeals, ..
            } = self.spending;
            require!(
                Invariant::Budget,
                answers <= QUERIES + appeals,
                "{answers} queries were answered in a month with {appeals} appeals"
            );
        }
    }

    /// That the budget shows all answers as spent, and no less than before.
    pub(super) fn check_budget(&mut self) -> Result<()> {
        let query = "CALL privacy.budgets() YIELD scope, spent, totalEpsilon, renews WHERE scope = 'tenant' \
                     RETURN toString(renews), toInteger(spent), toInteger(totalEpsilon)";
        let (rows, known) = (self.read("system", query)?.rows, &mut self.spending);
        let Some([renews, spent, total]) = rows.first().and_then(|row| row.as_array()) else {
            require!(Invariant::Budget, !known.is_declared, "the budget is gone");
            return Ok(());
        };
        if text(renews) != known.renews {
            // An appeal that was approved in the last period may still be unused.
            *known = Spending {
                renews: text(renews),
                spent: 0,
                answers: 0,
                ..*known
            };
        }
        let (spent, total) = (integer(spent), integer(total));
        require!(
            Invariant::Budget,
            spent >= known.spent.max(known.answers) && total >= known.total,
            "{spent} and in all {total} are spent after {known:?}"
        );
        known.spent = spent;
        Ok(())
    }

    /// Has the other tenant ask about every canary, in an offer that reads the main graph as the clerk.
    pub(super) fn intersect(&mut self) -> Result<()> {
        self.add_person(MAIN)?;
        self.follow_erasures()?;
        let query = "MATCH (n:Person|Note) RETURN coalesce(n.name, n.email)";
        self.set(&format!("CALL psi.offer('names', 'main', '{query}', {{partner: 'other', user: 'clerk', quota: 100000}})"))?;
        for tenant in ["main", "other"] {
            self.set(&format!("CALL flag.set('{tenant}', 'psi', true, 'a test')"))?;
        }
        let all = self
            .graphs
            .iter()
            .flat_map(|graph| graph.content.people.iter().chain(&graph.content.notes));
        let asked = BTreeSet::from_iter(all.map(|id| canary(*id) + "\n"));
        fs::write(self.site.folder.join("asked.txt"), String::from_iter(asked))?;
        self.write_keys()?;
        let matches = self
            .command_until(
                "guest",
                &[
                    "psi",
                    "run",
                    "--file",
                    "asked.txt",
                    "--peer-key",
                    "keys.pub",
                    "--output",
                    "csv",
                ],
                |_, _| Ok(false),
            )?
            .output;
        self.check_unerased(&matches, Fate::Erased, "a private set intersection")?;
        self.check_shown(&matches, "clerk", false, "a private set intersection")?;
        let missing = self.graphs[MAIN]
            .content
            .people
            .iter()
            .find(|id| !self.fates.contains_key(id) && !matches.contains(&canary(**id)));
        require!(
            Invariant::Command,
            missing.is_none(),
            "a private set intersection lacks person {missing:?}"
        );
        Ok(())
    }
}
