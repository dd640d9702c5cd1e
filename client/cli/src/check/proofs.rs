//! `[[proofs]]`: that the users of a role cannot do something to any element, whatever data there is.
//!
//! The policies are evaluated for one user at a time with the element unknown. What is left is a predicate, and the proof holds
//! if no element can meet it.

use std::collections::BTreeSet;
use std::sync::Arc;

use retrograph_adapters::report::Verdict;
use retrograph_engine::{Authorizer as _, Output, Parameters, ViewRequest};
use retrograph_graph::value::Value;
use retrograph_graph::visibility::{Predicate, Test, Visibility};
use retrograph_identity::{Action as Granted, UserAuthorizer};
use retrograph_policy::{Search, find_element};
use serde::Deserialize;

use crate::failure::{Failure, chain};
use crate::policy::Sandbox;

/// The user that stands for the members of a role which the case does not name.
const MEMBER: &str = "any-member";

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
enum Action {
    Traverse,
    Read,
    Create,
    Delete,
    SetProperty,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Proof {
    pub name: String,
    role: String,
    cannot: Action,
    /// Which elements are meant: those with a label or of a type, and with the values of a map in Cypher.
    label: Option<String>,
    r#type: Option<String>,
    properties: Option<String>,
    /// The key, for `read` and `setProperty`.
    property: Option<String>,
    /// Whether it is claimed only for those who have no other role.
    #[serde(default)]
    alone: bool,
}

impl Proof {
    pub(super) fn prove(&self, sandbox: &Sandbox, graph: &str) -> Result<Verdict, Failure> {
        if self.property.is_some() != matches!(self.cannot, Action::Read | Action::SetProperty)
            || self.label.is_some() && self.r#type.is_some()
        {
            return Err(Failure::new(
                "a proof has a `property` exactly if it is about `read` or `setProperty`, and a `label` or a `type` but not both",
            ));
        }
        let roles = texts(sandbox, "SHOW ROLES YIELD role")?;
        if !roles.contains(&self.role) {
            return Err(Failure::new(format!("there is no role `{}`", self.role)));
        }
        self.check_names(sandbox)?;
        let policies = texts(sandbox, "CALL policy.list() YIELD cedar")?;
        // Anybody can claim a purpose, so every string of a policy is tried as one.
        let claims = policies
            .iter()
            .filter(|text| text.contains("purpose"))
            .flat_map(|text| text.split('"').skip(1).step_by(2));
        let purposes = BTreeSet::from_iter(
            claims
                .map(|claim| Some(claim.replace('*', "")))
                .chain([None, Some("any other".to_owned())]),
        );
        let properties = self.given_properties(sandbox)?;
        let counterexample = |user: &str, who: &str| -> Result<Option<String>, Failure> {
            for purpose in &purposes {
                let claim = purpose
                    .as_ref()
                    .map(|purpose| format!(", claiming the purpose `{purpose}`,"))
                    .unwrap_or_default();
                match find_element(
                    &self.allowed(&sandbox.authorizer(user, purpose.as_deref())?)?,
                    &properties,
                ) {
                    Search::Nothing => {}
                    Search::Found(facts) if facts.is_empty() => {
                        return Ok(Some(format!("{who}{claim} can, for every such element")));
                    }
                    Search::Found(facts) => {
                        return Ok(Some(format!(
                            "{who}{claim} can, for an element that {}",
                            facts.join(", ")
                        )));
                    }
                    Search::GaveUp => {
                        return Ok(Some(format!(
                            "the policies of {who} are too large to decide"
                        )));
                    }
                }
            }
            Ok(None)
        };
        let mut users = sandbox.directory().users()?;
        users.retain(|user| {
            *user.name != *MEMBER
                && user.roles.iter().any(|role| **role == self.role)
                && (!self.alone || user.roles.len() == 1)
        });
        for user in &users {
            if let Some(found) = counterexample(&user.name, &format!("the user `{}`", user.name))? {
                return Ok(Verdict::Failed(found));
            }
        }
        let others = roles
            .iter()
            .filter(|role| !self.alone && **role != self.role);
        let tenant = sandbox
            .directory()
            .tenant_of(&sandbox.database().graph_name(graph))?;
        for other in [None].into_iter().chain(others.map(Some)) {
            // The role `editor` grants the whole graph, so only a denial can then keep the user out.
            let own = [&self.role]
                .into_iter()
                .chain(other)
                .cloned()
                .chain(other.map(|_| "editor".to_owned()));
            sandbox.add_user(MEMBER, &Vec::from_iter(BTreeSet::from_iter(own)))?;
            sandbox.directory().assign_user(MEMBER, &tenant, MEMBER)?;
            let who = other.map_or_else(
                || format!("a user with the role `{}`", self.role),
                |other| {
                    format!("a user who also has the role `{other}` and a grant on the whole graph")
                },
            );
            if let Some(found) = counterexample(MEMBER, &who)? {
                return Ok(Verdict::Failed(found));
            }
        }
        let caveat = if policies.iter().any(|text| text.contains("context.time")) {
            "; a policy reads the time, so this holds for the present"
        } else {
            ""
        };
        let scope = if self.alone {
            "no other role"
        } else {
            "any one other role"
        };
        Ok(Verdict::Passed(format!(
            "holds for all elements, for the case's users of the role ({}) and for one without attributes who has {scope}{caveat}",
            users.len()
        )))
    }

