//! What a decision rested on, as a receipt records it so that the decision can be made again.
//!
//! ```text
//! grounds := layer [layer]                  the caller's, and that of `UNDER POLICY`
//! layer   := name tenant roles attributes reading(1) writing(1) time purpose region policies
//! ```
//!
//! A text is its length and its bytes, and a list begins with its length. `purpose` and `region` are lists of at most one
//! text. An attribute is a text and a value, and a policy is its name and its digest(32).

use std::sync::Arc;

use retrograph_graph::encoding::DecodeError;
use retrograph_graph::encoding::value::{decode_value, encode_value};
use retrograph_graph::encoding::varint::{Reader, put_i64, put_u64};
use retrograph_graph::ids::SystemTime;

use crate::error::PolicyError;
use crate::request::{Request, Standing};

const STANDINGS: [Standing; 3] = [Standing::Barred, Standing::ByPermit, Standing::Granted];

/// A salted hash that commits to the text of a policy without revealing it.
pub type Digest = [u8; 32];

/// A policy as a receipt names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cited {
    /// Its name.
    pub name: Arc<str>,
    /// The digest of its text.
    pub digest: Digest,
}

/// One request, and the policies that concerned it.
#[derive(Clone, Debug)]
pub struct Layer {
    /// The request.
    pub request: Request,
    /// The policies.
    pub policies: Vec<Cited>,
}

/// See the module.
#[derive(Clone, Debug)]
pub struct Grounds {
    /// What was decided for the caller.
    pub own: Layer,
    /// What was decided for the moment and the user that `UNDER POLICY` names.
    pub past: Option<Layer>,
}

impl Grounds {
    /// The bytes.
    ///
    /// # Errors
    /// An attribute has a value that cannot be stored.
    pub fn encode(&self) -> Result<Vec<u8>, PolicyError> {
        let mut out = Vec::new();
        for layer in [&self.own].into_iter().chain(&self.past) {
            layer.encode(&mut out)?;
        }
        Ok(out)
    }

    /// Reads the bytes.
    ///
    /// # Errors
    /// They are not what [`Self::encode`] writes.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let reader = &mut Reader::new(bytes);
        let own = Layer::decode(reader)?;
        let past = (reader.remaining() > 0).then(|| Layer::decode(reader));
        Ok(Self {
            own,
            past: past.transpose()?,
        })
    }
}

fn put_text(text: &str, out: &mut Vec<u8>) {
    put_u64(text.len() as u64, out);
    out.extend_from_slice(text.as_bytes());
}

fn put_texts(texts: &[String], out: &mut Vec<u8>) {
    put_u64(texts.len() as u64, out);
    texts.iter().for_each(|text| put_text(text, out));
}

fn text(reader: &mut Reader<'_>) -> Result<String, DecodeError> {
    let length = reader.count(1, "text")?;
    Ok(String::from_utf8_lossy(reader.take(length, "text")?).into_owned())
}

fn list<T>(
    reader: &mut Reader<'_>,
    item: impl Fn(&mut Reader<'_>) -> Result<T, DecodeError>,
) -> Result<Vec<T>, DecodeError> {
    (0..reader.count(1, "list")?)
        .map(|_| item(reader))
        .collect()
}

fn standing(reader: &mut Reader<'_>) -> Result<Standing, DecodeError> {
    let (what, offset) = ("standing", reader.offset());
    let found = reader.u8(what)?;
    let known = STANDINGS
        .into_iter()
        .find(|standing| *standing as u8 == found);
    known.ok_or(DecodeError::Unknown {
        what,
        found,
        offset,
    })
}

impl Layer {
    fn encode(&self, out: &mut Vec<u8>) -> Result<(), PolicyError> {
        let request = &self.request;
        put_text(&request.name, out);
        put_text(&request.tenant, out);
        put_texts(&request.roles, out);
        put_u64(request.attributes.len() as u64, out);
        for (name, value) in &request.attributes {
            put_text(name, out);
            encode_value(value, out).map_err(PolicyError::evaluation)?;
        }
        out.extend([request.reading as u8, request.writing as u8]);
        put_i64(request.time.0, out);
        put_texts(request.purpose.as_slice(), out);
        put_texts(request.region.as_slice(), out);
        put_u64(self.policies.len() as u64, out);
        for cited in &self.policies {
            put_text(&cited.name, out);
            out.extend_from_slice(&cited.digest);
        }
        Ok(())
    }

    fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        // The fields are evaluated in the order in which they stand here.
        let request = Request {
            name: text(reader)?,
            tenant: text(reader)?,
            roles: list(reader, text)?,
            attributes: list(reader, |reader| Ok((text(reader)?, decode_value(reader)?)))?
                .into_iter()
                .collect(),
            reading: standing(reader)?,
            writing: standing(reader)?,
            time: SystemTime(reader.signed("time")?),
            purpose: list(reader, text)?.pop(),
            region: list(reader, text)?.pop(),
        };
        let policies = list(reader, |reader| {
            Ok(Cited {
                name: text(reader)?.into(),
                digest: reader.array("digest")?,
            })
        })?;
        Ok(Self { request, policies })
    }
}
