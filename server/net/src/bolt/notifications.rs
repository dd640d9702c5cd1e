//! Remarks on a query, as drivers know them: one sentence with a code, a class, a severity and the place in the text.

use retrograph_bolt::message::request::NotificationFilter;
use retrograph_bolt::value::{Map, map};
use retrograph_bolt::{Value, Version};
use retrograph_cypher::{Detail, Diagnostic, Position};

/// What is known of a kind of remark.
struct Kind {
    /// What the engine calls it.
    detail: Detail,
    code: &'static str,
    title: &'static str,
    severity: &'static str,
    class: &'static str,
    gql_status: &'static str,
    condition: &'static str,
}

/// What every status of GQL carries.
pub const DIAGNOSTIC_RECORD: [(&str, &str); 3] = [
    ("OPERATION", ""),
    ("OPERATION_CODE", "0"),
    ("CURRENT_SCHEMA", "/"),
];

const WARNING: &str = "WARNING";
const INFORMATION: &str = "INFORMATION";

/// The first one also stands for those that are not listed.
static KINDS: [Kind; 9] = [
    Kind {
        detail: Detail::UnknownLabel,
        code: "Neo.ClientNotification.Statement.UnknownLabelWarning",
        title: "The provided label is not in the database.",
        severity: WARNING,
        class: "UNRECOGNIZED",
        gql_status: "01N50",
        condition: "warn: label does not exist",
    },
    Kind {
        detail: Detail::UnknownRelationshipType,
        code: "Neo.ClientNotification.Statement.UnknownRelationshipTypeWarning",
        title: "The provided relationship type is not in the database.",
        severity: WARNING,
        class: "UNRECOGNIZED",
        gql_status: "01N51",
        condition: "warn: relationship type does not exist",
    },
    Kind {
        detail: Detail::UnknownPropertyKey,
        code: "Neo.ClientNotification.Statement.UnknownPropertyKeyWarning",
        title: "The provided property key is not in the database",
        severity: WARNING,
        class: "UNRECOGNIZED",
        gql_status: "01N52",
        condition: "warn: property key does not exist",
    },
    Kind {
        detail: Detail::CartesianProduct,
        code: "Neo.ClientNotification.Statement.CartesianProduct",
        title: "This query builds a cartesian product between disconnected patterns.",
        severity: INFORMATION,
        class: "PERFORMANCE",
        gql_status: "03N90",
        condition: "info: cartesian product",
    },
    Kind {
        detail: Detail::DeprecatedFeature,
        code: "Neo.ClientNotification.Statement.FeatureDeprecationWarning",
        title: "This feature is deprecated and will be removed in future versions.",
        severity: WARNING,
        class: "DEPRECATION",
        gql_status: "01N01",
        condition: "warn: feature deprecated with replacement",
    },
    Kind {
        detail: Detail::AlreadyThere,
        code: "Neo.ClientNotification.Schema.IndexOrConstraintAlreadyExists",
        title: "What is to be made exists already.",
        severity: INFORMATION,
        class: "SCHEMA",
        gql_status: "00NA0",
        condition: "note: successful completion - index or constraint already exists",
    },
    Kind {
        detail: Detail::UnsupportedRuntime,
        code: "Neo.ClientNotification.Statement.RuntimeUnsupportedWarning",
        title: "This query is not supported by the chosen runtime.",
        severity: WARNING,
        class: "UNSUPPORTED",
        gql_status: "01N40",
        condition: "warn: unsupported runtime",
    },
    Kind {
        detail: Detail::ContributionsLimited,
        code: "Neo.ClientNotification.Statement.ContributionsLimited",
        title: "A private answer counts only some of the rows of each unit.",
        severity: WARNING,
        class: "GENERIC",
        gql_status: "01000",
        condition: "warn: contributions are limited",
    },
    Kind {
        detail: Detail::NothingRevoked,
        code: "Neo.ClientNotification.Security.CommandHasNoEffect",
        title: "The revocation has no effect.",
        severity: WARNING,
        class: "SECURITY",
        gql_status: "01000",
        condition: "warn: nothing was revoked",
    },
];

