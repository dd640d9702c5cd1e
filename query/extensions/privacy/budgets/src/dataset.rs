//! Datasets and their releases.

use std::sync::Arc;

use retrograph_engine::Duty;
use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{AsOf, Collected, Needs, Output, Parameters, QueryError, RunOptions};
use retrograph_graph::Graph;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::rows::meta::POLICY_FORMAT;
use retrograph_graph::value::Value;
use retrograph_identity::{Call, Directory, Entry, ForUsers, Records};
use retrograph_privacy::Model;
use retrograph_server::{
    Database, Field, damaged_record, read_parameters, record, write_parameters,
};

use crate::{refused, stored};

/// A graph, as a member of its dataset.
pub(crate) struct Dataset {
    /// The id of the graph from which all forks and restored copies descend.
    pub(crate) id: Arc<str>,
    pub(crate) name: String,
    pub(crate) graph: Arc<Graph>,
}

record! {
    /// The record of a dataset, which exists once a model was declared.
    pub(crate) struct Declared: "PrivacyDataset" {
        "id" => id: Arc<str>,
        "graph" => graph: Arc<str>,
        /// The encoded model for future releases, unless it named a value that was erased.
        "model" => model: Option<Arc<[u8]>>,
        /// The incarnation of `system` in which the dataset was last opened.
        "incarnation" => incarnation: u64,
        /// Each charge changes this number, so that two charges conflict.
        "spends" => spends: u64,
    }
}

/// Whether `system` was restored or recovered since the dataset was last opened, which may have lost spends.
pub(crate) fn is_frozen(dataset: &Declared, directory: &Directory) -> bool {
    dataset.incarnation != directory.incarnation()
}

impl Dataset {
    pub(crate) fn of(database: &Database, name: &str) -> Result<Self, QueryError> {
        let graph = database
            .current_graph(name)
            .map_err(retrograph_server::failed)?;
        let origin = graph
            .incarnation_entries()
            .first()
            .map(|incarnation_entry| incarnation_entry.parent.0);
        let id = origin
            .or_else(|| Some(graph.identity()?.graph))
            .filter(|_| !Arc::ptr_eq(&graph, database.system_graph()));
        let id =
            id.ok_or_else(|| refused(format!("graph `{name}` cannot have a privacy model")))?;
        Ok(Self {
            id: hex::encode(id).into(),
            name: name.to_owned(),
            graph,
        })
    }

    /// The dataset of the graph that the first argument names, for a caller who may change its budgets.
    pub(crate) fn for_budgets(call: &Call<'_, '_>) -> Result<Self, QueryError> {
        let (database, name) = (call.directory.database(), call.arguments.text(0)?);
        database.require_in_relatives(call.context.caller, Duty::Budget, &name)?;
        Self::of(database, &name)
    }

    pub(crate) fn parameter(&self) -> (&'static str, Value) {
        ("dataset", Value::String(Arc::clone(&self.id)))
    }

    /// Its record, which exists once a model was declared.
    pub(crate) fn record(&self, records: &Records<'_>) -> Result<Declared, QueryError> {
        let found = records.read(
            "MATCH (d:PrivacyDataset {id: $dataset}) RETURN properties(d)",
            [self.parameter()],
        )?;
        let missing = || {
            refused(format!(
                "graph `{}` has no privacy model; its owner declares one with `privacy.declare`",
                self.name
            ))
        };
        found.into_iter().next().ok_or_else(missing)
    }

    /// The releases that this graph can read, the latest first. A fork has those from before it was made, and its own.
    pub(crate) fn releases(&self, records: &Records<'_>) -> Result<Vec<Release>, QueryError> {
        let text = "MATCH (r:PrivacyRelease {dataset: $dataset}) RETURN properties(r) ORDER BY r.number DESC";
        let releases = records.read(text, [self.parameter()])?.into_iter();
        let is_here = |release: &Release| {
            let version = release.version;
            self.graph.read_at(version).is_ok()
                && self.graph.version_time(version).ok() == Some(release.version_time)
        };
        Ok(releases.filter(is_here).collect())
    }
}

record! {
    /// A version that private queries may read, with the model that it was checked against.
    pub(crate) struct Release: "PrivacyRelease" {
        "dataset" => dataset: Arc<str>,
        "name" => name: Arc<str>,
        "number" => number: u64,
        "version" => version: Version,
        "versionTime" => version_time: SystemTime,
        "model" => model: Option<Arc<[u8]>>,
    }
}

impl Release {
    pub(crate) fn model(&self) -> Result<Model, QueryError> {
        Ok(Model::new(&declaration(self.model.as_deref())?)?)
    }
}

/// The model of a dataset or a release, as it was declared.
pub(crate) fn declaration(model: Option<&[u8]>) -> Result<Parameters, QueryError> {
    let model = model.ok_or_else(|| {
        refused("the privacy model named a value that was erased, and is gone; the owner declares a model again, and makes a new release")
    })?;
    read_parameters(model).ok_or_else(|| damaged_record("PrivacyDataset", "model"))
}

pub(crate) fn entries() -> Vec<Entry> {
    let declare = Signature::new(
        Needs::ADMINISTER,
        "privacy.declare",
        "Declares the privacy model of a graph for its future releases: unit, owns, public, rowsPerUnit, groupsPerUnit, bounds and keys.",
    );
    let release = Signature::new(
        Needs::ADMINISTER,
        "privacy.release",
        "Opens a version of a graph, by default the latest, to private queries, after checking it against the model.",
    );
    let release = release
        .takes("graph", Type::String)
        .takes("name", Type::String)
        .may_take("version", Type::Integer);
    vec![
        declare
            .takes("graph", Type::String)
            .takes("model", Type::Map)
            .does(self::declare),
        release
            .gives("version", Type::Integer)
            .gives("cutOff", Type::List(Box::new(Type::String)))
            .rows(|call| Ok(vec![self::release(call)?])),
    ]
}

