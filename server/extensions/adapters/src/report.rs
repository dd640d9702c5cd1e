//! The results of `adapter test` and `check` as JUnit XML, and as badges.

use std::fmt::Write as _;
use std::time::Duration;

/// How a check has ended.
pub enum Verdict {
    /// It holds; with what was seen.
    Passed(String),
    /// It does not hold; with the reason.
    Failed(String),
    /// The adapter states nothing to check; with what is missing.
    Skipped(String),
}

impl Verdict {
    /// `passed`, `failed` or `skipped`, and the details.
    #[must_use]
    pub fn parts(&self) -> (&'static str, &str) {
        match self {
            Self::Passed(details) => ("passed", details),
            Self::Failed(details) => ("failed", details),
            Self::Skipped(details) => ("skipped", details),
        }
    }
}

/// A check of the contract.
pub struct Check {
    /// What is checked.
    pub name: String,
    /// How it has ended.
    pub verdict: Verdict,
    /// How long it took.
    pub time: Duration,
}

/// XML has no way to write most control characters.
fn escaped(text: &str) -> String {
    quick_xml::escape::escape(text.replace(|it: char| it.is_control() && it != '\n', " "))
        .into_owned()
}

/// A test suite in JUnit's XML.
#[must_use]
pub fn junit(adapter: &str, checks: &[Check]) -> String {
    format!("{DECLARATION}{}", suite(adapter, checks))
}

/// Several test suites with their names, in one document.
#[must_use]
pub fn junit_of_all(suites: &[(String, Vec<Check>)]) -> String {
    let suites = String::from_iter(suites.iter().map(|(name, checks)| suite(name, checks)));
    format!("{DECLARATION}<testsuites>\n{suites}</testsuites>\n")
}

const DECLARATION: &str = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n";

fn suite(name: &str, checks: &[Check]) -> String {
    let count = |word: &str| {
        checks
            .iter()
            .filter(|check| check.verdict.parts().0 == word)
            .count()
    };
    let (suite, tests, failures, skipped) = (
        escaped(name),
        checks.len(),
        count("failed"),
        count("skipped"),
    );
    let mut xml = format!(
        "<testsuite name=\"{suite}\" tests=\"{tests}\" failures=\"{failures}\" errors=\"0\" skipped=\"{skipped}\">\n"
    );
    for check in checks {
        let inner = match &check.verdict {
            Verdict::Passed(details) => format!("<system-out>{}</system-out>", escaped(details)),
            Verdict::Failed(details) => format!("<failure message=\"{}\"/>", escaped(details)),
            Verdict::Skipped(details) => format!("<skipped message=\"{}\"/>", escaped(details)),
        };
        let _ = writeln!(
            xml,
            "  <testcase classname=\"{suite}\" name=\"{}\" time=\"{:.3}\">{inner}</testcase>",
            escaped(&check.name),
            check.time.as_secs_f64()
        );
    }
    xml + "</testsuite>\n"
}

/// A badge in SVG, whose title names the receipt behind it.
#[must_use]
pub fn badge(subject: &str, status: &str, is_good: bool, receipt: &str) -> String {
    let [left, right] = [subject, status].map(|text| 7 * text.chars().count() + 12);
    let (width, colour) = (left + right, if is_good { "#2e7d32" } else { "#c62828" });
    let [subject, status, receipt] = [subject, status, receipt].map(escaped);
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"20\" role=\"img\"><title>{subject}: {status} (receipt: {receipt})</title>\
         <rect width=\"{left}\" height=\"20\" fill=\"#444\"/><rect x=\"{left}\" width=\"{right}\" height=\"20\" fill=\"{colour}\"/>\
         <g fill=\"#fff\" font-family=\"monospace\" font-size=\"11\"><text x=\"6\" y=\"14\">{subject}</text><text x=\"{}\" y=\"14\">{status}</text></g></svg>\n",
        left + 6
    )
}
