//! `retrograph receipts` and `retrograph audit`: which answers have receipts, and what they tell.

#[cfg(feature = "privacy")]
mod spending;

use std::fs;
use std::path::Path;

use retrograph_graph::value::Value;

use super::query;
use super::receipt::{rows, statement_of, use_graph_of};
use crate::args::{AuditArguments, QueryArguments, ReceiptsAction};
use crate::conversation::{Conversation, Proof};
use crate::evidence::{write, write_file};
use crate::failure::Failure;
use crate::past::{Point, literal};
use crate::remote::Place;
use crate::terminal;

/// How others check what is exported.
const HOW_TO_CHECK: &str = include_str!("how_to_check.txt");

/// `retrograph receipts …`
pub fn receipts(place: &Place, action: ReceiptsAction) -> Result<(), Failure> {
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
                "CALL graph.receipts({}) YIELD id, answeredAt, user, purpose, version, rows, query \
                 RETURN id, answeredAt, user, purpose, version, rows, query",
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

/// From when to when, as `graph.receipts` is told.
fn bounds(period: [&Option<Point>; 2]) -> String {
    let bounds = period.map(|bound| bound.as_ref().map_or("null", Point::text));
    bounds.join(", ")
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

/// A receipt that the graph keeps.
fn fetch(session: &mut dyn Conversation, id: Value) -> Result<Option<Proof>, Failure> {
    session.parameters_mut().insert("id".to_owned(), id);
    let asked = "CALL graph.receipt($id) YIELD receipt, opening RETURN [receipt, opening]";
    let found = rows(session, asked)?;
    let bytes = |value: Option<&Value>| match value {
        Some(Value::Bytes(bytes)) => bytes.to_vec(),
        _ => Vec::new(),
    };
    Ok(found.first().map(|row| Proof {
        receipt: bytes(row.first()),
        opening: bytes(row.get(1)),
    }))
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
