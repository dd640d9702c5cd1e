//! What is said about a result when its last row has gone.

use retrograph_bolt::message::request::NotificationFilter;
use retrograph_bolt::value::map;
use retrograph_bolt::{Encoder, Metadata, Value, Version};
use retrograph_cluster::bookmark::Floor;
use retrograph_cypher::ast::{Clause, Query, SchemaCommand, ShowSubject, StatementBody};
use retrograph_engine::Effect;
use retrograph_engine::plan::Access;
use retrograph_engine::{Consistency, Summary};

use super::notifications::{DIAGNOSTIC_RECORD, Notification};
use super::plans;
use crate::target::Target;

/// How far into a statement a word is looked for that says what it is about.
const LOOK_BYTES: usize = 4_096;

/// The words without which a statement is about data.
const WORDS: [&str; 12] = [
    "SHOW",
    "db",
    "dbms",
    "tx",
    "CREATE",
    "ALTER",
    "DROP",
    "RENAME",
    "GRANT",
    "DENY",
    "REVOKE",
    "TERMINATE",
];

/// The metadata of a result's end. A statement that is its own transaction has a floor, and gets a bookmark.
pub fn of(
    summary: &Summary,
    query: &str,
    target: &Target,
    version: Version,
    filter: &NotificationFilter,
    floor: Option<Floor>,
) -> Metadata {
    let subject = match summary.access {
        Access::Read => match Subject::of(query) {
            Subject::Data if summary.effect == Effect::Administration => Subject::Server,
            subject => subject,
        },
        Access::Write | Access::Schema => Subject::Data,
    };
    let milliseconds = i64::try_from(summary.run_time.as_millis()).unwrap_or(i64::MAX);
    let mut metadata = Metadata::default();
    metadata.add("db").string(&target.name);
    metadata.add("type").string(kind(summary, subject));
    metadata.add("t_last").int(milliseconds);
    if let (Some(floor), Some(version)) = (floor, summary.version)
        && let Some(bookmark) = floor.bookmark(&target.graph, version, summary.consistency)
    {
        metadata.add("bookmark").string(&bookmark);
    }
    if let Some(version) = summary.version {
        // What the answer is about, whoever asks for it again.
        metadata.add("version").int(version.0.cast_signed());
        let consistency = match summary.consistency {
            Consistency::Linearizable => "linearizable",
            Consistency::Bookmark => "bookmark",
            Consistency::AsOf => "as_of",
            Consistency::Local => "local",
        };
        metadata.add("consistency").string(consistency);
    }
    if let Some(instant) = summary.valid_at {
        metadata
            .add("valid_at")
            .string(&instant.datetime().to_string());
    }
    if summary.counters.contains_updates() {
        stats(summary, metadata.add("stats"));
    } else if subject == Subject::Administration && !is_explained(summary) {
        let stats = map([
            ("contains-system-updates", Value::Bool(true)),
            ("system-updates", 1.into()),
        ]);
        metadata.add_value("stats", &stats.into());
    }
    if let Some((key, plan)) = plans::of(summary) {
        metadata.add_value(key, &plan.into());
    }
    notify(summary, query, version, filter, &mut metadata);
    metadata
}

/// What COMMIT is answered.
pub fn of_commit(version: u64, bookmark: Option<String>) -> Metadata {
    let mut answer = Metadata::default();
    answer.add("version").int(version.cast_signed());
    if let Some(bookmark) = bookmark {
        answer.add("bookmark").string(&bookmark);
    }
    answer
}

fn kind(summary: &Summary, subject: Subject) -> &'static str {
    match (summary.access, subject) {
        (Access::Read, Subject::Data) => "r",
        (Access::Read, Subject::Names) => "w",
        (Access::Read, Subject::Server | Subject::Administration) | (Access::Schema, _) => "s",
        (Access::Write, _) if summary.columns.is_empty() => "w",
        (Access::Write, _) => "rw",
    }
}

fn stats(summary: &Summary, mut encoder: Encoder<'_>) {
    let counts = summary.counters.named();
    encoder.map(counts.len() + 1);
    for (name, count) in counts {
        encoder.string(name);
        encoder.int(count.cast_signed());
    }
    encoder.string("contains-updates");
    encoder.bool(true);
}

/// What a statement is about that changes nothing in a graph. Clients are told the same of it as by Neo4j.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Subject {
    /// What is in a graph, and its schema.
    Data,
    /// The names that a graph is to have.
    Names,
    /// The server, its databases and users.
    Server,
    /// Changes of databases, users and what they may do.
    Administration,
}

