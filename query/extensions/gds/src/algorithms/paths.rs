//! Shortest paths.

use std::collections::VecDeque;
use std::sync::Arc;

use retrograph_algorithms::Watch;
use retrograph_algorithms::shortest::{self, Path, Side, Source, Step};
use retrograph_engine::QueryError;
use retrograph_engine::functions::Guard;
use retrograph_engine::types::Type;
use retrograph_graph::ids::RelationshipId;
use retrograph_graph::value::{self, Value};

use super::{Algorithm, Found, Link, Outcome, Run};
use crate::call::count;
use crate::modes::Mode;
use crate::projection::id_value;
use crate::refused;
use crate::selection::Undirected;

/// The place of `path` among the columns.
const PATH_COLUMN: usize = 6;

pub(super) fn all() -> Vec<Algorithm> {
    let integer = |name| (name, Type::Integer);
    let streamed = [
        integer("index"),
        integer("sourceNode"),
        integer("targetNode"),
        ("totalCost", Type::Float),
        ("nodeIds", Type::list()),
        ("costs", Type::list()),
        ("path", Type::Path),
    ];
    let algorithm = |name, description, run| Algorithm {
        name,
        description,
        streamed: streamed.to_vec(),
        summary: Vec::new(),
        links: Some(Some("totalCost")),
        bytes: 200,
        run,
    };
    vec![
        algorithm(
            "shortestPath.dijkstra",
            "The shortest path from a node to each of some others",
            to_targets,
        ),
        algorithm(
            "shortestPath.astar",
            "The shortest path between two nodes",
            |run| {
                // The search from both ends needs no estimate.
                ["latitudeProperty", "longitudeProperty"]
                    .iter()
                    .try_for_each(|key| run.selection.property(run.config, key).map(drop))?;
                to_targets(run)
            },
        ),
        algorithm(
            "shortestPath.yens",
            "The k shortest paths between two nodes",
            several,
        ),
        algorithm(
            "allShortestPaths.dijkstra",
            "The shortest path from a node to each that it reaches",
            to_all,
        ),
        algorithm(
            "allShortestPaths.delta",
            "The shortest path from a node to each that it reaches",
            |run| {
                run.config.number("delta", 2.0, [0.0, f64::MAX])?;
                to_all(run)
            },
        ),
    ]
}

/// The steps that leave each node, and those that lead to it. A step names its relationship by its place in `ids`.
struct Network<'n, 'c> {
    steps: [Vec<Vec<Step>>; 2],
    ids: Vec<Option<RelationshipId>>,
    watcher: &'n mut Guard<'c>,
}

impl Watch for Network<'_, '_> {
    type Error = QueryError;

    fn work(&mut self, steps: usize) -> Result<(), QueryError> {
        self.watcher.work(steps)
    }

    fn hold(&mut self, bytes: usize) -> Result<(), QueryError> {
        self.watcher.hold(bytes)
    }
}

impl Source for Network<'_, '_> {
    fn steps(&mut self, node: u64, side: Side, out: &mut Vec<Step>) -> Result<(), QueryError> {
        out.clone_from(&self.steps[usize::from(side == Side::End)][node as usize]);
        Ok(())
    }

    fn too_many(&self) -> QueryError {
        refused("the search comes to too many nodes")
    }
}

fn one(run: &Run<'_, '_>, key: &str) -> Result<u64, QueryError> {
    match run.selection.nodes_of(run.config, key)?[..] {
        [only] => Ok(only.into()),
        _ => Err(run.config.wrong(key, "one node")),
    }
}

/// Takes each path that a search finds.
type Each<'e> = dyn FnMut(Path, &mut Network<'_, '_>) -> Result<(), QueryError> + 'e;

