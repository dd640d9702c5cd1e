//! The procedures `access.*`.

use std::collections::BTreeSet;
use std::sync::Arc;

use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{Duty, Effect, Needs, QueryError, Right};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_identity::period::DAY;
use retrograph_identity::{Call, Entry, ForUsers, Record, Rows};

use crate::file::{File, message, section};
use crate::history::{left_at, of_rule};
use crate::impact::{Impact, Replay};
use crate::plan::{self, Past};
use crate::rule::{Change, Form, Rule, Rules, SECTIONS, USER, changes};
use crate::setting::{canonical, datetime};
use crate::{int, live, patch, refused};

/// The procedures `access.*`.
#[must_use]
pub fn entries() -> Vec<Entry> {
    let maps = || Type::List(Box::new(Type::Map));
    vec![
        Signature::new(
            Needs::new(Right::Duty(Duty::Plan), Effect::None),
            "access.export",
            "The tenants, roles, users' roles, policies, budgets and flags as an access file, or `only` some sections. With the option `file`, \
             that file after it has adopted the drift and the `fixes` of a forecast.",
        )
        .may_take("options", Type::Map)
        .gives("file", Type::String)
        .rows(|call| Ok(vec![vec![Value::string(export(call)?)]])),
        Signature::new(
            Needs::duty(Duty::Plan),
            "access.plan",
            "What applying an access file would change, who last changed each rule, and what that would do to the requests of the last \
             `seconds`, by up to `sample` receipts of each graph. The option `from` is another file to start from. Nothing is changed.",
        )
        .takes("file", Type::String)
        .may_take("options", Type::Map)
        .gives("plan", Type::String)
        .gives("changes", maps())
        .gives("impact", maps())
        .gives("coverage", Type::Map)
        .gives("newUsers", Type::List(Box::new(Type::String)))
        .gives("obstacle", Type::String)
        .rows(plan),
        Signature::new(Needs::ADMINISTER, "access.apply", "Makes the live state that of an access file, in one commit. With the id of a `plan`, it refuses if either has changed since.")
            .takes("file", Type::String)
            .may_take("plan", Type::String)
            .gives("changes", Type::Integer)
            .gives("version", Type::Integer)
            .rows(|call| {
                let file = File::read(call.directory.database(), &call.arguments.text(0)?)?;
                let (changes, version) = plan::apply(call.directory, (&call.actor(), &call.context.caller.user), &file, call.arguments.optional_text(1)?.as_deref())?;
                Ok(vec![vec![int(changes.len() as u64), int(version.0)]])
            }),
    ]
}

fn options(call: &Call<'_, '_>, place: usize, known: &[&str]) -> Result<Record, QueryError> {
    if call.arguments.value(place).is_null() {
        return Ok(Record::of([]));
    }
    let given = call.arguments.map(place)?;
    match given.keys().find(|name| !known.contains(&&***name)) {
        Some(name) => Err(refused(format!(
            "`{name}` is no option; there are: {}",
            known.join(", ")
        ))),
        None => Ok(Record::of(
            given.iter().map(|(name, value)| (&**name, value.clone())),
        )),
    }
}

fn export(call: &Call<'_, '_>) -> Result<String, QueryError> {
    let (database, options) = (
        call.directory.database(),
        options(call, 0, &["only", "file", "fixes"])?,
    );
    let live = live::read(database, &call.directory.records()?, None)?;
    let Value::String(text) = options.value("file") else {
        let only = options
            .texts("only")
            .iter()
            .map(|name| section(name))
            .collect::<Result<Vec<_>, _>>()?;
        let file = File::read(
            database,
            &patch::empty(if only.is_empty() { &SECTIONS } else { &only }),
        )?;
        return patch::patched(
            &file,
            &live
                .into_iter()
                .filter(|(rule, _)| file.sections.contains(&rule.section()))
                .collect(),
        );
    };
    let file = File::read(database, &text)?;
    let (differences, mut wanted) = (changes(&file.over(&live), &live), file.rules.clone());
    let set = |rules: &mut Rules, rule, value| match value {
        Some(value) => rules.insert(rule, value),
        None => rules.remove(&rule),
    };
    if !differences.is_empty() {
        let past = Past::read(database)?;
        for change in differences
            .into_iter()
            .filter(|change| past.has_drifted(&change.rule, change.after.as_ref()))
        {
            set(&mut wanted, change.rule, change.after);
        }
    }
    for (rule, value) in fixes(&options.value("fixes"))? {
        // A rule that the file is ahead in may have been fixed already.
        if file.sections.contains(&rule.section()) && wanted.get(&rule) == live.get(&rule) {
            set(&mut wanted, rule, value);
        }
    }
    match wanted == file.rules {
        true => Ok(text.to_string()),
        false if text.contains("\r\n") => Ok(patch::patched(&file, &wanted)?.replace('\n', "\r\n")),
        false => patch::patched(&file, &wanted),
    }
}