fn declare(call: &Call<'_, '_>) -> Result<(), QueryError> {
    let database = call.directory.database();
    let dataset = Dataset::of(database, &call.arguments.text(0)?)?;
    let fields = call
        .arguments
        .map(1)?
        .iter()
        .map(|(name, value)| (name.to_string(), value.clone()));
    let fields = Parameters::from_iter(fields);
    Model::new(&fields)?.check_limits()?;
    // With an earlier format, a restored `system` could not be told from the original.
    database
        .require_system_format(POLICY_FORMAT)
        .map_err(retrograph_server::failed)?;
    let text = "MERGE (d:PrivacyDataset {id: $dataset}) ON CREATE SET d.incarnation = $incarnation, d.spends = 0 \
                SET d.graph = $graph, d.model = $model";
    let activity = format!("declare the privacy model of graph `{}`", dataset.name);
    let declared = call
        .directory
        .change_records(&call.actor(), &activity, |records| {
            let model = ("model", Value::Bytes(write_parameters(&fields).into()));
            let incarnation = ("incarnation", stored(call.directory.incarnation()));
            records.run(
                text,
                [
                    dataset.parameter(),
                    ("graph", dataset.name.as_str().into()),
                    model,
                    incarnation,
                ],
            )
        });
    declared.map(drop)
}

fn release(call: &Call<'_, '_>) -> Result<Vec<Value>, QueryError> {
    let dataset = Dataset::of(call.directory.database(), &call.arguments.text(0)?)?;
    let name = call.arguments.text(1)?;
    if !(1..=63).contains(&name.len()) {
        return Err(call.arguments.wrong(1, "a name of 1 to 63 bytes"));
    }
    let version = match *call.arguments.value(2) {
        Value::Null => dataset.graph.latest(),
        Value::Int(version @ 0..) => Version(version.cast_unsigned()),
        _ => return Err(call.arguments.wrong(2, "the number of a version")),
    };
    let declared = dataset.record(&call.directory.records()?)?;
    let cut_off = check(
        call,
        &dataset,
        version,
        &Model::new(&declaration(declared.model.as_deref())?)?,
    )?;
    let release = Value::map([
        dataset.parameter(),
        ("name", name.as_str().into()),
        ("version", stored(version.0)),
        (
            "versionTime",
            Value::Int(dataset.graph.version_time(version)?.0),
        ),
        ("model", declared.model.to_value()),
    ]);
    let activity = format!(
        "release version {version} of graph `{}` as `{name}`",
        dataset.name
    );
    call.directory
        .change_records(&call.actor(), &activity, |records| {
            let others = records.run(
                "MATCH (r:PrivacyRelease {dataset: $dataset}) RETURN {name: r.name}",
                [dataset.parameter()],
            )?;
            if others.iter().any(|other| *other.text("name") == name) {
                return Err(refused(format!(
                    "this graph, a fork of it or its source has a release `{name}` already"
                )));
            }
            let parameters = [
                ("release", release.clone()),
                ("number", stored(others.len() as u64)),
            ];
            records.run(
                "CREATE (r:PrivacyRelease) SET r = $release, r.number = $number",
                parameters,
            )
        })?;
    Ok(vec![stored(version.0), Value::list(cut_off)])
}

/// Refuses a version that contradicts the model. The caller is an administrator, so the message may name a node.
/// Returns what the limits of the model leave out of the answers, in words.
fn check(
    call: &Call<'_, '_>,
    dataset: &Dataset,
    version: Version,
    model: &Model,
) -> Result<Vec<Value>, QueryError> {
    model.check_limits()?;
    let ending = (call.context.ending)();
    let options = RunOptions {
        as_of: Some(AsOf::Version(version)),
        cancel: ending.cancel,
        timeout: ending.timeout,
        ..RunOptions::default()
    };
    dataset.graph.read_at(version)?;
    let first_row = |query: &str| {
        let (engine, mut found) = (call.directory.database().engine(), Collected::default());
        engine.run(
            &dataset.graph,
            query,
            &Parameters::new(),
            &options,
            &mut found,
        )?;
        Ok::<_, QueryError>(found.rows.into_iter().next().unwrap_or_default())
    };
    for check in model.checks() {
        if let [
            Output::Value(Value::Int(count @ 1..)),
            Output::Value(Value::String(example)),
        ] = &first_row(&check.query)?[..]
        {
            let problem = &check.problem;
            return Err(refused(format!(
                "version {version} does not fit the privacy model: {count} elements {problem}, such as {example}"
            )));
        }
    }
    let mut cut_off = Vec::new();
    for (label, query) in model.cuts() {
        if let [
            Output::Value(Value::Int(all)),
            Output::Value(Value::Int(cut @ 1..)),
            Output::Value(Value::Int(most)),
        ] = &first_row(&query)?[..]
        {
            cut_off.push(Value::string(format!(
                "`rowsPerUnit` leaves out {cut} of {all} `{label}` nodes; one unit owns {most}"
            )));
        }
    }
    for (name, query) in model.clamps() {
        if let [
            Output::Value(Value::Int(all)),
            Output::Value(Value::Int(outside @ 1..)),
        ] = &first_row(&query)?[..]
        {
            cut_off.push(Value::string(format!(
                "`bounds` clamps {outside} of {all} values of `{name}`"
            )));
        }
    }
    Ok(cut_off)
}
