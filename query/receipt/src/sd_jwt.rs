//! Who asked what, as an SD-JWT (RFC 9901) of which its holder shows the fields that they choose.
//!
//! It is no view of the receipt: it has digests and a signature of its own, and names the receipt by its id and by the
//! hash of its leaf in the ledger.

use std::fmt;
use std::str::FromStr;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use retrograph_ledger::leaf_hash;
use serde_json::{Value as Json, json};

use crate::cbor::diagnostic;
use crate::cose::SigningKey;
use crate::opening::Opening;
use crate::salt::{Salt, sha256};
use crate::statement::Statement;

/// A field of an opening that can be shown by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Claim {
    /// The text of the query.
    Query,
    /// Its parameters, in the notation of CBOR for people.
    Parameters,
    /// Who asked.
    Principal,
    /// What for; null if nothing was said.
    Purpose,
    /// The number of rows.
    Rows,
}

impl Claim {
    /// All of them.
    pub const ALL: [Self; 5] = [
        Self::Query,
        Self::Parameters,
        Self::Principal,
        Self::Purpose,
        Self::Rows,
    ];

    fn value(self, opening: &Opening) -> Json {
        match self {
            Self::Query => json!(&*opening.text),
            Self::Parameters => json!(diagnostic(&opening.parameters).ok()),
            Self::Principal => json!(&*opening.principal),
            Self::Purpose => json!(opening.purpose.as_deref()),
            Self::Rows => json!(opening.rows),
        }
    }
}

impl fmt::Display for Claim {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Query => "query",
            Self::Parameters => "parameters",
            Self::Principal => "principal",
            Self::Purpose => "purpose",
            Self::Rows => "rows",
        })
    }
}

impl FromStr for Claim {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let found = Self::ALL
            .into_iter()
            .find(|claim| claim.to_string() == name);
        found.ok_or_else(|| {
            let names = Self::ALL.map(|claim| claim.to_string()).join(", ");
            format!("{name:?} is no field of an opening; there are {names}")
        })
    }
}

/// The token for a statement and its opening, with the disclosures of `shown`. It has the digests of all fields, so that
/// it does not tell which there are. `salt` gives new random bytes each time.
#[must_use]
pub fn sd_jwt(
    (statement, opening): (&Statement, &Opening),
    shown: &[Claim],
    issuer: &str,
    key: SigningKey<'_>,
    mut salt: impl FnMut() -> Salt,
) -> String {
    let base64 = |bytes: &[u8]| URL_SAFE_NO_PAD.encode(bytes);
    let part = |json: Json| base64(json.to_string().as_bytes());
    let (mut digests, mut disclosures) = (Vec::new(), String::new());
    for claim in Claim::ALL {
        let disclosure = part(json!([
            base64(&salt()),
            claim.to_string(),
            claim.value(opening)
        ]));
        digests.push(base64(sha256(disclosure.as_bytes()).as_bytes()));
        if shown.contains(&claim) {
            disclosures += &format!("{disclosure}~");
        }
    }
    digests.sort_unstable();
    let id: String = key.id.iter().map(|byte| format!("{byte:02x}")).collect();
    let header = json!({"alg": "EdDSA", "typ": "vnd.retrograph.opening+sd-jwt", "kid": id});
    let claims = json!({
        "iss": issuer,
        "sub": statement.id.to_string(),
        "iat": statement.answered_at.div_euclid(1_000_000),
        "ledger": &*statement.ledger,
        "leaf": leaf_hash(&statement.encode()).to_string(),
        "version": statement.version,
        "_sd": digests,
        "_sd_alg": "sha-256",
    });
    let signed = format!("{}.{}", part(header), part(claims));
    let signature = base64(&(key.sign)(signed.as_bytes()));
    format!("{signed}.{signature}~{disclosures}")
}
