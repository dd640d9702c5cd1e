//! Typed headers in the style of `neo4j-admin`: `name:TYPE`, `:ID(Space)`, `:START_ID(Space)`,
//! `:END_ID(Space)`, `:LABEL`, `:TYPE`, `:IGNORE`, and `:TIME` for loads of history.
//!
//! A column may say more in braces: `at:datetime{timezone:Europe/Stockholm}`, `:ID(P){id-type:long}`.

use std::collections::HashSet;
use std::sync::Arc;

use retrograph_graph::value::temporal::Zone;

use super::{Brackets, CsvOptions};
use crate::reading::pattern::Pattern;
use crate::reading::time::Custom;

/// The type of the values of a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ColumnType {
    Integer,
    Float,
    Boolean,
    String,
    Date,
    LocalTime,
    Time,
    LocalDateTime,
    DateTime,
    Duration,
    Point,
    Vector,
}

impl ColumnType {
    /// The names a header may use; more than one may mean the same type here.
    const NAMES: &[(&str, Self)] = &[
        ("int", Self::Integer),
        ("long", Self::Integer),
        ("short", Self::Integer),
        ("byte", Self::Integer),
        ("integer", Self::Integer),
        ("float", Self::Float),
        ("double", Self::Float),
        ("boolean", Self::Boolean),
        ("bool", Self::Boolean),
        ("char", Self::String),
        ("string", Self::String),
        ("date", Self::Date),
        ("localtime", Self::LocalTime),
        ("time", Self::Time),
        ("localdatetime", Self::LocalDateTime),
        ("datetime", Self::DateTime),
        ("duration", Self::Duration),
        ("point", Self::Point),
        ("vector", Self::Vector),
    ];

    fn parse(name: &str) -> Option<Self> {
        Self::NAMES
            .iter()
            .find(|(known, _)| known.eq_ignore_ascii_case(name))
            .map(|&(_, t)| t)
    }

    /// What a value of this type looks like, for messages.
    pub(crate) fn example(self) -> &'static str {
        match self {
            Self::Integer => "an integer such as 42",
            Self::Float => "a number such as 4.2",
            Self::Boolean => "true or false",
            Self::String => "text",
            Self::Date => "a date such as 2026-01-31",
            Self::LocalTime => "a time such as 12:30:00",
            Self::Time => "a time with offset such as 12:30:00+01:00",
            Self::LocalDateTime => "a date and time such as 2026-01-31T12:30:00",
            Self::DateTime => "a date and time with zone such as 2026-01-31T12:30:00Z",
            Self::Duration => "a duration such as P1DT2H",
            Self::Point => "a point such as {x: 1.0, y: 2.0}",
            Self::Vector => "a vector such as 0.5;1.0",
        }
    }
}

/// What the values of a column are, and what the header says about how they are written.
#[derive(Clone, Debug)]
pub(crate) struct Column {
    pub(crate) column_type: ColumnType,
    pub(crate) is_list: bool,
    /// Zone and form of dates and times.
    pub(crate) custom: Custom,
    /// The reference system of points that name none.
    pub(crate) system: Option<Arc<str>>,
    /// Whether the components of vectors have 32 bits.
    pub(crate) is_single: bool,
    /// How many components vectors have, if the header says so.
    pub(crate) dimensions: Option<usize>,
    /// What brackets around a list mean, if the header says so.
    pub(crate) brackets: Option<Brackets>,
    /// Whether an apostrophe stands before the texts that a spreadsheet would take for formulas.
    pub(crate) is_marked: bool,
}

impl Column {
    pub(crate) fn new(column_type: ColumnType, is_list: bool) -> Self {
        Self {
            column_type,
            is_list,
            custom: Custom::default(),
            system: None,
            is_single: false,
            dimensions: None,
            brackets: None,
            is_marked: false,
        }
    }

    pub(super) fn parse(word: &str) -> Option<Self> {
        let (name, is_list) = match word.strip_suffix("[]") {
            Some(name) => (name, true),
            None => (word, false),
        };
        ColumnType::parse(name).map(|column_type| Self::new(column_type, is_list))
    }