fn search(
    run: &mut Run<'_, '_>,
    find: impl FnOnce(&mut Network<'_, '_>, &mut Each<'_>) -> Result<(), QueryError>,
) -> Result<Outcome, QueryError> {
    let (selection, context, mode, weight) = (run.selection, run.context, run.mode, run.weight()?);
    let is_written = |key| {
        if mode == Mode::Write {
            run.config.flag(key, false)
        } else {
            Ok(false)
        }
    };
    let written = [is_written("writeNodeIds")?, is_written("writeCosts")?];
    run.begin()?;
    run.watcher
        .keep(selection.size() * (2 * size_of::<Step>() + 16) + selection.places.len() * 48)?;
    let (mut steps, mut ids) = (
        [(); 2].map(|()| vec![Vec::new(); selection.places.len()]),
        Vec::new(),
    );
    selection.visit(
        weight.as_ref(),
        Undirected::Twice,
        run.watcher,
        |edge, id| {
            let step = |to: u32, is_along| Step {
                to: to.into(),
                relationship: ids.len() as u64,
                is_along,
                weight: edge.weight,
            };
            steps[0][edge.from as usize].push(step(edge.to, true));
            steps[1][edge.to as usize].push(step(edge.from, false));
            ids.push(id);
        },
    )?;
    let mut links = Vec::new();
    find(
        &mut Network {
            steps,
            ids,
            watcher: run.watcher,
        },
        &mut |path, network| {
            let numbers = Vec::from_iter(
                [path.start]
                    .into_iter()
                    .chain(path.steps.iter().map(|step| step.to))
                    .map(|node| node as u32),
            );
            let (nodes, ends) = (
                Vec::from_iter(numbers.iter().map(|node| selection.id(*node))),
                [numbers[0], numbers[numbers.len() - 1]],
            );
            let costs = [0.0]
                .into_iter()
                .chain(path.steps.iter().map(|step| step.weight))
                .scan(0.0, |sum, weight| {
                    *sum += weight;
                    Some(Value::Float(*sum))
                });
            let lists = [
                (
                    "nodeIds",
                    Value::List(nodes.iter().copied().map(id_value).collect()),
                ),
                ("costs", Value::List(costs.collect())),
            ];
            let mut link = Link {
                ends,
                value: path.weight,
                row: Vec::new(),
                written: lists
                    .iter()
                    .zip(written)
                    .filter(|(_, is_written)| *is_written)
                    .map(|(list, _)| list.clone())
                    .collect(),
            };
            if mode == Mode::Stream {
                // A path of the graph exists only if each step is a relationship that the query sees.
                let walked = |(step, from): (&Step, &_)| {
                    let id = network.ids[step.relationship as usize]
                        .filter(|id| context.read.relationship_exists(*id).unwrap_or(false))?;
                    Some((id, context.read.ends(id).ok()??.1 == *from))
                };
                let relationships = context
                    .asks_for(PATH_COLUMN)
                    .then(|| {
                        path.steps
                            .iter()
                            .zip(&nodes)
                            .map(walked)
                            .collect::<Option<Vec<_>>>()
                    })
                    .flatten();
                let shown = relationships.map_or(Value::Null, |relationships| {
                    Value::Path(Arc::new(value::Path {
                        nodes,
                        relationships,
                        view: context.number,
                    }))
                });
                let ([source, target], [(_, node_ids), (_, costs)]) =
                    (ends.map(|node| id_value(selection.id(node))), lists);
                link.row = vec![
                    count(links.len()),
                    source,
                    target,
                    Value::Float(path.weight),
                    node_ids,
                    costs,
                    shown,
                ];
            }
            network.watcher.keep(link.bytes())?;
            links.push(link);
            Ok(())
        },
    )?;
    Ok(Outcome {
        found: Found::Links(links),
        summary: Vec::new(),
    })
}

fn to_targets(run: &mut Run<'_, '_>) -> Result<Outcome, QueryError> {
    let source = one(run, "sourceNode")?;
    let targets = [
        run.selection.nodes_of(run.config, "targetNode")?,
        run.selection.nodes_of(run.config, "targetNodes")?,
    ]
    .concat();
    if targets.is_empty() {
        return Err(run.config.wrong("targetNode", "given"));
    }
    search(run, |network, each| {
        targets.iter().try_for_each(|target| {
            shortest::dijkstra(network, [source, (*target).into()])?
                .map_or(Ok(()), |path| each(path, network))
        })
    })
}

fn several(run: &mut Run<'_, '_>) -> Result<Outcome, QueryError> {
    let ends = [one(run, "sourceNode")?, one(run, "targetNode")?];
    let wanted = run
        .config
        .count("k", None, 1)?
        .ok_or_else(|| run.config.wrong("k", "given"))?;
    search(run, |network, each| {
        shortest::k_shortest(network, ends, wanted as usize)?
            .into_iter()
            .try_for_each(|path| each(path, network))
    })
}

fn to_all(run: &mut Run<'_, '_>) -> Result<Outcome, QueryError> {
    let start = one(run, "sourceNode")?;
    search(run, |network, each| {
        let mut reached = shortest::distances(network, start)?;
        let (mut distance, mut before) = (
            vec![f64::INFINITY; network.steps[0].len()],
            vec![None; network.steps[0].len()],
        );
        reached
            .iter()
            .for_each(|(node, own)| distance[*node as usize] = *own);
        // The steps that lose nothing against the distances hold a tree of shortest paths.
        let mut queue = VecDeque::from([start]);
        while let Some(node) = queue.pop_front() {
            for step in &network.steps[0][node as usize] {
                if step.to != start
                    && before[step.to as usize].is_none()
                    && distance[node as usize] + step.weight <= distance[step.to as usize]
                {
                    before[step.to as usize] = Some((node, *step));
                    queue.push_back(step.to);
                }
            }
        }
        reached.sort_by(|one, other| one.1.total_cmp(&other.1));
        reached.into_iter().try_for_each(|(node, weight)| {
            let mut steps = Vec::from_iter(
                std::iter::successors(before[node as usize], |(from, _)| before[*from as usize])
                    .map(|(_, step)| step),
            );
            steps.reverse();
            each(
                Path {
                    start,
                    steps,
                    weight,
                },
                network,
            )
        })
    })
}
