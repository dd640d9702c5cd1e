//! Components, communities, triangles and cores.

use std::collections::BTreeMap;

use retrograph_algorithms::cohesion::{clustering, cores, triangles};
use retrograph_algorithms::{Edge, Graph, Orientation, community, components};
use retrograph_engine::QueryError;
use retrograph_engine::types::Type;
use retrograph_graph::value::Value;

use super::{Algorithm, Found, OfNode, Outcome, Run};
use crate::call::count;
use crate::config::as_number;
use crate::distribution;
use crate::modes::Mode;

pub(super) fn all() -> Vec<Algorithm> {
    let algorithm = |name,
                     description,
                     streamed: &[(&'static str, Type)],
                     summary: &[(&'static str, Type)],
                     bytes,
                     run| Algorithm {
        name,
        description,
        streamed: [&[("nodeId", Type::Integer)], streamed].concat(),
        summary: summary.to_vec(),
        links: None,
        bytes,
        run,
    };
    let integer = |name| (name, Type::Integer);
    let components = [
        integer("componentCount"),
        ("componentDistribution", Type::Map),
    ];
    let communities = |own: &[(&'static str, Type)]| {
        [
            &[
                integer("communityCount"),
                ("communityDistribution", Type::Map),
            ],
            own,
        ]
        .concat()
    };
    let levels = [
        ("modularity", Type::Float),
        ("modularities", Type::list()),
        integer("ranLevels"),
    ];
    vec![
        algorithm(
            "wcc",
            "Weakly connected components",
            &[integer("componentId")],
            &components,
            16,
            weak,
        ),
        algorithm(
            "scc",
            "Strongly connected components",
            &[integer("componentId")],
            &components,
            32,
            strong,
        ),
        algorithm(
            "louvain",
            "Communities of high modularity",
            &[
                integer("communityId"),
                ("intermediateCommunityIds", Type::list()),
            ],
            &communities(&levels),
            96,
            louvain,
        ),
        algorithm(
            "labelPropagation",
            "Communities by label propagation",
            &[integer("communityId")],
            &communities(&[integer("ranIterations"), ("didConverge", Type::Boolean)]),
            36,
            propagation,
        ),
        algorithm(
            "triangleCount",
            "The triangles of each node",
            &[integer("triangleCount")],
            &[integer("globalTriangleCount"), integer("nodeCount")],
            20,
            triangle_count,
        ),
        algorithm(
            "localClusteringCoefficient",
            "The local clustering coefficient",
            &[("localClusteringCoefficient", Type::Float)],
            &[
                ("averageClusteringCoefficient", Type::Float),
                integer("nodeCount"),
            ],
            20,
            coefficients,
        ),
        algorithm(
            "kcore",
            "The greatest k for which each node is in the k-core",
            &[integer("coreValue")],
            &[integer("degeneracy")],
            20,
            core_values,
        ),
    ]
}

/// The settings that all algorithms with groups of nodes have.
struct Grouping {
    size_min: usize,
    is_consecutive: bool,
}

impl Grouping {
    fn new(run: &Run<'_, '_>, size_key: &str) -> Result<Self, QueryError> {
        Ok(Self {
            size_min: run.config.count(size_key, None, 1)?.unwrap_or(1) as usize,
            is_consecutive: run.config.flag("consecutiveIds", false)?,
        })
    }

    /// The summary begins with the number of groups and their sizes.
    fn outcome(&self, ids: &[i64], own: Vec<Value>) -> Outcome {
        let mut groups = BTreeMap::<i64, (i64, usize)>::new();
        for id in ids {
            let next = groups.len() as i64;
            groups.entry(*id).or_insert((next, 0)).1 += 1;
        }
        let of_node = |id: &i64| {
            Some(groups[id])
                .filter(|(_, size)| *size >= self.size_min)
                .map(|(number, _)| OfNode {
                    stored: Value::Int(if self.is_consecutive { number } else { *id }),
                    streamed: None,
                })
        };
        let summary = [
            vec![
                count(groups.len()),
                distribution::of_sizes(groups.values().map(|(_, size)| *size)),
            ],
            own,
        ]
        .concat();
        Outcome {
            found: Found::Nodes(ids.iter().map(of_node).collect()),
            summary,
        }
    }
}

/// The groups with which nodes begin: for each node the first node with its seed, and the id of each node's group. A node without a
/// seed gets an id above all seeds.
fn seeds(run: &Run<'_, '_>) -> Result<(Vec<u32>, Vec<i64>), QueryError> {
    let Some(values) = run.selection.property(run.config, "seedProperty")? else {
        return Ok((0..run.selection.len())
            .map(|node| (node, i64::from(node)))
            .unzip());
    };
    let seed = |value: &Value| match value {
        Value::Null => Ok(None),
        Value::Int(seed) => Ok(Some(*seed)),
        _ => Err(run.config.wrong("seedProperty", "a property of integers")),
    };
    let seeds = values.iter().map(seed).collect::<Result<Vec<_>, _>>()?;
    let (free, mut firsts) = (
        seeds
            .iter()
            .flatten()
            .max()
            .map_or(0, |most| most.saturating_add(1)),
        BTreeMap::new(),
    );
    Ok((0..)
        .zip(seeds)
        .map(|(node, seed)| {
            seed.map_or((node, free.wrapping_add(node.into())), |seed| {
                (*firsts.entry(seed).or_insert(node), seed)
            })
        })
        .unzip())
}

fn widened(ids: &[u32]) -> Vec<i64> {
    ids.iter().copied().map(i64::from).collect()
}

fn weak(run: &mut Run<'_, '_>) -> Result<Outcome, QueryError> {
    let (grouping, weight, (firsts, ids)) = (
        Grouping::new(run, "minComponentSize")?,
        run.weight()?,
        seeds(run)?,
    );
    let threshold = run.config.number("threshold", 0.0, [0.0, f64::MAX])?;
    let has_threshold = run.config.has("threshold");
    if threshold > 0.0 && weight.is_none() {
        return Err(run
            .config
            .wrong("relationshipWeightProperty", "given with a `threshold`"));
    }
    run.begin()?;
    let graph =
        run.selection
            .graph_of(weight.as_ref(), Orientation::Along, run.watcher, |edge| {
                !has_threshold || edge.weight > threshold
            })?;
    let found = components::weak(&graph, run.watcher)?;
    // Components that share a seed are one.
    let shared = Vec::from_iter(firsts.iter().zip(&found).map(|(first, own)| Edge {
        from: found[*first as usize],
        to: *own,
        weight: 1.0,
    }));
    let joined = components::weak(
        &Graph::new(graph.nodes(), &shared, Orientation::Along, false).unwrap_or_default(),
        run.watcher,
    )?;
    let mut least = vec![i64::MAX; found.len()];
    let group = |node: usize| joined[found[node] as usize] as usize;
    (0..found.len()).for_each(|node| least[group(node)] = least[group(node)].min(ids[node]));
    Ok(grouping.outcome(
        &Vec::from_iter((0..found.len()).map(|node| least[group(node)])),
        Vec::new(),
    ))
}

fn strong(run: &mut Run<'_, '_>) -> Result<Outcome, QueryError> {
    let grouping = Grouping::new(run, "minComponentSize")?;
    run.begin()?;
    let graph = run.selection.graph(None, Orientation::Along, run.watcher)?;
    Ok(grouping.outcome(
        &widened(&components::strong(&graph, run.watcher)?),
        Vec::new(),
    ))
}

fn louvain(run: &mut Run<'_, '_>) -> Result<Outcome, QueryError> {
    let (grouping, weight, config) = (
        Grouping::new(run, "minCommunitySize")?,
        run.weight()?,
        run.config,
    );
    let (levels_max, with_levels) = (
        config.count_or("maxLevels", 10, 1)?,
        config.flag("includeIntermediateCommunities", false)?,
    );
    let options = community::Options {
        passes_max: config.count_or("maxIterations", 10, 1)?,
        tolerance: config.number("tolerance", 1e-4, [0.0, f64::MAX])?,
        ..community::Options::default()
    };
    run.begin()?;
    let graph = run
        .selection
        .graph(weight.as_ref(), Orientation::Both, run.watcher)?;
    let levels = community::levels(&graph, options, levels_max, run.watcher)?;
    let modularities = Vec::from_iter(
        levels
            .iter()
            .map(|level| Value::Float(community::modularity(&graph, level, 1.0))),
    );
    let own = vec![
        modularities.last().cloned().unwrap_or_default(),
        Value::list(modularities),
        count(levels.len()),
    ];
    let mut outcome = grouping.outcome(&widened(levels.last().map_or(&[], Vec::as_slice)), own);
    if let Found::Nodes(nodes) = &mut outcome.found {
        for (node, found) in nodes
            .iter_mut()
            .enumerate()
            .filter_map(|(node, found)| Some((node, found.as_mut()?)))
        {
            let through = if with_levels {
                Value::List(
                    levels
                        .iter()
                        .map(|level| Value::Int(level[node].into()))
                        .collect(),
                )
            } else {
                Value::Null
            };
            match run.mode {
                Mode::Stream => found.streamed = Some(Box::new([found.stored.clone(), through])),
                _ if with_levels => found.stored = through,
                _ => {}
            }
        }
    }
    Ok(outcome)
}

fn propagation(run: &mut Run<'_, '_>) -> Result<Outcome, QueryError> {
    let (grouping, weight, (firsts, ids)) = (
        Grouping::new(run, "minCommunitySize")?,
        run.weight()?,
        seeds(run)?,
    );
    let iterations = run.config.count_or("maxIterations", 10, 1)?;
    run.begin()?;
    let graph = run
        .selection
        .graph(weight.as_ref(), Orientation::Both, run.watcher)?;
    let found = community::propagate(&graph, firsts, iterations, 0, run.watcher)?;
    let own = vec![
        Value::Int(found.iterations.into()),
        Value::Bool(found.has_converged),
    ];
    Ok(grouping.outcome(
        &Vec::from_iter(found.labels.iter().map(|label| ids[*label as usize])),
        own,
    ))
}

fn simple(run: &mut Run<'_, '_>, is_kept: impl Fn(&Edge) -> bool) -> Result<Graph, QueryError> {
    let graph = run
        .selection
        .graph_of(None, Orientation::Both, run.watcher, is_kept)?
        .simple(run.watcher)?;
    run.watcher.keep(graph.bytes())?;
    Ok(graph)
}

/// A node with more neighbours than `maxDegree` is in no triangle, and gets -1.
fn triangle_count(run: &mut Run<'_, '_>) -> Result<Outcome, QueryError> {
    let degree_max = run.config.count("maxDegree", None, 2)?;
    run.begin()?;
    let whole = simple(run, |_| true)?;
    let is_in =
        |node: u32| degree_max.is_none_or(|max| whole.neighbours(node).len() <= max as usize);
    let part = degree_max
        .map(|_| simple(run, |edge| is_in(edge.from) && is_in(edge.to)))
        .transpose()?;
    let counts = triangles(part.as_ref().unwrap_or(&whole), run.watcher)?;
    let found = Found::of(
        (0..)
            .zip(&counts)
            .map(|(node, own)| Value::Int(if is_in(node) { own.cast_signed() } else { -1 })),
    );
    Ok(Outcome {
        found,
        summary: vec![
            Value::Int(counts.iter().sum::<u64>().cast_signed() / 3),
            count(counts.len()),
        ],
    })
}

fn coefficients(run: &mut Run<'_, '_>) -> Result<Outcome, QueryError> {
    let given = run
        .selection
        .property(run.config, "triangleCountProperty")?;
    run.begin()?;
    let graph = simple(run, |_| true)?;
    let counts: Vec<Option<u64>> = match given {
        Some(values) => values
            .iter()
            .map(|value| as_number(value).filter(|it| *it >= 0.0).map(|it| it as u64))
            .collect(),
        None => triangles(&graph, run.watcher)?
            .into_iter()
            .map(Some)
            .collect(),
    };
    let all = Vec::from_iter((0..).zip(counts).map(|(node, own)| {
        own.map_or(f64::NAN, |own| {
            clustering(own, graph.neighbours(node).len())
        })
    }));
    let mean = all
        .iter()
        .filter(|it| !it.is_nan())
        .fold(0.0, |sum, it| sum + it)
        / all.len().max(1) as f64;
    Ok(Outcome {
        summary: vec![Value::Float(mean), count(all.len())],
        found: Found::of(all.into_iter().map(Value::Float)),
    })
}

fn core_values(run: &mut Run<'_, '_>) -> Result<Outcome, QueryError> {
    run.begin()?;
    let found = widened(&cores(&simple(run, |_| true)?, run.watcher)?);
    Ok(Outcome {
        summary: vec![Value::Int(found.iter().copied().max().unwrap_or(0))],
        found: Found::of(found.into_iter().map(Value::Int)),
    })
}
