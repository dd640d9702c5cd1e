//! Failures of a server as the command tells them: like those of a data directory.

use retrograph_client::{Error, Place, ServerError};
use retrograph_cypher::{Detail, Diagnostic, Span};
use retrograph_errors::ErrorCode;

use crate::conversation::Origin;
use crate::failure::{Failure, Kind, chain};

/// A failed request.
pub fn failure(error: &Error) -> Failure {
    let kind = match error {
        // Its message has the reason, and its source only repeats that in the terms of a library.
        Error::Untrusted { .. } => return Failure::of(Kind::Data, error.to_string()),
        Error::Unreachable { .. } | Error::Setup(_) => Kind::Data,
        Error::Server(error) if error.code == ErrorCode::Unauthenticated.reason() => {
            return Failure::of(
                Kind::Data,
                format!(
                    "{}; credentials are taken from --credential, from RETROGRAPH_API_KEY, from \
                     RETROGRAPH_USER with RETROGRAPH_PASSWORD, from a certificate (--client-certificate), or \
                     for a server on this machine from its data directory (--data)",
                    // How other clients send credentials is of no use here.
                    error
                        .message
                        .split(": send `authorization")
                        .next()
                        .unwrap_or_default()
                ),
            );
        }
        _ => Kind::Request,
    };
    Failure::of(kind, chain(error)).with_code(error.code().and_then(ErrorCode::of_reason))
}

/// A failed statement: what is wrong is shown in its text.
pub fn in_place(error: &Error, statement: &str, origin: Origin<'_>) -> Failure {
    let Error::Server(server) = error else {
        return failure(error);
    };
    let failure = match &server.place {
        Some(place) => Failure::shown(render(server, place, statement, origin)),
        None => match server.details.get("detail") {
            Some(detail) => Failure::new(format!("{} ({detail})", server.message)),
            None => failure(error),
        },
    };
    failure.with_code(ErrorCode::of_reason(&server.code))
}

fn render(error: &ServerError, place: &Place, statement: &str, origin: Origin<'_>) -> String {
    // Of a statement in a script, the place is that in the script.
    let start = origin.start_of(statement);
    let (text, start) = start.map_or((statement, 0), |start| (origin.script, start));
    // What the parser finds it finds here as well, and knows more about it than the server told.
    let blanks = text[..start].bytes();
    let blanks = blanks.map(|byte| if byte == b'\n' { '\n' } else { ' ' });
    let in_place: String = blanks.chain(statement.chars()).collect();
    if let Err(diagnostic) = retrograph_cypher::parse(&in_place) {
        return diagnostic
            .render_named(text, origin.name)
            .trim_end()
            .to_owned();
    }
    let byte_of = |character: u32| {
        let found = statement.char_indices().nth(character as usize);
        let at = start + found.map_or(statement.len(), |(at, _)| at);
        u32::try_from(at).unwrap_or(u32::MAX)
    };
    let end = place.offset.saturating_add(place.length.max(1));
    let span = Span::new(byte_of(place.offset), byte_of(end));
    // Without it the server is an older one, whose message has the place as well.
    let message = error.details.get("problem").unwrap_or(&error.message);
    let shown = Diagnostic::error(Detail::UnexpectedSyntax, span, message);
    let shown = shown.render_named(text, origin.name);
    let theirs = error.details.get("detail").unwrap_or(&error.code);
    let ours = Detail::UnexpectedSyntax.code();
    shown.replacen(ours, theirs, 1).trim_end().to_owned()
}
