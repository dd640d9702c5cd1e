//! Rows on their way to a client, hashed as it gets them. A few are only held, so that the client need not wait for that.

use std::sync::Arc;

use retrograph_engine::{Control, Output, QueryError, RowSink, Ticket, Views};
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_receipt::cbor::Writer;
use retrograph_receipt::{Answer, AnswerRoot, AnswerTree, RowOrder, Secret};

use super::values::write_shown;

/// The most bytes of rows that are held.
const HELD_BYTES_MAX: usize = 1 << 10;

/// Is handed the bytes of each row, and the row.
type Keep<'s> = dyn FnMut(&[u8], &[Output]) + 's;

/// See the module.
pub(super) struct HashedRows<'s> {
    inner: &'s mut dyn RowSink,
    secret: &'s Secret,
    /// The first rows, until there is a tree.
    held: Held,
    answer: Option<Box<Answer>>,
    /// Whether the rows have an order; unless it is given, the query says it.
    order: Option<RowOrder>,
    /// Whether the client wanted no more before the last row.
    is_cut: bool,
    view: Option<Version>,
    keep: Option<&'s mut Keep<'s>>,
}

/// What has left.
pub(super) struct Seen {
    /// The rows.
    pub rows: Rows,
    /// Whether their order is stated.
    pub order: RowOrder,
    /// Whether the client wanted all.
    pub is_complete: bool,
    /// The version, and the instant of valid time, that they are of, if there were any.
    pub view: Option<Version>,
}

/// The rows of an answer.
pub(super) enum Rows {
    /// The root over them.
    Hashed(AnswerRoot),
    /// Few, which are not hashed yet.
    Held(Held),
}

impl Rows {
    /// The root over them.
    pub fn root(&self, secret: &Secret, order: RowOrder) -> AnswerRoot {
        match self {
            Self::Hashed(root) => *root,
            Self::Held(held) => held.hash(secret, order).finish(),
        }
    }

    /// The memory that they take.
    pub fn bytes(&self) -> usize {
        match self {
            Self::Hashed(_) => 0,
            Self::Held(held) => held.rows.held_bytes() + size_of_val(&held.ends[..]),
        }
    }
}

/// Rows as they are hashed, one behind the other.
#[derive(Default)]
pub(super) struct Held {
    columns: Vec<Arc<str>>,
    rows: Writer,
    ends: Vec<usize>,
}

impl Held {
    fn push(&mut self, row: &[Value], views: &Views) -> Result<(), QueryError> {
        self.rows.begin_list();
        for value in row {
            write_shown(value, views, &mut self.rows)?;
        }
        self.rows.end();
        self.ends.push(self.rows.as_bytes().len());
        Ok(())
    }

    fn hash(&self, secret: &Secret, order: RowOrder) -> Answer {
        let mut answer = Answer::new(secret, order, &self.columns);
        let mut start = 0;
        for &end in &self.ends {
            answer.push_row(&self.rows.as_bytes()[start..end]);
            start = end;
        }
        answer
    }
}

impl<'s> HashedRows<'s> {
    pub fn new(inner: &'s mut dyn RowSink, secret: &'s Secret) -> Self {
        Self {
            inner,
            secret,
            held: Held::default(),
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

    fn order(&self) -> RowOrder {
        self.order.unwrap_or(RowOrder::None)
    }

    pub fn end(self) -> Seen {
        Seen {
            order: self.order(),
            rows: match self.answer {
                Some(answer) => Rows::Hashed(answer.finish()),
                None => Rows::Held(self.held),
            },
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
        self.held.columns = columns.to_vec();
        if self.keep.is_some() {
            let answer = self.held.hash(self.secret, self.order());
            self.answer = Some(Box::new(answer.keeping_leaves()));
        }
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
        } else {
            self.held.push(row, views)?;
            if self.held.rows.as_bytes().len() > HELD_BYTES_MAX {
                let held = std::mem::take(&mut self.held);
                self.answer = Some(Box::new(held.hash(self.secret, self.order())));
            }
        }
        self.view.get_or_insert_with(|| views.get(0).version());
        let control = self.inner.row(row, views)?;
        self.is_cut |= control == Control::Stop;
        Ok(control)
    }
}
