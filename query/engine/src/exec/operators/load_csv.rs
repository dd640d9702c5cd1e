//! LOAD CSV: rows of a file, in batches as they are read.
//!
//! Opening and reading are the business of the [`CsvSource`](crate::base::csv::CsvSource) that the engine was
//! given; here records become lists, or maps by the names in the first line. Nothing between two
//! terminators is null, `""` an empty string.
//!
//! The clause has no room for an option to pass over lines that are wrong, so the first of them ends the
//! query with an error that names all of them.

use std::collections::HashSet;
use std::sync::Arc;

use retrograph_graph::value::{Map, Value};

use crate::base::csv::{CsvFile, failed, no_folder};
use crate::base::error::{QueryError, RuntimeError};
use crate::exec::batch::{BATCH_ROWS_MAX, Batch};
use crate::exec::context::Context;
use crate::exec::expressions::eval;
use crate::exec::live_slots::Live;
use crate::exec::pipeline::{Flow, Rest};
use crate::exec::vector::{Vector, value_bytes};
use crate::plan::operator::LoadCsv;

/// How many bytes of fields end a batch.
const BATCH_BYTES_MAX: usize = 1 << 20;

/// How many wrong lines an error spells out; the others it counts.
const WRONG_LINES_TOLD: usize = 20;

/// LOAD CSV.
pub(crate) fn load(
    load: &LoadCsv,
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let urls = eval(&load.url, batch, context)?.into_owned();
    for (row, number) in (0..batch.rows).zip(0u32..) {
        let url = match urls.get(row) {
            Value::String(url) => url,
            other => {
                return Err(RuntimeError::type_error(format!(
                    "LOAD CSV takes the URL of a file as a string, not {}",
                    other.type_name()
                ))
                .into());
            }
        };
        let Some(source) = context.csv.clone() else {
            return Err(no_folder());
        };
        let opened = source.open(&url, load.terminator, &|| context.check_limits().is_err());
        context.check_limits()?;
        let mut file = opened.map_err(failed)?;
        let mut rows = Rows::new(load, &url, &mut *file, context)?;
        loop {
            let (values, lines) = rows.next_batch(context)?;
            if values.is_empty() {
                break;
            }
            let bytes = values.iter().map(value_bytes).sum();
            context.charge("LoadCsv", bytes)?;
            let mut part = batch.gather(&vec![number; values.len()], live);
            part.set(load.row, Vector::from_values(values));
            if live.contains(&load.line) {
                part.set(load.line, Vector::from_values(lines));
            }
            if live.contains(&load.file) {
                part.set(load.file, Vector::Constant(Value::String(Arc::clone(&url))));
            }
            let flow = rest.push(context, part)?;
            context.release(bytes);
            if flow == Flow::Stop {
                return Ok(Flow::Stop);
            }
        }
    }
    Ok(Flow::More)
}

/// A file being read.
struct Rows<'f> {
    url: &'f str,
    file: &'f mut dyn CsvFile,
    /// The names of the fields, if the first line has them; a field without a name is passed over.
    headers: Option<Vec<Option<Arc<str>>>>,
    fields: Vec<Option<Arc<str>>>,
    is_done: bool,
}

impl<'f> Rows<'f> {
    fn new(
        load: &LoadCsv,
        url: &'f str,
        file: &'f mut dyn CsvFile,
        context: &Context<'_>,
    ) -> Result<Self, QueryError> {
        let mut rows = Self {
            url,
            file,
            headers: None,
            fields: Vec::new(),
            is_done: false,
        };
        if load.headers {
            let read = rows.read(context);
            context.check_limits()?;
            match read.map_err(|(message, _)| failed(message))? {
                Some(line) => rows.headers = Some(headers(&rows.fields, url, line)?),
                None => rows.is_done = true,
            }
        }
        Ok(rows)
    }

