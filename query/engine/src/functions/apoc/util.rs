//! `apoc.util`: conditions that stop a query, and waiting.

use std::time::{Duration, Instant};

use retrograph_graph::value::Value;

use super::text::refuse_if;
use super::{entry, flag, int_at, list, string};
use crate::base::types::Type;
use crate::functions::procedures::with_arguments;
use crate::functions::{Function, Procedure};

/// How long is waited between two looks at the limits of the query.
const NAP: Duration = Duration::from_millis(20);

pub(super) fn functions() -> Vec<Function> {
    vec![entry(
        "apoc.util.validatePredicate",
        "True, unless the condition holds: then the message is an error, with the values of a list in it.",
        [flag("predicate"), string("message"), list("params")],
        0,
        Type::Boolean,
        |context, arguments| {
            refuse_if(context, arguments, "function `apoc.util.validatePredicate`")?;
            Ok(Value::Bool(true))
        },
    )]
}

pub(super) fn procedures() -> Vec<Procedure> {
    vec![
        with_arguments(
            "apoc.util.sleep",
            "Waits for so many milliseconds.",
            &[("duration", Type::Integer)],
            1,
            &[],
            |context, arguments, _| {
                let wait = int_at(arguments, 0)?.and_then(|wait| u64::try_from(wait).ok());
                let wait = Duration::from_millis(wait.unwrap_or(0));
                let begun = Instant::now();
                while let Some(left) = wait.checked_sub(begun.elapsed()) {
                    (context.check)(0)?;
                    std::thread::sleep(left.min(NAP));
                }
                Ok(())
            },
        ),
        with_arguments(
            "apoc.util.validate",
            "Does nothing, unless the condition holds: then the message is an error, with the values of a list in it.",
            &[
                ("predicate", Type::Boolean),
                ("message", Type::String),
                ("params", Type::list()),
            ],
            3,
            &[],
            |context, arguments, _| refuse_if(context, arguments, "procedure `apoc.util.validate`"),
        ),
    ]
}
