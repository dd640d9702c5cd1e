//! Lists as JSON, Python and PostgreSQL write them: `["a","b"]`, `['a', 'b']`, `{a,b}`.

/// What brackets around the field of a list mean.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Brackets {
    /// They hold the items, which have commas between them.
    Lists,
    /// They belong to the text of the items.
    Text,
}

impl Brackets {
    /// Reads `lists` or `text`.
    ///
    /// # Errors
    /// If it is neither.
    pub fn parse(text: &str) -> Result<Self, String> {
        match text {
            "lists" => Ok(Self::Lists),
            "text" => Ok(Self::Text),
            _ => Err(format!("`{text}` is neither `lists` nor `text`")),
        }
    }
}

/// What stands within brackets or braces around a whole field. `[a];[b]` is no such field: it has two items.
pub(crate) fn in_brackets(text: &str, delimiter: char) -> Option<&str> {
    [('[', ']'), ('{', '}')]
        .into_iter()
        .find_map(|(open, close)| {
            let inner = text.trim().strip_prefix(open)?.strip_suffix(close)?;
            (!inner.contains(&format!("{close}{delimiter}"))).then_some(inner)
        })
}

/// Whether a field of labels is written as a list, such as `['A', 'B']`.
pub(crate) fn is_list_of_labels(text: &str) -> bool {
    text.starts_with("['") || text.starts_with("[\"")
}

/// The items within brackets; `None` if one is missing, null or itself a list.
pub(super) fn items_of(inner: &str) -> Option<Vec<String>> {
    let (mut items, mut rest) = (Vec::new(), inner.trim());
    while !rest.is_empty() {
        let quote = rest.chars().next().filter(|c| matches!(c, '"' | '\''));
        let end = match quote {
            Some(quote) => quoted_length(rest, quote)?,
            None => rest.find(',').unwrap_or(rest.len()),
        };
        let item = rest[..end].trim_end();
        items.push(match quote {
            Some('"') => serde_json::from_str(item).ok()?,
            Some(_) => {
                let text = item[1..end - 1].replace("\\'", "'").replace('"', "\\\"");
                serde_json::from_str(&format!("\"{text}\"")).ok()?
            }
            None if matches!(item, "" | "null" | "NULL" | "None") => return None,
            None if item.contains(['[', '{', '"', '\'']) => return None,
            None => item.to_owned(),
        });
        rest = match rest[end..].trim_start() {
            "" => "",
            more => more.strip_prefix(',')?.trim_start(),
        };
    }
    Some(items)
}

/// The bytes of the quoted item with which a text begins, both quotes included.
fn quoted_length(text: &str, quote: char) -> Option<usize> {
    let mut is_escaped = false;
    let closing = text[1..].find(|c| {
        let closes = c == quote && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        closes
    })?;
    Some(closing + 2)
}
