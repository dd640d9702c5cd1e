//! Graph algorithms as procedures: `CALL algo.pageRank({labels: 'Person'}) YIELD node, score`.
//!
//! A procedure copies the part of its view that the settings name into a compact graph, runs an algorithm
//! of `retrograph-algorithms` over it, and yields its rows one by one as they are wanted; one for [`paths`] copies only what it comes to. Because it reads
//! the view that the query reads, AS OF gives the answer of the past. `docs/reference/algorithms.md`
//! describes each of them.

mod guard;
mod part;
mod paths;
mod projection;
mod settings;
mod steps;

use std::sync::Arc;

use retrograph_algorithms::Orientation;
use retrograph_algorithms::betweenness::{self, betweenness};
use retrograph_algorithms::cohesion::{clustering, cores, triangles};
use retrograph_algorithms::community::{self, label_propagation, louvain};
use retrograph_algorithms::components::{strong, weak};
use retrograph_algorithms::rank::{self, page_rank};
use retrograph_graph::value::Value;

pub use self::guard::Guard;
use self::projection::Projection;
use self::settings::Settings;
use super::{CallContext, Procedure, Rows, wrong_type};
use crate::base::error::QueryError;
use crate::base::needs::Needs;
use crate::base::types::Type;

/// What computes the rows of an algorithm.
type Body = fn(&CallContext<'_>, &[Value]) -> Result<Rows, QueryError>;

/// The procedures.
pub(super) fn procedures() -> Vec<Procedure> {
    let node = ("node", Type::Node);
    let score = ("score", Type::Float);
    let community = ("community", Type::Integer);
    let component = ("component", Type::Integer);
    let path = ("path", Type::Path);
    let weight = ("weight", Type::Float);
    vec![
        algorithm(
            "algo.wcc",
            "Weakly connected components.",
            &[],
            &[node.clone(), component.clone()],
            |context, arguments| {
                let of = Run::new("algo.wcc", context, arguments.first(), &["labels", "types"])?;
                let (projection, mut guard) = of.project(Orientation::Along)?;
                let found = weak(&projection.graph, &mut guard)?;
                Ok(numbered(projection, found))
            },
        ),
        algorithm(
            "algo.scc",
            "Strongly connected components.",
            &[],
            &[node.clone(), component],
            |context, arguments| {
                let of = Run::new("algo.scc", context, arguments.first(), &["labels", "types"])?;
                let (projection, mut guard) = of.project(Orientation::Along)?;
                let found = strong(&projection.graph, &mut guard)?;
                Ok(numbered(projection, found))
            },
        ),
        algorithm(
            "algo.pageRank",
            "PageRank, personalised by `sources`.",
            &[],
            &[node.clone(), score.clone()],
            ranks,
        ),
        algorithm(
            "algo.betweenness",
            "Betweenness centrality, from `samples` nodes if given.",
            &[],
            &[node.clone(), score],
            betweennesses,
        ),
        algorithm(
            "algo.louvain",
            "Communities of high modularity, each connected.",
            &[],
            &[node.clone(), community.clone()],
            |context, arguments| {
                let known = [
                    "labels",
                    "types",
                    "weight",
                    "defaultWeight",
                    "resolution",
                    "seed",
                ];
                let of = Run::new("algo.louvain", context, arguments.first(), &known)?;
                let options = community::Options {
                    resolution: of.settings.number("resolution", 1.0, (0.0, f64::MAX))?,
                    seed: of.settings.seed()?,
                    ..community::Options::default()
                };
                let (projection, mut guard) = of.project(Orientation::Both)?;
                let found = louvain(&projection.graph, options, &mut guard)?;
                Ok(numbered(projection, found))
            },
        ),
        algorithm(
            "algo.labelPropagation",
            "Communities by label propagation.",
            &[],
            &[node.clone(), community],
            |context, arguments| {
                let known = [
                    "labels",
                    "types",
                    "weight",
                    "defaultWeight",
                    "iterations",
                    "seed",
                ];
                let of = Run::new("algo.labelPropagation", context, arguments.first(), &known)?;
                let iterations = of.settings.count("iterations", 100, 1)?;
                let seed = of.settings.seed()?;
                let (projection, mut guard) = of.project(Orientation::Both)?;
                let found = label_propagation(&projection.graph, iterations, seed, &mut guard)?;
                Ok(numbered(projection, found))
            },
        ),
        algorithm(
            "algo.kCore",
            "The greatest k of which each node belongs to the k-core.",
            &[],
            &[node.clone(), ("core", Type::Integer)],
            |context, arguments| {
                let of = Run::new(
                    "algo.kCore",
                    context,
                    arguments.first(),
                    &["labels", "types"],
                )?;
                let (projection, mut guard) = of.project(Orientation::Both)?;
                let simple = projection.graph.simple(&mut guard)?;
                let found = cores(&simple, &mut guard)?;
                Ok(numbered(projection, found))
            },
        ),
        algorithm(
            "algo.triangles",
            "Triangles and the local clustering coefficient.",
            &[],
            &[
                node.clone(),
                ("triangles", Type::Integer),
                ("coefficient", Type::Float),
            ],
            corners,
        ),
        algorithm(
            "algo.distances",
            "The weight of the shortest path from a node to each that it reaches (Dijkstra).",
            &[("source", Type::Node)],
            &[node, weight.clone()],
            paths::distances,
        ),
        algorithm(
            "algo.dijkstra",
            "The path of least weight between two nodes.",
            &[("source", Type::Node), ("target", Type::Node)],
            &[path.clone(), weight.clone()],
            paths::lightest,
        ),
        algorithm(
            "algo.aStar",
            "The path of least weight between two nodes, led by their coordinates.",
            &[("source", Type::Node), ("target", Type::Node)],
            &[path.clone(), weight.clone()],
            paths::led,
        ),
        algorithm(
            "algo.kShortestPaths",
            "The k paths of least weight between two nodes that pass no node twice (Yen).",
            &[
                ("source", Type::Node),
                ("target", Type::Node),
                ("k", Type::Integer),
            ],
            &[("index", Type::Integer), path, weight],
            paths::several,
        ),
    ]
}

/// A procedure with some parameters of its own and the settings behind them.
fn algorithm(
    name: &str,
    description: &str,
    parameters: &[(&str, Type)],
    results: &[(&str, Type)],
    body: Body,
) -> Procedure {
    let owned = |columns: &[(&str, Type)]| {
        columns
            .iter()
            .map(|(name, kind)| ((*name).to_owned(), kind.clone()))
            .collect::<Vec<_>>()
    };
    let mut parameters = owned(parameters);
    let required = parameters.len();
    parameters.push(("settings".to_owned(), Type::Map));
    Procedure {
        name: name.to_owned(),
        description: description.to_owned(),
        parameters,
        required,
        results: owned(results),
        needs: Needs::READ.of_state(),
        body: Arc::new(move |context, arguments, _| {
            context.later = Some(body(context, arguments)?);
            Ok(())
        }),
    }
}

/// A call of an algorithm.
struct Run<'r, 'c> {
    context: &'r CallContext<'c>,
    settings: Settings<'r>,
}

impl<'r, 'c> Run<'r, 'c> {
    fn new(
        name: &'static str,
        context: &'r CallContext<'c>,
        settings: Option<&'r Value>,
        known: &[&'static str],
    ) -> Result<Self, QueryError> {
        let settings = Settings::new(name, settings, known)?;
        Ok(Self { context, settings })
    }

    fn project(&self, orientation: Orientation) -> Result<(Projection, Guard<'c>), QueryError> {
        let mut guard = Guard::new(self.context);
        let projection = Projection::new(self.context, &self.settings, orientation, &mut guard)?;
        Ok((projection, guard))
    }

    fn direction(&self) -> Result<Orientation, QueryError> {
        match self.settings.get("direction") {
            None => Ok(Orientation::Along),
            Some(value) => match value {
                Value::String(name) if &**name == "outgoing" => Ok(Orientation::Along),
                Value::String(name) if &**name == "incoming" => Ok(Orientation::Against),
                Value::String(name) if &**name == "both" => Ok(Orientation::Both),
                other => {
                    let wanted = "'outgoing', 'incoming' or 'both'";
                    Err(self.settings.wrong("direction", wanted, other))
                }
            },
        }
    }
}

fn ranks(context: &CallContext<'_>, arguments: &[Value]) -> Result<Rows, QueryError> {
    let known = [
        "labels",
        "types",
        "weight",
        "defaultWeight",
        "direction",
        "damping",
        "iterations",
        "tolerance",
        "sources",
    ];
    let of = Run::new("algo.pageRank", context, arguments.first(), &known)?;
    let mut options = rank::Options {
        damping: of.settings.number("damping", 0.85, (0.0, 1.0))?,
        iterations: of.settings.count("iterations", 100, 1)?,
        tolerance: of.settings.number("tolerance", 1e-9, (0.0, 1.0))?,
        sources: Vec::new(),
    };
    let (projection, mut guard) = of.project(of.direction()?)?;
    match of.settings.get("sources") {
        None => {}
        Some(Value::List(sources)) if !sources.is_empty() => {
            for source in sources.iter() {
                let node = projection.number(&of.settings, "sources", source)?;
                options.sources.push((node, 1.0));
            }
        }
        Some(node @ Value::Node(_)) => {
            let node = projection.number(&of.settings, "sources", node)?;
            options.sources.push((node, 1.0));
        }
        Some(other) => return Err(of.settings.wrong("sources", "a node or nodes", other)),
    }
    let found = page_rank(&projection.graph, &options, &mut guard)?;
    Ok(scored(projection, found))
}

fn betweennesses(context: &CallContext<'_>, arguments: &[Value]) -> Result<Rows, QueryError> {
    let known = ["labels", "types", "direction", "samples", "seed"];
    let of = Run::new("algo.betweenness", context, arguments.first(), &known)?;
    let samples = match of.settings.get("samples") {
        None => None,
        Some(_) => Some(of.settings.count("samples", 1, 1)?),
    };
    let orientation = of.direction()?;
    let options = betweenness::Options {
        samples,
        extrapolates: true,
        seed: of.settings.seed()?,
        is_undirected: orientation == Orientation::Both,
    };
    let (projection, mut guard) = of.project(orientation)?;
    let simple = projection.graph.simple(&mut guard)?;
    let found = betweenness(&simple, options, &mut guard)?;
    Ok(scored(projection, found))
}

fn corners(context: &CallContext<'_>, arguments: &[Value]) -> Result<Rows, QueryError> {
    let of = Run::new(
        "algo.triangles",
        context,
        arguments.first(),
        &["labels", "types"],
    )?;
    let (projection, mut guard) = of.project(Orientation::Both)?;
    let simple = projection.graph.simple(&mut guard)?;
    let found = triangles(&simple, &mut guard)?;
    let bytes = projection.bytes() + simple.bytes() + found.len() * 8;
    let mut next = 0u32;
    Ok(Rows::found(bytes, move || {
        let count = *found.get(next as usize)?;
        let node = next;
        next += 1;
        let degree = simple.neighbours(node).len();
        Some(vec![
            projection.node(node),
            Value::Int(i64::try_from(count).unwrap_or(i64::MAX)),
            Value::Float(clustering(count, degree)),
        ])
    }))
}

/// A row for each node with a number.
fn numbered(projection: Projection, found: Vec<u32>) -> Rows {
    by_node(projection, found, |number| Value::Int(i64::from(number)))
}

/// A row for each node with a score.
fn scored(projection: Projection, found: Vec<f64>) -> Rows {
    by_node(projection, found, Value::Float)
}

fn by_node<T: Copy + 'static>(
    projection: Projection,
    found: Vec<T>,
    value: impl Fn(T) -> Value + 'static,
) -> Rows {
    let mut next = 0u32;
    Rows::found(
        projection.nodes.len() * 8 + found.len() * size_of::<T>() + projection.graph.bytes(),
        move || {
            let found = *found.get(next as usize)?;
            let node = projection.node(next);
            next += 1;
            Some(vec![node, value(found)])
        },
    )
}
