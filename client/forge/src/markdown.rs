//! Text of users in Markdown.

/// A text as a code span, in which no markup, mention or link is read, and which stays in its cell of a table.
#[must_use]
pub fn code(text: &str) -> String {
    let text = text.replace(char::is_control, " ").replace('|', "\u{2223}");
    let fence = "`".repeat(
        text.split(|letter| letter != '`')
            .map(str::len)
            .max()
            .unwrap_or(0)
            + 1,
    );
    format!("{fence} {text} {fence}")
}

/// A table whose cells are Markdown already. Rows beyond `rows_max` are counted in a line after it.
#[must_use]
pub fn table<const N: usize>(columns: [&str; N], rows: &[[String; N]], rows_max: usize) -> String {
    let mut lines = vec![columns.join(" | "), ["---"; N].join(" | ")];
    lines.extend(rows.iter().take(rows_max).map(|row| row.join(" | ")));
    let table = String::from_iter(lines.iter().flat_map(|line| ["| ", line, " |\n"]));
    match rows.len().saturating_sub(rows_max) {
        0 => table,
        more => format!("{table}\n{more} more rows are left out.\n"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_cannot_leave_its_span_or_its_cell() {
        assert_eq!(
            code("a`` @all\n/merge | <b>"),
            "``` a`` @all /merge \u{2223} <b> ```"
        );
    }
}
