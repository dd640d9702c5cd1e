//! Test files that state what the users of an access file may do, so that a reviewer sees a change of rules as a change of answers.
//!
//! Their data is made up: one element for each label and type that a rule names, with each property that a rule names.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use retrograph_access::{Kind, Rules, apply_for_graph, live_rules};
use retrograph_cypher::ast::{
    AdministrationCommand, ElementKinds, Identifier, NameOrParameter, Span, StatementBody,
};
use retrograph_engine::{Output, Parameters, QueryError};
use retrograph_errors::ErrorCode;
use retrograph_graph::value::Value;
use serde_json::Value as Json;

use crate::failure::Failure;
use crate::past::literal;
use crate::policy::Sandbox;

/// Each probe gives texts in its only column.
const PROBES: [(&str, &str); 4] = [
    (
        "reads nodes",
        "MATCH (n) UNWIND [''] + keys(n) AS key RETURN labels(n)[0] + ' ' + key",
    ),
    (
        "reads relationships",
        "MATCH ()-[r]->() UNWIND [''] + keys(r) AS key RETURN type(r) + ' ' + key",
    ),
    (
        "reads the past",
        "FOR SYSTEM_TIME ALL MATCH (n) RETURN DISTINCT 'past'",
    ),
    ("writes", "CREATE (:Other) RETURN 'written'"),
];

/// The labels, types and properties that rules name.
#[derive(Default)]
struct Names {
    labels: BTreeSet<String>,
    types: BTreeSet<String>,
    keys: BTreeSet<String>,
}

impl Names {
    fn of(rules: &Rules) -> Self {
        let mut names = Self::default();
        for (rule, value) in rules {
            match (rule.kind, value) {
                (Kind::Privilege, _) => names.add_privilege(&rule.names[1]),
                (Kind::Policy, Value::String(cedar)) => {
                    let after = |start: &'static str| {
                        cedar
                            .split(start)
                            .skip(1)
                            .filter_map(|rest| Some(rest.split_once('"')?.0.to_owned()))
                            .filter(|name| !name.is_empty())
                    };
                    names.labels.extend(after("labels.contains(\""));
                    names.keys.extend(after("property == \""));
                }
                _ => {}
            }
        }
        names
    }

    fn add_privilege(&mut self, statement: &str) {
        let Ok(StatementBody::Administration(statement)) =
            retrograph_cypher::parse(statement).map(|parsed| parsed.body)
        else {
            return;
        };
        let AdministrationCommand::ElementPrivilege(privilege) = statement.command else {
            return;
        };
        let owned = |name: &Identifier| name.as_str().to_owned();
        self.keys.extend(privilege.keys.iter().map(owned));
        let names = if privilege.segment.kinds == ElementKinds::Relationships {
            &mut self.types
        } else {
            &mut self.labels
        };
        names.extend(privilege.segment.names.iter().map(owned));
    }

    fn data(&self) -> String {
        let name =
            |name: &str| NameOrParameter::Name(Identifier::new(name, Span::default())).to_string();
        let properties = Vec::from_iter(
            self.keys
                .iter()
                .map(|key| format!("{}: 'sample'", name(key))),
        )
        .join(", ");
        let nodes = self
            .labels
            .iter()
            .map(|label| format!("(:{} {{{properties}}})", name(label)));
        let types = self
            .types
            .iter()
            .map(|it| name(it))
            .chain(["OTHER".to_owned()])
            .map(|it| format!("(other)-[:{it} {{{properties}}}]->(other)"));
        format!(
            "CREATE {}",
            Vec::from_iter(
                [format!("(other:Other {{{properties}}})")]
                    .into_iter()
                    .chain(nodes)
                    .chain(types)
            )
            .join(", ")
        )
    }
}

/// One user for each combination of tenant, roles and attributes.
fn typical_users(rules: &Rules) -> Vec<&str> {
    let mut users = std::collections::BTreeMap::<&str, Vec<String>>::new();
    for (rule, value) in rules.iter().filter(|(rule, _)| {
        matches!(
            rule.kind,
            Kind::UserTenant | Kind::Membership | Kind::Attribute
        )
    }) {
        users
            .entry(&rule.names[0])
            .or_default()
            .push(format!("{:?} {value}", &rule.path()[2..]));
    }
    let mut seen = BTreeSet::new();
    users
        .into_iter()
        .filter(|(_, traits)| seen.insert(traits.clone()))
        .map(|(user, _)| user)
        .collect()
}

/// The test file of a graph. `access` is the text of the access file, and `path` its path from the test file.
pub(super) fn for_graph(graph: &str, access: &str, path: &str) -> Result<String, Failure> {
    let (sandbox, failed) = (Sandbox::new(graph)?, |error: QueryError| {
        Failure::query(&error, "", "policy test")
    });
    apply_for_graph(sandbox.directory(), access, graph).map_err(failed)?;
    let rules = sandbox
        .database()
        .records()
        .and_then(|records| live_rules(sandbox.database(), &records, None))
        .map_err(failed)?;
    let data = Names::of(&rules).data();
    sandbox.run(&data, &Parameters::new()).map_err(failed)?;
    // A string of JSON is one of TOML too.
    let quoted = |text: &str| Json::from(text).to_string().replace('\u{7f}', "\\u007f");
    let mut file = format!(
        "# Written by `retrograph access propose`. The data is made up.\ngraph = {}\naccess = {}\ndata = {}\n",
        quoted(graph),
        quoted(path),
        quoted(&data)
    );
    for user in typical_users(&rules) {
        for (probe, query) in PROBES {
            let outcome = match sandbox.ask(user, None, query)? {
                Err(error) if error.code() == ErrorCode::Forbidden => "refused = true".to_owned(),
                answer => {
                    let row = |cell: &Output| match cell {
                        Output::Value(Value::String(text)) => format!("[{}]", literal(text)),
                        _ => "[null]".to_owned(),
                    };
                    let mut rows =
                        Vec::from_iter(answer.map_err(failed)?.rows.iter().flatten().map(row));
                    rows.sort();
                    format!("rows = {}", quoted(&format!("[{}]", rows.join(", "))))
                }
            };
            let _ = write!(
                file,
                "\n[[cases]]\nname = {}\nuser = {}\nquery = {}\n{outcome}\n",
                quoted(&format!("{user} {probe}")),
                quoted(user),
                quoted(query)
            );
        }
    }
    Ok(file)
}