    /// Takes in what stands in the braces of a column.
    fn refine(mut self, options: &[(String, String)]) -> Result<Self, String> {
        for (name, value) in options {
            let is_temporal = matches!(
                self.column_type,
                ColumnType::Date | ColumnType::LocalDateTime | ColumnType::DateTime
            );
            match (name.as_str(), self.column_type) {
                ("timezone", ColumnType::Time | ColumnType::DateTime) => {
                    let zone = Zone::parse(value).map_err(|error| error.to_string())?;
                    self.custom.zone = Some(zone);
                }
                ("format", _) if is_temporal => {
                    self.custom.format = Some(Arc::new(Pattern::parse(value)?));
                }
                ("brackets", _) if self.is_list => self.brackets = Some(Brackets::parse(value)?),
                ("spreadsheet", ColumnType::String) => self.is_marked = value == "true",
                ("crs", ColumnType::Point) => self.system = Some(value.as_str().into()),
                ("coordinatetype", ColumnType::Vector) => {
                    self.is_single = match value.to_ascii_lowercase().as_str() {
                        "float" | "float32" => true,
                        "double" | "float64" => false,
                        _ => {
                            return Err(format!(
                                "vectors have components of float or double, not {value}"
                            ));
                        }
                    };
                }
                ("dimensions", ColumnType::Vector) => {
                    let count = value.parse();
                    let wrong = |_| format!("`{value}` is no number of dimensions");
                    self.dimensions = Some(count.map_err(wrong)?);
                }
                _ => return Err(format!("the option `{name}` is not known for this column")),
            }
        }
        Ok(self)
    }
}

/// The unit in which a `:TIME` column counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TimeUnit {
    /// ISO 8601 text.
    Text,
    /// Seconds since the Unix epoch.
    Seconds,
    /// Milliseconds since the Unix epoch.
    Milliseconds,
    /// Microseconds since the Unix epoch.
    Microseconds,
}

/// What a column means.
#[derive(Clone, Debug)]
pub(crate) enum Field {
    Property {
        name: Arc<str>,
        column: Column,
    },
    /// The id of a node; also a property if it has a name.
    Id {
        space: Arc<str>,
        property: Option<(Arc<str>, Column)>,
        is_integer: bool,
    },
    Labels,
    Start {
        space: Arc<str>,
    },
    End {
        space: Arc<str>,
    },
    RelationshipType,
    Time(TimeUnit),
    /// When the row begins to hold in the world.
    ValidFrom(TimeUnit),
    /// When it ends to hold.
    ValidTo(TimeUnit),
    /// The document that says it.
    Source,
    Ignore,
    /// A column without a name: the number of the row, or nothing.
    Nameless,
}

/// The columns of a file.
#[derive(Clone, Debug)]
pub(crate) struct Header {
    pub(crate) fields: Vec<Field>,
    /// The ids of a row, each with its space and the columns that make it together: those of a node, or start and end.
    pub(crate) ids: Vec<(Arc<str>, Vec<usize>)>,
    /// For each column, whether it holds ids that are integers, so that `007` and `7` are the same.
    pub(crate) is_integer_id: Vec<bool>,
    /// How the times of rows are read: first without and then with the form of `--date-format`.
    pub(crate) times: [Custom; 2],
    /// The line as it was read.
    pub(crate) text: String,
    /// Whether blanks stand behind its delimiters, and so behind those of the rows.
    pub(crate) is_spaced: bool,
}

/// What kind of file a header is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FileKind {
    Nodes,
    Relationships,
}

/// What is wrong with a header, and in which column (from 0).
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct BadHeader {
    pub(crate) index: usize,
    pub(crate) message: String,
}

impl Header {
    /// Whether a row can say when it holds, or who says so.
    pub(crate) fn has_stated(&self) -> bool {
        let is_stated = |field: &Field| {
            matches!(
                field,
                Field::ValidFrom(_) | Field::ValidTo(_) | Field::Source
            )
        };
        self.fields.iter().any(is_stated)
    }

