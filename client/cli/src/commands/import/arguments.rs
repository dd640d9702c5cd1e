//! What `import` and `export` are told.

use std::path::PathBuf;

use clap::{ArgAction, Args, Subcommand};

use crate::options::{EncodingArguments, ServerArguments, SingerArguments};

/// What every import is told.
#[derive(Debug, Args)]
pub struct ImportArguments {
    /// The graph; made if there is none of that name
    #[arg(long, value_name = "GRAPH")]
    pub graph: String,
    /// The name of the import; the same name resumes one that was stopped [default: the file's]
    #[arg(long, value_name = "NAME")]
    pub job: Option<String>,
    /// Remove what the import of this name has loaded, and load everything anew
    #[arg(long, conflicts_with = "history")]
    pub restart: bool,
    /// Commits get the times at which the other system recorded the data
    #[arg(long)]
    pub history: bool,
    /// With --history: the time of rows that have none, such as 2020-01-01T00:00:00Z
    #[arg(long, value_name = "INSTANT", requires = "history",
        value_parser = crate::moment::parse_instant)]
    pub default_time: Option<retrograph_graph::ids::SystemTime>,
    /// Rows in one commit (with --history, rows of one time are one commit)
    #[arg(long, value_name = "ROWS", default_value_t = 100_000,
        value_parser = clap::value_parser!(u64).range(1..))]
    pub batch: u64,
    /// Where rows go that cannot be loaded [default: <job>.rejects.csv]
    #[arg(long, visible_alias = "report-file", value_name = "FILE")]
    pub rejects: Option<PathBuf>,
    /// Stop when there are more rejects than this [default: 0]
    #[arg(
        long,
        visible_alias = "bad-tolerance",
        value_name = "COUNT",
        conflicts_with = "skip_rejects"
    )]
    pub rejects_max: Option<u64>,
    /// Never stop because of rejects
    #[arg(long)]
    pub skip_rejects: bool,
    /// Make the ends of relationships that no row makes, with this label or that of their id space
    #[arg(long, value_name = "LABEL", num_args = 0..=1, default_missing_value = "")]
    pub create_ends: Option<String>,
    /// Rows refer to nodes that are in the graph, by a property of theirs. Can be given many times
    #[arg(long, value_name = "[SPACE=]LABEL.KEY",
        value_parser = retrograph_ingest::ExistingSpace::parse)]
    pub existing: Vec<retrograph_ingest::ExistingSpace>,
    /// Where the data comes from, as recorded with each commit [default: the source's name]
    #[arg(long, value_name = "TEXT")]
    pub source: Option<String>,
    /// Who imports, as recorded with each commit [default: the user of the system]
    #[arg(long, value_name = "NAME")]
    pub actor: Option<String>,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// `retrograph import …`
#[derive(Debug, Subcommand)]
pub enum ImportSource {
    /// CSV files, also in gzip or ZIP: plain, with headers as neo4j-admin reads them, or as APOC writes them
    Csv(CsvArguments),
    /// JSON: plain records, or what `retrograph export` and APOC write
    #[command(
        alias = "json",
        after_help = "FILE may be `-` for standard input.\n\nExample: retrograph import jsonl --graph shop export.jsonl"
    )]
    Jsonl(JsonArguments),
    /// Parquet files
    #[command(
        after_help = "Example: retrograph import parquet --graph shop people.parquet --label Person --id-column id"
    )]
    Parquet(TableArguments),
    /// Sheets of Excel workbooks
    Xlsx(XlsxArguments),
    /// A GraphML file, as Gephi, yEd, NetworkX and APOC write it
    Graphml(GraphmlArguments),
    /// The messages of a Singer tap, on standard input
    Singer(SingerArguments),
    /// The history of a git repository: commits, authors, files
    Git(GitArguments),
    /// A running Neo4j: nodes, relationships, constraints, indexes
    Neo4j(Neo4jArguments),
}

