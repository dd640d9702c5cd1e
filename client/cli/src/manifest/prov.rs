//! A manifest as W3C PROV-JSON: files and versions of the graph are entities, the job is the activity, who ran it are
//! the agents.

use std::collections::BTreeMap;

use serde_json::{Map, Value as Json, json};

use super::Manifest;

/// The namespace of names here.
const NAMESPACE: &str = "urn:retrograph:";

/// A text as a part of a name in PROV: all but letters, digits, `_` and `-` is percent-encoded.
fn encoded(text: &str) -> String {
    let encode = |byte: u8| match byte.is_ascii_alphanumeric() || b"_-".contains(&byte) {
        true => char::from(byte).to_string(),
        false => format!("%{byte:02X}"),
    };
    text.bytes().map(encode).collect()
}

/// Gives texts names below a prefix. Documents are merged by names, so the prefix says where a text is unique.
struct Names {
    prefix: String,
    known: BTreeMap<String, String>,
}

impl Names {
    const fn new(prefix: String) -> Self {
        Self {
            prefix,
            known: BTreeMap::new(),
        }
    }

    fn add(&mut self, text: &str) {
        let name = format!("{}/{}", self.prefix, encoded(text));
        self.known.insert(text.to_owned(), name);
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
    let ledger = format!("rg:{}", encoded(manifest.head().head().origin()));
    let first_leaf = manifest.steps.first().map_or(0, |step| step.leaf);
    let activity = &*format!("{ledger}/job/{}/{first_leaf}", encoded(&manifest.job));
    let mut sources = Names::new(format!("{activity}/file"));
    let mut actors = Names::new(format!("{ledger}/user"));
    let mut entities = Map::new();
    let mut versions = Map::new();
    for step in &manifest.steps {
        if let Some(file) = step.file() {
            sources.add(file);
        }
        actors.add(&step.actor);
        let version = step.version;
        let name = format!("{ledger}/version/{version}");
        let mut entity = json!({"prov:label": format!("{} at version {version}", manifest.graph)});
        let mut by = json!({"prov:entity": name, "prov:activity": activity, "rg:leaf": step.leaf});
        // A time that an import asserts is not when the job ran.
        match step.is_asserted() {
            true => entity["rg:assertedTime"] = step.time().into(),
            false => by["prov:time"] = step.time().into(),
        }
        entities.insert(name, entity);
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
    let mut run = json!({"prov:label": manifest.job, "rg:kind": manifest.kind()});
    for (key, step) in [
        ("prov:startTime", manifest.steps.first()),
        ("prov:endTime", manifest.steps.last()),
    ] {
        if let Some(step) = step.filter(|step| !step.is_asserted()) {
            run[key] = step.time().into();
        }
    }
    json!({
        "prefix": {"rg": NAMESPACE},
        "entity": entities,
        "activity": {activity: run},
        "agent": actors.labelled().collect::<Map<_, _>>(),
        "used": used,
        "wasGeneratedBy": generated,
        "wasAssociatedWith": associated,
    })
}
