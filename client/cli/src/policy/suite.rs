//! A test file for policies. Values are written in Cypher, because TOML has no null.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use retrograph_engine::{Output, Parameters, QueryError};
use retrograph_errors::ErrorCode;
use serde::Deserialize;

use super::Sandbox;
use crate::evidence::read_text;
use crate::failure::{Failure, Kind};
use crate::json::Json;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    graph: String,
    region: Option<String>,
    /// Relative to the file.
    policies: Vec<PathBuf>,
    #[serde(default)]
    data: String,
    users: BTreeMap<String, User>,
    #[serde(default)]
    cases: Vec<Case>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct User {
    #[serde(default)]
    roles: Vec<String>,
    tenant: Option<String>,
    attributes: Option<String>,
}

/// A statement of a user, and what is to come of it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Case {
    pub name: String,
    user: String,
    purpose: Option<String>,
    query: String,
    rows: Option<String>,
    #[serde(default)]
    refused: bool,
}

/// A test file whose policies, data and users are in a sandbox.
pub struct Suite {
    pub sandbox: Sandbox,
    pub cases: Vec<Case>,
}

impl Suite {
    /// Reads a test file and sets it up.
    pub fn load(path: &Path) -> Result<Self, Failure> {
        let shown = path.display();
        let wrong =
            |reason: &str| Failure::of(Kind::Usage, format!("{shown}: {}", reason.trim_end()));
        let file: File =
            toml::from_str(&read_text(path)?).map_err(|error| wrong(&error.to_string()))?;
        if let Some(case) = file
            .cases
            .iter()
            .find(|case| case.rows.is_some() == case.refused)
        {
            return Err(wrong(&format!(
                "the case `{}` needs either `rows` or `refused = true`",
                case.name
            )));
        }
        let sandbox = Sandbox::new(&file.graph)?;
        if let Some(region) = &file.region {
            sandbox.database().run_in_region(region)?;
        }
        sandbox.script(&file.data, &format!("the data of {shown}"), &|_| false)?;
        // A role that no user has, and that no script creates, is taken for a typing mistake.
        let is_held = |role: &str| {
            file.users
                .values()
                .any(|user| user.roles.iter().any(|own| own == role))
        };
        for policy in &file.policies {
            sandbox.apply(&path.with_file_name(policy), &is_held)?;
        }
        for (name, user) in &file.users {
            sandbox.add_user(name, &user.roles)?;
            let parameters = Parameters::from([
                ("user".to_owned(), name.as_str().into()),
                (
                    "tenant".to_owned(),
                    user.tenant.as_deref().unwrap_or_default().into(),
                ),
            ]);
            let tenant = user
                .tenant
                .as_ref()
                .map(|_| "CALL tenant.assignUser($tenant, $user)".to_owned());
            let attributes = user
                .attributes
                .as_ref()
                .map(|map| format!("CALL user.setAttributes($user, {map})"));
            for text in tenant.into_iter().chain(attributes) {
                let failed = |error| {
                    wrong(&format!(
                        "the user `{name}`: {}",
                        Failure::query(&error, &text, "user").reason()
                    ))
                };
                sandbox.run(&text, &parameters).map_err(failed)?;
            }
        }
        Ok(Self {
            sandbox,
            cases: file.cases,
        })
    }

    /// Runs a case. Returns what came of it if that is not what it expects. The order of rows does not count.
    pub fn run(&self, case: &Case) -> Result<Option<String>, Failure> {
        let answer = self
            .sandbox
            .ask(&case.user, case.purpose.as_deref(), &case.query)?;
        let found = answer.map(|answer| sorted(answer.rows.into_iter().map(Output::List)));
        let expected = case.rows.as_ref().map(|rows| {
            let text = format!("UNWIND {rows} AS row RETURN row");
            let rows = self.sandbox.run(&text, &Parameters::new());
            let rows = rows.map_err(|error| {
                Failure::query(&error, &text, &format!("the rows of `{}`", case.name))
            })?;
            Ok::<_, Failure>(sorted(rows.rows.into_iter().flatten()))
        });
        Ok(match (found, expected.transpose()?) {
            (Ok(found), Some(expected)) => {
                (found != expected).then(|| format!("expected {expected}, found {found}"))
            }
            (Ok(found), None) => Some(format!("expected a refusal, found {found}")),
            (Err(error), None) if is_refusal(&error) => None,
            (Err(error), _) => Some(format!("the query failed: {error}")),
        })
    }
}

/// A mistake in the query must not pass for a refusal.
fn is_refusal(error: &QueryError) -> bool {
    error.code() == ErrorCode::Forbidden
        || matches!(error, QueryError::Runtime(error) if error.detail == "HiddenConflict")
}

fn sorted(rows: impl Iterator<Item = Output>) -> String {
    let mut rows =
        Vec::from_iter(rows.map(|row| {
            serde_json::to_string(&Json(&row)).unwrap_or_else(|error| error.to_string())
        }));
    rows.sort();
    format!("[{}]", rows.join(", "))
}
