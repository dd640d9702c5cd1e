//! What the usage record costs: two servers, one of which keeps it, take turns under the same load.

use std::time::Duration;

use super::{Report, Settings, point, with_server};

/// How long a turn is.
const TURN: Duration = Duration::from_millis(250);

pub(super) fn measure(settings: &Settings, report: &mut Report) -> anyhow::Result<()> {
    let turns = (settings.seconds / TURN.as_secs_f64()).ceil() as u32;
    let [without, with] = with_server(settings, false, |without| {
        with_server(settings, true, |with| {
            let loads = [without.load, with.load];
            point::in_turns(turns, |side| point::closed(loads[side as usize], TURN))
        })
    })?;
    report.answered("point queries, as fast as they go", &without);
    report.answered("  with the usage record", &with);
    report.line("  ratio", format!("{:>11.3}", with.rate / without.rate));
    Ok(())
}
