//! The media types of requests and responses.

/// How values are written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// As the closest JSON type.
    Plain,
    /// As objects with the fields `$type` and `_value`.
    Typed,
}

/// A media type of the API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MediaType {
    /// Its name in headers.
    pub name: &'static str,
    /// How values are written.
    pub format: Format,
    /// Whether a response has one event on each line.
    pub is_streamed: bool,
}

const fn media(name: &'static str, format: Format, is_streamed: bool) -> MediaType {
    MediaType {
        name,
        format,
        is_streamed,
    }
}

/// The versions differ only in the types `Vector` and `UUID`. Vectors are sent as lists, and there are no UUID values.
const ALL: [MediaType; 10] = [
    MediaType::JSON,
    media("application/jsonl", Format::Plain, true),
    media("application/vnd.neo4j.query", Format::Typed, false),
    media("application/vnd.neo4j.query.v1.0", Format::Typed, false),
    media("application/vnd.neo4j.query.v1.1", Format::Typed, false),
    media("application/vnd.neo4j.query.v1.2", Format::Typed, false),
    media("application/vnd.neo4j.query+jsonl", Format::Typed, true),
    media(
        "application/vnd.neo4j.query.v1.0+jsonl",
        Format::Typed,
        true,
    ),
    media(
        "application/vnd.neo4j.query.v1.1+jsonl",
        Format::Typed,
        true,
    ),
    media(
        "application/vnd.neo4j.query.v1.2+jsonl",
        Format::Typed,
        true,
    ),
];

impl MediaType {
    /// Plain JSON, the default.
    pub const JSON: Self = media("application/json", Format::Plain, false);

    fn named(name: &str) -> Option<Self> {
        let mut all = ALL.into_iter();
        all.find(|media| media.name.eq_ignore_ascii_case(name.trim()))
    }

    /// The type that a `Content-Type` header names, if a request may have it.
    #[must_use]
    pub fn of_request(content_type: &str) -> Option<Self> {
        let name = content_type.split(';').next()?;
        Self::named(name).filter(|media| !media.is_streamed)
    }

    /// The type that an `Accept` header prefers. Among types of equal quality, a named one wins over a wildcard, and
    /// then the first one wins.
    #[must_use]
    pub fn of_response(accept: &str) -> Option<Self> {
        if accept.trim().is_empty() {
            return Some(Self::JSON);
        }
        let ranked = accept.split(',').filter_map(|range| {
            let mut parts = range.split(';').map(str::trim);
            let name = parts.next()?;
            let quality = parts.find_map(|parameter| parameter.strip_prefix("q="));
            let quality: f32 = quality.map_or(Some(1.0), |text| text.parse().ok())?;
            let is_named = !matches!(name, "*/*" | "application/*");
            let media = if is_named {
                Self::named(name)?
            } else {
                Self::JSON
            };
            (quality > 0.0).then_some(((quality, is_named), media))
        });
        let best = ranked.reduce(|best, next| if next.0 > best.0 { next } else { best });
        best.map(|(_, media)| media)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_preferred_type_is_chosen() {
        let typed = "application/vnd.neo4j.query";
        for (accept, chosen) in [
            ("", Some("application/json")),
            ("*/*", Some("application/json")),
            ("*/*, application/vnd.neo4j.query", Some(typed)),
            ("Application/VND.neo4j.query, application/json", Some(typed)),
            (
                "application/json;q=0.5, application/jsonl",
                Some("application/jsonl"),
            ),
            ("application/json;q=0", None),
            ("application/json;q=NaN", None),
            ("text/csv", None),
        ] {
            let found = MediaType::of_response(accept).map(|media| media.name);
            assert_eq!(found, chosen, "{accept}");
        }
    }

    #[test]
    fn types_that_a_form_can_send_are_no_requests() {
        assert!(MediaType::of_request("application/json; charset=UTF-8").is_some());
        for name in [
            "text/plain",
            "application/x-www-form-urlencoded",
            "multipart/form-data",
            "",
        ] {
            assert_eq!(MediaType::of_request(name), None, "{name}");
        }
    }
}