    /// The next rows with their lines; none at the end.
    fn next_batch(
        &mut self,
        context: &mut Context<'_>,
    ) -> Result<(Vec<Value>, Vec<Value>), QueryError> {
        let (mut values, mut lines) = (Vec::new(), Vec::new());
        let mut bytes = 0;
        while !self.is_done && values.len() < BATCH_ROWS_MAX && bytes < BATCH_BYTES_MAX {
            context.tick(1)?;
            let line = match self.read(context) {
                Ok(Some(line)) => line,
                Ok(None) => {
                    self.is_done = true;
                    break;
                }
                Err(wrong) => return Err(self.all_wrong(wrong, context)),
            };
            bytes += self
                .fields
                .iter()
                .flatten()
                .map(|text| text.len())
                .sum::<usize>();
            let fields = self.fields.iter_mut().map(|field| match field.take() {
                Some(text) => Value::String(text),
                None => Value::Null,
            });
            values.push(match &self.headers {
                None => Value::List(fields.collect()),
                Some(headers) => {
                    // Fields that a short line lacks are null.
                    let fields = fields.chain(std::iter::repeat(Value::Null));
                    let named = headers.iter().zip(fields);
                    let map: Map = named
                        .filter_map(|(name, value)| Some((name.clone()?, value)))
                        .collect();
                    Value::Map(Arc::new(map))
                }
            });
            lines.push(Value::Int(i64::try_from(line).unwrap_or(i64::MAX)));
        }
        Ok((values, lines))
    }

    /// Reads a record into the fields. What is wrong with it, and whether others can be read behind it.
    fn read(&mut self, context: &Context<'_>) -> Result<Option<u64>, (String, bool)> {
        let read = self
            .file
            .read(&mut self.fields, &|| context.check_limits().is_err());
        let line = read.map_err(|message| (message, self.file.can_go_on()))?;
        let (Some(line), Some(headers)) = (line, &self.headers) else {
            return Ok(line);
        };
        // Separators at the end of a line make fields without anything in them.
        let surplus = self.fields.iter().skip(headers.len());
        if surplus.flatten().next().is_none() || self.file.ignores_extra_fields() {
            return Ok(Some(line));
        }
        let message = format!(
            "{}:{line}: line {line} has {} fields, but the header names {}; quote a field that holds the \
             separator, or set `import_extra_fields`",
            self.url,
            self.fields.len(),
            headers.len()
        );
        Err((message, true))
    }

    /// The error about a wrong line and all that follow it.
    fn all_wrong(&mut self, first: (String, bool), context: &mut Context<'_>) -> QueryError {
        let (message, mut can_go_on) = first;
        let mut told = vec![message];
        let mut count = 1;
        while can_go_on {
            if let Err(error) = context.tick(1) {
                return error;
            }
            match self.read(context) {
                Ok(Some(_)) => {}
                Ok(None) => break,
                Err((message, goes_on)) => {
                    can_go_on = goes_on;
                    count += 1;
                    if told.len() < WRONG_LINES_TOLD {
                        told.push(message);
                    }
                }
            }
        }
        if let Err(error) = context.check_limits() {
            return error;
        }
        let rest = match count - told.len() {
            0 => String::new(),
            more => format!("\nand {more} more lines"),
        };
        failed(told.join("\n") + &rest)
    }
}

/// The names of the fields, without the blanks around them.
fn headers(
    fields: &[Option<Arc<str>>],
    url: &str,
    line: u64,
) -> Result<Vec<Option<Arc<str>>>, QueryError> {
    let mut names: Vec<Option<Arc<str>>> = Vec::with_capacity(fields.len());
    let mut seen = HashSet::new();
    for field in fields {
        let name = field
            .as_deref()
            .map(str::trim)
            .filter(|name| !name.is_empty());
        let name: Option<Arc<str>> = name.map(Arc::from);
        if let Some(name) = &name
            && !seen.insert(Arc::clone(name))
        {
            return Err(failed(format!(
                "{url}:{line}: the header names `{name}` twice"
            )));
        }
        names.push(name);
    }
    Ok(names)
}