impl Subject {
    fn of(query: &str) -> Self {
        let beginning = &query.as_bytes()[..query.len().min(LOOK_BYTES)];
        let words = beginning.split(|byte| !byte.is_ascii_alphanumeric() && *byte != b'_');
        let is_telling = |word: &[u8]| {
            let mut telling = WORDS.iter();
            telling.any(|telling| word.eq_ignore_ascii_case(telling.as_bytes()))
        };
        if !words.filter(|word| word.len() > 1).any(is_telling) {
            return Self::Data;
        }
        match retrograph_cypher::parse(query).map(|statement| statement.body) {
            Ok(StatementBody::Administration(_)) => Self::Administration,
            Ok(StatementBody::Schema(SchemaCommand::Show(show))) => match show.subject {
                ShowSubject::Indexes(_)
                | ShowSubject::Constraints(_)
                | ShowSubject::Functions { .. }
                | ShowSubject::Procedures { .. }
                | ShowSubject::Transactions
                | ShowSubject::TerminateTransactions
                | ShowSubject::Settings
                | ShowSubject::Views
                | ShowSubject::Receipts => Self::Data,
                _ => Self::Server,
            },
            Ok(StatementBody::Query(query)) => Self::of_calls(&query),
            Ok(StatementBody::Schema(_)) | Err(_) => Self::Data,
        }
    }

    fn of_calls(query: &Query) -> Self {
        let others = query.unions.iter().map(|union| &union.query);
        let parts = std::iter::once(&query.first).chain(others);
        let calls = parts
            .flat_map(|part| &part.clauses)
            .filter_map(|clause| match clause {
                Clause::Call(call) => Some(call.name.to_string().to_ascii_lowercase()),
                _ => None,
            });
        let mut subject = Self::Data;
        for name in calls {
            if name.starts_with("dbms.") || name.starts_with("tx.") || name == "db.clearquerycaches"
            {
                return Self::Server;
            }
            if name.starts_with("db.create") {
                subject = Self::Names;
            }
        }
        subject
    }
}

/// Whether a statement was only planned.
const fn is_explained(summary: &Summary) -> bool {
    summary.plan.is_some() && summary.profile.is_none()
}

fn notify(
    summary: &Summary,
    query: &str,
    version: Version,
    filter: &NotificationFilter,
    metadata: &mut Metadata,
) {
    let remarks = summary.notifications.iter();
    let notifications: Vec<Value> = remarks
        .map(|remark| Notification::of(&remark.diagnostic, query))
        .filter(|notification| notification.is_wanted(filter))
        .map(|notification| Value::from(notification.to_map(version)))
        .collect();
    if !version.has_statuses() {
        if !notifications.is_empty() {
            metadata.add_value("notifications", &notifications.into());
        }
        return;
    }
    let (status, description) = if summary.columns.is_empty() || is_explained(summary) {
        ("00001", "note: successful completion - omitted result")
    } else if summary.rows == 0 {
        ("02000", "note: no data")
    } else {
        ("00000", "note: successful completion")
    };
    let mut statuses = metadata.add("statuses");
    statuses.list(1 + notifications.len());
    statuses.map(3);
    for text in [
        "gql_status",
        status,
        "status_description",
        description,
        "diagnostic_record",
    ] {
        statuses.string(text);
    }
    statuses.map(DIAGNOSTIC_RECORD.len());
    for (key, text) in DIAGNOSTIC_RECORD {
        statuses.string(key);
        statuses.string(text);
    }
    for notification in &notifications {
        statuses.value(notification, version.dialect());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_asked_about_the_server_is_told_from_what_is_asked_about_data() {
        for (query, subject) in [
            ("SHOW DATABASES", Subject::Server),
            ("/* x */ show users YIELD user", Subject::Server),
            ("SHOW INDEXES", Subject::Data),
            ("SHOW TRANSACTIONS", Subject::Data),
            ("CALL dbms.components()", Subject::Server),
            ("CALL DBMS.components", Subject::Server),
            (
                "CALL dbms.components() YIELD name RETURN name",
                Subject::Server,
            ),
            ("CALL tx.getMetaData()", Subject::Server),
            ("CALL db.createLabel('A')", Subject::Names),
            ("CALL db.labels()", Subject::Data),
            ("DROP USER ana", Subject::Administration),
            ("MATCH (n:SHOW) RETURN n", Subject::Data),
            ("RETURN 'dbms.components'", Subject::Data),
            ("SHOW me", Subject::Data),
        ] {
            assert_eq!(Subject::of(query), subject, "{query}");
        }
    }
}
