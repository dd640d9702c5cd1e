//! A sheet of an xlsx workbook as a table. Formulas give the values that the spreadsheet has saved for them.

use std::fs::File;
use std::io::{self, BufReader};
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use calamine::{DataRef, ExcelDateTime, Reader, SheetType, SheetVisible, Xlsx};
use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::{Duration, LocalTime};
use retrograph_ingest::table::{Next, Table};
use retrograph_ingest::{Progress, archive, parse_text};

use crate::invalid;

/// The parts other than sheets, such as the shared strings, are held in memory.
const HELD_BYTES_MAX: u64 = 512 << 20;

/// The columns of a sheet end at XFD.
const COLUMNS_MAX: u32 = 16_384;

/// A row that has cells: its number, the place and the value of each cell, and the first error value among them.
#[derive(Default)]
struct SheetRow {
    number: u64,
    cells: Vec<(usize, Value)>,
    errors: Vec<(usize, String)>,
}

/// See the module.
pub struct XlsxTable {
    columns: Vec<String>,
    /// The place of the first column in the sheet.
    first: usize,
    ignored: Vec<usize>,
    /// The library's reader borrows the workbook, so a thread holds both.
    rows: Receiver<io::Result<Option<SheetRow>>>,
    progress: Progress,
}

impl XlsxTable {
    /// Opens a sheet, or the only visible one. Its header is the first row with cells after `skipped` rows.
    ///
    /// # Errors
    /// The file is no workbook, expands past a limit, or has no such sheet.
    pub fn open(path: &Path, sheet: Option<&str>, skipped: u64) -> io::Result<Self> {
        check_sizes(path)?;
        let mut workbook = Xlsx::new(BufReader::new(File::open(path)?))
            .map_err(|error| invalid(format!("it is no xlsx workbook: {error}")))?;
        let name = choose_sheet(&workbook, sheet)?;
        let total = workbook
            .worksheet_cells_reader(&name)
            .map_err(invalid)?
            .dimensions()
            .end
            .0;
        let (sender, rows) = sync_channel(256);
        std::thread::Builder::new()
            .name("xlsx".into())
            .spawn(move || {
                let ended = send_rows(&mut workbook, &name, &sender);
                // Nobody listens any more if the import has stopped.
                let _ = sender.send(ended.map(|()| None));
            })?;
        let mut table = Self {
            columns: Vec::new(),
            first: 0,
            ignored: Vec::new(),
            rows,
            progress: Progress {
                done: 0,
                total: total.into(),
            },
        };
        let header = loop {
            match table.next_row()? {
                Some(row) if row.number > skipped && !row.cells.is_empty() => break row.cells,
                Some(_) => {}
                None => return Err(invalid("the sheet is empty; it needs a header row")),
            }
        };
        table.first = header.iter().map(|(at, _)| *at).min().unwrap_or(0);
        for (at, cell) in header {
            table
                .columns
                .resize(table.columns.len().max(at + 1 - table.first), String::new());
            table.columns[at - table.first] = match cell {
                Value::String(text) => text.trim().to_owned(),
                other => other.to_string(),
            };
        }
        Ok(table)
    }

    fn next_row(&mut self) -> io::Result<Option<SheetRow>> {
        self.rows
            .recv()
            .unwrap_or_else(|_| Err(invalid("the workbook is damaged")))
    }
}

/// Unpacks all parts once, because the library trusts what the archive declares.
fn check_sizes(path: &Path) -> io::Result<()> {
    let members = archive::members(path).map_err(|error| match error.kind() {
        io::ErrorKind::InvalidData => invalid(format!(
            "{error}. A workbook is read in the format xlsx, without a password"
        )),
        _ => error,
    })?;
    let held = members
        .iter()
        .filter(|it| it.name.ends_with(".xml") && !it.name.contains("worksheets/"));
    if held.map(|it| it.bytes).sum::<u64>() > HELD_BYTES_MAX {
        return Err(invalid(format!(
            "its strings and styles take more than the limit of {HELD_BYTES_MAX} bytes; save the sheet as CSV"
        )));
    }
    members.iter().try_for_each(|member| {
        io::copy(&mut member.open(File::open(path)?)?, &mut io::sink()).map(drop)
    })
}

fn choose_sheet(workbook: &Xlsx<BufReader<File>>, wanted: Option<&str>) -> io::Result<String> {
    let sheets = || {
        workbook
            .sheets_metadata()
            .iter()
            .filter(|it| it.typ == SheetType::WorkSheet)
    };
    let chosen = sheets().filter(|it| {
        wanted.map_or(it.visible == SheetVisible::Visible, |name| {
            it.name.eq_ignore_ascii_case(name)
        })
    });
    match Vec::from_iter(chosen)[..] {
        [only] => Ok(only.name.clone()),
        _ => Err(invalid(format!(
            "name one of its sheets with --sheet, or as in `book.xlsx!Sheet1`; it has {}",
            Vec::from_iter(sheets().map(|it| it.name.as_str())).join(", ")
        ))),
    }
}

