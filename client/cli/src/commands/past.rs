//! `retrograph log`, `diff`, `blame`, `undo`, `retention` and `tier`: what was changed, by whom and from which source; taking it
//! back; how long it is known.

use retrograph_graph::value::Value;

use super::query;
use crate::args::{
    BlameArguments, DiffArguments, LogArguments, QueryArguments, RetentionAction, TierAction,
    UndoArguments,
};
use crate::failure::{Failure, Kind};
use crate::past;
use crate::remote::Place;

/// Lists the last commits.
pub fn log(place: &Place, arguments: LogArguments) -> Result<(), Failure> {
    let LogArguments {
        graph,
        limit,
        moment,
        output,
        server: _,
    } = arguments;
    let text = Some(past::log(limit));
    let query = QueryArguments {
        graph: Some(graph),
        text,
        only_looks: true,
        moment,
        output,
        ..QueryArguments::default()
    };
    query::run(place, query)
}

/// Lists what differs between two moments.
pub fn diff(place: &Place, arguments: DiffArguments) -> Result<(), Failure> {
    let text = past::diff(&arguments.from, arguments.to.as_ref());
    let query = QueryArguments {
        graph: Some(arguments.graph),
        text: Some(text),
        only_looks: true,
        output: arguments.output,
        ..QueryArguments::default()
    };
    query::run(place, query)
}

/// Tells which commit gave an element each of its properties.
pub fn blame(place: &Place, arguments: BlameArguments) -> Result<(), Failure> {
    let text = past::blame(&arguments.element);
    let query = QueryArguments {
        graph: Some(arguments.graph),
        text: Some(text),
        only_looks: true,
        moment: arguments.moment,
        output: arguments.output,
        ..QueryArguments::default()
    };
    query::run(place, query)
}

/// Takes back a commit, or gives an element the state that it had.
pub fn undo(place: &Place, arguments: UndoArguments) -> Result<(), Failure> {
    let UndoArguments {
        graph,
        what,
        to,
        neighbours,
        output,
        server: _,
    } = arguments;
    let text = past::undo(&what, to.as_ref(), neighbours)
        .map_err(|reason| Failure::of(Kind::Usage, reason))?;
    let query = QueryArguments {
        graph: Some(graph),
        text: Some(text),
        output,
        ..QueryArguments::default()
    };
    query::run(place, query)
}

/// Says how long graphs keep their history.
pub fn retention(place: &Place, action: RetentionAction) -> Result<(), Failure> {
    let query = match action {
        RetentionAction::Set {
            graph,
            keep,
            accept_loss,
            hot,
            cold,
            store,
            texts,
            ..
        } => {
            if let Some(texts) = texts {
                let (graph, text) = (
                    Some("system".to_owned()),
                    Some(past::text_retention(&graph, &texts)),
                );
                query::run(
                    place,
                    QueryArguments {
                        graph,
                        text,
                        ..QueryArguments::default()
                    },
                )?;
            }
            let deletes = keep.is_some();
            let Some(period) = keep.or(hot) else {
                return Ok(());
            };
            let arguments = past::retention(
                &graph,
                &period,
                (cold.as_ref(), store.as_deref()),
                deletes,
                accept_loss,
            );
            let mut session = query::begin(place, &QueryArguments::default())?;
            session.use_graph("system")?;
            // Any failure comes again when the retention is set.
            let cuts = format!(
                "CALL graph.retentionCuts({arguments}) YIELD elements, warning WHERE elements = 0 OR {accept_loss} RETURN warning"
            );
            for warning in super::receipt::rows(&*session, &cuts)
                .unwrap_or_default()
                .into_iter()
                .flatten()
            {
                if let Value::String(warning) = warning {
                    crate::terminal::complain(&format!("warning: {warning}"));
                }
            }
            drop(session);
            QueryArguments {
                text: Some(format!("CALL graph.retain({arguments})")),
                graph: Some("system".to_owned()),
                ..QueryArguments::default()
            }
        }
        RetentionAction::List { output, texts, .. } => QueryArguments {
            graph: Some("system".to_owned()),
            text: Some(
                if texts {
                    "CALL graph.textRetention()"
                } else {
                    past::RETENTION
                }
                .to_owned(),
            ),
            only_looks: true,
            output,
            ..QueryArguments::default()
        },
    };
    query::run(place, query)
}

/// Shows or moves cold history.
pub fn tier(place: &Place, action: &TierAction) -> Result<(), Failure> {
    let (graph, text) = match action {
        TierAction::Status(_) => ("system", "CALL tier.status()".to_owned()),
        TierAction::Run { graph, .. } => {
            (&**graph, format!("CALL tier.run({})", past::literal(graph)))
        }
        TierAction::Files { graph, .. } => (
            &**graph,
            format!("CALL tier.files({})", past::literal(graph)),
        ),
    };
    let query = QueryArguments {
        graph: Some(graph.to_owned()),
        text: Some(text),
        only_looks: !matches!(action, TierAction::Run { .. }),
        output: action.listing().output,
        ..QueryArguments::default()
    };
    query::run(place, query)
}
