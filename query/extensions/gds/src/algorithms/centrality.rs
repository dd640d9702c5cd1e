//! PageRank, betweenness and degree.

use retrograph_algorithms::Orientation;
use retrograph_algorithms::{betweenness, rank};
use retrograph_engine::QueryError;
use retrograph_engine::types::Type;
use retrograph_graph::value::Value;

use super::{Algorithm, Found, Outcome, Run};
use crate::distribution;
use crate::selection::Undirected;

pub(super) fn all() -> Vec<Algorithm> {
    let algorithm = |name, description, own: &[(&'static str, Type)], bytes, run| Algorithm {
        name,
        description,
        streamed: vec![("nodeId", Type::Integer), ("score", Type::Float)],
        summary: [own, &[("centralityDistribution", Type::Map)]].concat(),
        links: None,
        bytes,
        run,
    };
    vec![
        algorithm(
            "pageRank",
            "PageRank",
            &[
                ("ranIterations", Type::Integer),
                ("didConverge", Type::Boolean),
            ],
            32,
            page_rank,
        ),
        algorithm(
            "betweenness",
            "Betweenness centrality",
            &[],
            44,
            betweenness,
        ),
        algorithm(
            "degree",
            "The number, or the weight, of each node's relationships",
            &[],
            8,
            degree,
        ),
    ]
}

fn scored(scores: Vec<f64>, mut summary: Vec<Value>) -> Outcome {
    let found = Found::of(scores.iter().copied().map(Value::Float));
    summary.push(distribution::of_scores(scores));
    Outcome { found, summary }
}

fn page_rank(run: &mut Run<'_, '_>) -> Result<Outcome, QueryError> {
    let (config, weight) = (run.config, run.weight()?);
    let mut sources = run.selection.nodes_of(config, "sourceNodes")?;
    sources.sort_unstable();
    sources.dedup();
    let options = rank::Options {
        damping: config.number("dampingFactor", 0.85, [0.0, 0.999_999])?,
        iterations: config.count_or("maxIterations", 20, 1)?,
        tolerance: config.number("tolerance", 1e-7, [0.0, f64::MAX])?,
        sources: sources.iter().map(|node| (*node, 1.0)).collect(),
    };
    let scaler = SCALERS[config.choice("scaler", &SCALERS)?];
    run.begin()?;
    let graph = run
        .selection
        .graph(weight.as_ref(), Orientation::Along, run.watcher)?;
    let ranks = rank::iterate(&graph, &options, run.watcher)?;
    // In GDS each source begins with 1, and the rank of a node that leads nowhere is lost. That differs by a factor only.
    let is_dead_end = |node: &u32| graph.places(*node).all(|place| graph.weight(place) == 0.0);
    let lost: f64 = (0..graph.nodes())
        .filter(is_dead_end)
        .map(|node| ranks.scores[node as usize])
        .sum();
    let (total, jump) = (
        if sources.is_empty() {
            ranks.scores.len()
        } else {
            sources.len()
        } as f64,
        1.0 - options.damping,
    );
    let scores = ranks
        .scores
        .iter()
        .map(|score| score * total * jump / (jump + options.damping * lost))
        .collect();
    Ok(scored(
        scaled(scores, scaler),
        vec![
            Value::Int(ranks.iterations.into()),
            Value::Bool(ranks.has_converged),
        ],
    ))
}

const SCALERS: [&str; 8] = [
    "NONE", "L1Norm", "L2Norm", "Max", "MinMax", "Mean", "StdScore", "Log",
];

fn scaled(scores: Vec<f64>, scaler: &str) -> Vec<f64> {
    let (all, count) = (|| scores.iter().copied(), scores.len() as f64);
    let (min, max, mean) = (
        all().fold(f64::INFINITY, f64::min),
        all().fold(0.0, f64::max),
        all().sum::<f64>() / count,
    );
    let (offset, divisor) = match scaler {
        "L1Norm" => (0.0, all().sum()),
        "L2Norm" => (0.0, all().map(|it| it * it).sum::<f64>().sqrt()),
        "Max" => (0.0, max),
        "MinMax" => (min, max - min),
        "Mean" => (mean, max - min),
        "StdScore" => (
            mean,
            (all().map(|it| (it - mean).powi(2)).sum::<f64>() / count).sqrt(),
        ),
        "Log" => return all().map(f64::ln).collect(),
        _ => return scores,
    };
    all()
        .map(|score| {
            if divisor > 0.0 {
                (score - offset) / divisor
            } else {
                0.0
            }
        })
        .collect()
}

fn betweenness(run: &mut Run<'_, '_>) -> Result<Outcome, QueryError> {
    let weight = run.weight()?;
    let options = betweenness::Options {
        samples: run.config.count("samplingSize", None, 1)?,
        extrapolates: false,
        seed: run.config.seed("samplingSeed")?,
        is_undirected: run.selection.is_undirected(),
    };
    run.begin()?;
    let graph = run
        .selection
        .graph(weight.as_ref(), Orientation::Along, run.watcher)?;
    if (0..graph.size()).any(|place| graph.weight(place) == 0.0) {
        return Err(run.config.wrong(
            "relationshipWeightProperty",
            "a property whose values are above 0",
        ));
    }
    let scores = match weight {
        Some(_) => betweenness::weighted(&graph, options, run.watcher)?,
        None => betweenness::betweenness(&graph, options, run.watcher)?,
    };
    Ok(scored(scores, Vec::new()))
}

fn degree(run: &mut Run<'_, '_>) -> Result<Outcome, QueryError> {
    let (weight, orientation) = (
        run.weight()?,
        run.config
            .choice("orientation", &["NATURAL", "REVERSE", "UNDIRECTED"])?,
    );
    run.begin()?;
    let mut scores = vec![0.0; run.selection.places.len()];
    run.selection.visit(
        weight.as_ref(),
        Undirected::Twice,
        run.watcher,
        |edge, _| {
            let counted = [(edge.from, orientation != 1), (edge.to, orientation != 0)];
            counted
                .iter()
                .filter(|(_, counts)| *counts)
                .for_each(|(node, _)| scores[*node as usize] += edge.weight);
        },
    )?;
    Ok(scored(scores, Vec::new()))
}
