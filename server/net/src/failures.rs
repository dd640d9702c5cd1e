//! Errors of the engine and the database as clients are told of them: a code of the table of `retrograph-errors`, and
//! words that show where in its text a query is wrong.

use retrograph_bolt::{Failure, Position};
use retrograph_cypher::Detail;
use retrograph_cypher::{Concealed, Diagnostic};
use retrograph_engine::{QueryError, error_codes};
use retrograph_errors::{ErrorCode, chain};
use retrograph_graph::GraphError;
use retrograph_server::DatabaseError;

/// What a query was compiled from.
#[derive(Clone, Copy)]
pub struct Source<'t> {
    /// The text as the client knows it.
    pub text: &'t str,
    /// How many bytes were put before it.
    pub shift: usize,
}

impl<'t> From<&'t str> for Source<'t> {
    fn from(text: &'t str) -> Self {
        Self { text, shift: 0 }
    }
}

/// The position of a mistake, and the number of bytes before it.
fn locate(diagnostic: &Diagnostic, source: Source<'_>) -> (Position, usize) {
    let text = source.text;
    let at = |at: u32| text.floor_char_boundary((at as usize).saturating_sub(source.shift));
    let characters = |piece: &str| u32::try_from(piece.chars().count()).unwrap_or(u32::MAX);
    let span = diagnostic.primary.span;
    let (start, end) = (at(span.start), at(span.end));
    let before = &text[..start];
    let line_start = before.rfind('\n').map_or(0, |at| at + 1);
    let position = Position {
        line: u32::try_from(before.split('\n').count()).unwrap_or(u32::MAX),
        column: characters(&before[line_start..]).saturating_add(1),
        offset: characters(before),
        length: text.get(start..end).map_or(0, characters),
    };
    (position, start)
}

/// Where the text of a query is wrong, if the mistake is in its text.
fn position_of(error: &QueryError, source: Source<'_>) -> Option<Position> {
    match error {
        QueryError::Compile(diagnostic) => Some(locate(diagnostic, source).0),
        QueryError::AfterCommits { error, .. } => position_of(error, source),
        _ => None,
    }
}

/// What exactly is wrong, as the command tells it of a data directory: the code of a mistake in the text, the name of
/// one that shows when the query runs.
pub fn detail_of(error: &QueryError) -> Option<&str> {
    match error {
        QueryError::Compile(diagnostic) => Some(diagnostic.code()),
        QueryError::Runtime(error) => Some(error.detail),
        QueryError::AfterCommits { error, .. } => detail_of(error),
        _ => None,
    }
}

/// A failed query, and what it was compiled from.
pub fn of_query<'t>(error: &QueryError, source: impl Into<Source<'t>>) -> Failure {
    let source = source.into();
    let message = match error {
        QueryError::Compile(diagnostic) => in_text(diagnostic, source),
        QueryError::AfterCommits { error, count } => {
            let Failure { message, .. } = of_query(error, source);
            format!("{message} (transactions committed before: {count})")
        }
        other => chain(other),
    };
    Failure {
        code: error.code(),
        message,
        position: position_of(error, source),
    }
}

/// A database that cannot be used.
pub fn of_database(error: &DatabaseError) -> Failure {
    let code = match error {
        DatabaseError::NoSuchGraph { .. } | DatabaseError::BadName { .. } => {
            ErrorCode::GraphNotFound
        }
        DatabaseError::NoTime
        | DatabaseError::TooShort
        | DatabaseError::CutsValidTime { .. }
        | DatabaseError::IsAlias { .. }
        | DatabaseError::Objected { .. }
        | DatabaseError::HasAliases { .. } => ErrorCode::ArgumentError,
        DatabaseError::Residency(_) => ErrorCode::Forbidden,
        DatabaseError::Unopened { .. } => ErrorCode::CommitOutcomeUnknown,
        _ => ErrorCode::Unavailable,
    };
    Failure::new(code, chain(error))
}

/// What is wrong with a text, without its place.
pub fn problem_of(diagnostic: &Diagnostic) -> String {
    let (mut problem, label) = (diagnostic.message.clone(), &diagnostic.primary.text);
    // The label of these says which moments there are.
    let is_of_time = matches!(
        diagnostic.detail,
        Detail::TimeBeforeHistory | Detail::TimeInFuture | Detail::InvalidTimeClause
    );
    if is_of_time && !label.is_empty() {
        problem += &format!(": {label}");
    }
    if let Some(help) = &diagnostic.help {
        problem += &format!(" ({help})");
    }
    problem
}

/// A mistake in the text, with its place the way users of drivers know it.
fn in_text(diagnostic: &Diagnostic, source: Source<'_>) -> String {
    let (place, start) = locate(diagnostic, source);
    // The line is shown without passwords, and the mark where its place then is.
    let concealed = Concealed::of(source.text);
    let shown = concealed.text();
    let shown_before = &shown[..shown.floor_char_boundary(concealed.offset(start))];
    let shown_start = shown_before.rfind('\n').map_or(0, |at| at + 1);
    let line = shown[shown_start..].lines().next().unwrap_or_default();
    let mark = shown_before[shown_start..].chars().count();
    format!(
        "{} (line {}, column {} (offset: {}))\n\"{line}\"\n {:mark$}^",
        problem_of(diagnostic),
        place.line,
        place.column,
        place.offset,
        "",
    )
}

/// A refusal or failure of the store.
pub fn of_graph(error: &GraphError) -> Failure {
    Failure::new(error_codes::of_graph(error), chain(error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mistakes_are_shown_where_they_are() {
        let text = "MATCH (n)\nRETURN ö, n.x AND";
        let error = retrograph_cypher::parse(text).expect_err("unfinished");
        let failure = of_query(&QueryError::from(error), text);
        assert_eq!(failure.code, ErrorCode::SyntaxError);
        assert!(
            failure.message.contains("(line 2, column 18 (offset: 27))")
                && failure.message.contains("\"RETURN ö, n.x AND\""),
            "{}",
            failure.message
        );
        let text = "RETURN ö, missing";
        let error = |text: &str| {
            let error = Diagnostic::error(
                Detail::UnexpectedSyntax,
                retrograph_cypher::Span::new(
                    u32::try_from(text.find("missing").expect("it is there")).expect("short"),
                    u32::try_from(text.len()).expect("short"),
                ),
                "not defined",
            );
            QueryError::from(error)
        };
        let expected = Some(Position {
            line: 1,
            column: 11,
            offset: 10,
            length: 7,
        });
        assert_eq!(position_of(&error(text), text.into()), expected);
        // What the server puts before a text is nothing to its author.
        let source = Source { text, shift: 8 };
        let explained = error(&format!("EXPLAIN {text}"));
        assert_eq!(position_of(&explained, source), expected);
        let told = of_query(&explained, source).message;
        assert!(told.contains("(line 1, column 11 (offset: 10))"), "{told}");
    }
}
