//! `retrograph manifest`

use std::io::Write as _;

use retrograph_graph::value::Value;

use super::query;
use super::receipt::rows;
use crate::args::{ManifestArguments, ManifestForm, QueryArguments};
use crate::failure::Failure;
use crate::manifest::{Manifest, document, events, signed_head};
use crate::remote::Place;
use crate::terminal;

/// Prints the manifest of a job.
pub fn manifest(place: &Place, arguments: &ManifestArguments) -> Result<(), Failure> {
    let mut session = query::begin(place, &QueryArguments::default())?;
    session.use_graph(&arguments.graph)?;
    let job = Value::string(arguments.job.as_str());
    session.parameters_mut().insert("job".to_owned(), job);
    let asked = "CALL graph.manifest($job) YIELD leaf, entry, proof, head RETURN [leaf, entry, proof, head]";
    let (found, mut head, mut steps) = (rows(&*session, asked)?, "", Vec::new());
    for row in &found {
        use Value::{Bytes, Int, List, String};
        let [Int(leaf), Bytes(entry), List(proof), String(signed)] = &row[..] else {
            return Err(Failure::new("the server says something else than a step"));
        };
        let hashes = proof.iter().map(|hash| match hash {
            Bytes(bytes) => bytes.to_vec(),
            _ => Vec::new(),
        });
        steps.push(((leaf.cast_unsigned(), entry.to_vec()), hashes.collect()));
        head = signed;
    }
    let (graph, job) = (&arguments.graph, &arguments.job);
    let mut steps = steps.into_iter();
    let Some(first) = steps.next() else {
        return Err(Failure::new(format!(
            "`{graph}` has no import `{job}`, and no other such job; `retrograph log` tells sources, `SHOW JOBS` the others"
        )));
    };
    let head = signed_head(head)?;
    let mut manifest = Manifest::new(graph, &head, first)?;
    steps.try_for_each(|step| manifest.push(&head, step))?;
    print(&manifest, arguments.form)
}

/// Prints a manifest in a form.
pub fn print(manifest: &Manifest, form: ManifestForm) -> Result<(), Failure> {
    let lines = match form {
        ManifestForm::Lines => manifest.lines(),
        ManifestForm::Rollup => manifest.rolled_up().lines(),
        ManifestForm::Prov => vec![document(manifest)],
        ManifestForm::Openlineage => events(manifest),
    };
    let mut out = terminal::results();
    for line in lines {
        writeln!(out, "{line}")?;
    }
    Ok(())
}
