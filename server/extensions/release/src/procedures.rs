//! The procedures `release.*`.

use std::sync::Arc;
use std::time::Duration;

use retrograph_approvals::check_flag_name;
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError};
use retrograph_extension::{JobKind, JobStart, Registry, Signature, UnderPolicy};
use retrograph_graph::value::{Map, Value};
use retrograph_identity::{Arguments, Rows};
use retrograph_server::{Field, SystemRecord, datetime};

use crate::operator::Operator;
use crate::record::{Release, Way};
use crate::scorecard::{Limits, Measure};
use crate::steps::Taken;
use crate::turns::Turn;
use crate::{failed, int, refused};

/// The most requests that one check sends.
const SAMPLE_MAX: f64 = 1e6;

/// What a step is given: the caller, the name and the group of the graph, and the arguments.
type Step = fn(&Operator<'_, '_>, &str, u64, &Arguments<'_>) -> Result<Vec<Value>, QueryError>;

type Columns<'c> = &'c [(&'c str, Type)];

/// The columns of every step.
const STEP: [(&str, Type); 6] = [
    ("release", Type::Integer),
    ("state", Type::String),
    ("way", Type::String),
    ("remark", Type::String),
    ("version", Type::Integer),
    ("receipt", Type::Any),
];

pub(crate) fn register(registry: &Registry<'_>) {
    let register = |signature, body: Box<Body>| {
        let directory = registry
            .authenticator()
            .map(|it| Arc::downgrade(it.directory()));
        registry.procedure(signature, UnderPolicy::Checked, move |call| {
            let closed = || refused("the database is closed");
            let directory = directory.as_ref().map(|it| it.upgrade().ok_or_else(closed));
            let directory = directory.transpose()?;
            let operator = Operator {
                database: call.database,
                directory: directory.as_ref(),
                cancel: (call.context.ending)().cancel.unwrap_or_default(),
                context: call.context,
            };
            body(&operator, &call.arguments)
        });
    };
    let step = |name, description, more: (Columns<'_>, usize), results: Columns<'_>, step: Step| {
        let jobs = registry.job_kind("release");
        let body = move |operator: &Operator<'_, '_>, arguments: &Arguments<'_>| {
            take_step(operator, arguments, &jobs, (name, step))
        };
        register(
            Signature::new(Needs::ADMINISTER, name, description)
                .takes("graph", Type::String)
                .takes_all(more.0, more.1)
                .gives_all(&STEP)
                .gives_all(results),
            Box::new(body),
        );
    };
    let options = [("options", Type::Map)];
    step(
        "release.start",
        "Forks a graph and rehearses a change on the fork. The change is a script of statements. The option `flag` names a flag that follows the release.",
        (&[("change", Type::String), ("options", Type::Map)], 1),
        &[],
        start,
    );
    let list = |of| Type::List(Box::new(of));
    step(
        "release.check",
        "Sends the graph's recorded requests to the forks with and without the change, and says `pass`, `fail` or `inconclusive`.",
        (&options, 0),
        &[
            ("verdict", Type::String),
            ("measures", list(Type::Map)),
            ("p", Type::Float),
            ("times", list(list(Type::Integer))),
        ],
        check,
    );
    step(
        "release.promote",
        "Gives clients the change, by switching an alias or in place. The option `force` is the reason to do so without a passed check.",
        (&options, 0),
        &[],
        |operator, _, group, arguments| {
            let options = Options::of(arguments, 1, &["way", "force"])?;
            Ok(taken(
                operator,
                operator.promote(group, options.way()?, options.text("force")?)?,
            ))
        },
    );
    step(
        "release.rollback",
        "Takes a promoted change back, unless that would lose a commit.",
        (&options, 0),
        &[],
        |operator, _, group, arguments| {
            Ok(taken(
                operator,
                operator.roll_back(group, Options::of(arguments, 1, &["way"])?.way()?)?,
            ))
        },
    );
    step(
        "release.remove",
        "Ends a release that is not promoted, and drops its forks.",
        (&[], 0),
        &[],
        |operator, _, group, _| Ok(taken(operator, operator.remove(group)?)),
    );
    let texts = LISTED.map(|(column, _)| (column, Type::String));
    let columns = [
        &[("release", Type::Integer)],
        &texts[..],
        &[("started", Type::DateTime)],
    ]
    .concat();
    register(
        Signature::new(
            Needs::INSPECT,
            "release.list",
            "The releases of all graphs, the latest first.",
        )
        .gives_all(&columns),
        Box::new(|operator, _| {
            Ok(Release::all(&operator.database.records()?)?
                .iter()
                .map(listed)
                .collect())
        }),
    );
}

type Body = dyn Fn(&Operator<'_, '_>, &Arguments<'_>) -> Result<Rows, QueryError> + Send + Sync;

/// The columns of `release.list` that are texts, with their fields.
const LISTED: [(&str, &str); 8] = [
    ("graph", "name"),
    ("state", "state"),
    ("verdict", "verdict"),
    ("way", "way"),
    ("candidate", "candidateName"),
    ("flag", "flag"),
    ("user", "user"),
    ("change", "change"),
];

fn listed(release: &Release) -> Vec<Value> {
    let properties = release.properties();
    let texts = LISTED.map(|(_, field)| properties.value(field));
    [
        &[int(release.number)],
        &texts[..],
        &[datetime(release.started)],
    ]
    .concat()
}

fn take_step(
    operator: &Operator<'_, '_>,
    arguments: &Arguments<'_>,
    jobs: &JobKind,
    (procedure, step): (&str, Step),
) -> Result<Rows, QueryError> {
    let name = arguments.text(0)?;
    let group = operator.database.group_named(&name).map_err(failed)?.0;
    // A release has two graphs, and the name may stand for either.
    let key = Release::latest(&operator.database.records()?, group)?
        .filter(|it| it.state.is_open())
        .map_or(group, |it| it.group);
    let turn = Turn::take(operator.database, [group, key]);
    let _turn =
        turn.ok_or_else(|| refused(format!("another step of a release of `{name}` is running")))?;
    let job = jobs.begin(JobStart {
        graph: Some(&name),
        subject: procedure,
        actor: Some(&operator.context.caller.actor),
        cancel: operator.cancel.clone(),
        is_routine: false,
    });
    let taken = step(operator, &name, group, arguments);
    // The message of an error may quote the change or the data, so only the caller gets it.
    job.end(match &taken {
        Ok(_) => Ok("the step was taken"),
        Err(_) => Err("the step has failed, and its caller was told why"),
    });
    Ok(vec![taken?])
}

/// The options of a step.
struct Options<'a>(Option<&'a Map>);

impl<'a> Options<'a> {
    fn of(arguments: &'a Arguments<'_>, place: usize, known: &[&str]) -> Result<Self, QueryError> {
        let map = (!arguments.value(place).is_null())
            .then(|| arguments.map(place))
            .transpose()?;
        match map
            .iter()
            .flat_map(|map| map.keys())
            .find(|name| !known.contains(&&***name))
        {
            Some(name) => Err(refused(format!(
                "`{name}` is no option; there are: {}",
                known.join(", ")
            ))),
            None => Ok(Self(map)),
        }
    }

    fn value(&self, name: &str) -> &'a Value {
        self.0.and_then(|map| map.get(name)).unwrap_or(&Value::Null)
    }

    fn text(&self, name: &str) -> Result<Option<&'a str>, QueryError> {
        match self.value(name) {
            Value::Null => Ok(None),
            Value::String(text) if !text.trim().is_empty() && text.len() <= 500 => Ok(Some(text)),
            _ => Err(refused(format!(
                "the option `{name}` is a text of 1 to 500 bytes"
            ))),
        }
    }

    fn way(&self) -> Result<Option<Way>, QueryError> {
        let way = self.text("way")?.map(|way| {
            Way::named(way).ok_or_else(|| refused("the option `way` is 'alias' or 'in-place'"))
        });
        way.transpose()
    }

    fn number(&self, name: &str, default: f64, [least, most]: [f64; 2]) -> Result<f64, QueryError> {
        let number = match *self.value(name) {
            Value::Null => default,
            Value::Int(number) => number as f64,
            Value::Float(number) => number,
            _ => f64::NAN,
        };
        (least..=most)
            .contains(&number)
            .then_some(number)
            .ok_or_else(|| {
                refused(format!(
                    "the option `{name}` is a number from {least} to {most}"
                ))
            })
    }
}

fn start(
    operator: &Operator<'_, '_>,
    name: &str,
    group: u64,
    arguments: &Arguments<'_>,
) -> Result<Vec<Value>, QueryError> {
    let flag = Options::of(arguments, 2, &["flag"])?.text("flag")?;
    flag.map(check_flag_name).transpose()?;
    Ok(taken(
        operator,
        operator.start(name, group, &arguments.text(1)?, flag)?,
    ))
}

fn check(
    operator: &Operator<'_, '_>,
    _: &str,
    group: u64,
    arguments: &Arguments<'_>,
) -> Result<Vec<Value>, QueryError> {
    let known = [
        "seconds",
        "sample",
        "timeout",
        "minimum",
        "differences",
        "denials",
        "objective",
        "scans",
        "slowdown",
    ];
    let (options, usual) = (Options::of(arguments, 1, &known)?, Limits::default());
    let (share, factor) = ([0.0, 1.0], [1.0, 1e9]);
    let limits = Limits {
        seconds: options.number("seconds", usual.seconds as f64, [1.0, 1e10])? as u64,
        sample: options.number("sample", usual.sample as f64, [1.0, SAMPLE_MAX])? as u64,
        timeout: Duration::from_secs_f64(options.number(
            "timeout",
            usual.timeout.as_secs_f64(),
            [0.001, 86_400.0],
        )?),
        minimum: options.number("minimum", usual.minimum as f64, [1.0, SAMPLE_MAX])? as u64,
        differences: options.number("differences", usual.differences, share)?,
        denials: options.number("denials", usual.denials, share)?,
        objective: options.number("objective", usual.objective, share)?,
        scans: options.number("scans", usual.scans, factor)?,
        slowdown: options.number("slowdown", usual.slowdown, factor)?,
    };
    let (recorded, scorecard) = operator.check(group, &limits)?;
    let [before, after] = &scorecard.tally.times;
    let times = before
        .iter()
        .zip(after)
        .map(|(before, after)| Value::list([int(*before), int(*after)]));
    let mut row = taken(operator, (recorded, scorecard.summary()));
    row.extend([
        scorecard.verdict.name().into(),
        Value::List(scorecard.measures.iter().map(Measure::to_value).collect()),
        Value::Float(scorecard.p),
        Value::List(times.collect()),
    ]);
    Ok(row)
}

/// The row of a step, with the receipt of its commit.
fn taken(operator: &Operator<'_, '_>, ((release, version), mut remark): Taken) -> Vec<Value> {
    let database = operator.database;
    // The step has been taken, so a missing key must not look like its failure.
    let receipt = database
        .commit_receipt(database.system_graph(), version)
        .unwrap_or_else(|error| {
            remark += &format!(
                "; there is no receipt yet: {}",
                retrograph_errors::chain(&error)
            );
            None
        });
    vec![
        int(release.number),
        release.state.name().into(),
        release.way.to_value(),
        Value::string(remark),
        int(version.0),
        receipt.map_or(Value::Null, |bytes| Value::Bytes(bytes.into())),
    ]
}
