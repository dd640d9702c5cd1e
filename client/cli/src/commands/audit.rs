//! `retrograph audit`: what the receipts of a graph tell.

mod pack;
mod report;
#[cfg(feature = "privacy")]
mod spending;

use std::path::PathBuf;

use clap::Args;
use retrograph_errors::ErrorCode;
use retrograph_graph::value::Value;

use self::pack::NewPack;
use self::report::{Part, Report};
use crate::failure::Failure;
use crate::options::{PeriodArguments, ServerArguments};
use crate::output::Format;
use crate::past::Point;
use crate::query::{self, QueryArguments};
use crate::remote::Place;

/// `retrograph audit`
#[derive(Debug, Args)]
#[command(
    after_help = "Example: retrograph audit harbor --month 2026-01 --export january\n\n\
    The report has a line for each user and purpose, and names the periods that were not fully recorded. An export is a \
    folder of receipts with a signed inventory, from which --pack rebuilds the report without a server."
)]
pub struct AuditArguments {
    /// The graph, by the name or the alias that it had in the period. It may have been dropped
    #[arg(required_unless_present = "pack")]
    pub graph: Option<String>,
    /// Verify a folder that --export has written, and rebuild its report without a server
    #[arg(long, value_name = "DIR", requires = "log_key", conflicts_with_all = ["graph", "from", "to", "month", "user", "tenant", "purpose", "export"])]
    pub pack: Option<PathBuf>,
    /// The file with the public keys that are trusted, one a line. It must not come from the pack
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
    /// Print only this part of the report [default: answers, and with --pack the spending too; as JSON or CSV, a pack's spending alone]
    #[arg(long, value_enum, value_name = "PART")]
    pub report: Option<Part>,
    /// How the report is printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// `retrograph audit`
pub fn audit(place: &Place, arguments: AuditArguments) -> Result<(), Failure> {
    let (report, usual): (_, &[Part]) =
        match arguments.pack.as_ref().zip(arguments.log_key.as_ref()) {
            Some((pack, key)) if arguments.output == Format::Table => {
                (pack::verify(pack, key)?, &[Part::Answers, Part::Spending])
            }
            Some((pack, key)) => (pack::verify(pack, key)?, &[Part::Spending]),
            None => (ask(place, &arguments)?, &[Part::Answers]),
        };
    report.print(
        arguments
            .report
            .as_ref()
            .map_or(usual, std::slice::from_ref),
        arguments.output,
    )
}

/// Has the database list the audit trail, and exports it if that is wanted.
fn ask(place: &Place, arguments: &AuditArguments) -> Result<Report, Failure> {
    let graph = arguments.graph.as_deref().unwrap_or_default();
    let mut session = query::begin(place, &QueryArguments::default())?;
    // The statement goes to a member that holds the graph. The trail of a dropped graph is in `system`.
    let missing = session.use_graph(graph).err();
    if missing.is_some() {
        session.use_graph("system")?;
    }
    let options = options(arguments);
    session.parameters_mut().extend([
        ("graph".to_owned(), graph.into()),
        ("options".to_owned(), options),
    ]);
    let mut pack = arguments
        .export
        .as_deref()
        .map(NewPack::create)
        .transpose()?;
    let (mut report, mut taken) = (Report::default(), Ok(()));
    let listed = session.each_row(
        "CALL audit.inventory($graph, $options)",
        "statement",
        &mut |row| {
            taken = match (&row[..], &mut pack) {
                ([Value::String(line), _, receipt, opening], Some(pack)) => report
                    .add(line)
                    .and_then(|read| pack.add(line, &read, [receipt, opening])),
                ([Value::String(line), ..], None) => report.add(line).map(drop),
                ([_, Value::String(note), ..], Some(pack)) => {
                    pack.sign(note);
                    Ok(())
                }
                _ => Err(Failure::new("the inventory has a row that is no line")),
            };
            taken.is_ok()
        },
    );
    match (listed, missing) {
        (Err(failure), Some(missing)) if failure.error_code == Some(ErrorCode::GraphNotFound) => {
            return Err(missing);
        }
        (listed, _) => listed.and(taken)?,
    }
    pack.map_or(Ok(()), |pack| pack.finish(&*session))?;
    Ok(report)
}

/// The options of `audit.inventory`.
fn options(arguments: &AuditArguments) -> Value {
    let [from, to] = match &arguments.month {
        Some(month) => month.each_ref().map(Some),
        None => [arguments.period.from.as_ref(), arguments.period.to.as_ref()],
    };
    let instant = |point: Option<&Point>| point.map_or(Value::Null, Point::instant);
    let text = |text: &Option<String>| text.as_deref().map_or(Value::Null, Value::from);
    Value::map([
        ("from", instant(from)),
        ("to", instant(to)),
        ("user", text(&arguments.user)),
        ("tenant", text(&arguments.tenant)),
        ("purpose", text(&arguments.purpose)),
        ("proofs", Value::Bool(arguments.export.is_some())),
    ])
}
