//! Rows on their way to a client, hashed as it gets them.

use std::sync::Arc;

use retrograph_engine::{Control, Output, QueryError, RowSink, Ticket, Views};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_receipt::{Answer, AnswerRoot, AnswerTree, RowOrder, Secret};

use super::values::write_shown;

/// Is handed the bytes of each row, and the row.
type Keep<'s> = dyn FnMut(&[u8], &[Output]) + 's;

/// See the module.
pub(super) struct HashedRows<'s> {
    inner: &'s mut dyn RowSink,
    secret: &'s Secret,
    answer: Option<Answer>,
    /// Whether the rows have an order; unless it is given, the query says it.
    order: Option<RowOrder>,
    /// Whether the client wanted no more before the last row.
    is_cut: bool,
    view: Option<(Version, Option<SystemTime>)>,
    keep: Option<&'s mut Keep<'s>>,
}

/// What has left.
pub(super) struct Seen {
    /// The root over the rows.
    pub answer: AnswerRoot,
    /// Whether their order is stated.
    pub order: RowOrder,
    /// Whether the client wanted all.
    pub is_complete: bool,
    /// The version, and the instant of valid time, that they are of, if there were any.
    pub view: Option<(Version, Option<SystemTime>)>,
}

impl<'s> HashedRows<'s> {
    pub fn new(inner: &'s mut dyn RowSink, secret: &'s Secret) -> Self {
        Self {
            inner,
            secret,
            answer: None,
            order: None,
            is_cut: false,
            view: None,
            keep: None,
        }
    }

    /// Hashes the rows as a statement says that they were, whatever this program makes of the query.
    pub fn in_order(self, order: RowOrder) -> Self {
        Self {
            order: Some(order),
            ..self
        }
    }

    /// Hands each row to `keep`, too.
    pub fn keeping(self, keep: &'s mut Keep<'s>) -> Self {
        Self {
            keep: Some(keep),
            ..self
        }
    }

    /// The whole tree of the answer, for proving rows of it.
    pub fn into_tree(self) -> Option<AnswerTree> {
        self.answer?.into_tree()
    }

    pub fn end(self) -> Seen {
        let none: [&str; 0] = [];
        let order = self.order.unwrap_or(RowOrder::None);
        let answer = self
            .answer
            .unwrap_or_else(|| Answer::new(self.secret, order, none));
        Seen {
            order,
            answer: answer.finish(),
            is_complete: !self.is_cut,
            view: self.view,
        }
    }
}

impl RowSink for HashedRows<'_> {
    fn begun(&mut self, ticket: &Arc<Ticket>) {
        self.inner.begun(ticket);
    }

    fn ordered(&mut self) {
        self.order.get_or_insert(RowOrder::Total);
        self.inner.ordered();
    }

    fn columns(&mut self, columns: &[Arc<str>]) -> Result<(), QueryError> {
        let answer = Answer::new(self.secret, self.order.unwrap_or(RowOrder::None), columns);
        self.answer = Some(match self.keep {
            Some(_) => answer.keeping_leaves(),
            None => answer,
        });
        self.inner.columns(columns)
    }

    fn row(&mut self, row: &[Value], views: &Views) -> Result<Control, QueryError> {
        if let Some(answer) = &mut self.answer {
            let out = answer.row();
            for value in row {
                write_shown(value, views, out)?;
            }
            let bytes = answer.end_row();
            if let Some(keep) = &mut self.keep {
                let outputs = row.iter().map(|value| Output::of(value, views));
                keep(bytes, &outputs.collect::<Result<Vec<_>, _>>()?);
            }
        }
        self.view.get_or_insert_with(|| {
            let read = views.get(0);
            (read.version(), read.valid_instant())
        });
        let control = self.inner.row(row, views)?;
        self.is_cut |= control == Control::Stop;
        Ok(control)
    }
}
