//! The two plots of a report, as SVG. They hold numbers and the names of faults, and no text of users.

use std::fmt::Write as _;

use crate::report::{Phase, Second};

const WIDTH: f64 = 960.0;
const HEIGHT: f64 = 230.0;
const LEFT: f64 = 56.0;
const TOP: f64 = 26.0;
const BOTTOM: f64 = HEIGHT - 24.0;

/// Seconds as people read them.
pub(crate) fn time(seconds: f64) -> String {
    match seconds {
        ..0.01 => format!("{:.1} ms", seconds * 1e3),
        ..1.0 => format!("{:.0} ms", seconds * 1e3),
        ..100.0 => format!("{seconds:.1} s"),
        _ => format!("{seconds:.0} s"),
    }
}

/// The median and the 99th percentile of each second, on a logarithmic scale from 1 ms to 10 s.
pub(crate) fn latency(seconds: &[Second], phases: &[Phase]) -> String {
    let height = |time: f64| ((time.max(1e-9).log10() + 3.0) / 4.0).clamp(0.0, 1.0);
    let ticks = ["1 ms", "10 ms", "100 ms", "1 s", "10 s"].map(str::to_owned);
    let series = |value: fn(&Second) -> f64| {
        Vec::from_iter(seconds.iter().map(|second| height(value(second))))
    };
    plot(
        phases,
        &ticks,
        [("p99", series(|it| it.p99)), ("p50", series(|it| it.p50))],
    )
}

/// The requests of each second that were answered, and those that failed.
pub(crate) fn throughput(seconds: &[Second], phases: &[Phase]) -> String {
    let most = seconds
        .iter()
        .map(|second| second.answered.max(second.failed))
        .max()
        .unwrap_or_default();
    let step = most.div_ceil(40).max(1) * 10;
    let ticks = [0, 1, 2, 3, 4].map(|tick| (tick * step).to_string());
    let series = |value: fn(&Second) -> u64| {
        Vec::from_iter(
            seconds
                .iter()
                .map(|second| value(second) as f64 / (4 * step) as f64),
        )
    };
    plot(
        phases,
        &ticks,
        [
            ("failed", series(|it| it.failed)),
            ("answered", series(|it| it.answered)),
        ],
    )
}

/// Draws lines whose heights are between 0 and 1, one for each second. The classes of the lines are styled by the page.
fn plot(phases: &[Phase], ticks: &[String; 5], lines: [(&str, Vec<f64>); 2]) -> String {
    let length = lines[0].1.len().max(1);
    let x = |second: f64| LEFT + (WIDTH - LEFT - 16.0) * (second / length as f64).min(1.0);
    let y = |height: f64| BOTTOM - (BOTTOM - TOP) * height;
    let mut svg = format!(r#"<svg viewBox="0 0 {WIDTH} {HEIGHT}" role="img">"#);
    for phase in phases {
        let (left, right, class) = (
            x(phase.began),
            x(phase.ended),
            if phase.runbook.is_some() {
                "fault"
            } else {
                "load"
            },
        );
        let _ = write!(
            svg,
            r#"<rect class="{class}" x="{left:.1}" y="{TOP}" width="{:.1}" height="{}"/>"#,
            right - left,
            BOTTOM - TOP
        );
        let _ = write!(svg, r#"<text x="{left:.1}" y="12">{}</text>"#, phase.name);
        for alert in &phase.alerts {
            let _ = write!(
                svg,
                r#"<path class="alert" d="M{:.1} {TOP} l-4 -8 h8 z"/>"#,
                x(alert.at)
            );
        }
    }
    for (tick, label) in (0..).zip(ticks) {
        let y = y(f64::from(tick) / 4.0);
        let _ = write!(
            svg,
            r#"<path class="grid" d="M{LEFT} {y:.1} H{WIDTH}"/><text x="{}" y="{:.1}" text-anchor="end">{label}</text>"#,
            LEFT - 6.0,
            y + 4.0
        );
    }
    for second in (0..length).step_by(length.div_ceil(100) * 10) {
        let _ = write!(
            svg,
            r#"<text x="{:.1}" y="{}" text-anchor="middle">{second} s</text>"#,
            x(second as f64),
            HEIGHT - 6.0
        );
    }
    for (class, heights) in lines {
        let points = heights
            .iter()
            .enumerate()
            .map(|(second, height)| format!("{:.1},{:.1}", x(second as f64 + 0.5), y(*height)));
        let _ = write!(
            svg,
            r#"<polyline class="{class}" points="{}"/>"#,
            Vec::from_iter(points).join(" ")
        );
    }
    svg + "</svg>"
}
