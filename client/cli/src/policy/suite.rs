//! A test file for policies. Values are written in Cypher, because TOML has no null.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use retrograph_engine::{Output, Parameters, QueryError};
use retrograph_errors::ErrorCode;
use retrograph_server::{DatabaseError, Policies};
use serde::Deserialize;

use super::Sandbox;
use crate::evidence::read_text;
use crate::failure::{Failure, Kind, chain};
use crate::json::Json;
use crate::terminal;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    graph: String,
    region: Option<String>,
    /// An access file with the roles, policies and users. Paths are relative to the file.
    access: Option<PathBuf>,
    #[serde(default)]
    policies: Vec<PathBuf>,
    #[serde(default)]
    data: String,
    /// The labels, types and properties that the data lacks on purpose.
    #[serde(default)]
    absent: Vec<String>,
    #[serde(default)]
    users: BTreeMap<String, User>,
    #[serde(default)]
    cases: Vec<Case>,
}

/// A user of a test file.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct User {
    #[serde(default)]
    roles: Vec<String>,
    tenant: Option<String>,
    attributes: Option<String>,
}

/// A statement of a user or of the owner, and what is to come of it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Case {
    pub name: String,
    user: Option<String>,
    purpose: Option<String>,
    query: String,
    #[serde(default, deserialize_with = "cypher_list")]
    rows: Option<String>,
    #[serde(default)]
    refused: bool,
    /// A part of the message with which it fails.
    fails: Option<String>,
    /// Whether the order of the rows counts.
    #[serde(default)]
    ordered: bool,
}

fn cypher_list<'de, D: serde::Deserializer<'de>>(from: D) -> Result<Option<String>, D::Error> {
    String::deserialize(from).map(Some).map_err(|_| {
        serde::de::Error::custom("rows are a Cypher list in quotes, such as \"[[80]]\"")
    })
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
        file.cases
            .iter()
            .try_for_each(Case::validate)
            .map_err(|reason| wrong(&reason))?;
        let mut sandbox = Sandbox::new(&file.graph)?;
        sandbox.absent = file.absent;
        if let Some(region) = &file.region {
            sandbox.database().run_in_region(region)?;
        }
        sandbox.script(&file.data, &format!("the data of {shown}"), &|_| false)?;
        if let Some(access) = &file.access {
            let access = path.parent().unwrap_or(path).join(access);
            let text = read_text(&access)?;
            let applied: Result<(), QueryError> = with_feature!(
                "access",
                Ok::<_, Failure>(
                    retrograph_access::apply_for_graph(sandbox.directory(), &text, &file.graph)
                        .map(drop)
                )
            )?;
            applied.map_err(|error| {
                wrong(&format!(
                    "{}, {}",
                    access.display(),
                    Failure::query(&error, "", "access").reason()
                ))
            })?;
        }
        sandbox.set_up_access(path, &file.policies, &file.users)?;
        Ok(Self {
            sandbox,
            cases: file.cases,
        })
    }
}

impl Sandbox {
    /// Applies the policies and makes the users of the test file at `path`.
    pub fn set_up_access(
        &self,
        path: &Path,
        policies: &[PathBuf],
        users: &BTreeMap<String, User>,
    ) -> Result<(), Failure> {
        let wrong = |reason: &str| {
            Failure::of(
                Kind::Usage,
                format!("{}: {}", path.display(), reason.trim_end()),
            )
        };
        // A role that no user has, and that no script creates, is taken for a typing mistake.
        let is_held = |role: &str| {
            users
                .values()
                .any(|user| user.roles.iter().any(|own| own == role))
        };
        for policy in policies {
            self.apply(&path.with_file_name(policy), &is_held)?;
        }
        let group = self.database().group_number(self.graph());
        let read = self.database().system_graph().read_latest();
        let stored = Policies::read(&read).map_err(DatabaseError::from)?.stored;
        if !stored.is_empty()
            && !stored
                .iter()
                .any(|policy| group.is_some_and(|group| policy.is_of(group)))
        {
            terminal::complain(&format!(
                "warning: {}: all policies are about other graphs than `graph`",
                path.display()
            ));
        }
        for (name, user) in users {
            self.add_user(name, &user.roles)?;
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
                self.run(&text, &parameters).map_err(failed)?;
            }
        }
        Ok(())
    }
}

impl Case {
    /// Refuses a case that does not expect exactly one outcome.
    pub fn validate(&self) -> Result<(), String> {
        if self
            .fails
            .as_ref()
            .is_some_and(|part| part.trim().is_empty())
        {
            return Err(format!(
                "`fails` of the case `{}` is empty, and would accept any failure",
                self.name
            ));
        }
        match [self.rows.is_some(), self.refused, self.fails.is_some()]
            .into_iter()
            .filter(|is_given| *is_given)
            .count()
        {
            1 => Ok(()),
            _ => Err(format!(
                "the case `{}` needs either `rows` or `refused = true`, or else `fails`",
                self.name
            )),
        }
    }

    /// Runs it. Returns what came of it if that is not what it expects.
    pub fn run(&self, sandbox: &Sandbox) -> Result<Option<String>, Failure> {
        if let Some(unknown) = sandbox.unknown_name_in(&self.query) {
            return Ok(Some(unknown));
        }
        let answer = sandbox.ask_with(
            self.user.as_deref(),
            self.purpose.as_deref(),
            &self.query,
            &Parameters::new(),
        )?;
        let found =
            answer.map(|answer| listed(answer.rows.into_iter().map(Output::List), self.ordered));
        let expected = self.rows.as_ref().map(|rows| {
            let text = format!("UNWIND {rows} AS row RETURN row");
            let rows = sandbox.run(&text, &Parameters::new());
            let rows = rows.map_err(|error| {
                Failure::query(&error, &text, &format!("the rows of `{}`", self.name))
            })?;
            Ok::<_, Failure>(listed(rows.rows.into_iter().flatten(), self.ordered))
        });
        Ok(match (found, expected.transpose()?) {
            (Ok(found), Some(expected)) => {
                (found != expected).then(|| format!("expected {expected}, found {found}"))
            }
            (Ok(found), None) => Some(format!(
                "expected {}, found {found}",
                if self.refused {
                    "a refusal"
                } else {
                    "a failure"
                }
            )),
            (Err(error), None)
                if self
                    .fails
                    .as_ref()
                    .map_or_else(|| is_refusal(&error), |part| chain(&error).contains(part)) =>
            {
                None
            }
            (Err(error), _) => Some(format!("the query failed: {error}")),
        })
    }
}

/// A mistake in the query must not pass for a refusal.
fn is_refusal(error: &QueryError) -> bool {
    error.code() == ErrorCode::Forbidden
        || matches!(error, QueryError::Runtime(error) if error.detail == "HiddenConflict")
}

fn listed(rows: impl Iterator<Item = Output>, is_ordered: bool) -> String {
    let mut rows =
        Vec::from_iter(rows.map(|row| {
            serde_json::to_string(&Json(&row)).unwrap_or_else(|error| error.to_string())
        }));
    if !is_ordered {
        rows.sort();
    }
    format!("[{}]", rows.join(", "))
}
