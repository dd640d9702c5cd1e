//! Sets of rules, and their form as text: names separated by commas.

use std::fmt;
use std::ops::BitOr;
use std::str::FromStr;

use super::Rule;

const _: () = assert!(Rule::ALL.len() <= u128::BITS as usize);

/// A set of rules.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct RuleSet(pub(super) u128);

impl RuleSet {
    /// The set of all rules.
    #[must_use]
    pub fn all() -> Self {
        Rule::ALL.iter().copied().collect()
    }

    /// Whether a rule is in the set.
    #[must_use]
    #[inline]
    pub const fn contains(self, rule: Rule) -> bool {
        self.0 >> rule as u32 & 1 == 1
    }

    /// Adds a rule.
    pub const fn insert(&mut self, rule: Rule) {
        self.0 |= 1 << rule as u32;
    }

    /// Whether the set has no rule.
    #[must_use]
    pub const fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// The rules of the set, in the order of the table.
    pub fn iter(self) -> impl Iterator<Item = Rule> {
        Rule::ALL
            .iter()
            .copied()
            .filter(move |rule| self.contains(*rule))
    }

    /// The rules of the set that belong to the planner.
    pub(crate) fn of_planner(self) -> Self {
        self.iter()
            .filter(|rule| rule.edition().is_some())
            .collect()
    }

    /// The rules of the set that belong to the executor.
    pub(crate) fn of_executor(self) -> Self {
        Self(self.0 & !self.of_planner().0)
    }
}

impl BitOr for RuleSet {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}

impl FromIterator<Rule> for RuleSet {
    fn from_iter<I: IntoIterator<Item = Rule>>(rules: I) -> Self {
        let mut set = Self::default();
        rules.into_iter().for_each(|rule| set.insert(rule));
        set
    }
}

impl fmt::Display for RuleSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Vec::from_iter(self.iter().map(Rule::name)).join(", "))
    }
}

impl fmt::Debug for RuleSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{{{self}}}")
    }
}

/// A name that no rule has.
#[derive(Debug, thiserror::Error)]
#[error(
    "there is no optimiser rule `{name}`; the rules are: {}",
    RuleSet::all()
)]
pub struct UnknownRule {
    /// The name.
    pub name: String,
}

impl FromStr for RuleSet {
    type Err = UnknownRule;

    /// Reads names that are separated by commas or spaces. The word `all` stands for every rule.
    fn from_str(text: &str) -> Result<Self, UnknownRule> {
        let names = text.split(|c: char| c == ',' || c.is_whitespace());
        let mut set = Self::default();
        for name in names.filter(|name| !name.is_empty()) {
            match Rule::ALL
                .iter()
                .find(|rule| rule.name().eq_ignore_ascii_case(name))
            {
                Some(rule) => set.insert(*rule),
                None if name.eq_ignore_ascii_case("all") => set = Self::all(),
                None => {
                    return Err(UnknownRule {
                        name: name.to_owned(),
                    });
                }
            }
        }
        Ok(set)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_rule_is_found_by_its_name() {
        for rule in Rule::ALL {
            let set: RuleSet = rule.name().parse().unwrap();
            assert_eq!(Vec::from_iter(set.iter()), [*rule]);
        }
        let all = RuleSet::all();
        assert_eq!(all.to_string().parse::<RuleSet>().unwrap(), all);
        assert_eq!("ALL".parse::<RuleSet>().unwrap(), all);
        assert!(" , ".parse::<RuleSet>().unwrap().is_empty());
        assert_eq!("top_n,topn".parse::<RuleSet>().unwrap_err().name, "topn");
    }
}