    /// Reads a header line.
    pub(crate) fn parse<'a>(
        columns: impl Iterator<Item = &'a str>,
        kind: FileKind,
    ) -> Result<Self, BadHeader> {
        let (mut fields, mut names) = (Vec::new(), HashSet::new());
        for (index, text) in columns.enumerate() {
            let field = parse_field(text.trim()).map_err(|message| BadHeader { index, message })?;
            if is_misplaced(kind, &field) {
                let (is, other) = match kind {
                    FileKind::Nodes => ("nodes", "relationships"),
                    FileKind::Relationships => ("relationships", "nodes"),
                };
                let message =
                    format!("column `{text}` belongs to a file of {other}, this is one of {is}");
                return Err(BadHeader { index, message });
            }
            if let Some(message) = repeated(&fields, &mut names, &field) {
                return Err(BadHeader { index, message });
            }
            fields.push(field);
        }
        let has = |wanted: fn(&Field) -> bool| fields.iter().any(wanted);
        if kind == FileKind::Relationships {
            let missing = if !has(|f| matches!(f, Field::Start { .. })) {
                Some(("starts", ":START_ID"))
            } else if !has(|f| matches!(f, Field::End { .. })) {
                Some(("ends", ":END_ID"))
            } else {
                None
            };
            if let Some((verb, missing)) = missing {
                return Err(BadHeader {
                    index: 0,
                    message: format!(
                        "no column says where a relationship {verb} (`{missing}`). Name the columns that hold \
                         the ids of its nodes, with --source-column and --target-column or as in \
                         --column from:START_ID --column to:END_ID, or write \
                         :START_ID and :END_ID in the header"
                    ),
                });
            }
        }
        Ok(Self {
            ids: ids_of(&fields),
            is_integer_id: vec![false; fields.len()],
            times: Default::default(),
            fields,
            text: String::new(),
            is_spaced: false,
        })
    }
}

/// Whether a column belongs to the other kind of file.
fn is_misplaced(kind: FileKind, field: &Field) -> bool {
    match field {
        Field::Start { .. } | Field::End { .. } | Field::RelationshipType => {
            kind == FileKind::Nodes
        }
        Field::Id { .. } | Field::Labels => kind == FileKind::Relationships,
        _ => false,
    }
}

/// What `--column` says of the column with this text, in a file of this kind.
pub(crate) fn told<'c>(text: &str, columns: &'c [String], kind: FileKind) -> Option<&'c str> {
    columns.iter().map(String::as_str).find(|told| {
        let rest = told.strip_prefix(text.trim());
        rest.is_some_and(|rest| rest.starts_with(':'))
            && !parse_field(told).is_ok_and(|field| is_misplaced(kind, &field))
    })
}

/// Whether what follows a colon in a heading is a type or a role. Otherwise the colon belongs to the name, as in `Name:`.
pub(crate) fn names_a_type(text: &str) -> bool {
    let bare = text.split(['{', '(']).next().unwrap_or_default();
    bare.contains(':') && parse_field(bare.trim()).is_ok()
}

/// The place of a cell that shows that a first line is a row of data: a number, unless it is a year after the first column.
/// A line is a header anyway if one of its columns has a type or a role.
pub(crate) fn cell_of_data(columns: &[&str]) -> Option<usize> {
    let is_data = |(at, text): (usize, &&str)| {
        let is_year = at > 0
            && text
                .trim()
                .parse()
                .is_ok_and(|year: u16| (1800..2200).contains(&year));
        !is_year && text.trim().parse().is_ok_and(f64::is_finite)
    };
    let place = columns.iter().enumerate().position(is_data);
    place.filter(|_| !columns.iter().any(|text| names_a_type(text)))
}

/// The name of a column in lower case and without its type: `id` for `id:ID(P)` and for `:ID`.
pub(super) fn title(text: &str) -> String {
    let text = text.trim_matches(['\u{FEFF}', '"', ' ']);
    match parse_field(text) {
        Ok(Field::Property { name, .. }) => name.to_ascii_lowercase(),
        Ok(_) => {
            let mut parts = text.trim_start_matches(':').split([':', '(', '{']);
            parts.next().unwrap_or_default().to_ascii_lowercase()
        }
        Err(_) => text.to_ascii_lowercase(),
    }
}

/// See [`Header::ids`].
fn ids_of(fields: &[Field]) -> Vec<(Arc<str>, Vec<usize>)> {
    let [mut ids, mut starts, mut ends] = [(); 3].map(|()| Vec::<(Arc<str>, Vec<usize>)>::new());
    for (index, field) in fields.iter().enumerate() {
        let (of_kind, space) = match field {
            Field::Id { space, .. } => (&mut ids, space),
            Field::Start { space } => (&mut starts, space),
            Field::End { space } => (&mut ends, space),
            _ => continue,
        };
        match of_kind.iter_mut().find(|(known, _)| known == space) {
            Some((_, columns)) => columns.push(index),
            None => of_kind.push((space.clone(), vec![index])),
        }
    }
    [ids, starts, ends].concat()
}

