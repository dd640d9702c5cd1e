//! A manifest as W3C PROV-JSON: files and versions of the graph are entities, the job is the activity, who ran it are
//! the agents.

use std::collections::BTreeMap;

use serde_json::{Map, Value as Json, json};

use super::Manifest;

/// The namespace of names here.
const NAMESPACE: &str = "urn:retrograph:";

/// Gives each text a name that is one in PROV, whatever the text.
struct Names {
    kind: &'static str,
    known: BTreeMap<String, String>,
}

impl Names {
    const fn new(kind: &'static str) -> Self {
        Self {
            kind,
            known: BTreeMap::new(),
        }
    }

    fn of(&mut self, text: &str) -> String {
        let next = format!("rg:{}{}", self.kind, self.known.len() + 1);
        self.known.entry(text.to_owned()).or_insert(next).clone()
    }

    /// What is said of each: its text.
    fn labelled(self) -> impl Iterator<Item = (String, Json)> {
        let known = self.known.into_iter();
        known.map(|(text, name)| (name, json!({"prov:label": text})))
    }
}

/// The document.
pub fn document(manifest: &Manifest) -> Json {
    // All but imports read the graph.
    let reads = manifest.last().is_some();
    let activity = &*format!("rg:{}", manifest.kind());
    let (mut sources, mut actors) = (Names::new("source"), Names::new("actor"));
    let mut entities = Map::new();
    let mut versions = Map::new();
    for step in &manifest.steps {
        if let Some(file) = step.file() {
            sources.of(file);
        }
        actors.of(&step.actor);
        let version = step.version;
        let name = format!("rg:version{version}");
        let label = format!("{} at version {version}", manifest.graph);
        entities.insert(
            name.clone(),
            json!({"prov:label": label, "rg:leaf": step.leaf}),
        );
        let by = json!({"prov:entity": name, "prov:activity": activity, "prov:time": step.time()});
        let relation = if reads { "used" } else { "generated" };
        versions.insert(format!("_:{relation}{version}"), by);
    }
    let relations = |names: &Names, prefix: &str, role: &str| {
        let names = names.known.values().enumerate();
        let relations = names.map(|(at, name)| {
            let relation = json!({"prov:activity": activity, role: name});
            (format!("_:{prefix}{}", at + 1), relation)
        });
        relations.collect::<Map<_, _>>()
    };
    let (used, generated) = match reads {
        true => (versions, relations(&sources, "generated", "prov:entity")),
        false => (relations(&sources, "used", "prov:entity"), versions),
    };
    let associated = relations(&actors, "associated", "prov:agent");
    entities.extend(sources.labelled());
    let times = [manifest.steps.first(), manifest.steps.last()];
    let [begun, ended] = times.map(|step| step.map(super::Step::time));
    json!({
        "prefix": {"rg": NAMESPACE},
        "entity": entities,
        "activity": {activity: {
            "prov:label": manifest.job, "prov:startTime": begun, "prov:endTime": ended,
        }},
        "agent": actors.labelled().collect::<Map<_, _>>(),
        "used": used,
        "wasGeneratedBy": generated,
        "wasAssociatedWith": associated,
    })
}
