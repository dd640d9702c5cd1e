//! One comparison: what is in the graph, what is asked.

use std::fmt;

use retrograph_engine::rules::Stress;
use retrograph_engine::{Parameters, RuleSettings};

/// The comment that says that the engine reads through cached pages.
const IMAGES: &str = "// with read images";

/// How the comment begins that gives the settings of the rules.
const RULES: &str = "// rules: ";

/// Something to ask both sides.
#[derive(Clone, Debug, PartialEq)]
pub struct Case {
    /// The statements that make the graph; each inner list is one transaction.
    pub commits: Vec<Vec<String>>,
    /// Statements of a transaction that is open when the query runs in it.
    pub pending: Vec<String>,
    /// The query. It may write.
    pub query: String,
    /// The parameters of all statements.
    pub parameters: Parameters,
    /// The optimiser rules that the engine uses.
    pub rules: RuleSettings,
    /// Whether the engine reads through cached pages of the whole graph.
    pub has_page_cache: bool,
}

impl Case {
    /// Reads a case as it is printed: one statement a line, each a transaction of its own, but those
    /// between `:begin` and `:commit`, which share one; those behind a `:begin` without `:commit` stay
    /// open when the last, the query, runs. Other lines that begin with `#`, `//` or `:param` say nothing.
    ///
    /// # Errors
    /// The comment with the settings of the rules cannot be read.
    pub fn read(text: &str, parameters: Parameters) -> anyhow::Result<Self> {
        let mut case = Self {
            commits: Vec::new(),
            pending: Vec::new(),
            query: String::new(),
            parameters,
            rules: RuleSettings::default(),
            has_page_cache: false,
        };
        let mut open: Option<Vec<String>> = None;
        for line in text.lines() {
            let line = line.trim().trim_end_matches(';');
            case.has_page_cache |= line == IMAGES;
            if let Some(rules) = line.strip_prefix(RULES) {
                case.rules = read_rules(rules)?;
            }
            if line.is_empty()
                || ["#", "//", ":param"]
                    .iter()
                    .any(|mark| line.starts_with(mark))
            {
                continue;
            }
            match (line, &mut open) {
                (":begin", _) => open = Some(Vec::new()),
                (":commit", _) => case.commits.extend(open.take()),
                (_, Some(open)) => open.push(line.to_owned()),
                (_, None) => case.commits.push(vec![line.to_owned()]),
            }
        }
        case.query = match &mut open {
            Some(open) => open.pop().unwrap_or_default(),
            None => case.commits.pop().unwrap_or_default().concat(),
        };
        case.pending = open.unwrap_or_default();
        Ok(case)
    }

    fn rules_text(&self) -> String {
        let RuleSettings { disabled, stress } = self.rules;
        format!(
            "lowered {} last-order {} spills {} doublings {} {} disabled {disabled}",
            stress.lowers_thresholds,
            stress.takes_last_order,
            stress.spills_early,
            stress.node_doublings,
            stress.relationship_doublings
        )
    }
}

fn read_rules(text: &str) -> anyhow::Result<RuleSettings> {
    let words: Vec<&str> = text.split_whitespace().collect();
    let [
        "lowered",
        lowered,
        "last-order",
        last,
        "spills",
        spills,
        "doublings",
        nodes,
        relationships,
        "disabled",
        disabled @ ..,
    ] = &words[..]
    else {
        anyhow::bail!("these are no settings of rules: {text}");
    };
    Ok(RuleSettings {
        disabled: disabled.join(" ").parse()?,
        stress: Stress {
            lowers_thresholds: lowered.parse()?,
            takes_last_order: last.parse()?,
            spills_early: spills.parse()?,
            hides_indexes: false,
            node_doublings: nodes.parse()?,
            relationship_doublings: relationships.parse()?,
        },
    })
}

impl fmt::Display for Case {
    /// Statements in openCypher, ready to be pasted into a shell.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for commit in &self.commits {
            match &commit[..] {
                [statement] => writeln!(f, "{statement};")?,
                statements => {
                    writeln!(f, ":begin")?;
                    for statement in statements {
                        writeln!(f, "{statement};")?;
                    }
                    writeln!(f, ":commit")?;
                }
            }
        }
        if !self.pending.is_empty() {
            writeln!(f, ":begin")?;
        }
        for statement in &self.pending {
            writeln!(f, "{statement};")?;
        }
        for (name, value) in &self.parameters {
            if self.query.contains(&format!("${name}")) {
                writeln!(f, ":param {name} => {value}")?;
            }
        }
        if self.has_page_cache {
            writeln!(f, "{IMAGES}")?;
        }
        if self.rules != RuleSettings::default() {
            writeln!(f, "{RULES}{}", self.rules_text())?;
        }
        writeln!(f, "{};", self.query)
    }
}