impl ImportSource {
    /// The server that is asked to import.
    pub const fn server(&self) -> &ServerArguments {
        match self {
            Self::Csv(CsvArguments { table, .. })
            | Self::Xlsx(XlsxArguments { table, .. })
            | Self::Jsonl(JsonArguments { table, .. })
            | Self::Parquet(table) => &table.import.server,
            Self::Graphml(arguments) => &arguments.import.server,
            Self::Singer(arguments) => &arguments.feed.server,
            Self::Git(arguments) => &arguments.import.server,
            Self::Neo4j(arguments) => &arguments.import.server,
        }
    }
}

/// `retrograph import csv`
#[derive(Debug, Args)]
#[command(after_help = "Example: retrograph import csv --graph shop --nodes \
    Person=people.csv --relationships KNOWS=knows.csv --column id:ID --column from:START_ID --column to:END_ID")]
pub struct CsvArguments {
    #[command(flatten)]
    pub table: TableArguments,
    /// Between fields: a character, or tab, comma, semicolon, pipe, space [default: what the header
    /// line has between its columns]
    #[arg(long, value_name = "CHARACTER", value_parser = parse_byte)]
    pub delimiter: Option<u8>,
    /// Around fields that hold a delimiter; `none` if quotes are characters like others
    #[arg(long, value_name = "CHARACTER", default_value = "\"", value_parser = parse_quote)]
    pub quote: Quote,
    #[command(flatten)]
    pub text: EncodingArguments,
    /// Skip the first line of each file after the first of a group, and lines that repeat the header
    #[arg(long)]
    pub ignore_data_headers: bool,
    #[command(flatten)]
    pub admin: AdminArguments,
}

/// Flags of `neo4j-admin database import`, each of which may be followed by `=true` or `=false`.
#[derive(Debug, Args)]
#[command(next_help_heading = "Flags of neo4j-admin")]
pub struct AdminArguments {
    /// A backslash and a quote within quotes are a quote
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_value = "false", default_missing_value = "true", action = ArgAction::Set)]
    pub legacy_style_quoting: bool,
    /// Ignore the fields of a line beyond those of the header
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_value = "false", default_missing_value = "true", action = ArgAction::Set)]
    pub ignore_extra_columns: bool,
    /// An empty string is no value
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_value = "false", default_missing_value = "true", action = ArgAction::Set)]
    pub ignore_empty_strings: bool,
    /// Remove the blanks around fields
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_value = "false", default_missing_value = "true", action = ArgAction::Set)]
    pub trim_strings: bool,
    /// Accepted and not needed: a quoted field can always span lines
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_value = "false", default_missing_value = "true", action = ArgAction::Set)]
    pub multiline_fields: bool,
    /// Pass over rejects, of any kind, up to --bad-tolerance or else 1,000
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_value = "false", default_missing_value = "true", action = ArgAction::Set)]
    pub skip_duplicate_nodes: bool,
    /// The same as --skip-duplicate-nodes
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_value = "false", default_missing_value = "true", action = ArgAction::Set)]
    pub skip_bad_relationships: bool,
}

