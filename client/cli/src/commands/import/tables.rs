//! Imports of files whose columns are described like those of CSV.

use std::io;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use retrograph_formats::{ParquetTable, XlsxTable};
use retrograph_ingest::archive;
use retrograph_ingest::csv::{CsvOptions, CsvSource, FileGroup};
use retrograph_ingest::jsonl::JsonLinesSource;
use retrograph_ingest::table::{
    JsonTable, Opener, TableSource, has_plain_records, is_apoc_export, open_apoc_export,
};

use super::arguments::{CsvArguments, JsonArguments, TableArguments, XlsxArguments};
use super::import;
use crate::failure::{Failure, Kind};
use crate::remote::Place;
use crate::terminal;

pub(super) fn csv(place: &Place, arguments: &CsvArguments) -> Result<(), Failure> {
    let admin = &arguments.admin;
    let mut options = CsvOptions {
        delimiter: arguments.delimiter,
        quote: arguments.quote.0,
        encoding: arguments.text.encoding,
        ignore_data_headers: arguments.ignore_data_headers,
        has_backslash_escapes: admin.legacy_style_quoting,
        ignores_extra_columns: admin.ignore_extra_columns,
        ignores_empty_strings: admin.ignore_empty_strings,
        trims_strings: admin.trim_strings,
        ..options(&arguments.table)?
    };
    let file = arguments
        .table
        .file
        .as_deref()
        .filter(|file| is_apoc_export(file, &options));
    let Some(file) = file else {
        return import(
            place,
            &|| CsvSource::open(options.clone()),
            &arguments.table.import,
            &first_file(&options),
        )
        .map(drop);
    };
    if !arguments.table.label.is_empty()
        || options.nodes.len() != 1
        || !options.relationships.is_empty()
    {
        return Err(Failure::of(
            Kind::Usage,
            "an export of APOC has its own ids, labels and types; name no labels, type or other files with it",
        ));
    }
    let whole = vec![FileGroup {
        names: Vec::new(),
        files: vec![file.to_owned()],
    }];
    (options.nodes, options.relationships) = (whole.clone(), whole);
    let reading = options.clone();
    load(
        place,
        "APOC",
        &arguments.table,
        options,
        Arc::new(move |path, is_relationships| open_apoc_export(path, &reading, is_relationships)),
    )
}

pub(super) fn parquet(place: &Place, arguments: &TableArguments) -> Result<(), Failure> {
    load(
        place,
        "Parquet",
        arguments,
        options(arguments)?,
        Arc::new(|path, _| {
            Ok(Box::new(
                ParquetTable::open(path)?.rounding(warn_of_rounding),
            ))
        }),
    )
}

fn warn_of_rounding(column: &str, values: u64) {
    terminal::complain(&format!(
        "warning: the decimal column `{column}` becomes floats, which round {}; `--column {column}:string` keeps all digits",
        terminal::count(values, "value")
    ));
}

pub(super) fn xlsx(place: &Place, arguments: &XlsxArguments) -> Result<(), Failure> {
    let mut options = options(&arguments.table)?;
    // The sheet becomes a part of the name, so that each sheet is a job of its own.
    let files = options
        .nodes
        .iter_mut()
        .chain(&mut options.relationships)
        .flat_map(|group| &mut group.files);
    for (file, sheet) in files
        .filter(|file| archive::split(file).1.is_none())
        .zip(arguments.sheet.iter().cycle())
    {
        file.as_mut_os_string().push(format!("!{sheet}"));
    }
    let reading = options.clone();
    let open: Opener = Arc::new(move |path, _| {
        let (book, sheet) = archive::split(path);
        let table = XlsxTable::open(&book, sheet.as_deref(), &reading)?;
        for (column, row) in table.mixed_columns() {
            terminal::complain(&format!(
                "warning: the column `{column}` is read as text, because row {row} has text among other values; name such a text with --null, \
                 or give the type with --column"
            ));
        }
        Ok(Box::new(table))
    });
    load(place, "xlsx", &arguments.table, options, open)
}

