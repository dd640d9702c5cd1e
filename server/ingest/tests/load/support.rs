//! What the tests of loads share: a graph in memory, an observer, queries.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use retrograph_engine::{AsOf, Collected, Engine, EngineSettings, Output, RunOptions};
use retrograph_graph::Graph;
use retrograph_graph::value::text::to_text;
use retrograph_ingest::csv::{CsvOptions, CsvSource, FileGroup};
use retrograph_ingest::{
    LoadError, LoadOptions, LoadReport, Observer, Progress, Reject, Source, load,
};

/// Keeps the rejects; asks for a stop after so many commits.
#[derive(Default)]
pub struct Watch {
    pub rejects: Vec<Reject>,
    pub commits: u64,
    pub stop_after: Option<u64>,
    pub stop: AtomicBool,
}

struct Seen<'a>(
    &'a mut Vec<Reject>,
    &'a mut u64,
    Option<u64>,
    &'a AtomicBool,
);

impl Observer for Seen<'_> {
    fn progress(&mut self, _: &LoadReport, _: Progress) {
        *self.1 += 1;
        if self.2.is_some_and(|after| *self.1 >= after) {
            self.3.store(true, Ordering::Relaxed);
        }
    }

    fn reject(&mut self, reject: &Reject) -> std::io::Result<()> {
        self.0.push(reject.clone());
        Ok(())
    }
}

impl Watch {
    pub fn load(
        &mut self,
        graph: &Arc<Graph>,
        source: &mut dyn Source,
        options: &LoadOptions,
    ) -> Result<LoadReport, LoadError> {
        let mut seen = Seen(
            &mut self.rejects,
            &mut self.commits,
            self.stop_after,
            &self.stop,
        );
        load(graph, source, options, &mut seen, &self.stop)
    }
}

pub fn query(graph: &Arc<Graph>, text: &str, as_of: Option<AsOf>) -> Vec<Vec<String>> {
    let engine = Engine::new(EngineSettings::default());
    let options = RunOptions {
        as_of,
        ..RunOptions::default()
    };
    let mut found = Collected::default();
    engine
        .run(graph, text, &Default::default(), &options, &mut found)
        .unwrap();
    let show = |output: &Output| match output {
        Output::Value(value) => to_text(value),
        Output::List(items) => {
            let items = items.iter().map(|item| match item {
                Output::Value(value) => value.to_string(),
                other => format!("{other:?}"),
            });
            format!("[{}]", items.collect::<Vec<_>>().join(", "))
        }
        other => format!("{other:?}"),
    };
    found
        .rows
        .iter()
        .map(|row| row.iter().map(show).collect())
        .collect()
}

pub fn one(graph: &Arc<Graph>, text: &str) -> String {
    query(graph, text, None)[0][0].clone()
}

pub fn write(directory: &Path, name: &str, text: &[u8]) -> PathBuf {
    let path = directory.join(name);
    fs::write(&path, text).unwrap();
    path
}

pub fn csv(nodes: &[(&str, &Path)], relationships: &[(&str, &Path)]) -> CsvOptions {
    let groups = |files: &[(&str, &Path)]| {
        files
            .iter()
            .map(|(name, path)| FileGroup {
                names: name
                    .split(':')
                    .filter(|n| !n.is_empty())
                    .map(Arc::from)
                    .collect(),
                files: vec![path.to_path_buf()],
            })
            .collect()
    };
    CsvOptions {
        nodes: groups(nodes),
        relationships: groups(relationships),
        ..CsvOptions::default()
    }
}

/// Runs a statement that changes the graph.
pub fn run(graph: &Arc<Graph>, text: &str) {
    let engine = Engine::new(EngineSettings::default());
    let (parameters, options) = Default::default();
    let mut found = Collected::default();
    engine
        .run(graph, text, &parameters, &options, &mut found)
        .unwrap_or_else(|error| panic!("{text}: {error}"));
}

/// Loads nodes of the label `P` from a CSV file of this content, passing over rejects.
pub fn load_text(text: &[u8], options: &CsvOptions) -> (Arc<Graph>, Vec<Reject>) {
    let folder = tempfile::tempdir().unwrap();
    let path = write(folder.path(), "p.csv", text);
    let options = CsvOptions {
        nodes: csv(&[("P", &path)], &[]).nodes,
        ..options.clone()
    };
    let graph = Graph::in_memory().unwrap();
    let mut source = CsvSource::open(options).unwrap_or_else(|error| panic!("{error}"));
    let mut watch = Watch::default();
    let options = LoadOptions {
        rejects_max: None,
        ..LoadOptions::new("j", "t")
    };
    watch.load(&graph, &mut source, &options).unwrap();
    (graph, watch.rejects)
}

/// What an import of some files gave.
pub struct Imported {
    pub graph: Arc<Graph>,
    pub report: LoadReport,
    pub rejects: Vec<Reject>,
}

impl Imported {
    /// The rows of a query, with blanks between their values.
    pub fn rows(&self, text: &str) -> Vec<String> {
        let rows = query(&self.graph, text, None);
        rows.iter().map(|row| row.join(" ")).collect()
    }
}

/// Writes the files of a group of nodes `P` and of a group of relationships `K`, and names them in the options.
pub fn with_files(
    folder: &Path,
    nodes: &[&[u8]],
    relationships: &[&[u8]],
    options: &CsvOptions,
) -> CsvOptions {
    let group = |name: &str, texts: &[&[u8]]| {
        let files = (1..).zip(texts);
        let files = files.map(|(at, text)| write(folder, &format!("{name}{at}.csv"), text));
        let group = FileGroup {
            names: vec![name.into()],
            files: files.collect(),
        };
        Vec::from_iter((!texts.is_empty()).then_some(group))
    };
    CsvOptions {
        nodes: group("P", nodes),
        relationships: group("K", relationships),
        ..options.clone()
    }
}

/// Options that allow any number of rejects.
pub fn lenient() -> LoadOptions {
    LoadOptions {
        rejects_max: None,
        ..LoadOptions::new("j", "t")
    }
}

/// Imports such files into a new graph; the message if that fails.
pub fn import(
    nodes: &[&str],
    relationships: &[&str],
    options: &CsvOptions,
) -> Result<Imported, String> {
    let folder = tempfile::tempdir().unwrap();
    let nodes: Vec<_> = nodes.iter().map(|text| text.as_bytes()).collect();
    let relationships: Vec<_> = relationships.iter().map(|text| text.as_bytes()).collect();
    let options = with_files(folder.path(), &nodes, &relationships, options);
    let with_cause = |error: &dyn std::error::Error| format!("{error}: {:?}", error.source());
    let mut source = CsvSource::open(options).map_err(|error| with_cause(&error))?;
    let (graph, mut watch) = (Graph::in_memory().unwrap(), Watch::default());
    let report = watch.load(&graph, &mut source, &lenient());
    Ok(Imported {
        report: report.map_err(|error| with_cause(&error))?,
        graph,
        rejects: watch.rejects,
    })
}