    /// The elements that are meant, and on which a user may take the action.
    fn allowed(&self, user: &UserAuthorizer) -> Result<Predicate, Failure> {
        let refused = |refusal| Failure::new(chain(&refusal));
        let writes = !matches!(self.cannot, Action::Traverse | Action::Read);
        let needed = if writes {
            &[Granted::Read, Granted::Write][..]
        } else {
            &[Granted::Read]
        };
        if !user.decide(needed).map_err(refused)?.is_allowed() {
            return Ok(Predicate::FALSE);
        }
        let view = user
            .view(if writes {
                &ViewRequest::WRITING
            } else {
                &ViewRequest::READING
            })
            .map_err(refused)?;
        let (may, key) = (
            view.visibility
                .unwrap_or_else(|| Arc::new(Visibility::unrestricted())),
            self.property.as_deref().unwrap_or_default(),
        );
        let action = match self.cannot {
            Action::Traverse => vec![],
            Action::Read => vec![
                may.read.of(key).clone(),
                Predicate::Property(key.into(), Test::Exists),
            ],
            Action::Create => vec![may.create.clone()],
            Action::Delete => vec![may.delete.clone()],
            Action::SetProperty => vec![may.set_property.of(key).clone()],
        };
        let kind = self
            .label
            .as_deref()
            .map(|label| Predicate::Label(label.into()))
            .or_else(|| Some(Predicate::Type(self.r#type.as_deref()?.into())));
        Ok(Predicate::all(
            kind.into_iter().chain([may.traverse.clone()]).chain(action),
        ))
    }

    /// Refuses a name that the data does not have. What is proven about a misspelt name holds, and protects nothing.
    fn check_names(&self, sandbox: &Sandbox) -> Result<(), Failure> {
        let (catalog, given) = (
            sandbox.graph().read_latest().catalog(),
            self.given_properties(sandbox)?,
        );
        let keys = self
            .property
            .as_deref()
            .into_iter()
            .chain(given.iter().map(|(key, _)| &**key));
        let mut unknown = (self
            .label
            .as_deref()
            .filter(|name| catalog.label(name).is_none())
            .map(|name| ("label", name))
            .into_iter())
        .chain(
            self.r#type
                .as_deref()
                .filter(|name| catalog.relationship_type(name).is_none())
                .map(|name| ("type", name)),
        )
        .chain(
            keys.filter(|name| catalog.key(name).is_none())
                .map(|name| ("property", name)),
        );
        match unknown.find(|(_, name)| !sandbox.absent.iter().any(|it| it == name)) {
            Some((kind, name)) => Err(Failure::new(format!(
                "nothing has ever had the {kind} `{name}`; list it under `absent` if that is meant"
            ))),
            None => Ok(()),
        }
    }

    fn given_properties(&self, sandbox: &Sandbox) -> Result<Vec<(Arc<str>, Value)>, Failure> {
        let text = format!(
            "WITH {} AS given UNWIND keys(given) AS key RETURN key, given[key]",
            self.properties.as_deref().unwrap_or("{}")
        );
        let found = sandbox
            .run(&text, &Parameters::new())
            .map_err(|error| Failure::query(&error, &text, "properties"))?;
        let property = |row: &Vec<Output>| match &row[..] {
            [Output::Value(Value::String(key)), value] => Some((Arc::clone(key), plain(value)?)),
            _ => None,
        };
        found
            .rows
            .iter()
            .map(property)
            .collect::<Option<_>>()
            .ok_or_else(|| Failure::new("`properties` has a value that no property can have"))
    }
}

fn plain(output: &Output) -> Option<Value> {
    match output {
        Output::Value(value) => Some(value.clone()),
        Output::List(items) => items
            .iter()
            .map(plain)
            .collect::<Option<_>>()
            .map(Value::List),
        _ => None,
    }
}

/// The texts that a statement of the owner returns.
fn texts(sandbox: &Sandbox, text: &str) -> Result<BTreeSet<String>, Failure> {
    let found = sandbox
        .run(text, &Parameters::new())
        .map_err(|error| Failure::query(&error, text, "statement"))?;
    let text = |cell: &Output| match cell {
        Output::Value(Value::String(text)) => Some(text.to_string()),
        _ => None,
    };
    Ok(found.rows.iter().flatten().filter_map(text).collect())
}
