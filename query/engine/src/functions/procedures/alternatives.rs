//! What to use in place of procedures of GDS and APOC that do not exist here.

/// A part of a name in lower case, and the alternative. The first that fits counts.
const OF_GDS: &[(&[&str], &str)] = &[
    (
        &["articlerank", "eigenvector", "hits", "influencemax"],
        "`gds.pageRank`",
    ),
    (
        &["closeness", "harmonic", "bridges", "articulationpoints"],
        "`gds.betweenness`",
    ),
    (
        &[
            "leiden",
            "modularity",
            "conductance",
            "maxkcut",
            "kmeans",
            "hdbscan",
        ],
        "`gds.louvain`",
    ),
    (&["sllpa", "k1coloring"], "`gds.labelPropagation`"),
    (
        &[
            "knn",
            "fastrp",
            "node2vec",
            "graphsage",
            "hashgnn",
            "similarity",
            "linkprediction",
        ],
        "`gds.nodeSimilarity`, or `db.index.vector.queryNodes` for vectors that are computed elsewhere",
    ),
    (
        &[
            "shortestpath",
            "bellmanford",
            "spanningtree",
            "steinertree",
            "longestpath",
        ],
        "`gds.shortestPath.dijkstra` or `gds.allShortestPaths.dijkstra`",
    ),
    (
        &["bfs", "dfs", "randomwalk", "topologicalsort"],
        "`apoc.path.expandConfig`",
    ),
    (
        &[
            "graph.create",
            "graph.filter",
            "subgraph",
            "graph.sample",
            "toundirected",
            "collapsepath",
            "graph.generate",
        ],
        "`RETURN gds.graph.project(…)` after a `MATCH`",
    ),
    (
        &["graph.export"],
        "`gds.graph.nodeProperties.stream`, or `retrograph export`",
    ),
    (
        &["pipeline", "model", ".ml."],
        "`gds.graph.nodeProperties.stream`, whose rows a library for machine learning can take",
    ),
];

const OF_APOC: &[(&[&str], &str)] = &[
    (
        &["load.csv", "import.csv"],
        "`LOAD CSV`, or `retrograph import csv`",
    ),
    (&["load.xls"], "`retrograph import xlsx`"),
    (&["import.graphml"], "`retrograph import graphml`"),
    (
        &["load.parquet", "import.parquet"],
        "`retrograph import parquet`",
    ),
    (&["load.jdbc"], "`retrograph import singer`"),
    (&["load.jsonparams"], "`apoc.load.json`"),
];

/// The nearest alternative to a procedure that is missing, if it is known by its name.
pub(crate) fn nearest_alternative(procedure: &str) -> Option<&'static str> {
    let name = procedure.to_ascii_lowercase();
    let table = match name.split('.').next() {
        Some("gds") => OF_GDS,
        Some("apoc") => OF_APOC,
        _ => return None,
    };
    table
        .iter()
        .find(|(parts, _)| parts.iter().any(|part| name.contains(part)))
        .map(|(_, alternative)| *alternative)
}
