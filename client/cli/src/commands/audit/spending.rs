//! `retrograph audit --pack`: the spending of privacy budgets, rebuilt from exported receipts without a server.

use std::collections::{BTreeMap, HashSet};
use std::path::{Path, PathBuf};

use retrograph_engine::Output;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_privacy::Cost;
use retrograph_server::spend_of;
use retrograph_verify::check;

use crate::evidence::{self, opening_of, read, worthless};
use crate::failure::Failure;
use crate::output::{Format, Printer};
use crate::terminal;

/// The month, the tenant, the analyst and the purpose.
type Line = [String; 4];

#[derive(Default)]
struct Sums {
    queries: i64,
    repeats: i64,
    exact: i64,
    cost: Cost,
}

/// Verifies every receipt in a folder, and prints the sums of those of private queries.
pub fn report(pack: &Path, key: Option<&Path>, format: Format) -> Result<(), Failure> {
    let own_key = pack.join("signing.pub");
    let keys = evidence::keys(key.unwrap_or(&own_key))?;
    let (mut lines, mut seen) = (BTreeMap::<Line, Sums>::new(), HashSet::new());
    for path in receipts(pack)? {
        let checked = check(&read(&path)?, &keys, &keys).map_err(worthless(&path))?;
        let opened = opening_of(&path);
        let bytes = read(&opened)?;
        // The server keeps no opening of more than 1 MiB.
        if bytes.is_empty() {
            terminal::complain(&format!(
                "warning: {} is empty, so that receipt is not counted",
                opened.display()
            ));
            continue;
        }
        let (statement, opening) = (
            &checked.statement,
            checked.check_opening(&bytes).map_err(worthless(&opened))?,
        );
        let spend = spend_of(statement, &opening).filter(|_| seen.insert(statement.id.0));
        let Some(Value::Map(facts)) = spend.map(|spend| spend.facts) else {
            continue;
        };
        let fact = |name: &str| facts.get(name).unwrap_or(&Value::Null);
        let text = |name: &str| match fact(name) {
            Value::String(text) => text.to_string(),
            _ => String::new(),
        };
        let day = SystemTime(statement.answered_at).datetime().local().date();
        let (month, purpose) = (
            format!("{:04}-{:02}", day.year(), day.month()),
            opening.purpose.as_deref().unwrap_or_default(),
        );
        let sums = lines
            .entry([month, text("tenant"), text("analyst"), purpose.to_owned()])
            .or_default();
        let is_repeat = *fact("repeat") == Value::Bool(true);
        sums.queries += 1;
        sums.repeats += i64::from(is_repeat);
        sums.exact += i64::from(!is_repeat && !fact("k").is_null());
        sums.cost = sums
            .cost
            .plus(Cost::of_budget(fact("epsilon"), fact("delta")).map_err(worthless(&opened))?);
    }
    if key.is_none() {
        terminal::remark(
            "the receipts were checked against the pack's own key; give a key that you trust with --log-key",
        );
    }
    print(lines, format)
}

fn receipts(pack: &Path) -> Result<Vec<PathBuf>, Failure> {
    let paths = std::fs::read_dir(pack).and_then(|entries| {
        entries
            .map(|entry| Ok(entry?.path()))
            .collect::<Result<Vec<_>, _>>()
    });
    let mut paths =
        paths.map_err(|error| Failure::new(format!("cannot read {}: {error}", pack.display())))?;
    // Archives from macOS have a hidden `._NAME` beside each file.
    let is_hidden = |path: &Path| {
        path.file_name()
            .is_some_and(|name| name.as_encoded_bytes().starts_with(b"."))
    };
    paths.retain(|path| {
        path.extension()
            .is_some_and(|extension| extension == "cose")
            && !is_hidden(path)
    });
    paths.sort();
    Ok(paths)
}

fn print(lines: BTreeMap<Line, Sums>, format: Format) -> Result<(), Failure> {
    let mut out = terminal::results();
    let mut printer = Printer::new(format, &mut out, terminal::width());
    printer.head(&[
        "month",
        "tenant",
        "analyst",
        "purpose",
        "queries",
        "repeats",
        "exactAnswers",
        "epsilon",
        "delta",
    ]);
    for (line, sums) in lines {
        let counts = [sums.queries, sums.repeats, sums.exact].map(Value::Int);
        let amounts = [sums.cost.epsilon(), sums.cost.delta()].map(Value::Float);
        let row = line
            .map(Value::string)
            .into_iter()
            .chain(counts)
            .chain(amounts);
        printer.print(&Vec::from_iter(row.map(Output::Value)));
    }
    Ok(printer.finish()?)
}
