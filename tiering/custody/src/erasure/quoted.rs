//! The records of `system` that quote a value of a subject: the scripts of releases, the keys of privacy models, and the stored
//! answers of private queries.
//! They are redacted like the subject itself.

use std::collections::HashSet;
use std::sync::Arc;

use retrograph_engine::output::element_of;
use retrograph_engine::{Parameters, QueryError};
use retrograph_graph::Graph;
use retrograph_graph::redaction::{Extent, Order};
use retrograph_graph::value::Value;
use retrograph_server::{Database, Field as _, GraphInfo, Traces, read_parameters, spend_of};

use super::reach::{self, Chosen};
use crate::custody::has_records;
use crate::procedure::failed;

/// The order for `system` that goes with an order for a graph, if any record quotes a value.
pub(super) fn order(
    database: &Database,
    (info, graph): (&GraphInfo, &Arc<Graph>),
    order: &Order,
) -> Result<Option<Order>, QueryError> {
    let has_spends = has_records(database, "PrivacySpend");
    if !(has_records(database, "PrivacyDataset") || has_records(database, "Release")) {
        return Ok(None);
    }
    let traces = Traces::of_subjects(graph, &order.subjects)?;
    let (mut reveals, mut chosen) = (traces.reveals(database, graph), Chosen::new());
    let mut choose = |id: &str, names: &[&str]| {
        let names = names.iter().map(|name| Arc::from(*name)).collect();
        chosen.extend(element_of(id).map(|element| (element, Some(names))));
    };

    let relatives = database.relatives(info.group).map_err(failed)?;
    let groups = Vec::from_iter(relatives.iter().map(|it| it.group).chain([info.group]));
    let text =
        "MATCH (r:Release) WHERE r.group IN $groups RETURN r {.change, element: elementId(r)}";
    for release in database
        .records()?
        .run(text, [("groups", groups.to_value())])?
    {
        if reveals(&release.text("change"), &Parameters::new(), false)? {
            choose(&release.text("element"), &["change"]);
        }
    }

    // The key of a spend is a hash of its query, against which a guess at a quoted value can be tested.
    let mut quoting = HashSet::new();
    let family = retrograph_server::generation_domain(graph);
    for (_, copy) in reach::family(database, family)?
        .iter()
        .filter(|_| has_spends)
    {
        database.each_quoting(copy, &traces, &mut |statement, opening| {
            if let Some(Value::Map(facts)) = spend_of(statement, opening).map(|it| it.facts) {
                quoting.extend(facts.get("spend").and_then(Arc::<str>::from_value));
            }
        })?;
    }
    let origin = graph.incarnation_entries().first().map(|it| it.parent.0);
    let dataset = origin.or_else(|| Some(graph.identity()?.graph));
    let dataset = Value::string(dataset.map(hex::encode).unwrap_or_default());
    let text =
        "MATCH (s:PrivacySpend {dataset: $dataset}) RETURN s {.id, .answer, element: elementId(s)}";
    for spend in database
        .records()?
        .run(text, [("dataset", dataset.clone())])?
    {
        let answer = spend
            .bytes("answer")
            .and_then(|bytes| read_parameters(&bytes));
        if quoting.contains(&spend.text("id")) || reveals("", &answer.unwrap_or_default(), false)? {
            choose(&spend.text("element"), &["answer", "key"]);
        }
    }
    let text = "MATCH (m:PrivacyDataset|PrivacyRelease) WHERE $dataset IN [m.id, m.dataset] RETURN {element: elementId(m)}";
    for found in database.records()?.run(text, [("dataset", dataset)])? {
        let id = found.text("element");
        // A dataset has had each model that was declared.
        let values = element_of(&id).map(|element| database.system_graph().values_of(element));
        for (_, value) in values.transpose()?.unwrap_or_default() {
            let model = Arc::<[u8]>::from_value(&value).and_then(|bytes| read_parameters(&bytes));
            let keys = model.and_then(|mut model| model.remove_entry("keys"));
            if reveals("", &Parameters::from_iter(keys), false)? {
                choose(&id, &["model"]);
            }
        }
    }

    if chosen.is_empty() {
        return Ok(None);
    }
    let order = reach::order(
        database.system_graph(),
        &order.erasure,
        chosen,
        Some(Vec::new()),
    )?;
    Ok(Some(Order {
        extent: Extent::Plain,
        ..order
    }))
}
