//! The statistics of an audit. They follow from the lines of an inventory alone, so a server and a pack give the same.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::sync::Arc;

use clap::ValueEnum;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_server::{AuditEntry, Gap, InventoryLine, Spending, datetime};

use crate::failure::Failure;
use crate::moment::format_instant;
use crate::output::{Format, print_table};
use crate::terminal;

/// A table of the report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Part {
    /// Answers and rows by user and purpose
    Answers,
    /// The privacy budget that was spent, by month, analyst and purpose
    Spending,
    /// The periods that were not fully recorded
    Gaps,
}

/// The receipts of one user and purpose.
#[derive(Default)]
struct Answers {
    answers: i64,
    rows: i64,
    ended_early: i64,
    refused: i64,
    /// The times of the first and of the last.
    period: Option<(i64, i64)>,
}

/// A text after whether it is missing, so that missing ones sort last.
type NullsLast = (bool, Option<Arc<str>>);

/// The sums of the lines so far.
#[derive(Default)]
pub(super) struct Report {
    /// By user, purpose, impersonated user and tenant.
    answers: BTreeMap<[NullsLast; 4], Answers>,
    /// By month, tenant, analyst and purpose.
    spending: BTreeMap<[String; 4], Vec<Spending>>,
    gaps: Vec<Gap>,
    /// How many receipts lack their number of rows.
    bare: u64,
}

fn instant(micros: i64) -> Value {
    datetime(SystemTime(micros))
}

impl Report {
    /// Adds a line of an inventory, and returns it.
    pub fn add(&mut self, line: &str) -> Result<InventoryLine, Failure> {
        let line = serde_json::from_str(line).map_err(|error| {
            Failure::new(format!("a line of the inventory cannot be read: {error}"))
        })?;
        match &line {
            InventoryLine::Scope(_) => {}
            InventoryLine::Receipt(entry) => self.add_entry(entry),
            InventoryLine::Gap(gap) => self.gaps.push(gap.clone()),
        }
        Ok(line)
    }

    fn add_entry(&mut self, entry: &AuditEntry) {
        let key = [
            &entry.user,
            &entry.purpose,
            &entry.on_behalf_of,
            &entry.tenant,
        ]
        .map(|text| (text.is_none(), text.clone()));
        let (sums, time) = (self.answers.entry(key).or_default(), entry.answered_at);
        sums.answers += i64::from(!entry.is_refused);
        sums.refused += i64::from(entry.is_refused);
        sums.ended_early += i64::from(!entry.is_complete && !entry.is_refused);
        sums.rows = sums.rows.saturating_add_unsigned(entry.rows.unwrap_or(0));
        sums.period = Some(sums.period.map_or((time, time), |(first, last)| {
            (first.min(time), last.max(time))
        }));
        self.bare += u64::from(entry.rows.is_none());
        if let Some(spending) = &entry.spending {
            let day = SystemTime(time).datetime().local().date();
            let month = format!("{:04}-{:02}", day.year(), day.month());
            let key = [
                &*month,
                &spending.tenant,
                &spending.analyst,
                entry.purpose.as_deref().unwrap_or_default(),
            ];
            self.spending
                .entry(key.map(str::to_owned))
                .or_default()
                .push(spending.clone());
        }
    }

    /// Prints some parts, and says on standard error what the numbers lack.
    pub fn print(&self, parts: &[Part], format: Format) -> Result<(), Failure> {
        for (at, part) in parts.iter().enumerate() {
            if at > 0 && self.spending.is_empty() {
                break;
            } else if at > 0 {
                writeln!(terminal::results())?;
            }
            match part {
                Part::Answers => self.print_answers(format)?,
                Part::Spending => {
                    with_feature!("privacy", super::spending::print(&self.spending, format))?
                }
                Part::Gaps => self.print_gaps(format)?,
            }
        }
        for gap in self.gaps.iter().filter(|_| !parts.contains(&Part::Gaps)) {
            let [from, to] = [gap.from, gap.to].map(|micros| format_instant(SystemTime(micros)));
            terminal::complain(&format!(
                "not fully recorded in `{}` from {from} to {to}: {}",
                gap.graph, gap.reason
            ));
        }
        if self.bare > 0 {
            terminal::complain(&format!(
                "the sums lack the rows of {}: of a dropped graph whose policies may restrict you, or of an earlier \
                 release whose openings are gone, and whose spending is missing too",
                terminal::count(self.bare, "receipt")
            ));
        }
        Ok(())
    }

    fn print_answers(&self, format: Format) -> Result<(), Failure> {
        let columns = [
            "user",
            "purpose",
            "answers",
            "rows",
            "endedEarly",
            "first",
            "last",
            "refused",
            "onBehalfOf",
            "tenant",
        ];
        let rows = self.answers.iter().map(|(key, sums)| {
            let [user, purpose, on_behalf_of, tenant] = key
                .clone()
                .map(|(_, text)| text.map_or(Value::Null, Value::String));
            let [answers, rows, ended_early, refused] =
                [sums.answers, sums.rows, sums.ended_early, sums.refused].map(Value::Int);
            let (first, last) = sums.period.unwrap_or_default();
            [
                user,
                purpose,
                answers,
                rows,
                ended_early,
                instant(first),
                instant(last),
                refused,
                on_behalf_of,
                tenant,
            ]
        });
        print_table(format, &columns, rows)
    }

    fn print_gaps(&self, format: Format) -> Result<(), Failure> {
        let row = |gap: &Gap| {
            [
                Value::from(&*gap.graph),
                instant(gap.from),
                instant(gap.to),
                Value::from(&*gap.reason),
            ]
        };
        print_table(
            format,
            &["graph", "from", "to", "reason"],
            self.gaps.iter().map(row),
        )
    }
}
