//! What this program knows about earlier releases, and how its settings and interfaces differ from theirs.

use std::collections::{BTreeMap, BTreeSet};

use prost::Message as _;
use retrograph_config::settings::declarations;
use retrograph_config::{Loaded, Origin};
use retrograph_engine::{Collected, Output, Parameters, RunOptions};
use retrograph_graph::value::Value;
use retrograph_server::Database;

use super::{Finding, Level};
use crate::failure::{Failure, chain};

const CHANGELOG: &str = include_str!("../../../../CHANGELOG.md");

/// A release that is named by its commit.
pub struct Release {
    pub commit: &'static str,
    /// The newest storage format that it reads.
    pub format: u32,
    /// What `scripts/releases/interfaces.py` has printed for it.
    interfaces: &'static str,
}

/// The releases, oldest first.
static RELEASES: [Release; 3] = [
    Release {
        commit: "dadd8fc",
        format: 1,
        interfaces: include_str!("releases/dadd8fc.tsv"),
    },
    Release {
        commit: "dceee60",
        format: 5,
        interfaces: include_str!("releases/dceee60.tsv"),
    },
    Release {
        commit: "0f86f95a",
        format: 10,
        interfaces: include_str!("releases/0f86f95a.tsv"),
    },
];

impl Release {
    /// The oldest release that reads a format, or else the last one.
    pub fn of_format(format: u32) -> &'static Self {
        let [older @ .., last] = &RELEASES;
        older
            .iter()
            .find(|release| format <= release.format)
            .unwrap_or(last)
    }

    /// The names of one kind, each with its detail.
    fn listed(&self, kind: &str) -> BTreeMap<&'static str, &'static str> {
        let lines = self
            .interfaces
            .lines()
            .filter_map(|line| line.strip_prefix(kind)?.strip_prefix('\t'));
        lines
            .map(|line| line.split_once('\t').unwrap_or((line, "")))
            .collect()
    }

    /// The settings that are gone, are new, or have another default.
    pub fn settings(&self, loaded: &Loaded) -> Vec<Finding> {
        let (old, mut findings, mut added) = (self.listed("setting"), Vec::new(), Vec::new());
        for declaration in declarations() {
            let (key, default) = (declaration.key(), declaration.default.unwrap_or("not set"));
            let is_given = loaded
                .effective
                .iter()
                .any(|it| it.declaration.key() == key && it.origin != Origin::Default);
            match old.get(&*key) {
                None => added.push(key),
                Some(before) if *before == default => {}
                Some(before) if is_given => findings.push(Level::Note.of(
                    "setting",
                    &key,
                    format!(
                        "the default changes from {before} to {default}, but you set the value"
                    ),
                )),
                Some(before) => findings.push(Level::Warning.of(
                    "setting",
                    &key,
                    format!("the default changes from {before} to {default}"),
                )),
            }
        }
        let gone = old
            .keys()
            .filter(|key| declarations().all(|declaration| declaration.key() != **key));
        findings.extend(
            gone.map(|key| Level::Warning.of("setting", key, "this setting no longer exists")),
        );
        findings.extend(
            (!added.is_empty())
                .then(|| Level::Note.of("setting", "new settings", added.join(", "))),
        );
        findings
    }

    /// What clients could use and no longer can, what the protocols have gained, and the changelog's incompatible changes.
    pub fn interfaces(&self, database: &Database) -> Result<Vec<Finding>, Failure> {
        let present = [
            (
                "Bolt version",
                retrograph_bolt::version::SUPPORTED
                    .iter()
                    .map(ToString::to_string)
                    .collect(),
                true,
            ),
            ("gRPC method", grpc_methods()?, true),
            (
                "function",
                names(database, "SHOW FUNCTIONS YIELD name")?,
                false,
            ),
            (
                "procedure",
                names(database, "SHOW PROCEDURES YIELD name")?,
                false,
            ),
        ];
        let mut findings = Vec::new();
        for (kind, present, lists_new) in present {
            let old = self.listed(kind);
            let gone = old.keys().filter(|name| !present.contains(**name));
            findings.extend(gone.map(|name| {
                Level::Warning.of("interface", name, format!("this {kind} no longer exists"))
            }));
            let added = Vec::from_iter(
                present
                    .iter()
                    .map(String::as_str)
                    .filter(|name| lists_new && !old.contains_key(name)),
            );
            findings.extend(
                (!added.is_empty()).then(|| {
                    Level::Note.of("interface", &format!("new {kind}s"), added.join(", "))
                }),
            );
        }
        let changes = incompatible_changes(CHANGELOG, self.commit).into_iter();
        findings.extend(changes.map(|change| Level::Warning.of("interface", "behaviour", change)));
        Ok(findings)
    }
}

fn grpc_methods() -> Result<BTreeSet<String>, Failure> {
    let files = prost_types::FileDescriptorSet::decode(retrograph_proto::DESCRIPTORS)
        .map_err(|error| Failure::new(chain(&error)))?
        .file;
    let services = files
        .iter()
        .filter(|file| file.package() == "retrograph.v1")
        .flat_map(|file| &file.service);
    Ok(services
        .flat_map(|service| {
            service
                .method
                .iter()
                .map(|method| format!("{}.{}", service.name(), method.name()))
        })
        .collect())
}

fn names(database: &Database, text: &str) -> Result<BTreeSet<String>, Failure> {
    let mut found = Collected::default();
    let ran = database.engine().run(
        database.system_graph(),
        text,
        &Parameters::new(),
        &RunOptions::default(),
        &mut found,
    );
    ran.map_err(|error| Failure::query(&error, text, "statement"))?;
    let name = |cell: &Output| match cell {
        Output::Value(Value::String(name)) => Some(name.to_string()),
        _ => None,
    };
    Ok(found.rows.iter().flatten().filter_map(name).collect())
}

/// The items under `Breaking` of the releases after a commit, as plain text.
fn incompatible_changes(changelog: &str, commit: &str) -> Vec<String> {
    let later = changelog
        .lines()
        .take_while(|line| !(line.starts_with("## ") && line.contains(commit)));
    let (mut items, mut is_breaking) = (Vec::<String>::new(), false);
    for line in later {
        match (line.strip_prefix("- "), items.last_mut()) {
            _ if line.starts_with('#') => is_breaking = line == "### Breaking",
            (Some(item), _) if is_breaking => items.push(item.to_owned()),
            (None, Some(item)) if is_breaking && line.starts_with(' ') => {
                *item += &format!(" {}", line.trim())
            }
            _ => {}
        }
    }
    items
        .iter()
        .map(|item| without_links(&item.replace("**", "")))
        .collect()
}

fn without_links(text: &str) -> String {
    let link = text
        .split_once("](")
        .and_then(|(before, after)| Some((before.rsplit_once('[')?, after.split_once(')')?.1)));
    link.map_or_else(
        || text.to_owned(),
        |((before, label), after)| format!("{before}{label}{}", without_links(after)),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_incompatible_changes_of_later_releases_are_listed() {
        let changelog = "## New\n### Breaking\n\n- **One** [a](b)\n  goes [c](d) on.\n### Fixed\n- No\n## Commit abc\n### Breaking\n- Old\n";
        assert_eq!(incompatible_changes(changelog, "abc"), ["One a goes c on."]);
        let [since_first, since_second, since_third] = RELEASES
            .each_ref()
            .map(|release| incompatible_changes(CHANGELOG, release.commit).len());
        assert!(since_first > since_second && since_second > since_third && since_third > 0);
    }
}