/// A remark.
pub struct Notification {
    kind: &'static Kind,
    description: String,
    position: Position,
}

impl Notification {
    /// What is said about a query.
    pub fn of(remark: &Diagnostic, query: &str) -> Self {
        let known = KINDS.iter().find(|kind| kind.detail == remark.detail);
        let mut description = remark.message.clone();
        for fact in remark.notes.iter().chain(&remark.help) {
            description.push_str("; ");
            description.push_str(fact);
        }
        Self {
            kind: known.unwrap_or(&KINDS[0]),
            description,
            position: remark.position(query),
        }
    }

    /// Whether a client wants to be told.
    pub fn is_wanted(&self, filter: &NotificationFilter) -> bool {
        let is_severe = match filter.severity_min.as_deref() {
            Some("OFF") => false,
            Some(WARNING) => self.kind.severity == WARNING,
            _ => true,
        };
        let disabled = filter.disabled.iter().flatten();
        is_severe && !disabled.into_iter().any(|class| class == self.kind.class)
    }

    /// As clients of this version read it.
    pub fn to_map(&self, version: Version) -> Map {
        let Kind {
            code,
            title,
            severity,
            class,
            gql_status,
            condition,
            ..
        } = *self.kind;
        let Position {
            line,
            column,
            offset,
        } = self.position;
        let number = |number: usize| Value::Int(i64::try_from(number).unwrap_or(i64::MAX));
        let position = Value::from(map([
            ("line", number(line)),
            ("column", number(column)),
            ("offset", number(offset)),
        ]));
        let description = self.description.as_str();
        if !version.has_statuses() {
            let mut notification = map([
                ("code", code),
                ("title", title),
                ("description", description),
                ("severity", severity),
                ("category", class),
            ]);
            notification.insert("position".to_owned(), position);
            return notification;
        }
        let mut record = map(DIAGNOSTIC_RECORD);
        record.insert("_severity".to_owned(), severity.into());
        record.insert("_classification".to_owned(), class.into());
        record.insert("_position".to_owned(), position);
        let told = format!("{condition}. {description}");
        map([
            ("gql_status", Value::from(gql_status)),
            ("status_description", told.as_str().into()),
            ("diagnostic_record", record.into()),
            ("neo4j_code", code.into()),
            ("title", title.into()),
            ("description", description.into()),
        ])
    }
}

#[cfg(test)]
mod tests {
    use retrograph_cypher::Span;

    use super::*;

    #[test]
    fn a_remark_says_what_is_meant_and_where() {
        let query = "MATCH (ö)\nMATCH (n:Persn) RETURN n";
        let start = u32::try_from(query.find("Persn").expect("it is there")).expect("short");
        for (detail, status) in [
            (Detail::UnknownLabel, "01N50"),
            (Detail::UnknownRelationshipType, "01N51"),
            (Detail::UnknownPropertyKey, "01N52"),
        ] {
            let span = Span::new(start, start + 5);
            let remark = Diagnostic::warning(detail, span, "`Persn` is unknown")
                .help("did you mean `Person`?");
            let read = Notification::of(&remark, query);
            let told = read.to_map(Version::new(5, 4));
            let expected = "`Persn` is unknown; did you mean `Person`?";
            assert_eq!(told["description"], expected.into());
            let place = [("line", 2), ("column", 10), ("offset", 19)];
            let place = map(place.map(|(key, number)| (key, Value::Int(number))));
            assert_eq!(told["position"], place.clone().into());
            let told = read.to_map(Version::new(5, 8));
            assert_eq!(told["gql_status"], status.into());
            let Value::Map(record) = &told["diagnostic_record"] else {
                panic!("{told:?}");
            };
            assert_eq!(record["_position"], place.into());
        }
    }
}
