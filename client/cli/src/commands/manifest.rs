//! `retrograph manifest`

use clap::Args;
use retrograph_graph::value::Value;

use crate::failure::Failure;
use crate::manifest::{Manifest, ManifestForm, print, signed_head};
use crate::options::ServerArguments;
use crate::query;
use crate::query::{QueryArguments, rows};
use crate::remote::Place;

/// `retrograph manifest`
#[derive(Debug, Args)]
#[command(
    after_help = "Example: retrograph manifest harbor people > people.manifest\n\n\
    `retrograph verify --manifest people.manifest --log-key signing.pub` checks it, without a server."
)]
pub struct ManifestArguments {
    /// The graph
    pub graph: String,
    /// The name of the job or index; of an import that of its file, unless --job gave another
    pub job: String,
    /// How it is written
    #[arg(long = "as", value_enum, default_value_t = ManifestForm::Lines)]
    pub form: ManifestForm,
    /// The server.
    #[command(flatten)]
    pub server: ServerArguments,
}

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
