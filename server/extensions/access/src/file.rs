//! Reading an access file.

use std::collections::BTreeMap;
use std::ops::Range;

use retrograph_engine::QueryError;
use retrograph_errors::chain;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_identity::{EVERY_GRAPH, check_name, privilege_statement};
use retrograph_policy::Policy;
use retrograph_server::Database;
use toml_edit::{Document, Item, TableLike};

use crate::refused;
use crate::rule::{Form, GRAPH, Kind, NAME, ROLE, Rule, Rules, SECTIONS, TENANT, USER};
use crate::setting::{canonical, datetime, graph_in_file, is_built_in, privileges};

/// The largest file.
const BYTES_MAX: usize = 8 << 20;

/// The key that lists the sections that a file is about.
pub(crate) const MANAGES: &str = "manages";

/// An access file.
pub(crate) struct File {
    /// Its text without a byte order mark, and with line feeds alone.
    pub text: String,
    /// The sections that it is about. The others stay as they are.
    pub sections: Vec<&'static str>,
    pub rules: Rules,
    /// Where each rule stands, also one that is left out because it has its default value.
    pub places: BTreeMap<Rule, Place>,
}

/// Where a rule stands.
pub(crate) struct Place {
    offset: usize,
    /// Its path as the file spells it.
    pub path: Vec<String>,
}

struct Reader<'r> {
    database: &'r Database,
    file: &'r mut File,
}

/// The section of a name.
pub(crate) fn section(name: &str) -> Result<&'static str, QueryError> {
    SECTIONS
        .into_iter()
        .find(|known| *known == name)
        .ok_or_else(|| {
            refused(format!(
                "`{name}` is no section; there are: {}",
                SECTIONS.join(", ")
            ))
        })
}

impl File {
    pub(crate) fn read(database: &Database, text: &str) -> Result<Self, QueryError> {
        if text.len() > BYTES_MAX {
            return Err(refused(format!(
                "an access file has at most {BYTES_MAX} bytes; split it by sections with `{MANAGES}`"
            )));
        }
        let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
        let mut file = Self {
            text: text.clone(),
            sections: SECTIONS.into(),
            rules: Rules::new(),
            places: BTreeMap::new(),
        };
        let document =
            Document::parse(text).map_err(|error| file.wrong(error.span(), error.message()))?;
        if let Some(item) = document.get(MANAGES) {
            let sections = texts(item)
                .and_then(|names| names.into_iter().map(|(name, _)| section(name)).collect());
            file.sections = sections.map_err(|error| file.wrong(item.span(), &message(&error)))?;
        } else {
            file.sections
                .retain(|section| document.contains_key(section));
        }
        Reader {
            database,
            file: &mut file,
        }
        .table(&[], document.as_table())?;
        Ok(file)
    }

    /// The state that the file asks for: its own rules, and the live ones of the other sections.
    pub(crate) fn over(&self, live: &Rules) -> Rules {
        let others = live
            .iter()
            .filter(|(rule, _)| !self.sections.contains(&rule.section()));
        others
            .chain(&self.rules)
            .map(|(rule, value)| (rule.clone(), value.clone()))
            .collect()
    }

    /// The error about a rule, with its line if the file has it.
    pub(crate) fn wrong_rule(&self, rule: &Rule, reason: &str) -> QueryError {
        self.wrong(
            self.places
                .get(rule)
                .map(|place| place.offset..place.offset),
            &format!("{rule}: {reason}"),
        )
    }

    fn wrong(&self, span: Option<Range<usize>>, reason: &str) -> QueryError {
        match span.and_then(|span| self.text.get(..span.start)) {
            Some(before) => refused(format!(
                "line {}: {}",
                before.matches('\n').count() + 1,
                reason.trim_end()
            )),
            None => refused(reason),
        }
    }
}

/// What an error says, without the name of its kind.
pub(crate) fn message(error: &QueryError) -> String {
    match error {
        QueryError::Runtime(error) => error.message.to_string(),
        error => chain(error),
    }
}

/// An error, with its place if that is not the key of its item.
type Placed = (Option<Range<usize>>, QueryError);

type Spanned<'i> = (&'i str, Option<Range<usize>>);

fn texts(item: &Item) -> Result<Vec<Spanned<'_>>, QueryError> {
    let texts = item.as_array().and_then(|items| {
        items
            .iter()
            .map(|item| Some((item.as_str()?, item.span())))
            .collect()
    });
    texts.ok_or_else(|| refused("this is a list of texts in quotes"))
}

fn value_of(item: &Item) -> Result<Value, QueryError> {
    use toml_edit::Value as Toml;
    if let Some(table) = item.as_table_like() {
        let fields = table.iter().map(|(key, item)| Ok((key, value_of(item)?)));
        return Ok(Value::map(fields.collect::<Result<Vec<_>, QueryError>>()?));
    }
    Ok(match item.as_value() {
        Some(Toml::String(text)) => text.value().as_str().into(),
        Some(Toml::Integer(number)) => Value::Int(*number.value()),
        Some(Toml::Float(number)) => Value::Float(*number.value()),
        Some(Toml::Boolean(flag)) => Value::Bool(*flag.value()),
        Some(Toml::Datetime(time)) => {
            let time = time.value().to_string().parse::<jiff::Timestamp>();
            datetime(SystemTime(
                time.map_err(|_| {
                    refused(
                        "an instant has a date, a time and an offset, such as 2027-03-01T00:00:00Z",
                    )
                })?
                .as_microsecond(),
            ))
        }
        Some(Toml::Array(items)) => Value::List(
            items
                .iter()
                .map(|item| value_of(&Item::Value(item.clone())))
                .collect::<Result<_, _>>()?,
        ),
        _ => return Err(refused("an access file has no arrays of tables")),
    })
}