impl Header {
    /// Applies what the options say about columns that do not say it themselves: the form of dates, and the type of ids.
    pub(crate) fn apply(&mut self, options: &CsvOptions) {
        let format = options.date_format.as_ref();
        self.times[1].format = format.cloned();
        for field in &mut self.fields {
            if options.has_integer_ids
                && let Field::Id {
                    property,
                    is_integer,
                    ..
                } = field
            {
                *is_integer = true;
                if let Some((_, column)) = property {
                    column.column_type = ColumnType::Integer;
                }
            }
            if let Field::Property { column, .. }
            | Field::Id {
                property: Some((_, column)),
                ..
            } = field
                && column.custom.format.is_none()
            {
                column.custom.format = format.cloned();
            }
        }
    }
}

/// A column that stands twice although only one can count.
fn repeated(fields: &[Field], names: &mut HashSet<Arc<str>>, field: &Field) -> Option<String> {
    if let Field::Property { name, .. }
    | Field::Id {
        property: Some((name, _)),
        ..
    } = field
        && !names.insert(name.clone())
    {
        return Some(format!("property `{name}` has a column already"));
    }
    let space_of = |field: &Field| match field {
        Field::Start { space } => Some((0, space.clone())),
        Field::End { space } => Some((1, space.clone())),
        _ => None,
    };
    if let Some((end, space)) = space_of(field)
        && let Some((_, other)) = fields
            .iter()
            .filter_map(space_of)
            .find(|&(of, _)| of == end)
        && other != space
    {
        return Some("an end of a relationship has ids of one space".to_owned());
    }
    let is_single = matches!(
        field,
        Field::Labels
            | Field::RelationshipType
            | Field::Time(_)
            | Field::ValidFrom(_)
            | Field::ValidTo(_)
            | Field::Source
    );
    let same_kind = |other: &Field| std::mem::discriminant(other) == std::mem::discriminant(field);
    (is_single && fields.iter().any(same_kind))
        .then(|| "there is a column of this kind already".to_owned())
}

/// What a word behind a colon says besides a type.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    Id,
    Start,
    End,
    Labels,
    Type,
    Ignore,
    Time,
    ValidFrom,
    ValidTo,
    Source,
}

impl Role {
    fn parse(word: &str) -> Option<Self> {
        Some(match word.to_ascii_uppercase().as_str() {
            "ID" => Self::Id,
            "START_ID" => Self::Start,
            "END_ID" => Self::End,
            "LABEL" => Self::Labels,
            "TYPE" => Self::Type,
            "IGNORE" => Self::Ignore,
            "TIME" => Self::Time,
            "VALID_FROM" => Self::ValidFrom,
            "VALID_TO" => Self::ValidTo,
            "SOURCE" => Self::Source,
            _ => return None,
        })
    }
}

fn parse_field(text: &str) -> Result<Field, String> {
    if text.is_empty() {
        return Ok(Field::Nameless);
    }
    let (plain, options) = split_options(text)?;
    let Some((name, spec)) = plain.rsplit_once(':') else {
        return Ok(text_property(text));
    };
    let spec = spec.trim();
    // `:START_ID:int`: the type stands behind.
    if let (Some(column), Some(before)) = (Column::parse(spec), name.strip_prefix(':'))
        && let Ok((word, argument)) = split_argument(before)
        && let Some(role) = Role::parse(word).filter(|role| *role != Role::Time)
    {
        return of_role(role, "", argument, Some(column), &options);
    }
    let (word, argument) = split_argument(spec)?;
    match Role::parse(word) {
        // `at:time` is a property, `:TIME` the time of the row.
        Some(Role::Time | Role::ValidFrom | Role::ValidTo | Role::Source) if !name.is_empty() => {}
        Some(role) => {
            // `id:long:ID(Person)` gives the id a type.
            let typed = name
                .rsplit_once(':')
                .and_then(|(name, word)| Some((name, Column::parse(word)?)));
            let (name, column) = match typed {
                Some((name, column)) => (name, Some(column)),
                None => (name, None),
            };
            return of_role(role, name, argument, column, &options);
        }
        None => {}
    }
    if name.is_empty() {
        return Err(format!(
            "`:{spec}` is not known; use :ID, :LABEL, :START_ID, :END_ID, :TYPE, :TIME, :VALID_FROM, :VALID_TO, \
             :SOURCE or :IGNORE"
        ));
    }
    match Column::parse(spec) {
        Some(column) => Ok(Field::Property {
            name: name.into(),
            column: column.refine(&options)?,
        }),
        // `http://example.org/name` and the like: no type has such characters.
        None if !spec
            .bytes()
            .all(|b| b.is_ascii_alphanumeric() || b"_[]()".contains(&b)) =>
        {
            Ok(text_property(text))
        }
        None => {
            let known: Vec<_> = ColumnType::NAMES.iter().map(|&(name, _)| name).collect();
            Err(format!(
                "`{spec}` is no type; use one of {}, or write `{text}:string` if the colon belongs to \
                 the name",
                known.join(", ")
            ))
        }
    }
}

