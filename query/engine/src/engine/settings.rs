//! What an engine is made with.

use std::sync::Arc;
use std::time::Duration;

use retrograph_graph::clock::{Clock, MachineClock};

use crate::base::host_info::Setting;
use crate::rules::RuleSettings;

/// The limits of an engine, its clock and its optimiser rules.
#[derive(Clone)]
pub struct EngineSettings {
    /// How much memory cached plans may take.
    pub plan_cache_bytes_max: usize,
    /// How much memory answers about past versions may take that are kept for when they are asked for again.
    pub past_answers_bytes_max: usize,
    /// How much memory the blocking operators of one query may take, unless its caller says.
    pub memory_bytes_max: usize,
    /// How long a query may run, unless its caller says.
    pub timeout: Option<Duration>,
    /// How often a statement that met a write conflict is run again.
    pub retries_max: u32,
    /// How many cores queries have. A long scan is shared among those that are free.
    pub cores: usize,
    /// For how long a scan runs alone before that; twice as much work has to be left.
    pub shared_after: Duration,
    /// The source of `datetime()` and its kin.
    pub clock: Arc<dyn Clock>,
    /// Which optimiser rules are switched off. The rows are the same with any of them.
    pub rules: RuleSettings,
}

impl Default for EngineSettings {
    fn default() -> Self {
        Self {
            plan_cache_bytes_max: 64 << 20,
            past_answers_bytes_max: 32 << 20,
            memory_bytes_max: 1 << 30,
            timeout: None,
            retries_max: 100,
            cores: std::thread::available_parallelism().map_or(1, usize::from),
            shared_after: Duration::from_millis(1),
            clock: Arc::new(MachineClock),
            rules: RuleSettings::default(),
        }
    }
}

impl EngineSettings {
    /// The settings for SHOW SETTINGS.
    pub(super) fn described(&self) -> Vec<Setting> {
        let default = Self::default();
        let setting = |name: &str, describe: fn(&Self) -> String, description: &str| Setting {
            name: name.into(),
            value: describe(self),
            default: describe(&default),
            description: description.to_owned(),
        };
        vec![
            setting(
                "engine.plan_cache_bytes_max",
                |settings| settings.plan_cache_bytes_max.to_string(),
                "How much memory cached plans may take.",
            ),
            setting(
                "engine.memory_bytes_max",
                |settings| settings.memory_bytes_max.to_string(),
                "How much memory the blocking operators of one query may take, unless its caller says.",
            ),
            setting(
                "engine.disabled_rules",
                |settings| settings.rules.disabled.to_string(),
                "The optimiser rules that are switched off.",
            ),
            setting(
                "engine.timeout_ms",
                |settings| match settings.timeout {
                    Some(timeout) => timeout.as_millis().to_string(),
                    None => "none".to_owned(),
                },
                "How long a query may run, unless its caller says.",
            ),
            setting(
                "engine.retries_max",
                |settings| settings.retries_max.to_string(),
                "How often a statement that met a write conflict is run again.",
            ),
        ]
    }
}