/// Tables of nodes and relationships, and what their columns hold.
#[derive(Debug, Args)]
pub struct TableArguments {
    /// A file of nodes, or of relationships with --type
    pub file: Option<PathBuf>,
    /// A label of the nodes of FILE. Can be given many times
    #[arg(long, value_name = "LABEL", requires = "file")]
    pub label: Vec<String>,
    /// The type of the relationships of FILE
    #[arg(
        long = "type",
        value_name = "TYPE",
        requires = "file",
        conflicts_with = "label"
    )]
    pub type_name: Option<String>,
    /// The column of the ids of nodes; the same as --column NAME:ID
    #[arg(long, value_name = "NAME")]
    pub id_column: Vec<String>,
    /// The column of the nodes at which relationships start
    #[arg(long, value_name = "NAME")]
    pub source_column: Vec<String>,
    /// The column of the nodes at which relationships end
    #[arg(long, value_name = "NAME")]
    pub target_column: Vec<String>,
    /// The type of ids that their column does not name
    #[arg(long, value_name = "TYPE", value_parser = ["string", "integer"], ignore_case = true)]
    pub id_type: Option<String>,
    /// How many title lines stand above the header of a CSV file or a sheet
    #[arg(long, value_name = "LINES", default_value_t = 0)]
    pub skip_lines: u64,
    /// Files of nodes with labels that all of them get; names may have * and ?. Can be given many times
    #[arg(long, value_name = "[LABEL:LABEL=]FILE,FILE…",
        value_parser = retrograph_ingest::csv::FileGroup::parse)]
    pub nodes: Vec<retrograph_ingest::csv::FileGroup>,
    /// Files of relationships with their type. Can be given many times
    #[arg(long, value_name = "[TYPE=]FILE,FILE…", required_unless_present_any = ["nodes", "file"],
        value_parser = retrograph_ingest::csv::FileGroup::parse)]
    pub relationships: Vec<retrograph_ingest::csv::FileGroup>,
    /// What a column holds, without editing the file: id:ID, from:START_ID, to:END_ID, since:int. Can be
    /// given many times
    #[arg(long = "column", value_name = "NAME:WHAT")]
    pub columns: Vec<String>,
    /// A file of CREATE CONSTRAINT and CREATE INDEX statements between semicolons. They run first, so
    /// that a row which breaks a constraint is a reject
    #[arg(long, value_name = "FILE", conflicts_with = "history")]
    pub schema: Option<PathBuf>,
    /// Between the items of a list [default: ;]
    #[arg(long, value_name = "CHARACTER", value_parser = parse_character)]
    pub array_delimiter: Option<char>,
    /// What brackets around a list such as `['a', 'b']` mean: `lists` if they hold its items, `text` if they
    /// belong to an item
    #[arg(long, value_name = "MEANING", value_parser = retrograph_ingest::csv::Brackets::parse)]
    pub brackets: Option<retrograph_ingest::csv::Brackets>,
    /// A text that stands for no value, such as NULL or NA. Can be given many times
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true)]
    pub null: Vec<String>,
    /// What stands before decimals: `.` or `,`; the other may then stand between thousands
    #[arg(long, value_name = "CHARACTER", value_parser = retrograph_ingest::csv::DecimalMark::parse)]
    pub decimal: Option<retrograph_ingest::csv::DecimalMark>,
    /// How dates are written, such as dd.MM.yyyy, %m/%d/%Y or DMY; those that begin with the year are read
    /// anyway
    #[arg(long, value_name = "FORM", value_parser = retrograph_ingest::csv::Pattern::parse)]
    pub date_format: Option<retrograph_ingest::csv::Pattern>,
    #[command(flatten)]
    pub import: ImportArguments,
}

impl TableArguments {
    /// Whether any flag says what the file or its columns hold.
    pub fn describes_columns(&self) -> bool {
        let lists = [
            &self.label,
            &self.id_column,
            &self.source_column,
            &self.target_column,
            &self.columns,
        ];
        lists.iter().any(|list| !list.is_empty())
            || self.type_name.is_some()
            || self.nodes.len() + self.relationships.len() > 0
    }
}

/// `retrograph import jsonl`
#[derive(Debug, Args)]
pub struct JsonArguments {
    /// Where an object has its records: a list such as data.results, `*` for its values, or `.` for the object itself
    #[arg(long, value_name = "PATH")]
    pub records: Option<String>,
    #[command(flatten)]
    pub text: EncodingArguments,
    #[command(flatten)]
    pub table: TableArguments,
}

/// `retrograph import xlsx`
#[derive(Debug, Args)]
#[command(
    after_help = "Example: retrograph import xlsx --graph shop --nodes 'Person=shop.xlsx!People' --id-column id"
)]
pub struct XlsxArguments {
    /// The sheet of workbooks that are not named as book.xlsx!Sheet [default: the only one]
    #[arg(long, value_name = "NAME")]
    pub sheet: Option<String>,
    #[command(flatten)]
    pub table: TableArguments,
}

/// `retrograph import graphml`
#[derive(Debug, Args)]
#[command(
    after_help = "Example: retrograph import graphml --graph karate karate.graphml --label Member"
)]
pub struct GraphmlArguments {
    /// The file
    pub file: PathBuf,
    /// A label that all nodes get. Can be given many times
    #[arg(long, value_name = "LABEL")]
    pub label: Vec<String>,
    /// The type of the edges that name none
    #[arg(long = "type", value_name = "TYPE", default_value = "RELATED")]
    pub type_name: String,
    #[command(flatten)]
    pub text: EncodingArguments,
    #[command(flatten)]
    pub import: ImportArguments,
}

