//! As much of Redis' protocol, RESP2, as asking FalkorDB takes. The crate `redis` would bring twelve others into every build.

use std::io::BufRead;

use anyhow::{Context as _, bail};

/// What a server answers.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Reply {
    Null,
    Integer(i64),
    Text(String),
    List(Vec<Reply>),
}

/// A command as it is sent.
pub(super) fn command(words: &[&str]) -> String {
    let each = words
        .iter()
        .map(|word| format!("${}\r\n{word}\r\n", word.len()));
    each.fold(format!("*{}\r\n", words.len()), |all, word| all + &word)
}

impl Reply {
    pub fn read(from: &mut impl BufRead) -> anyhow::Result<Self> {
        let mut line = String::new();
        from.read_line(&mut line)?;
        let parts = line.trim_end().split_at_checked(1);
        Ok(match parts.context("the server has hung up")? {
            ("+", text) => Self::Text(text.to_owned()),
            (":", number) => Self::Integer(number.parse()?),
            ("$" | "*", "-1") => Self::Null,
            ("$", length) => {
                let mut bytes = vec![0; length.parse::<usize>()? + 2];
                from.read_exact(&mut bytes)?;
                bytes.truncate(bytes.len() - 2);
                Self::Text(String::from_utf8(bytes)?)
            }
            ("*", count) => {
                let items = (0..count.parse::<usize>()?).map(|_| Self::read(from));
                Self::List(items.collect::<anyhow::Result<_>>()?)
            }
            _ => bail!("the server says {line}"),
        })
    }

    pub fn items(self) -> anyhow::Result<Vec<Self>> {
        match self {
            Self::List(items) => Ok(items),
            other => bail!("{other:?} is no list"),
        }
    }
}
