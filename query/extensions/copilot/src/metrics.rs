//! The metrics of `copilot.ask` and `copilot.check`.

use retrograph_extension::{Exposition, Kind};

use crate::statistics::{SECONDS_BOUNDS, Statistics};

pub(crate) fn write(out: &mut Exposition, statistics: &Statistics) {
    let help = "Questions by outcome: answered, or the cause of the early exit.";
    let mut family = out.family("retrograph_questions_total", Kind::Counter, help);
    for (outcome, count) in &statistics.questions {
        family.sample("", &[("outcome", outcome)], *count as f64);
    }
    let all = statistics.questions.values().sum::<u64>() as f64;
    let mut family = out.family(
        "retrograph_question_seconds",
        Kind::Histogram,
        "How long questions took.",
    );
    for (bound, count) in SECONDS_BOUNDS.iter().zip(statistics.times) {
        family.sample("_bucket", &[("le", &bound.to_string())], count as f64);
    }
    family.sample("_bucket", &[("le", "+Inf")], all);
    family.sample("_sum", &[], statistics.time.as_secs_f64());
    family.sample("_count", &[], all);
    let help = "Checked citations by status: holds, changed, unverified or broken.";
    let mut family = out.family("retrograph_citation_checks_total", Kind::Counter, help);
    for (status, count) in &statistics.checks {
        family.sample("", &[("status", status)], *count as f64);
    }
}
