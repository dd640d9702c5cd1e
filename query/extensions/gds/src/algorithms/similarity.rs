//! Node similarity.

use retrograph_algorithms::Orientation;
use retrograph_algorithms::similarity::{Metric, Options, similar};
use retrograph_engine::QueryError;
use retrograph_engine::types::Type;
use retrograph_graph::value::Value;

use super::{Algorithm, Found, Link, Outcome, Run};
use crate::call::count;
use crate::distribution;
use crate::projection::id_value;

pub(super) fn algorithm() -> Algorithm {
    Algorithm {
        name: "nodeSimilarity",
        description: "The pairs of nodes that share the most neighbours",
        streamed: vec![
            ("node1", Type::Integer),
            ("node2", Type::Integer),
            ("similarity", Type::Float),
        ],
        summary: vec![
            ("nodesCompared", Type::Integer),
            ("similarityPairs", Type::Integer),
            ("similarityDistribution", Type::Map),
        ],
        links: Some(None),
        bytes: 2_000,
        run,
    }
}

fn run(run: &mut Run<'_, '_>) -> Result<Outcome, QueryError> {
    let (config, weight) = (run.config, run.weight()?);
    let [top, bottom] = [
        config.count_or("topK", 10, 1)?,
        config.count_or("bottomK", 10, 1)?,
    ];
    let [top_all, bottom_all] = [
        config.count_or("topN", 0, 0)?,
        config.count_or("bottomN", 0, 0)?,
    ];
    // As in GDS, the default of one of the two stands for "not given".
    if (top != 10 && bottom != 10) || (top_all > 0 && bottom_all > 0) {
        return Err(config.wrong(
            "bottomK` or `bottomN",
            "left out if `topK` or `topN` is given",
        ));
    }
    let options = Options {
        metric: [Metric::Jaccard, Metric::Overlap, Metric::Cosine]
            [config.choice("similarityMetric", &["JACCARD", "OVERLAP", "COSINE"])?],
        degrees: config.count_or("degreeCutoff", 1, 1)? as usize
            ..=config.count_or("upperDegreeCutoff", i32::MAX.cast_unsigned(), 1)? as usize,
        cutoff: config.number("similarityCutoff", 1e-42, [0.0, 1.0])?,
        per_node: if bottom == 10 { top } else { bottom } as usize,
        takes_least: bottom != 10,
    };
    // It only lets GDS skip pairs without a common neighbour.
    config.value("useComponents", Value::Bool(false));
    run.begin()?;
    let sets = run
        .selection
        .graph(weight.as_ref(), Orientation::Along, run.watcher)?;
    let (mut pairs, compared) = similar(&sets, &options, weight.is_some(), run.watcher)?;
    if top_all > 0 || bottom_all > 0 {
        pairs.sort_by(|one, other| {
            if top_all > 0 {
                other.weight.total_cmp(&one.weight)
            } else {
                one.weight.total_cmp(&other.weight)
            }
        });
        pairs.truncate(top_all.max(bottom_all) as usize);
    }
    run.watcher
        .keep(pairs.len() * (size_of::<Link>() + 3 * size_of::<Value>()))?;
    let id = |node| id_value(run.selection.id(node));
    let links = pairs.iter().map(|pair| Link {
        ends: [pair.from, pair.to],
        value: pair.weight,
        row: vec![id(pair.from), id(pair.to), Value::Float(pair.weight)],
        written: Vec::new(),
    });
    let summary = vec![
        count(compared),
        count(pairs.len()),
        distribution::of_scores(pairs.iter().map(|pair| pair.weight).collect()),
    ];
    Ok(Outcome {
        found: Found::Links(links.collect()),
        summary,
    })
}
