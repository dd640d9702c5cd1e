//! Opens a workbook within its limits, and chooses the sheet.

use std::fs::File;
use std::io::{self, BufReader, Read, Seek, Write};
use std::path::Path;

use calamine::{Reader, SheetType, SheetVisible, Xlsx};
use quick_xml::events::Event;
use retrograph_ingest::archive;
use zip::write::SimpleFileOptions;

use crate::invalid;

/// The parts other than sheets, such as the shared strings, are held in memory.
const HELD_BYTES_MAX: u64 = 512 << 20;

pub(super) type Workbook = Xlsx<BufReader<File>>;

/// Opens a workbook, and returns it with the name of a sheet or of the only visible one.
pub(super) fn open(path: &Path, sheet: Option<&str>) -> io::Result<(Workbook, String)> {
    check_sizes(path)?;
    let workbook = read(File::open(path)?)?;
    choose_sheet(&workbook, sheet).map(|name| (workbook, name))
}

fn read(file: File) -> io::Result<Workbook> {
    Xlsx::new(BufReader::new(file))
        .map_err(|error| invalid(format!("it is no xlsx workbook: {error}")))
}

/// Opens a temporary copy whose sheets have no `<extLst>`. The format allows that tag within a cell, but the library refuses it.
pub(super) fn without_extensions(path: &Path) -> io::Result<Workbook> {
    let mut copy = zip::ZipWriter::new(io::BufWriter::new(tempfile::tempfile()?));
    let stored = SimpleFileOptions::default()
        .compression_method(zip::CompressionMethod::Stored)
        .large_file(true);
    for member in archive::members(path)? {
        copy.start_file(&member.name, stored)?;
        let mut part = member.open(File::open(path)?)?;
        match member.name.contains("worksheets/") && member.name.ends_with(".xml") {
            true => copy_without_extensions(part, &mut copy).map_err(invalid)?,
            false => _ = io::copy(&mut part, &mut copy)?,
        }
    }
    let mut file = copy.finish()?.into_inner()?;
    file.rewind()?;
    read(file)
}

fn copy_without_extensions(sheet: impl Read, copy: impl Write) -> Result<(), quick_xml::Error> {
    let mut reader = quick_xml::Reader::from_reader(BufReader::new(sheet));
    let (mut writer, mut buffer) = (quick_xml::Writer::new(copy), Vec::new());
    loop {
        buffer.clear();
        match reader.read_event_into(&mut buffer)? {
            Event::Eof => return Ok(()),
            Event::Start(tag) if tag.local_name().as_ref() == "extLst" => {
                _ = reader.read_to_end_into(tag.name(), &mut Vec::new())?
            }
            Event::Empty(tag) if tag.local_name().as_ref() == "extLst" => {}
            event => writer.write_event(event)?,
        }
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

fn choose_sheet(workbook: &Workbook, wanted: Option<&str>) -> io::Result<String> {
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
