//! `REPLAY receipt [AGAINST moment]`, which is short for `CALL graph.replay(receipt, {against: moment})`.

use super::{Parser, Result};
use crate::ast::{
    Clause, Expression, ExpressionKind, GraphReference, Identifier, MapEntry, ProcedureCall,
    QualifiedName, Query, SingleQuery,
};

impl Parser<'_> {
    pub(super) fn replay(&mut self, graph: Option<Box<GraphReference>>) -> Result<Query> {
        let start = self.span();
        self.advance();
        let mut arguments = vec![self.expression()?];
        let word = self.span();
        if self.eat_word("AGAINST") {
            let against = MapEntry {
                key: Identifier::new("against", word),
                value: self.expression()?,
            };
            arguments.push(Expression {
                kind: ExpressionKind::Map(vec![against]),
                span: self.span_from(word),
            });
        }
        let span = self.span_from(start);
        let call = ProcedureCall {
            optional: false,
            name: QualifiedName {
                namespace: vec![Identifier::new("graph", start)],
                name: Identifier::new("replay", start),
                span: start,
            },
            arguments: Some(arguments),
            yields: None,
            span,
        };
        Ok(Query {
            time: None,
            first: SingleQuery {
                graph,
                clauses: vec![Clause::Call(call)],
                span,
            },
            unions: Vec::new(),
            next: None,
            span,
        })
    }
}
