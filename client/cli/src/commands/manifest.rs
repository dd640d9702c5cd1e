//! `retrograph manifest`

use std::io::Write as _;

use retrograph_graph::value::Value;

use super::query;
use super::receipt::rows;
use crate::args::{ManifestArguments, ManifestForm, QueryArguments};
use crate::failure::Failure;
use crate::manifest::{Manifest, document, events};
use crate::remote::Place;
use crate::terminal;

/// Prints the manifest of an import or an export.
pub fn manifest(place: &Place, arguments: &ManifestArguments) -> Result<(), Failure> {
    let mut session = query::begin(place, &QueryArguments::default())?;
    session.use_graph(&arguments.graph)?;
    let job = Value::string(arguments.job.as_str());
    session.parameters_mut().insert("job".to_owned(), job);
    let steps = |call: &str| {
        let asked =
            format!("CALL {call} YIELD leaf, entry, proof, head RETURN [leaf, entry, proof, head]");
        rows(&*session, &asked)
    };
    // Who may not audit can still be the one who exported.
    let found = match steps("graph.manifest($job)") {
        Ok(found) if !found.is_empty() => found,
        none => match steps("graph.manifest($job, 'export')") {
            Ok(found) if !found.is_empty() => found,
            _ => none?,
        },
    };
    let manifest = Manifest::new(&arguments.graph, &arguments.job, &found)?;
    let lines = match arguments.form {
        ManifestForm::Lines => manifest.lines(),
        ManifestForm::Prov => vec![document(&manifest)],
        ManifestForm::Openlineage => events(&manifest),
    };
    let mut out = terminal::results();
    for line in lines {
        writeln!(out, "{line}")?;
    }
    Ok(())
}
