//! The rows of a sheet as a spreadsheet shows them, with merged cells filled and leading zeros kept.

use std::collections::HashSet;
use std::io;
use std::ops::ControlFlow;

use calamine::{DataRef, Dimensions, XlsxError};
use retrograph_graph::value::Value;

use super::values::{padded, value_of};
use super::workbook::Workbook;
use crate::invalid;

/// The columns of a sheet end at XFD.
const COLUMNS_MAX: u32 = 16_384;

const UNSAVED: &str =
    "the formula has no saved value; open the workbook in a spreadsheet and save it";

/// A row that has cells: its number, the place and the value of each cell, and the cells that have no usable value.
#[derive(Default)]
pub(super) struct SheetRow {
    pub number: u64,
    pub cells: Vec<(usize, Value)>,
    pub errors: Vec<(usize, String)>,
}

/// A sheet, and what the library does not tell of a cell while it reads the cell's style.
pub(super) struct Sheet {
    workbook: Workbook,
    name: String,
    /// The merged ranges, by their first row.
    merged: Vec<Dimensions>,
    /// The rows and columns of the formulas without a saved value.
    unsaved: HashSet<(u32, u32)>,
}

impl Sheet {
    pub fn scan(mut workbook: Workbook, name: String) -> Result<Self, XlsxError> {
        let (mut cells, mut unsaved) = (workbook.worksheet_cells_reader(&name)?, HashSet::new());
        while let Some(cell) = cells.next_cell_with_formula_metadata()? {
            if cell.formula.is_some() && cell.value == DataRef::Empty {
                unsaved.insert(cell.pos);
            }
        }
        drop(cells);
        let mut merged = workbook.merge_cells_by_sheet_name(&name)?;
        merged.sort_by_key(|range| range.start);
        Ok(Self {
            workbook,
            name,
            merged,
            unsaved,
        })
    }

    /// Hands over the rows after the first `skipped`. The first of them is the header, in which merged cells are not filled.
    pub fn each_row(
        &mut self,
        skipped: u64,
        mut take: impl FnMut(SheetRow) -> ControlFlow<()>,
    ) -> io::Result<()> {
        let mut cells = self
            .workbook
            .worksheet_cells_reader(&self.name)
            .map_err(invalid)?;
        let (mut row, mut is_header) = (SheetRow::default(), true);
        let (mut coming, mut open) = (&self.merged[..], Vec::new());
        loop {
            let cell = cells.next_cell_with_style_id().map_err(invalid)?;
            let number = cell
                .as_ref()
                .map_or(u64::MAX, |(cell, _)| u64::from(cell.get_position().0) + 1);
            if number != row.number {
                let mut done = std::mem::replace(
                    &mut row,
                    SheetRow {
                        number,
                        ..SheetRow::default()
                    },
                );
                if done.number > skipped && !(done.cells.is_empty() && done.errors.is_empty()) {
                    if !std::mem::take(&mut is_header) {
                        fill_merged(&mut done, &mut coming, &mut open)?;
                    }
                    if take(done).is_break() {
                        return Ok(());
                    }
                }
            }
            let Some((cell, style)) = cell else {
                return Ok(());
            };
            let column = cell.get_position().1;
            if column >= COLUMNS_MAX || row.cells.len() + row.errors.len() >= COLUMNS_MAX as usize {
                return Err(too_wide(number));
            }
            let format = cells
                .styles()
                .get(style)
                .and_then(|style| style.number_format.as_ref());
            match value_of(cell.get_value()) {
                Ok(Value::Null) if self.unsaved.contains(&cell.get_position()) => {
                    row.errors.push((column as usize, UNSAVED.to_owned()))
                }
                Ok(Value::Null) => {}
                Ok(value) => {
                    let shown = format.and_then(|format| padded(&value, &format.format_code));
                    row.cells.push((column as usize, shown.unwrap_or(value)));
                }
                Err(error) => row.errors.push((column as usize, error)),
            }
        }
    }
}

fn too_wide(number: u64) -> io::Error {
    invalid(format!(
        "row {number} has more columns than a sheet can have"
    ))
}

/// Gives every cell of a merged range the value of its first cell. `coming` has the ranges that begin in this row or later, and
/// `open` those that began earlier, with their values.
fn fill_merged(
    row: &mut SheetRow,
    coming: &mut &[Dimensions],
    open: &mut Vec<(Dimensions, Result<Value, String>)>,
) -> io::Result<()> {
    let index = row.number - 1;
    open.retain(|(range, _)| u64::from(range.end.0) >= index);
    let (begun, later) =
        coming.split_at(coming.partition_point(|range| u64::from(range.start.0) <= index));
    *coming = later;
    for range in begun
        .iter()
        .filter(|range| u64::from(range.start.0) == index)
    {
        let column = range.start.1 as usize;
        let value = row
            .cells
            .iter()
            .find(|(at, _)| *at == column)
            .map(|(_, value)| Ok(value.clone()));
        let error = || {
            row.errors
                .iter()
                .find(|(at, _)| *at == column)
                .map(|(_, error)| Err(error.clone()))
        };
        open.extend(value.or_else(error).map(|first| (*range, first)));
    }
    for (range, first) in open {
        for column in range.start.1..=range.end.1.min(COLUMNS_MAX) {
            match first {
                Ok(value) => row.cells.push((column as usize, value.clone())),
                Err(error) => row.errors.push((column as usize, error.clone())),
            }
        }
        if row.cells.len() + row.errors.len() > 2 * COLUMNS_MAX as usize {
            return Err(too_wide(row.number));
        }
    }
    Ok(())
}
