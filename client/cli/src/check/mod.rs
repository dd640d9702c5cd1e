//! `retrograph check`: runs case folders in temporary databases.

mod budgets;
mod case;
mod proofs;
mod receipts;

use std::path::{Path, PathBuf};

use clap::Args;
use retrograph_adapters::report::junit_of_all;
use retrograph_adapters::{Adapter, Licence};
use retrograph_graph::value::Value;

use crate::commands::adapter::contract::{Checks, checks_of, has_failed};
use crate::evidence::{read_text, write_file};
use crate::failure::{Failure, Kind};
use crate::output::{Format, print_table};
use crate::progress::Progress;
use crate::terminal;

const CASE: &str = "case.toml";
const ADAPTER: &str = "adapter.toml";

/// `retrograph check`
#[derive(Debug, Args)]
#[command(
    after_help = "A case is a folder with a case.toml, or an adapter. It runs in a temporary database and needs no network.\n\n\
    Example: retrograph check cases/harbor --junit results.xml"
)]
pub struct CheckArguments {
    /// Cases, or folders whose subfolders are cases
    #[arg(required = true, value_name = "FOLDER")]
    pub folders: Vec<PathBuf>,
    /// Write the results as JUnit XML to this file
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// First write the receipts that have a `query` in the case, in place of those that are there
    #[arg(long)]
    pub record: bool,
    /// How the results are printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
}

/// Runs all cases, and fails if a check of one does.
pub fn run(arguments: &CheckArguments) -> Result<(), Failure> {
    let folders = arguments
        .folders
        .iter()
        .map(|folder| cases_in(folder))
        .collect::<Result<Vec<_>, _>>()?
        .concat();
    let (mut progress, mut suites) = (Progress::new("checking"), Vec::new());
    for (done, folder) in (0..).zip(&folders) {
        let name = folder.display().to_string();
        progress.set(done, folders.len() as u64, || name.clone());
        let checks = match checks_in(folder, arguments.record) {
            Err(failure) if failure.code() == Kind::Interrupted as u8 => return Err(failure),
            Err(failure) => {
                let mut checks = Checks::default();
                checks.add("the case can be set up", || Err(failure));
                checks
            }
            Ok(checks) => checks,
        };
        suites.push((name, checks.0));
    }
    progress.finish();
    let all = || {
        suites
            .iter()
            .flat_map(|(case, checks)| checks.iter().map(move |check| (case, check)))
    };
    let rows = all().map(|(case, check)| {
        let (result, details) = check.verdict.parts();
        [case, &check.name, result, details].map(Value::from)
    });
    print_table(
        arguments.output,
        &["case", "check", "result", "details"],
        rows,
    )?;
    if let Some(path) = &arguments.junit {
        write_file(path, junit_of_all(&suites).as_bytes())?;
    }
    match all().filter(|(_, check)| has_failed(check)).count() {
        0 => Ok(()),
        failed => Err(Failure::new(format!(
            "{failed} of {} failed",
            terminal::count(all().count() as u64, "check")
        ))),
    }
}

/// The cases in a folder and below it.
fn cases_in(folder: &Path) -> Result<Vec<PathBuf>, Failure> {
    if folder.is_file() {
        return Err(Failure::of(
            Kind::Usage,
            format!("{} is a file; name its folder", folder.display()),
        ));
    }
    let mut cases = Vec::new();
    collect_cases(folder, &mut cases)?;
    cases.sort();
    match cases.is_empty() {
        true => Err(Failure::of(
            Kind::Usage,
            format!(
                "neither {} nor a folder in it has a {CASE} or an {ADAPTER}",
                folder.display()
            ),
        )),
        false => Ok(cases),
    }
}

fn collect_cases(folder: &Path, cases: &mut Vec<PathBuf>) -> Result<(), Failure> {
    let unreadable = |error| {
        Failure::of(
            Kind::Usage,
            format!("cannot read the folder {}: {error}", folder.display()),
        )
    };
    let is_case = |folder: &Path| {
        [CASE, ADAPTER]
            .iter()
            .any(|file| folder.join(file).is_file())
    };
    if is_case(folder) {
        cases.push(folder.to_owned());
    }
    for entry in std::fs::read_dir(folder).map_err(unreadable)? {
        let entry = entry.map_err(unreadable)?;
        let (name, path, kind) = (
            entry.file_name(),
            entry.path(),
            entry.file_type().map_err(unreadable)?,
        );
        match name.to_string_lossy().as_ref() {
            name if name.starts_with('.') || name == CASE || name == ADAPTER => {}
            _ if kind.is_dir() => collect_cases(&path, cases)?,
            // Links are not followed further, because they may form a loop.
            _ if kind.is_symlink() && is_case(&path) => cases.push(path),
            name if looks_like_case(&name.to_lowercase(), &path) => {
                return Err(Failure::of(
                    Kind::Usage,
                    format!(
                        "{} has checks that would not run; a case is a folder with a file named {CASE}",
                        path.display()
                    ),
                ));
            }
            _ => {}
        }
    }
    Ok(())
}

/// Whether a file with another name is meant as a case.
fn looks_like_case(name: &str, path: &Path) -> bool {
    let has_checks = || {
        let table = read_text(path)
            .ok()
            .and_then(|text| text.parse::<toml::Table>().ok());
        table.is_some_and(|table| {
            ["queries", "proofs", "budgets", "receipts"]
                .iter()
                .any(|key| table.get(*key).is_some_and(toml::Value::is_array))
        })
    };
    [CASE, "cases.toml", ADAPTER].contains(&name) || name.contains(".toml") && has_checks()
}

fn checks_in(folder: &Path, records: bool) -> Result<Checks, Failure> {
    let mut checks = match folder.join(ADAPTER).is_file() {
        true => checks_of(&Adapter::read(folder)?, folder, None, Licence::OPEN)?,
        false => Checks::default(),
    };
    if folder.join(CASE).is_file() {
        case::check(&folder.join(CASE), records, &mut checks)?;
    }
    Ok(checks)
}