/// Whether a column of this text holds the property of this name, and nothing else.
pub(crate) fn names_property(text: &str, property: &str) -> bool {
    match parse_field(text.trim()) {
        Ok(Field::Property { name, .. }) => *name == *property,
        _ => false,
    }
}

fn text_property(name: &str) -> Field {
    Field::Property {
        name: name.into(),
        column: Column::new(ColumnType::String, false),
    }
}

fn of_role(
    role: Role,
    name: &str,
    argument: Option<&str>,
    column: Option<Column>,
    options: &[(String, String)],
) -> Result<Field, String> {
    let space = || Arc::from(argument.unwrap_or(""));
    Ok(match role {
        Role::Id => {
            let mut column = column.unwrap_or_else(|| Column::new(ColumnType::String, false));
            for (option, value) in options {
                match option.as_str() {
                    "id-type" => {
                        column = Column::parse(value)
                            .filter(|column| !column.is_list)
                            .ok_or_else(|| format!("`{value}` is no type of ids"))?;
                    }
                    // The label by which neo4j-admin looks for nodes that are there already.
                    "label" => {}
                    _ => return Err(format!("the option `{option}` is not known for an id")),
                }
            }
            Field::Id {
                space: space(),
                is_integer: column.column_type == ColumnType::Integer,
                property: (!name.is_empty()).then(|| (name.into(), column)),
            }
        }
        Role::Start => Field::Start { space: space() },
        Role::End => Field::End { space: space() },
        Role::Labels => Field::Labels,
        Role::Type => Field::RelationshipType,
        Role::Ignore => Field::Ignore,
        Role::Time => Field::Time(unit(argument)?),
        Role::ValidFrom => Field::ValidFrom(unit(argument)?),
        Role::ValidTo => Field::ValidTo(unit(argument)?),
        Role::Source => Field::Source,
    })
}

/// The unit in the parentheses of a time.
fn unit(argument: Option<&str>) -> Result<TimeUnit, String> {
    Ok(match argument {
        None => TimeUnit::Text,
        Some("s") => TimeUnit::Seconds,
        Some("ms") => TimeUnit::Milliseconds,
        Some("us") => TimeUnit::Microseconds,
        Some(other) => {
            return Err(format!(
                "`{other}` is no unit of `:TIME`; use s, ms or us, or none for ISO 8601 text"
            ));
        }
    })
}

/// `ID(Space)` as the word and what stands in its parentheses.
fn split_argument(spec: &str) -> Result<(&str, Option<&str>), String> {
    match spec.split_once('(') {
        Some((word, rest)) => match rest.strip_suffix(')') {
            Some(argument) => Ok((word, Some(argument.trim()))),
            None => Err(format!("`{spec}` lacks its closing parenthesis")),
        },
        None => Ok((spec, None)),
    }
}

/// What stands in the braces of a column, by name.
type Options = Vec<(String, String)>;

/// Splits `{name:value, name:value}` off the end. A name may hold braces itself, so they count only
/// behind a colon that begins a type.
fn split_options(text: &str) -> Result<(&str, Options), String> {
    let Some((plain, inner)) = text
        .strip_suffix('}')
        .and_then(|text| text.rsplit_once('{'))
    else {
        return match text.rsplit_once('{') {
            Some((plain, _)) if is_typed(plain) => Err(format!(
                "`{text}` lacks its closing brace; quote a column whose braces hold a comma"
            )),
            _ => Ok((text, Options::new())),
        };
    };
    if !is_typed(plain) {
        return Ok((text, Options::new()));
    }
    let unquoted = |text: &str| text.trim().trim_matches(['\'', '"']).to_owned();
    let options = inner.split(',').filter(|option| !option.trim().is_empty());
    let options = options.map(|option| match option.split_once([':', '=']) {
        Some((name, value)) => Ok((unquoted(name).to_ascii_lowercase(), unquoted(value))),
        None => Err(format!("`{option}` is not of the form name:value")),
    });
    Ok((plain.trim_end(), options.collect::<Result<_, _>>()?))
}