/// An export of nodes and relationships, or else plain records.
pub(super) fn json(place: &Place, arguments: JsonArguments) -> Result<(), Failure> {
    let (records, encoding, mut arguments) =
        (arguments.records, arguments.text.encoding, arguments.table);
    // A source is read more than once, and a pipe cannot be.
    let piped = arguments
        .file
        .as_deref()
        .is_some_and(|file| file == "-")
        .then(save_input)
        .transpose();
    let piped =
        piped.map_err(|error| Failure::new(format!("cannot save standard input: {error}")))?;
    arguments.file = piped
        .as_ref()
        .map(|(_, path)| path.clone())
        .or(arguments.file);
    let is_export = |file: &&PathBuf| {
        records.is_none() && !arguments.describes_columns() && !has_plain_records(file, encoding)
    };
    match arguments.file.as_ref().filter(is_export) {
        Some(_) if arguments.schema.is_some() => Err(Failure::of(
            Kind::Usage,
            "--schema is for plain records; an export has its own constraints and indexes",
        )),
        Some(file) => import(
            place,
            &|| JsonLinesSource::open(file, encoding),
            &arguments.import,
            file,
        )
        .map(drop),
        None => {
            let options = CsvOptions {
                encoding,
                records,
                ..options(&arguments)?
            };
            let reading = options.clone();
            load(
                place,
                "JSON",
                &arguments,
                options,
                Arc::new(move |path, _| Ok(Box::new(JsonTable::open(path, &reading)?))),
            )
        }
    }
}

fn save_input() -> io::Result<(tempfile::TempDir, PathBuf)> {
    let folder = tempfile::tempdir()?;
    let path = folder.path().join("standard-input");
    let mut file = std::fs::File::create(&path)?;
    io::copy(&mut io::stdin(), &mut file).and_then(|_| file.flush())?;
    Ok((folder, path))
}

fn load(
    place: &Place,
    format: &'static str,
    arguments: &TableArguments,
    options: CsvOptions,
    open: Opener,
) -> Result<(), Failure> {
    import(
        place,
        &|| TableSource::open(format, options.clone(), Arc::clone(&open)),
        &arguments.import,
        &first_file(&options),
    )
    .map(drop)
}

/// The file after which a job is named. The first file of a group may be its header alone; the last is data.
fn first_file(options: &CsvOptions) -> PathBuf {
    let mut groups = options.nodes.iter().chain(&options.relationships);
    groups
        .find_map(|group| group.files.last().cloned())
        .unwrap_or_else(|| Path::new("csv").to_owned())
}

fn options(arguments: &TableArguments) -> Result<CsvOptions, Failure> {
    let (mut nodes, mut relationships, mut columns) = (
        arguments.nodes.clone(),
        arguments.relationships.clone(),
        arguments.columns.clone(),
    );
    for (names, role) in [
        (&arguments.id_column, "ID"),
        (&arguments.source_column, "START_ID"),
        (&arguments.target_column, "END_ID"),
    ] {
        columns.extend(names.iter().map(|name| format!("{name}:{role}")));
    }
    if let Some(file) = &arguments.file {
        let has_ends = columns.iter().any(|column| column.contains(":START_ID"));
        let (groups, names) = match (
            &arguments.type_name,
            has_ends && nodes.len() + relationships.len() == 0,
        ) {
            (Some(name), _) => (&mut relationships, vec![name.as_str().into()]),
            (None, true) => {
                return Err(Failure::of(
                    Kind::Usage,
                    "name the type of the relationships with --type",
                ));
            }
            (None, false) => (
                &mut nodes,
                arguments
                    .label
                    .iter()
                    .map(|label| label.as_str().into())
                    .collect(),
            ),
        };
        groups.push(FileGroup {
            names,
            files: vec![file.clone()],
        });
    }
    Ok(CsvOptions {
        schema: arguments.schema.clone(),
        nodes,
        relationships,
        columns,
        array_delimiter: arguments.array_delimiter,
        brackets: arguments.brackets,
        nulls: arguments
            .null
            .iter()
            .map(|text| text.trim().into())
            .collect(),
        decimal: arguments.decimal,
        date_format: arguments.date_format.clone().map(Arc::new),
        skip_lines: arguments.skip_lines,
        has_integer_ids: arguments
            .id_type
            .as_deref()
            .is_some_and(|name| !name.eq_ignore_ascii_case("string")),
        sort_by_time: arguments.import.history,
        ..CsvOptions::default()
    })
}
