//! A report before it is rendered. All its text is plain, and is escaped by whatever renders it.

use minijinja::Environment;
use minijinja::value::Serde;
use serde::{Deserialize, Serialize};

use crate::ReportError;

/// A section has at most so many rows, so that the report stays one page.
const ROWS_MAX: usize = 7;

/// A report.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Page {
    /// Its heading, and the subject of its mail.
    pub title: String,
    /// Its main findings, in sentences.
    pub summary: Vec<String>,
    pub(crate) sections: Vec<Section>,
    /// Remarks in small print.
    pub notes: Vec<String>,
}

/// A table with a heading.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Section {
    heading: String,
    columns: Vec<String>,
    rows: Vec<Row>,
    /// How many more rows there are.
    more: usize,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Row {
    cells: Vec<String>,
    /// The length of a bar after the cells, in per cent.
    bar: Option<u32>,
}

impl Section {
    /// A table whose rows may have a bar, given as a share.
    pub(crate) fn new<const N: usize>(
        heading: &str,
        columns: [&str; N],
        rows: impl IntoIterator<Item = ([String; N], Option<f64>)>,
    ) -> Self {
        let mut rows = rows.into_iter().map(|(cells, bar)| Row {
            cells: cells.into(),
            bar: bar.map(|share| (100.0 * share.clamp(0.0, 1.0)).round() as u32),
        });
        Self {
            heading: heading.to_owned(),
            columns: columns.map(str::to_owned).into(),
            rows: rows.by_ref().take(ROWS_MAX).collect(),
            more: rows.count(),
        }
    }
}

impl Page {
    /// The page as HTML without scripts, images or other files. Its bars are tables, because many mail programs show no SVG.
    ///
    /// # Errors
    /// The template fails.
    pub fn to_html(&self) -> Result<String, ReportError> {
        let mut templates = Environment::new();
        templates.add_template("page.html", include_str!("page.html"))?;
        Ok(templates
            .get_template("page.html")?
            .render(minijinja::context! { page => Serde(self) })?)
    }

    /// Its title and summary as plain text.
    pub(crate) fn to_text(&self) -> String {
        format!("{}\n\n{}\n", self.title, self.summary.join("\n"))
    }
}