/// Whether a column says what it is, so that braces behind it are options.
fn is_typed(plain: &str) -> bool {
    plain.rsplit_once(':').is_some_and(|(_, spec)| {
        let word = spec.trim_end().split('(').next().unwrap_or_default();
        Role::parse(word).is_some() || Column::parse(word).is_some()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str, kind: FileKind) -> Result<Vec<Field>, (usize, String)> {
        Header::parse(text.split(','), kind)
            .map(|header| header.fields)
            .map_err(|bad| (bad.index, bad.message))
    }

    /// What a field is, in short.
    fn show(field: &Field) -> String {
        let column = |column: &Column| {
            let list = if column.is_list { "[]" } else { "" };
            let zone = match &column.custom.zone {
                Some(Zone::Offset(offset)) => format!(" {offset}"),
                Some(Zone::Named(name, _)) => format!(" {name}"),
                None => String::new(),
            };
            let system = column.system.as_deref().map(|name| format!(" {name}"));
            format!(
                "{:?}{list}{zone}{}",
                column.column_type,
                system.unwrap_or_default()
            )
        };
        match field {
            Field::Property { name, column: of } => format!("{name}: {}", column(of)),
            Field::Id {
                space, property, ..
            } => match property {
                Some((name, of)) => format!("id {space} {name}: {}", column(of)),
                None => format!("id {space}"),
            },
            Field::Start { space } => format!("start {space}"),
            Field::End { space } => format!("end {space}"),
            other => format!("{other:?}"),
        }
    }

    #[test]
    fn every_form_of_a_column_is_read() {
        for (text, meaning) in [
            ("name", "name: String"),
            ("tags:string[]", "tags: String[]"),
            ("at:time", "at: Time"),
            (":ID", "id "),
            ("id:ID(P)", "id P id: String"),
            ("id:long:ID(P)", "id P id: Integer"),
            (":ID(P):long", "id P"),
            ("age: int", "age: Integer"),
            ("id:ID(P){id-type:long}", "id P id: Integer"),
            (":ID(P){id-type:long}", "id P"),
            ("id:ID(P){label:Person}", "id P id: String"),
            ("at:datetime{timezone:+02:00}", "at: DateTime 7200"),
            (
                "at:time{timezone:Europe/Stockholm}",
                "at: Time Europe/Stockholm",
            ),
            ("p:point{crs:WGS-84}", "p: Point WGS-84"),
            ("p:point{crs: 'WGS-84'}", "p: Point WGS-84"),
            ("v:vector{coordinateType:double}", "v: Vector"),
            ("http://example.org/name", "http://example.org/name: String"),
            ("a:b:string", "a:b: String"),
            ("a{b}", "a{b}: String"),
            ("a:ID:string", "a:ID: String"),
            (":TIME(ms)", "Time(Milliseconds)"),
            ("x:IGNORE", "Ignore"),
            ("", "Nameless"),
        ] {
            let fields = parse(text, FileKind::Nodes).unwrap_or_else(|e| panic!("{text}: {e:?}"));
            assert_eq!(show(&fields[0]), meaning, "{text}");
        }
        let fields = parse(":START_ID:int,:END_ID(A),:TYPE", FileKind::Relationships).unwrap();
        assert_eq!([show(&fields[0]), show(&fields[1])], ["start ", "end A"]);
    }

    #[test]
    fn a_wrong_column_is_named_with_the_cause() {
        let wrong = |text: &str, kind| parse(text, kind).unwrap_err();
        assert_eq!(wrong("a,b:strin", FileKind::Nodes).0, 1);
        for (text, kind, cause) in [
            ("a,a:int", FileKind::Nodes, "already"),
            (":ID,:START_ID", FileKind::Nodes, "relationships"),
            (":START_ID,x", FileKind::Relationships, ":END_ID"),
            (":ID(x", FileKind::Nodes, "parenthesis"),
            (":TIME(h)", FileKind::Nodes, "unit"),
            (
                "v:vector{coordinateType:byte}",
                FileKind::Nodes,
                "float or double",
            ),
            ("a:int{crs:WGS-84}", FileKind::Nodes, "`crs` is not known"),
            ("at:datetime{timezone:Mars}", FileKind::Nodes, "Mars"),
            ("dc:title", FileKind::Nodes, "dc:title:string"),
        ] {
            let (_, message) = wrong(text, kind);
            assert!(message.contains(cause), "{text}: {message}");
        }
    }
}
