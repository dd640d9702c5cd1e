//! `[[budgets]]`: how many private queries a privacy budget pays for.

use retrograph_adapters::report::Verdict;
use retrograph_engine::Parameters;
use retrograph_errors::ErrorCode;
use retrograph_graph::value::Value;
use serde::Deserialize;

use crate::failure::Failure;
use crate::policy::Sandbox;

/// A user asks some private queries, in rounds. What the user spends stays spent for later simulations.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Simulation {
    pub name: String,
    user: String,
    /// They can read the number of the round as `$round`, from 1. A query that is repeated unchanged costs nothing.
    queries: Vec<String>,
    rounds: Option<u16>,
    /// How many are to be answered. The budget has to refuse all others.
    answered: usize,
}

impl Simulation {
    pub(super) fn run(&self, sandbox: &Sandbox) -> Result<Verdict, Failure> {
        let (mut answered, mut refused) = (0, 0);
        for round in 1..=self.rounds.unwrap_or(1) {
            let parameters = Parameters::from([("round".to_owned(), Value::Int(round.into()))]);
            for text in &self.queries {
                if !retrograph_cypher::is_private(text) {
                    return Err(Failure::new(format!(
                        "`{text}` does not begin with PRIVATE, so it spends no budget"
                    )));
                }
                match sandbox.ask_with(Some(&self.user), None, text, &parameters)? {
                    Ok(_) => answered += 1,
                    Err(error) if error.code() == ErrorCode::PrivacyBudgetExceeded => refused += 1,
                    Err(error) => return Err(Failure::query(&error, text, &self.name)),
                }
            }
        }
        let details = format!("{answered} queries were answered, and the budget refused {refused}");
        Ok(match answered + refused {
            0 => Verdict::Failed("there is no query to ask".to_owned()),
            _ if answered == self.answered => Verdict::Passed(details),
            _ => Verdict::Failed(format!("expected {} answers, but {details}", self.answered)),
        })
    }
}