fn fixes(given: &Value) -> Result<Vec<(Rule, Option<Value>)>, QueryError> {
    let wrong = || refused("`fixes` is a list of the maps that `usage.forecast` gives as `fix`");
    let fix = |fix: &Value| {
        let Value::Map(fields) = fix else {
            return Err(wrong());
        };
        let fields = Record::of(fields.iter().map(|(name, value)| (&**name, value.clone())));
        let rule = Rule::of_path(&Vec::from_iter(
            fields.texts("path").iter().map(|key| &**key),
        ))
        .ok_or_else(wrong)?;
        let value = Some(fields.value("value"))
            .filter(|value| !value.is_null())
            .map(|value| canonical(&rule, value))
            .transpose()?;
        Ok((rule, value.flatten()))
    };
    match given {
        Value::Null => Ok(Vec::new()),
        Value::List(fixes) => fixes.iter().map(fix).collect(),
        _ => Err(wrong()),
    }
}

fn plan(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let (directory, database, options) = (
        call.directory,
        call.directory.database(),
        options(call, 1, &["from", "seconds", "sample"])?,
    );
    let number = |name, default: i64, most: i64| match options.value(name) {
        Value::Null => Ok(default),
        Value::Int(number) if (0..=most).contains(&number) => Ok(number),
        _ => Err(refused(format!(
            "the option `{name}` is an integer from 0 to {most}"
        ))),
    };
    let (seconds, sample) = (
        number("seconds", 7 * DAY / 1_000_000, 1 << 32)?,
        number("sample", 2_000, 1_000_000)?,
    );
    let file = File::read(database, &call.arguments.text(0)?)?;
    let from = (!options.value("from").is_null())
        .then(|| File::read(database, &options.text("from")))
        .transpose()?;
    let live = live::read(database, &directory.records()?, None)?;
    let wanted = file.over(&live);
    let changes = changes(
        &from
            .as_ref()
            .map_or_else(|| live.clone(), |from| from.over(&live)),
        &wanted,
    );
    let (mut rows, mut impact, mut obstacle) = (Vec::new(), Impact::default(), Value::Null);
    if !changes.is_empty() {
        let past = Past::read(database)?;
        rows.extend(changes.iter().map(|change| row(change, &past, &live)));
        let before = from.as_ref().map_or_else(
            || Ok(directory.preview(&database.records()?)?),
            |from| plan::preview(directory, from),
        );
        match before.and_then(|before| Ok([before, plan::preview(directory, &file)?])) {
            Ok(states) => {
                let since = SystemTime((MachineClock.now().0 - seconds * 1_000_000).max(0));
                impact = Replay {
                    database,
                    context: call.context,
                    user: call.user().ok(),
                    states,
                    since,
                    sample: sample.cast_unsigned(),
                }
                .run()?;
            }
            Err(error) => obstacle = Value::string(message(&error)),
        }
    }
    let known = BTreeSet::from_iter(
        directory
            .users()?
            .into_iter()
            .map(|user| user.name)
            .chain([Arc::from("*")]),
    );
    let new_users = BTreeSet::from_iter(
        wanted
            .keys()
            .filter_map(|rule| rule.name(USER))
            .filter(|user| !known.contains(*user)),
    );
    Ok(vec![vec![
        Value::string(plan::id(&live, &wanted)),
        Value::list(rows),
        impact.effects(),
        impact.coverage(),
        Value::List(new_users.into_iter().map(Value::from).collect()),
        obstacle,
    ]])
}

fn row(
    Change {
        rule,
        before,
        after,
    }: &Change,
    past: &Past,
    live: &Rules,
) -> Value {
    let shown = |value: &Option<Value>| match value {
        Some(_) if rule.kind.form() != Form::Value => Value::Bool(true),
        value => value.clone().unwrap_or_default(),
    };
    let (last, reverts) = of_rule(&past.steps, rule);
    let in_file = if before.as_ref() == live.get(rule) {
        after
    } else {
        before
    };
    let since = left_at(&past.steps, rule, in_file.as_ref());
    Value::map([
        ("since", since.map_or(Value::Null, datetime)),
        ("rule", Value::string(rule.to_string())),
        (
            "path",
            Value::List(rule.path().into_iter().map(Value::from).collect()),
        ),
        (
            "graph",
            before
                .iter()
                .chain(after)
                .find_map(|value| rule.graph(value))
                .map_or(Value::Null, Value::from),
        ),
        ("before", shown(before)),
        ("after", shown(after)),
        (
            "isDrift",
            Value::Bool(past.has_drifted(rule, live.get(rule))),
        ),
        (
            "user",
            last.map_or(Value::Null, |step| Value::String(Arc::clone(&step.user))),
        ),
        ("time", last.map_or(Value::Null, |step| datetime(step.time))),
        (
            "version",
            last.map_or(Value::Null, |step| int(step.version.0)),
        ),
        ("reverts", int(reverts)),
    ])
}
