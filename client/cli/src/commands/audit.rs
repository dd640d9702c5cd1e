//! `retrograph audit`: what the receipts of a graph tell.

#[cfg(feature = "privacy")]
mod spending;

use std::fs;
use std::path::{Path, PathBuf};

use clap::Args;
use retrograph_graph::value::Value;

use crate::conversation::Conversation;
use crate::evidence::{fetch, write};
use crate::failure::Failure;
use crate::options::{PeriodArguments, ServerArguments};
use crate::output::Format;
use crate::past::{Point, bounds, literal};
use crate::query::{QueryArguments, rows};
use crate::remote::Place;
use crate::{query, terminal};

/// How others check what is exported.
const HOW_TO_CHECK: &str = include_str!("how_to_check.txt");

/// `retrograph audit`
#[derive(Debug, Args)]
#[command(
    after_help = "Example: retrograph audit harbor --month 2026-01 --export january\n\n\
    The report has a line for each user and purpose. An export is a folder of receipts with the key that signed them, \
    which others check without Retrograph; it says how."
)]
pub struct AuditArguments {
    /// The graph
    #[arg(required_unless_present = "pack")]
    pub graph: Option<String>,
    /// Rebuild the spending of privacy budgets from a folder that --export has written, without a server
    #[arg(long, value_name = "DIR", conflicts_with_all = ["graph", "from", "to", "month", "user", "tenant", "purpose", "export"])]
    pub pack: Option<PathBuf>,
    /// The public key that the receipts of the pack must be signed with [default: signing.pub of the pack]
    #[arg(long, value_name = "FILE", requires = "pack")]
    pub log_key: Option<PathBuf>,
    #[command(flatten)]
    pub period: PeriodArguments,
    /// Answers given in a month, such as 2026-01, by UTC
    #[arg(long, value_name = "MONTH", conflicts_with_all = ["from", "to"], value_parser = Point::parse_month)]
    pub month: Option<[Point; 2]>,
    /// Those of one user
    #[arg(long, value_name = "NAME")]
    pub user: Option<String>,
    /// Those of the users of one tenant
    #[arg(long, value_name = "NAME")]
    pub tenant: Option<String>,
    /// Those for one purpose, such as a case
    #[arg(long, value_name = "TEXT")]
    pub purpose: Option<String>,
    /// Write the receipts into a new folder, too
    #[arg(long, value_name = "DIR")]
    pub export: Option<PathBuf>,
    /// How the report is printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// `retrograph audit`
pub fn audit(place: &Place, arguments: AuditArguments) -> Result<(), Failure> {
    let AuditArguments {
        graph,
        pack,
        log_key,
        period,
        month,
        user,
        tenant,
        purpose,
        export,
        output,
        server: _,
    } = arguments;
    if let Some(pack) = pack {
        return with_feature!(
            "privacy",
            spending::report(&pack, log_key.as_deref(), output)
        );
    }
    let graph = graph.unwrap_or_default();
    let bounds = match &month {
        Some([from, to]) => format!("{}, {}", from.text(), to.text()),
        None => bounds([&period.from, &period.to]),
    };
    let wanted = [("user", user), ("tenant", tenant), ("purpose", purpose)];
    let wanted = wanted
        .into_iter()
        .filter_map(|(name, wanted)| Some(format!(" AND {name} = {}", literal(&wanted?))));
    // The queries of the audit may leave receipts, which are not a part of it.
    let mut session = query::begin(place, &QueryArguments::default())?;
    session.use_graph(&graph)?;
    let last =
        format!("CALL graph.receipts({bounds}) YIELD answeredAt RETURN toString(max(answeredAt))");
    let is_earlier = match rows(&*session, &last)?.first().and_then(|row| row.first()) {
        Some(Value::String(last)) => format!("answeredAt <= datetime({})", literal(last)),
        _ => "false".to_owned(),
    };
    let found = format!(
        "CALL graph.receipts({bounds}) YIELD id, user, tenant, purpose, rows, complete, answeredAt \
         WHERE {is_earlier}{}",
        wanted.collect::<String>()
    );
    if let Some(folder) = export {
        export_to(&mut *session, &found, &folder)?;
    }
    // The report opens the data directory itself.
    drop(session);
    let report = format!(
        "{found} RETURN user, purpose, count(*) AS answers, sum(rows) AS rows, \
         sum(CASE WHEN complete THEN 0 ELSE 1 END) AS endedEarly, \
         min(answeredAt) AS first, max(answeredAt) AS last ORDER BY user, purpose"
    );
    let query = QueryArguments {
        graph: Some(graph.clone()),
        text: Some(report),
        output,
        ..QueryArguments::default()
    };
    query::run(place, query)?;
    let mut session = query::begin(place, &QueryArguments::default())?;
    session.use_graph(&graph)?;
    let gaps = format!(
        "CALL graph.receipts({bounds}) YIELD run, number, answeredAt WHERE {is_earlier} \
         WITH run, max(number) - min(number) + 1 - count(*) AS missing RETURN sum(missing)"
    );
    match rows(&*session, &gaps)?.first().and_then(|row| row.first()) {
        Some(Value::Int(0)) => {}
        Some(Value::Int(missing)) => terminal::remark(&format!(
            "{missing} numbers are missing between the first and the last receipt of the period: answers that could \
             not be stated, or that you may not see"
        )),
        _ => return Err(Failure::new("the receipts cannot be counted")),
    }
    Ok(())
}

/// Writes receipts into a new folder, with the key that signed them.
fn export_to(session: &mut dyn Conversation, found: &str, folder: &Path) -> Result<(), Failure> {
    let failed = |error| Failure::new(format!("cannot write {}: {error}", folder.display()));
    fs::create_dir(folder).map_err(failed)?;
    let ids = rows(session, &format!("{found} RETURN id"))?;
    let count = ids.len();
    for id in ids.into_iter().flatten() {
        let Value::String(name) = &id else { continue };
        let path = folder.join(format!("{name}.cose"));
        if let Some(proof) = fetch(session, id)? {
            write(&path, &proof)?;
        }
    }
    let keys = rows(session, "CALL graph.receiptKey() YIELD key RETURN key")?;
    if let Some(Value::String(key)) = keys.first().and_then(|row| row.first()) {
        fs::write(folder.join("signing.pub"), format!("{key}\n")).map_err(failed)?;
    }
    fs::write(folder.join("README.txt"), HOW_TO_CHECK).map_err(failed)?;
    let count = terminal::count(count as u64, "receipt");
    terminal::remark(&format!("wrote {count} to {}", folder.display()));
    Ok(())
}