impl Reader<'_> {
    fn table(&mut self, parent: &[&str], table: &dyn TableLike) -> Result<(), QueryError> {
        for (key, item) in table
            .iter()
            .filter(|(key, _)| !(parent.is_empty() && *key == MANAGES))
        {
            let (path, span) = (
                [parent, &[key]].concat(),
                table.key(key).and_then(toml_edit::Key::span),
            );
            let inner = self.item(&path, item, span.as_ref());
            if let Some(table) = inner.map_err(|(at, error)| {
                self.file.wrong(
                    at.or(span),
                    &format!("{}: {}", path.join("."), message(&error)),
                )
            })? {
                self.table(&path, table)?;
            }
        }
        Ok(())
    }

    /// Takes the rules of an item, and returns its table if more rules are to be found there.
    fn item<'i>(
        &mut self,
        path: &[&str],
        item: &'i Item,
        span: Option<&Range<usize>>,
    ) -> Result<Option<&'i dyn TableLike>, Placed> {
        let here = |error| (None, error);
        let Some(kind) = Kind::ALL.into_iter().find(|kind| kind.begins_with(path)) else {
            let parent = &path[..path.len() - 1];
            let mut known = Vec::from_iter(
                Kind::ALL
                    .into_iter()
                    .filter(|kind| kind.begins_with(parent))
                    .filter_map(|kind| kind.pattern().get(parent.len()).copied()),
            );
            known.dedup();
            return Err(here(refused(format!(
                "there is no such key; there are: {}",
                known.join(", ")
            ))));
        };
        if !self.file.sections.contains(&kind.pattern()[0]) {
            return Err(here(refused(format!(
                "`{MANAGES}` does not list this section"
            ))));
        }
        match (kind.form(), kind.pattern().len() - path.len()) {
            (Form::Value, 0) => {
                return value_of(item)
                    .and_then(|value| self.rule(path, value, span))
                    .map(|()| None)
                    .map_err(here);
            }
            (Form::Item, 1) => {
                for (text, span) in texts(item).map_err(here)? {
                    self.rule(&[path, &[text]].concat(), Value::Bool(true), span.as_ref())
                        .map_err(|error| (span, error))?;
                }
                return Ok(None);
            }
            (Form::Table, 0) => self.rule(path, Value::Bool(true), span).map_err(here)?,
            _ => {}
        }
        item.as_table_like()
            .map(Some)
            .ok_or_else(|| here(refused("this is a table")))
    }

    fn rule(
        &mut self,
        path: &[&str],
        value: Value,
        span: Option<&Range<usize>>,
    ) -> Result<(), QueryError> {
        let spelled = Rule::of_path(path).ok_or_else(|| refused("this is no rule"))?;
        check_names(&spelled)?;
        for (rule, value) in self.in_canonical_form(spelled, value)? {
            let place = Place {
                offset: span.map_or(0, |span| span.start),
                path: path.iter().map(|key| (*key).to_owned()).collect(),
            };
            if self.file.places.insert(rule.clone(), place).is_some()
                && rule.kind.form() == Form::Value
            {
                return Err(refused(format!(
                    "{rule} stands in the file already, under another name of the graph"
                )));
            }
            self.file
                .rules
                .extend(canonical(&rule, value)?.map(|value| (rule, value)));
        }
        Ok(())
    }

    /// The rules that one entry stands for.
    fn in_canonical_form(
        &self,
        rule: Rule,
        value: Value,
    ) -> Result<Vec<(Rule, Value)>, QueryError> {
        let name = rule.name(NAME).unwrap_or_default();
        if let (Kind::Privilege, Some(role)) = (rule.kind, rule.name(ROLE)) {
            let found = privileges(self.database, role, name)?
                .into_iter()
                .filter_map(|(graph, policy)| {
                    let statement = privilege_statement(policy.privilege.as_ref()?, &graph, false)?;
                    Some((
                        Rule::new(Kind::Privilege, &[role, &statement]),
                        Value::String(graph),
                    ))
                });
            return Ok(found.collect());
        }
        if let (Kind::Policy, Value::String(text)) = (rule.kind, &value) {
            Policy::parse(name, text).map_err(crate::failed)?;
        }
        let places = rule
            .kind
            .pattern()
            .iter()
            .filter(|part| part.starts_with('$'));
        let names = places.zip(rule.names).map(|(place, name)| {
            if *place == GRAPH {
                graph_in_file(self.database, &name)
            } else {
                name
            }
        });
        Ok(vec![(
            Rule {
                kind: rule.kind,
                names: names.collect(),
            },
            value,
        )])
    }
}

fn check_names(rule: &Rule) -> Result<(), QueryError> {
    let user = rule
        .name(USER)
        .filter(|user| !(rule.kind == Kind::AnalystBudget && *user == "*"));
    let policy = rule.name(NAME).filter(|_| rule.kind == Kind::Policy);
    [rule.name(TENANT), rule.name(ROLE), user, policy]
        .into_iter()
        .flatten()
        .try_for_each(check_name)?;
    match (rule.kind, rule.name(ROLE), rule.name(GRAPH)) {
        (Kind::Role, Some(role), _) if is_built_in(role) => Err(refused(format!(
            "the role `{role}` is built in and cannot be changed"
        ))),
        (
            Kind::Owner | Kind::TenantGrant | Kind::TenantBudget | Kind::AnalystBudget,
            _,
            Some(EVERY_GRAPH),
        ) => Err(refused("this needs the name of one graph")),
        _ => Ok(()),
    }
}
