//! The candidates of a search for a value of a personal property.

use crate::ids::ElementId;
use crate::personal::Cipher;
use crate::read::{RawRead, Result};
use crate::schema::index::RuleDefinition;
use crate::transaction::footprint::fact;
use crate::value::Value;

impl RawRead {
    /// The elements that may have a value of the property that a rule declares personal, ascending.
    pub(crate) fn personal_candidates(
        &self,
        cipher: Cipher<'_>,
        rule: &RuleDefinition,
        value: &Value,
    ) -> Result<Vec<ElementId>> {
        let token = self.replica.lookups.token(rule.id, value);
        self.note(|footprint| footprint.point(&fact::index(&token.row())));
        // What holds at an earlier valid time may have been said by any commit since then.
        let mut ids = self
            .replica
            .candidates(cipher, rule, self.rows..=self.version, token)?;
        if let Some(own) = &self.own {
            ids.extend(own.sealed_with(token));
            ids.sort_unstable();
            ids.dedup();
        }
        Ok(ids.into_iter().map(|id| rule.space().element(id)).collect())
    }
}
