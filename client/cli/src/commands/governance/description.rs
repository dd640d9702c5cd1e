//! The text of a pull request. It has names of rules and counts, and never a row, a parameter or the text of a query.

use retrograph_forge::markdown::{code, table};
use retrograph_report::text;
use serde_json::Value as Json;
use sha2::{Digest as _, Sha256};

use super::asking::items;
use crate::terminal::count;

/// The most rows of one table, because a forge limits the size of a description.
const ROWS_MAX: usize = 40;

/// The most characters of a name.
const NAME_MAX: usize = 200;

fn name(value: &Json) -> String {
    code(&String::from_iter(text(value).chars().take(NAME_MAX)))
}

/// How much of the traffic a plan has seen, in sentences.
pub(super) fn coverage(coverage: &Json) -> String {
    let [queries, receipts, replayed, authorised] =
        ["queries", "receipts", "replayed", "authorised"]
            .map(|key| coverage[key].as_u64().unwrap_or(0));
    let share = 100.0 * (replayed + authorised) as f64 / queries.max(receipts).max(1) as f64;
    let elsewhere = match items(&coverage["elsewhere"]).len() {
        0 => String::new(),
        graphs => format!(
            " Other members hold {} that could not be seen.",
            count(graphs as u64, "graph")
        ),
    };
    let withheld = match coverage["withheld"].as_u64().unwrap_or(0) {
        0 => String::new(),
        graphs => format!(
            " It leaves out {} that this user may not audit, or may not read in full.",
            count(graphs, "graph")
        ),
    };
    let advice = match receipts.saturating_mul(100) < queries || replayed + authorised == 0 {
        true => " `retrograph receipts keep GRAPH --for 5%` keeps receipts for later plans.",
        false => "",
    };
    format!(
        "The impact is based on {share:.1} % of the period's traffic (statements: {queries}, with a receipt: {receipts}, replayed: {replayed}, \
         writes that were only authorised: {authorised}). Requests that were refused are not replayed, and the effect of limits, budgets and \
         flags is not estimated.{elsewhere}{withheld}{advice}"
    )
}

/// The description for a plan from the repository's file to the proposed one. `warnings` are the forecasts whose fixes it may have.
pub(super) fn of(plan: &Json, file: &str, warnings: &[Json], tests: usize) -> String {
    let changes = Vec::from_iter(
        items(&plan["changes"])
            .iter()
            .map(|change| change_row(change, warnings)),
    );
    let mut parts = vec![
        format!(
            "This changes {} in {}. Merge it to keep the changes, and then run `retrograph access apply`. To refuse a drift, close this and apply the file as it is.",
            count(changes.len() as u64, "rule"),
            code(file)
        ),
        "## Changes".to_owned(),
        table(
            ["Rule", "Change", "Why", "Reverted before"],
            &changes,
            ROWS_MAX,
        ),
        "## Impact compared with the file".to_owned(),
    ];
    match plan["obstacle"].is_null() {
        false => parts.push(format!(
            "The impact is not known, because one of the two files cannot be applied: {}",
            name(&plan["obstacle"])
        )),
        true => {
            let impact = Vec::from_iter(items(&plan["impact"]).iter().map(impact_row));
            parts.push(match impact.is_empty() {
                true => "No replayed request gains or loses a row.".to_owned(),
                false => table(
                    [
                        "Graph",
                        "Of",
                        "Requests",
                        "Rows gained",
                        "Rows lost",
                        "Newly allowed",
                        "Newly refused",
                        "Request units",
                    ],
                    &impact,
                    ROWS_MAX,
                ),
            });
            parts.push(coverage(&plan["coverage"]));
        }
    }
    if tests > 0 {
        parts.push("## Policy tests".to_owned());
        parts.push(format!("The patch has the tests of {}. They state what users may do with made-up elements, and `retrograph policy test` runs them.", count(tests as u64, "graph")));
    }
    parts.join("\n\n")
}

fn change_row(change: &Json, warnings: &[Json]) -> [String; 4] {
    let is_private = change["path"][0] == "policies" || change["path"][2] == "attributes";
    let what = match (&change["before"], &change["after"]) {
        (_, Json::Null) => "removed".to_owned(),
        (Json::Null, after) if is_private || *after == true => "added".to_owned(),
        _ if is_private => "changed".to_owned(),
        (Json::Null, after) => format!("set to {}", name(after)),
        (before, after) => format!("from {} to {}", name(before), name(after)),
    };
    let why = match warnings.iter().find(|warning| {
        warning["fix"]["path"] == change["path"] && warning["fix"]["value"] == change["after"]
    }) {
        Some(warning) => format!(
            "Forecast for {}: {}",
            text(&warning["date"]),
            name(&warning["reason"])
        ),
        None if change["user"].is_null() => "The live state differs from the file.".to_owned(),
        None => format!(
            "{} changed the live state at {}.",
            name(&change["user"]),
            text(&change["time"])
        ),
    };
    // The constant of a privilege may be data, such as the name of a person.
    let rule = match items(&change["path"]) {
        [_, role, kind, privilege] if *kind == "privileges" => format!(
            "roles.{}.privileges: {}",
            text(role),
            retrograph_cypher::redact(&text(privilege))
        )
        .into(),
        _ => change["rule"].clone(),
    };
    [
        name(&rule),
        what,
        why,
        count(change["reverts"].as_u64().unwrap_or(0), "time"),
    ]
}

fn impact_row(effect: &Json) -> [String; 8] {
    let of = match effect["by"].as_str() {
        Some("graph") => "all requests".to_owned(),
        Some("query") => format!(
            "query `{}`",
            hex::encode(&Sha256::digest(text(&effect["name"]))[..4])
        ),
        Some("label") => format!("queries that name {}", name(&effect["name"])),
        _ => format!("{} {}", text(&effect["by"]), name(&effect["name"])),
    };
    let [requests, gained, lost, allowed, refused] =
        ["requests", "gained", "lost", "allowed", "refused"].map(|key| text(&effect[key]));
    [
        name(&effect["graph"]),
        of,
        requests,
        gained,
        lost,
        allowed,
        refused,
        format!("{} to {}", effect["unitsBefore"], effect["unitsAfter"]),
    ]
}