/// `retrograph import git`
#[derive(Debug, Args)]
#[command(after_help = "Example: retrograph import git --graph linux --history ~/src/linux")]
pub struct GitArguments {
    /// The repository
    pub repository: PathBuf,
    /// A branch, tag or commit whose history is read
    #[arg(long, value_name = "REVISION", default_value = "HEAD")]
    pub revision: String,
    #[command(flatten)]
    pub import: ImportArguments,
}

/// `retrograph import neo4j`
#[derive(Debug, Args)]
#[command(
    after_help = "The user and the password come from the file that --login names, else from NEO4J_USERNAME and \
    NEO4J_PASSWORD. Nobody should write to the Neo4j meanwhile.\n\n\
    Example: NEO4J_PASSWORD=secret retrograph import neo4j bolt://localhost:7687 --graph crm"
)]
pub struct Neo4jArguments {
    /// Where it listens: bolt://host:port, or bolt+s://host:port if it is encrypted
    #[arg(value_name = "URL")]
    pub address: String,
    /// The database [default: the one that the server gives whoever names none]
    #[arg(long, value_name = "NAME")]
    pub database: Option<String>,
    /// Log in with what this file holds: user:password
    #[arg(long, value_name = "FILE")]
    pub login: Option<PathBuf>,
    /// Trust the certificate that this authority vouches for, in PEM [default: those the system trusts]
    #[arg(long, value_name = "FILE")]
    pub authority: Option<PathBuf>,
    #[command(flatten)]
    pub import: ImportArguments,
}

/// What stands around fields; nothing if quotes are characters like others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Quote(pub Option<u8>);

fn parse_quote(text: &str) -> Result<Quote, String> {
    match text {
        "" | "none" => Ok(Quote(None)),
        "double" => Ok(Quote(Some(b'"'))),
        "single" => Ok(Quote(Some(b'\''))),
        text => Ok(Quote(Some(parse_byte(text)?))),
    }
}

fn parse_byte(text: &str) -> Result<u8, String> {
    let character = parse_character(text)?;
    match u8::try_from(character).ok().filter(u8::is_ascii) {
        Some(b'\n' | b'\r') => Err("a line end cannot stand within a line".to_owned()),
        Some(byte) => Ok(byte),
        None => Err(format!("`{text}` is not one ASCII character")),
    }
}

/// A character, by itself, by its name, or by its number as `neo4j-admin` takes it: `\59`, `U+003B`.
fn parse_character(text: &str) -> Result<char, String> {
    let names = [
        ("tab", '\t'),
        ("\\t", '\t'),
        ("comma", ','),
        ("semicolon", ';'),
        ("pipe", '|'),
        ("space", ' '),
        ("colon", ':'),
    ];
    let mut named = names.iter();
    if let Some((_, character)) = named.find(|(name, _)| name.eq_ignore_ascii_case(text)) {
        return Ok(*character);
    }
    let mut characters = text.chars();
    if let (Some(only), None) = (characters.next(), characters.next()) {
        return Ok(only);
    }
    let number = match (text.strip_prefix('\\'), text.strip_prefix("U+")) {
        (Some(decimal), _) => decimal.parse().ok(),
        (_, Some(hexadecimal)) => u32::from_str_radix(hexadecimal, 16).ok(),
        _ => None,
    };
    number.and_then(char::from_u32).ok_or_else(|| {
        format!(
            "`{text}` is not one character; there are names for some: tab, comma, semicolon, pipe, space"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delimiters_are_one_character_or_its_name() {
        for (text, byte) in [
            ("tab", b'\t'),
            ("TAB", b'\t'),
            ("|", b'|'),
            ("semicolon", b';'),
        ] {
            assert_eq!(parse_byte(text), Ok(byte), "{text}");
        }
        assert_eq!(
            (parse_byte("\\59"), parse_byte("U+003B")),
            (Ok(b';'), Ok(b';'))
        );
        assert!(parse_byte("||").is_err() && parse_byte("é").is_err());
        assert_eq!(parse_quote("none"), Ok(Quote(None)));
        assert_eq!(parse_quote("'"), Ok(Quote(Some(b'\''))));
    }
}
