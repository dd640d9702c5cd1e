//! The paths of the Query API and the console.

use hyper::Method;

/// What a path names.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Route {
    /// `/`
    Discovery,
    /// `/console`, without the slash that relative addresses in the page need.
    Console,
    /// `/console/NAME`
    File(String),
    /// `/console/session`
    Session,
    /// `/console/code`
    Code,
    /// `/db/GRAPH/query/v2…`
    Query {
        /// The name of the graph, possibly with a moment.
        database: String,
        step: Step,
    },
    /// `/ofrep/v1/evaluate/flags`, or with `/NAME` one flag.
    Flags(Option<String>),
    /// Another path below `/db/`.
    Unknown,
}

/// The part of a transaction that a request runs.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// All of it.
    Autocommit,
    /// `…/tx`
    Begin,
    /// `…/tx/ID`, which also rolls back.
    Continue(String),
    /// `…/tx/ID/commit`
    Commit(String),
}

impl Route {
    /// The route of a path, unless the path belongs to the probes.
    pub(super) fn of(path: &str) -> Option<Self> {
        match path {
            "/" => return Some(Self::Discovery),
            "/console" => return Some(Self::Console),
            "/console/session" => return Some(Self::Session),
            "/console/code" => return Some(Self::Code),
            "/ofrep/v1/evaluate/flags" => return Some(Self::Flags(None)),
            _ => {}
        }
        if let Some(name) = path.strip_prefix("/ofrep/v1/evaluate/flags/") {
            let name = percent_encoding::percent_decode_str(name).decode_utf8_lossy();
            return Some(Self::Flags(Some(name.into_owned())));
        }
        if let Some(name) = path.strip_prefix("/console/") {
            return Some(Self::File(name.to_owned()));
        }
        Some(Self::query(path.strip_prefix("/db/")?).unwrap_or(Self::Unknown))
    }

    fn query(path: &str) -> Option<Self> {
        let segments: Vec<&str> = path.trim_end_matches('/').splitn(7, '/').collect();
        let [database, "query", "v2", rest @ ..] = &segments[..] else {
            return None;
        };
        let step = match rest {
            [] => Step::Autocommit,
            ["tx"] => Step::Begin,
            ["tx", id] => Step::Continue((*id).to_owned()),
            ["tx", id, "commit"] => Step::Commit((*id).to_owned()),
            _ => return None,
        };
        let database = percent_encoding::percent_decode_str(database)
            .decode_utf8()
            .ok()?;
        let database = Some(database.into_owned()).filter(|name| !name.is_empty())?;
        Some(Self::Query { database, step })
    }

    /// The methods that it takes, as the header `Allow` lists them.
    pub(super) const fn methods(&self) -> &'static str {
        match self {
            Self::Discovery | Self::Console | Self::File(_) => "GET, HEAD",
            Self::Session => "GET, POST, DELETE",
            Self::Query {
                step: Step::Continue(_),
                ..
            } => "POST, DELETE",
            Self::Code | Self::Query { .. } | Self::Flags(_) | Self::Unknown => "POST",
        }
    }

    /// Whether a request with this method is routed. An unknown path is unknown for every method.
    pub(super) fn takes(&self, method: &Method) -> bool {
        *self == Self::Unknown || self.methods().split(", ").any(|name| name == method)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_name_a_graph_and_a_step() {
        let query = |database: &str, step| {
            let database = database.to_owned();
            Some(Route::Query { database, step })
        };
        let past = "g@2026-01-10T12:00+01:00";
        for (path, route) in [
            ("/db/g/query/v2/", query("g", Step::Autocommit)),
            (
                "/db/g%402026-01-10T12%3A00+01:00/query/v2/tx",
                query(past, Step::Begin),
            ),
            (
                "/db/g/query/v2/tx/7/commit",
                query("g", Step::Commit("7".to_owned())),
            ),
            ("/db/g/query/v2/tx/7/commit/8", Some(Route::Unknown)),
            ("/db//query/v2", Some(Route::Unknown)),
            ("/db/%ff/query/v2", Some(Route::Unknown)),
            ("/health/live", None),
        ] {
            assert_eq!(Route::of(path), route, "{path}");
        }
    }
}
