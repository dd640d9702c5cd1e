//! Alerts as Prometheus judges them, with the durations of the rules shortened so that a drill takes minutes.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use serde_json::{Value as Json, json};

use crate::cluster::{Cluster, REPAIR_TIME, words};
use crate::load::Load;
use crate::processes::{Process, listen};
use crate::report::Alert;
use crate::{DrillError, Options, cannot};

/// The rules that come with Retrograph.
pub const SHIPPED_RULES: &str = include_str!("../../../deploy/prometheus/alerts.yml");

/// How often Prometheus scrapes and evaluates.
const INTERVAL_MS: u64 = 1_000;

/// A running Prometheus.
pub(crate) struct Prometheus {
    _process: Process,
    address: SocketAddr,
    /// The alerts in the order in which they began to fire.
    pub fired: Arc<Mutex<Vec<Alert>>>,
}

impl Prometheus {
    pub(crate) async fn start(
        program: &Path,
        options: &Options,
        cluster: &Cluster<'_>,
    ) -> Result<Self, DrillError> {
        let (interval, targets) = (
            format!("{INTERVAL_MS}ms"),
            Vec::from_iter(cluster.ports.iter().map(|ports| ports.http.to_string())),
        );
        // JSON is YAML.
        let configuration = json!({
            "global": {"scrape_interval": interval, "evaluation_interval": interval},
            "rule_files": ["rules.yml"],
            "scrape_configs": [{"job_name": "retrograph", "static_configs": [{"targets": targets}]}],
        });
        for (name, text) in [
            ("prometheus.yml", configuration.to_string()),
            ("rules.yml", shortened(&options.rules, options.speedup)),
        ] {
            std::fs::write(options.folder.join(name), text)
                .map_err(cannot(format!("write {name}")))?;
        }
        let address = listen()?.1;
        let arguments = words(&format!(
            "--config.file=prometheus.yml --storage.tsdb.path=metrics --web.listen-address={address}"
        ));
        let mut process = cluster.group.start("prometheus", program, &arguments)?;
        let end = tokio::time::Instant::now() + REPAIR_TIME;
        // An alert on a counter needs samples from before the fault.
        while ask(address, "query?query=up%3D%3D1")
            .await
            .is_none_or(|data| data["result"].as_array().is_none_or(|up| up.len() < 3))
        {
            if process.has_ended()? || tokio::time::Instant::now() > end {
                return Err(DrillError::Timeout(
                    "Prometheus scrapes all members".to_owned(),
                ));
            }
            cluster.pause_for(Duration::from_millis(200)).await?;
        }
        Ok(Self {
            _process: process,
            address,
            fired: Arc::default(),
        })
    }

    /// Notes from now on when alerts begin to fire.
    pub(crate) fn watch(&self, load: &Arc<Load>, speedup: u32) {
        let (address, fired, load) = (self.address, Arc::clone(&self.fired), Arc::clone(load));
        tokio::spawn(async move {
            let mut known = BTreeSet::new();
            loop {
                let data = ask(address, "rules?type=alert").await.unwrap_or_default();
                for rule in items(&data["groups"]).flat_map(|group| items(&group["rules"])) {
                    let firing = items(&rule["alerts"]).filter(|alert| alert["state"] == "firing");
                    for alert in firing.filter(|alert| {
                        known.insert((alert["labels"].to_string(), alert["activeAt"].to_string()))
                    }) {
                        let waited = rule["duration"].as_f64().unwrap_or_default();
                        fired.lock().push(Alert {
                            name: rule["name"].as_str().unwrap_or_default().to_owned(),
                            severity: alert["labels"]["severity"]
                                .as_str()
                                .unwrap_or_default()
                                .to_owned(),
                            at: load.now(),
                            saved: waited * f64::from(speedup - 1),
                            waited,
                        });
                    }
                }
                tokio::time::sleep(Duration::from_millis(INTERVAL_MS / 4)).await;
            }
        });
    }
}

fn items(list: &Json) -> impl Iterator<Item = &Json> {
    list.as_array().into_iter().flatten()
}

/// The data of an answer of Prometheus's HTTP API.
async fn ask(address: SocketAddr, path: &'static str) -> Option<Json> {
    let get = move || {
        let agent: ureq::Agent = ureq::Agent::config_builder()
            .proxy(None)
            .timeout_global(Some(Duration::from_secs(5)))
            .build()
            .into();
        let body = agent
            .get(format!("http://{address}/api/v1/{path}"))
            .call()
            .ok()?
            .body_mut()
            .read_to_string()
            .ok()?;
        Some(serde_json::from_str::<Json>(&body).ok()?["data"].take())
    };
    tokio::task::spawn_blocking(get).await.ok()?
}

/// Rules in which the durations after `for:` and in square brackets are shorter by a factor.
fn shortened(rules: &str, speedup: u32) -> String {
    let (mut text, mut rest) = (String::new(), rules);
    while let Some(start) = ["for: ", "["]
        .iter()
        .filter_map(|mark| Some(rest.find(mark)? + mark.len()))
        .min()
    {
        let (before, after) = rest.split_at(start);
        let (word, after) = after.split_at(
            after
                .find(|letter: char| !letter.is_ascii_alphanumeric())
                .unwrap_or(after.len()),
        );
        // A range needs a few samples.
        let least = if before.ends_with('[') {
            3 * INTERVAL_MS
        } else {
            0
        };
        text += before;
        text += &milliseconds(word).map_or_else(
            || word.to_owned(),
            |time| format!("{}ms", (time / u64::from(speedup)).max(least)),
        );
        rest = after;
    }
    text + rest
}

/// A duration as Prometheus writes it, such as `1h30m`.
fn milliseconds(mut word: &str) -> Option<u64> {
    const UNITS: [(&str, u64); 6] = [
        ("ms", 1),
        ("s", 1_000),
        ("m", 60_000),
        ("h", 3_600_000),
        ("d", 86_400_000),
        ("w", 604_800_000),
    ];
    let mut total = None;
    while !word.is_empty() {
        let (number, rest) = word.split_at(word.find(|letter: char| !letter.is_ascii_digit())?);
        let (unit, size) = UNITS.into_iter().find(|(unit, _)| rest.starts_with(unit))?;
        total = Some(
            number
                .parse::<u64>()
                .ok()?
                .checked_mul(size)?
                .checked_add(total.unwrap_or(0))?,
        );
        word = &rest[unit.len()..];
    }
    total
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_durations_are_shortened() {
        let rules = "expr: rate(a{b=~\"[a-z5]\"}[1h30m]) > 5 and c[10s] and d[]\nfor: 2m\nsummary: for: ever [5]";
        let expected = "expr: rate(a{b=~\"[a-z5]\"}[180000ms]) > 5 and c[3000ms] and d[]\nfor: 4000ms\nsummary: for: ever [5]";
        assert_eq!(shortened(rules, 30), expected);
    }
}
