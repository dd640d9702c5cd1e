//! `retrograph receipts`: which answers have receipts.

use std::path::{Path, PathBuf};

use clap::Subcommand;
use retrograph_graph::value::Value;

use crate::conversation::Conversation;
use crate::evidence::{fetch, statement_of, use_graph_of, write, write_file};
use crate::failure::Failure;
use crate::options::{PeriodArguments, ServerArguments};
use crate::output::Format;
use crate::past::{bounds, literal};
use crate::query;
use crate::query::{QueryArguments, rows};
use crate::remote::Place;

/// `retrograph receipts …`
#[derive(Debug, Subcommand)]
pub enum ReceiptsAction {
    /// Say for which answers of a graph receipts are kept; queries can ask for one in any case
    #[command(after_help = "Example: retrograph receipts keep harbor --for all")]
    Keep {
        /// The graph
        graph: String,
        /// `all`, `none`, or a share that is drawn by lot, such as 5%
        #[arg(long, value_name = "SHARE", value_parser = parse_share)]
        r#for: f64,
        /// And all answers to the users of this role; may be said several times
        #[arg(long = "role", value_name = "NAME")]
        roles: Vec<String>,
        /// Have queries fail whose answers cannot be stated at once
        #[arg(long)]
        required: bool,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// List the receipts of a graph: those of your own queries, or all if you may audit
    #[command(
        after_help = "Example: retrograph receipts list harbor --from 2026-01-01 --to 2026-02-01"
    )]
    List {
        /// The graph
        graph: String,
        #[command(flatten)]
        period: PeriodArguments,
        /// How it is printed
        #[arg(long, value_enum, default_value_t = Format::Table)]
        output: Format,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Make another key that signs receipts; those of the old one stay good
    #[command(after_help = "Example: retrograph receipts rotate-key")]
    RotateKey {
        /// The old key is lost or locked, so that it cannot vouch for the new one
        #[arg(long)]
        lost: bool,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Fetch the receipt that was promised, with the opening beside it
    #[command(after_help = "Example: retrograph receipts redeem p.cose --to r.cose")]
    Redeem {
        /// The promise
        promise: PathBuf,
        /// Where the receipt is written
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Fetch a receipt, with the opening beside it
    #[command(after_help = "Example: retrograph receipts get harbor 01a8f2c4-… --to r.cose")]
    Get {
        /// The graph
        graph: String,
        /// Its id
        #[arg(required_unless_present = "commit")]
        id: Option<String>,
        /// That of the commit which made this version; acts of administration are commits of the graph `system`
        #[arg(long, value_name = "VERSION", conflicts_with = "id")]
        commit: Option<u64>,
        /// Where it is written
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
        #[command(flatten)]
        server: ServerArguments,
    },
}

impl ReceiptsAction {
    /// The server that is asked.
    pub const fn server(&self) -> &ServerArguments {
        match self {
            Self::Keep { server, .. }
            | Self::List { server, .. }
            | Self::RotateKey { server, .. }
            | Self::Redeem { server, .. }
            | Self::Get { server, .. } => server,
        }
    }
}

fn parse_share(text: &str) -> Result<f64, String> {
    let share = match text {
        "all" => Some(1.0),
        "none" => Some(0.0),
        text => text
            .strip_suffix('%')
            .and_then(|percent| percent.trim().parse().ok())
            .map(|percent: f64| percent / 100.0),
    };
    share
        .filter(|share| (0.0..=1.0).contains(share))
        .ok_or_else(|| "say `all`, `none`, or a share such as 5%".to_owned())
}

/// `retrograph receipts …`
pub fn run(place: &Place, action: ReceiptsAction) -> Result<(), Failure> {
    let query = match action {
        ReceiptsAction::Keep {
            graph,
            r#for: share,
            roles,
            required,
            ..
        } => QueryArguments {
            text: Some(format!(
                "CALL graph.issueReceipts({}, {share:?}, {required}, [{}])",
                literal(&graph),
                Vec::from_iter(roles.iter().map(|role| literal(role))).join(", ")
            )),
            graph: Some(graph),
            ..QueryArguments::default()
        },
        ReceiptsAction::List {
            graph,
            period,
            output,
            ..
        } => QueryArguments {
            graph: Some(graph),
            text: Some(format!(
                "CALL graph.receipts({}) YIELD id, answeredAt, user, purpose, version, rows, query",
                bounds([&period.from, &period.to])
            )),
            output,
            ..QueryArguments::default()
        },
        ReceiptsAction::RotateKey { lost, .. } => QueryArguments {
            graph: Some("system".to_owned()),
            text: Some(format!("CALL graph.rotateReceiptKey({lost})")),
            ..QueryArguments::default()
        },
        ReceiptsAction::Redeem { promise, to, .. } => return redeem(place, &promise, &to),
        ReceiptsAction::Get {
            graph,
            id,
            commit,
            to,
            ..
        } => {
            let mut session = query::begin(place, &QueryArguments::default())?;
            session.use_graph(&graph)?;
            let none = || Failure::new("the graph has no such receipt for you");
            return match commit {
                Some(version) => write_file(&to, &of_commit(&*session, version)?.ok_or_else(none)?),
                None => {
                    let found = fetch(&mut *session, id.unwrap_or_default().into())?;
                    write(&to, &found.ok_or_else(none)?)
                }
            };
        }
    };
    query::run(place, query)
}

/// Fetches the receipt that was promised, from whichever graph has it.
fn redeem(place: &Place, promise: &Path, to: &Path) -> Result<(), Failure> {
    let statement = statement_of(promise)?;
    let mut session = query::begin(place, &QueryArguments::default())?;
    if use_graph_of(&mut *session, &statement)?
        && let Some(proof) = fetch(&mut *session, Value::string(statement.id.to_string()))?
    {
        return write(to, &proof);
    }
    Err(Failure::new(
        "no graph here has this receipt for you; once the deadline has passed that `retrograph verify` tells, the promise is \
         broken",
    ))
}

/// The receipt of the commit that made a version.
fn of_commit(session: &dyn Conversation, version: u64) -> Result<Option<Vec<u8>>, Failure> {
    let asked = format!("CALL graph.commitReceipt({version}) YIELD receipt RETURN [receipt]");
    Ok(
        match rows(session, &asked)?.first().and_then(|row| row.first()) {
            Some(Value::Bytes(receipt)) => Some(receipt.to_vec()),
            _ => None,
        },
    )
}