fn send_rows(
    workbook: &mut Xlsx<BufReader<File>>,
    name: &str,
    sender: &SyncSender<io::Result<Option<SheetRow>>>,
) -> io::Result<()> {
    let (mut cells, mut row) = (
        workbook.worksheet_cells_reader(name).map_err(invalid)?,
        SheetRow::default(),
    );
    loop {
        let cell = cells.next_cell().map_err(invalid)?;
        let number = cell
            .as_ref()
            .map_or(u64::MAX, |cell| u64::from(cell.get_position().0) + 1);
        if number != row.number {
            let done = std::mem::replace(
                &mut row,
                SheetRow {
                    number,
                    ..SheetRow::default()
                },
            );
            if !(done.cells.is_empty() && done.errors.is_empty())
                && sender.send(Ok(Some(done))).is_err()
            {
                return Ok(());
            }
        }
        let Some(cell) = cell else {
            return Ok(());
        };
        let column = cell.get_position().1;
        if column >= COLUMNS_MAX || row.cells.len() + row.errors.len() >= COLUMNS_MAX as usize {
            return Err(invalid(format!(
                "row {number} has more columns than a sheet can have"
            )));
        }
        match value_of(cell.get_value()) {
            Ok(Value::Null) => {}
            Ok(value) => row.cells.push((column as usize, value)),
            Err(error) => row.errors.push((column as usize, error)),
        }
    }
}

fn value_of(cell: &DataRef<'_>) -> Result<Value, String> {
    let text = |text: &str| {
        if text.trim().is_empty() {
            Value::Null
        } else {
            text.into()
        }
    };
    Ok(match cell {
        DataRef::Empty => Value::Null,
        DataRef::Bool(truth) => Value::Bool(*truth),
        DataRef::Int(integer) => Value::Int(*integer),
        // A sheet has only floats, of which it keeps 15 digits.
        DataRef::Float(number) if number.fract() == 0.0 && number.abs() < 1e15 => {
            Value::Int(*number as i64)
        }
        DataRef::Float(number) => Value::Float(*number),
        DataRef::String(own) => text(own),
        DataRef::SharedString(own) => text(own),
        DataRef::DateTime(time) => time_of(time)?,
        DataRef::DateTimeIso(own) => parse_text(
            if own.contains('T') {
                "localdatetime"
            } else if own.contains(':') {
                "localtime"
            } else {
                "date"
            },
            own,
        )
        .unwrap_or_else(|_| text(own)),
        DataRef::DurationIso(own) => parse_text("duration", own)?,
        DataRef::Error(error) => return Err(format!("the cell has the error {error}")),
    })
}

fn time_of(time: &ExcelDateTime) -> Result<Value, String> {
    let days = time.as_f64();
    let milliseconds = (days * 86_400_000.0).round() as i64;
    if time.is_duration() {
        return Ok(Value::Duration(Arc::new(Duration {
            months: 0,
            days: 0,
            seconds: milliseconds.div_euclid(1_000),
            nanoseconds: milliseconds.rem_euclid(1_000) as i32 * 1_000_000,
        })));
    }
    if (0..86_400_000).contains(&milliseconds) {
        return Ok(Value::LocalTime(LocalTime {
            nanosecond_of_day: milliseconds.cast_unsigned() * 1_000_000,
        }));
    }
    if !(1.0..3_000_000.0).contains(&days) {
        return Err(format!("{days} is formatted as a date, but is none"));
    }
    match time.to_ymd_hms_milli() {
        (year, month, day, 0, 0, 0, 0) => {
            parse_text("date", &format!("{year:04}-{month:02}-{day:02}"))
        }
        (year, month, day, hour, minute, second, milli) => parse_text(
            "localdatetime",
            &format!("{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}.{milli:03}"),
        ),
    }
}

impl Table for XlsxTable {
    fn columns(&self) -> &[String] {
        &self.columns
    }

    fn ignore(&mut self, column: usize) {
        self.ignored.push(column + self.first);
    }

    fn read(&mut self, row: &mut Vec<Value>) -> io::Result<Next> {
        let Some(SheetRow {
            number,
            cells,
            errors,
        }) = self.next_row()?
        else {
            return Ok(Next::End);
        };
        self.progress.done = number;
        let is_outside =
            |(at, _): &(usize, Value)| !(self.first..self.first + self.columns.len()).contains(at);
        let wrong = errors
            .into_iter()
            .find(|(at, _)| !self.ignored.contains(at))
            .map(|(at, error)| format!("column {}: {error}", at + 1));
        let outside = || {
            cells.iter().any(is_outside).then(|| "it has a cell outside the columns of the header; if a title stands above the header, use --skip-lines".to_owned())
        };
        if let Some(reason) = wrong.or_else(outside) {
            return Ok(Next::Malformed(
                number,
                reason,
                Vec::from_iter(cells.iter().map(|(_, cell)| cell.to_string())).join(","),
            ));
        }
        row.clear();
        row.resize(self.columns.len(), Value::Null);
        cells
            .into_iter()
            .for_each(|(at, cell)| row[at - self.first] = cell);
        Ok(Next::Row(number))
    }

    fn progress(&self) -> Progress {
        self.progress
    }
}
