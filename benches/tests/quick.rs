//! The quick run: every family in every mode runs and answers like its loop.

use retrograph_bench::family::Family;
use retrograph_bench::spelling::QUESTIONS;
use retrograph_bench::{Settings, psi, run, scale};

#[test]
fn a_quick_run_answers_every_question_right() {
    let settings = Settings::quick();
    let report = run(&settings, &mut std::io::sink()).expect("a run without an error");
    assert!(report.differences.is_empty(), "{report}");
    for family in Family::ALL {
        let rows = report.rows.iter().filter(|row| row.family == family.name());
        assert_eq!(
            rows.filter(|row| row.checked > 0).count(),
            5,
            "{}",
            family.name()
        );
    }
    assert_eq!(report.costs.len(), Family::ALL.len());
    let questions = QUESTIONS.iter().flat_map(|question| question.texts);
    assert_eq!(report.spellings.len(), questions.count());
    let writes = report.rows.iter().filter(|row| row.mode == "write");
    assert_eq!(writes.count(), 5);
    assert_eq!(
        report.json()["families"].as_array().map(Vec::len),
        Some(report.rows.len())
    );
}

#[test]
fn reads_are_measured_at_each_size_with_less_memory_and_beside_writes() {
    let settings = scale::Settings {
        sizes: vec![2_000, 4_000],
        pressed: 2_000,
        written: 2_000,
        rate: 1_000,
        turns: 2,
        only: Vec::new(),
        milliseconds: 5,
    };
    let mut lines = Vec::new();
    let mut keep = |line| {
        lines.push(line);
        Ok(())
    };
    scale::run(&settings, &mut keep).expect("answers are those of the loops");
    let count = |key: &str| lines.iter().filter(|line| line[key].is_number()).count();
    assert_eq!(["limit", "memory_part"].map(count), [12, 36]);
    let has_two_cores = std::thread::available_parallelism().is_ok_and(|cores| cores.get() > 1);
    let beside = |cores| lines.iter().filter(|line| line["cores"] == cores).count();
    assert_eq!(beside("shared"), 3 * Family::ALL.len());
    if cfg!(target_os = "linux") && has_two_cores {
        assert_eq!(beside("apart"), beside("shared"));
    }
}

#[test]
fn a_short_soak_of_private_lookups_answers_rightly() {
    use clap::Parser as _;
    let demand = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&demand, "time,A,B\n1,9,1\n2,0,0\n3,0,4\n").expect("written");
    let flags =
        "psi --seconds 1 --rate 50 --overload-seconds 1 --overload-rate 100 --people 1024 --demand";
    let settings = psi::Settings::parse_from(flags.split(' ').chain(demand.path().to_str()));
    let mut table = Vec::new();
    psi::run(&settings, &mut table).expect("the sampled proofs and matches are right");
    let table = String::from_utf8(table).expect("text");
    let verified = |row: &str| row.split('|').nth(10)?.trim().parse::<u32>().ok();
    assert_eq!(
        table.lines().filter(|row| verified(row) > Some(0)).count(),
        3,
        "{table}"
    );
}
