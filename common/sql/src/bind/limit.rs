//! `LIMIT`, `OFFSET` and `FETCH`.

use sql_types::{Error, Result, SqlState, Type};
use sqlparser::ast;

use super::{Binder, BoundQuery, reject_clauses};
use crate::plan::{Node, Ranking, TopN};
use crate::{Plan, syntax};

impl Binder<'_> {
    pub(super) fn limit(
        &mut self,
        mut query: BoundQuery,
        clause: Option<&ast::LimitClause>,
        fetch: Option<&ast::Fetch>,
    ) -> Result<BoundQuery> {
        let (limit, offset) = match clause {
            None => (None, None),
            Some(ast::LimitClause::LimitOffset { limit, offset, limit_by }) => {
                reject_clauses(&[(!limit_by.is_empty(), "LIMIT BY", "filter on row_number()")])?;
                (limit.as_ref(), offset.as_ref().map(|offset| &offset.value))
            }
            Some(ast::LimitClause::OffsetCommaLimit { .. }) => {
                let error = syntax::syntax_error("LIMIT #,# syntax is not supported");
                return Err(error.with_hint("use separate LIMIT and OFFSET clauses"));
            }
        };
        let invalid_offset = SqlState::InvalidRowCountInResultOffsetClause;
        let offset = self.row_count(offset, "OFFSET", invalid_offset)?.unwrap_or(0);
        let (limit, ranking) = match fetch {
            Some(_) if limit.is_some() => {
                return Err(syntax::syntax_error("multiple LIMIT clauses not allowed"));
            }
            Some(fetch) => self.fetch(fetch, query.explicit_keys > 0)?,
            None => {
                let limit =
                    self.row_count(limit, "LIMIT", SqlState::InvalidRowCountInLimitClause)?;
                (limit, Ranking::RowNumber)
            }
        };
        let mut plan = query.plan.take();
        let top = |input: Plan, ranking, offset, limit| {
            let input = Box::new(input);
            let mut order = query.order.clone();
            if ranking == Ranking::Rank {
                order.truncate(query.explicit_keys);
            }
            let partition = Vec::new();
            let top = TopN { input, partition, order, ranking, offset, limit, has_rank: false };
            Plan::new(Node::TopN(top))
        };
        match limit {
            // The offset counts rows and can split a tie, so it is a separate operator.
            Some(limit @ 1..) if ranking == Ranking::Rank && offset > 0 => {
                plan = top(plan, ranking, 0, Some(offset.saturating_add(limit)));
                plan = top(plan, Ranking::RowNumber, offset, None);
            }
            None if offset == 0 => {}
            _ => plan = top(plan, ranking, offset, limit),
        }
        Ok(BoundQuery { plan, ..query })
    }

    fn fetch(&mut self, fetch: &ast::Fetch, is_sorted: bool) -> Result<(Option<u64>, Ranking)> {
        let ast::Fetch { with_ties, percent, quantity } = fetch;
        reject_clauses(&[(*percent, "FETCH with PERCENT", "filter on percent_rank()")])?;
        let invalid = SqlState::InvalidRowCountInLimitClause;
        let limit = match quantity {
            Some(quantity) => self.row_count(Some(quantity), "LIMIT", invalid)?,
            None => Some(1),
        };
        if !with_ties {
            return Ok((limit, Ranking::RowNumber));
        }
        if !is_sorted {
            let message = "WITH TIES cannot be specified without ORDER BY clause";
            return Err(syntax::syntax_error(message));
        }
        if limit.is_none() {
            let message = "row count cannot be null in FETCH FIRST ... WITH TIES clause";
            return Err(Error::new(invalid, message));
        }
        Ok((limit, Ranking::Rank))
    }

    /// Evaluates a number of rows. Null means the same as an absent clause.
    fn row_count(
        &mut self,
        count: Option<&ast::Expr>,
        construct: &'static str,
        invalid: SqlState,
    ) -> Result<Option<u64>> {
        let Some(count) = count else { return Ok(None) };
        let value = self.constant(count, &Type::Int8, construct)?;
        if value.is_null() {
            return Ok(None);
        }
        u64::try_from(value.as_int8()?).map(Some).map_err(|_| {
            Error::new(invalid, format!("{construct} must not be negative"))
                .at(syntax::location(count))
        })
    }
}
