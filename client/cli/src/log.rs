//! The log of a server, on standard error.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use retrograph_config::settings::Log;
use retrograph_config::{LogFormat, LogLevel};
use tracing::callsite::Identifier;
use tracing::level_filters::LevelFilter;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::layer::{Context, Layer};
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{fmt, registry};

/// Writes what the server says of itself from now on, as the settings want it.
pub fn start(settings: &Log) {
    let level = match settings.level {
        LogLevel::Error => LevelFilter::ERROR,
        LogLevel::Warn => LevelFilter::WARN,
        LogLevel::Info => LevelFilter::INFO,
        LogLevel::Debug => LevelFilter::DEBUG,
    };
    // What matters of the replication is said by the server itself; the library tells of each step.
    let of_library = match settings.level {
        LogLevel::Debug => LevelFilter::INFO,
        _ => LevelFilter::ERROR,
    };
    let levels = Targets::new()
        .with_default(level)
        .with_target("openraft", of_library);
    let lines = fmt::layer()
        // A log that nobody reads any more, as after a closed pipe, is no reason to stop.
        .log_internal_errors(false)
        .with_writer(std::io::stderr)
        .with_ansi(false);
    let log = registry().with(levels).with(Repeats::default());
    match settings.format {
        LogFormat::Text => log.with(lines).init(),
        LogFormat::Json => log.with(lines.json().flatten_event(true)).init(),
    }
}

/// Lets each error of the replication library through once in a while. With a full disk it has thousands a minute.
#[derive(Default)]
struct Repeats(Mutex<HashMap<Identifier, Instant>>);

impl Repeats {
    const PERIOD: Duration = Duration::from_secs(10);
}

impl<S: Subscriber> Layer<S> for Repeats {
    fn event_enabled(&self, event: &Event<'_>, _: Context<'_, S>) -> bool {
        let metadata = event.metadata();
        if *metadata.level() != Level::ERROR || !metadata.target().starts_with("openraft") {
            return true;
        }
        let mut last = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let is_due = last
            .get(&metadata.callsite())
            .is_none_or(|at| at.elapsed() >= Self::PERIOD);
        if is_due {
            last.insert(metadata.callsite(), Instant::now());
        }
        is_due
    }
}
