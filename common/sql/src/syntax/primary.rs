//! The grammar of operands: literals, names, parentheses, `CASE`, arrays and subqueries.

use sql_types::Result;
use sqlparser::ast::helpers::attached_token::AttachedToken;
use sqlparser::ast::{self, AccessExpr, Expr, Subscript, Value};
use sqlparser::tokenizer::Token;

use super::call::{call_without_parentheses, function, quoted_call};
use super::dialect::RESERVED;
use super::expression::{cast, value_at};
use super::reader::Reader;
use super::time_window::TABLE_ARGUMENT;
use super::tokens::is_any_word;

/// Reserved words that call a function.
const VALUE_FUNCTIONS: &[&str] = &[
    "current_catalog",
    "current_date",
    "current_role",
    "current_time",
    "current_timestamp",
    "current_user",
    "localtime",
    "localtimestamp",
    "session_user",
    "user",
];

/// Words that can follow a parenthesized query within a larger query.
const QUERY_CONTINUATIONS: &[&str] =
    &["union", "intersect", "except", "order", "limit", "offset", "fetch", "for"];

impl Reader<'_, '_> {
    /// Reads an operand with its subscripts and field names.
    pub(super) fn primary(&mut self) -> Result<Expr> {
        let root = self.atom()?;
        let mut access_chain = Vec::new();
        while let Some(access) = self.access()? {
            self.deepen(1)?;
            access_chain.push(access);
        }
        if access_chain.is_empty() {
            return Ok(root);
        }
        Ok(Expr::CompoundFieldAccess { root: Box::new(root), access_chain })
    }

    fn atom(&mut self) -> Result<Expr> {
        let value = match self.peek(0) {
            Token::Number(digits, _) => Value::Number(digits.clone(), false),
            Token::SingleQuotedString(text) => Value::SingleQuotedString(text.clone()),
            Token::Placeholder(name) => Value::Placeholder(name.clone()),
            Token::LParen => return self.parenthesized(),
            Token::Word(_) if self.is_at(0, "NULL") => Value::Null,
            Token::Word(_) if self.is_at(0, "TRUE") => Value::Boolean(true),
            Token::Word(_) if self.is_at(0, "FALSE") => Value::Boolean(false),
            word if is_any_word(word, RESERVED) => return self.reserved_word(),
            Token::Word(_) if self.is_at(0, "CURRENT_SCHEMA") && *self.peek(1) != Token::LParen => {
                return self.identifier().map(call_without_parentheses);
            }
            Token::Word(_) if self.is_at_typed_literal() => return self.typed_literal(),
            Token::Word(_) => return self.name_or_call(),
            _ => return Err(self.expected("an expression")),
        };
        let span = self.span();
        self.advance();
        Ok(value_at(value, span))
    }

    fn reserved_word(&mut self) -> Result<Expr> {
        if self.is_at(0, "CASE") {
            self.case()
        } else if self.is_at(0, "ARRAY") {
            self.array()
        } else if self.is_at(0, "TABLE") && matches!(self.peek(1), Token::Word(_) | Token::LParen) {
            self.table_argument()
        } else if self.eat("CAST") {
            self.expect_token(&Token::LParen)?;
            let value = self.expression()?;
            self.expect("AS")?;
            let data_type = self.data_type()?;
            self.expect_token(&Token::RParen)?;
            Ok(cast(value, data_type))
        } else if is_any_word(self.peek(0), VALUE_FUNCTIONS) {
            let name = self.identifier()?;
            match self.peek(0) {
                Token::LParen => self.call(vec![name]),
                _ => Ok(call_without_parentheses(name)),
            }
        } else {
            let hint = "a column whose name is a reserved word needs double quotes";
            Err(self.expected("an expression").with_hint(hint))
        }
    }

    fn name_or_call(&mut self) -> Result<Expr> {
        if *self.peek(1) == Token::LParen && self.eat("EXISTS") {
            return Ok(Expr::Exists { subquery: self.subquery()?, negated: false });
        }
        if self.is_at(0, "INTERVAL") && matches!(self.peek(1), Token::Number(..)) {
            self.advance();
            return Err(self.expected("a string").with_hint("write INTERVAL '5 minutes'"));
        }
        let names = self.qualified_name()?;
        if *self.peek(0) == Token::LParen {
            return self.call(names);
        }
        if self.parser.consume_tokens(&[Token::Period, Token::Mul]) {
            return Ok(Expr::QualifiedWildcard(names.into(), self.last_token()));
        }
        Ok(match <[ast::Ident; 1]>::try_from(names) {
            Ok([name]) => Expr::Identifier(name),
            Err(names) => Expr::CompoundIdentifier(names),
        })
    }

    pub(super) fn qualified_name(&mut self) -> Result<Vec<ast::Ident>> {
        let mut names = vec![self.identifier()?];
        while *self.peek(0) == Token::Period && matches!(self.peek(1), Token::Word(_)) {
            self.advance();
            self.deepen(1)?;
            names.push(self.identifier()?);
        }
        Ok(names)
    }

    fn last_token(&self) -> AttachedToken {
        AttachedToken(self.parser.get_current_token().clone())
    }

    fn access(&mut self) -> Result<Option<AccessExpr>> {
        if self.eat_token(&Token::Period) {
            let field = if self.eat_token(&Token::Mul) {
                Expr::Wildcard(self.last_token())
            } else {
                Expr::Identifier(self.identifier()?)
            };
            return Ok(Some(AccessExpr::Dot(field)));
        }
        if !self.eat_token(&Token::LBracket) {
            return Ok(None);
        }
        let lower_bound = self.expression_unless(&Token::Colon)?;
        let subscript = match (lower_bound, self.eat_token(&Token::Colon)) {
            (Some(index), false) => Subscript::Index { index },
            (lower_bound, _) => {
                let upper_bound = self.expression_unless(&Token::RBracket)?;
                Subscript::Slice { lower_bound, upper_bound, stride: None }
            }
        };
        self.expect_token(&Token::RBracket)?;
        Ok(Some(AccessExpr::Subscript(subscript)))
    }

    fn expression_unless(&mut self, end: &Token) -> Result<Option<Expr>> {
        if self.peek(0) == end { Ok(None) } else { self.expression().map(Some) }
    }

    fn parenthesized(&mut self) -> Result<Expr> {
        if self.is_at_subquery() {
            return self.subquery().map(Expr::Subquery);
        }
        Ok(match <[Expr; 1]>::try_from(self.parenthesized_list(Self::expression)?) {
            Ok([inner]) => Expr::Nested(Box::new(inner)),
            Err(items) => Expr::Tuple(items),
        })
    }

    /// Returns whether the next parentheses hold a query, as in `((SELECT 1) UNION SELECT 2)`, and
    /// not an expression that starts with one, as in `((SELECT 1) + 2)`.
    pub(super) fn is_at_subquery(&self) -> bool {
        let leading = (0..).take_while(|&offset| *self.peek(offset) == Token::LParen).count();
        let is_values = self.is_at(leading, "VALUES") && *self.peek(leading + 1) == Token::LParen;
        let is_query = is_values || is_any_word(self.peek(leading), &["select", "with"]);
        if leading == 0 || !is_query {
            return false;
        }
        // `unclosed` counts the leading parentheses that are still open.
        let mut unclosed = leading;
        let mut depth = leading;
        let mut offset = leading;
        while unclosed > 1 {
            match self.peek(offset) {
                Token::EOF => break,
                Token::LParen => depth += 1,
                Token::RParen => depth -= 1,
                _ => {}
            }
            offset += 1;
            if depth < unclosed {
                unclosed = depth;
                let next = self.peek(offset);
                if *next != Token::RParen && !is_any_word(next, QUERY_CONTINUATIONS) {
                    return false;
                }
            }
        }
        true
    }

    pub(super) fn subquery(&mut self) -> Result<Box<ast::Query>> {
        self.expect_token(&Token::LParen)?;
        let query = self.query()?;
        self.expect_token(&Token::RParen)?;
        Ok(query)
    }

    fn case(&mut self) -> Result<Expr> {
        self.expect("CASE")?;
        let case_token = self.last_token();
        let operand = if self.is_at(0, "WHEN") { None } else { Some(Box::new(self.expression()?)) };
        let mut conditions = Vec::new();
        while conditions.is_empty() || self.is_at(0, "WHEN") {
            self.expect("WHEN")?;
            let condition = self.expression()?;
            self.expect("THEN")?;
            conditions.push(ast::CaseWhen { condition, result: self.expression()? });
        }
        let else_result = if self.eat("ELSE") { Some(Box::new(self.expression()?)) } else { None };
        self.expect("END")?;
        Ok(Expr::Case {
            case_token,
            end_token: self.last_token(),
            operand,
            conditions,
            else_result,
        })
    }

    fn array(&mut self) -> Result<Expr> {
        let name = self.identifier()?;
        if *self.peek(0) == Token::LParen {
            let args = ast::FunctionArguments::Subquery(self.subquery()?);
            return Ok(Expr::Function(function(vec![name], args)));
        }
        self.expect_token(&Token::LBracket)?;
        let elem = match self.peek(0) {
            Token::RBracket => Vec::new(),
            Token::LBracket => {
                return Err(self.unsupported("a multidimensional array", "use jsonb"));
            }
            _ => self.list(Self::expression)?,
        };
        self.expect_token(&Token::RBracket)?;
        Ok(Expr::Array(ast::Array { elem, named: true }))
    }

    /// Reads `TABLE relation [PARTITION BY column | (columns)]`, an argument of a time window.
    fn table_argument(&mut self) -> Result<Expr> {
        let span = self.span();
        self.advance();
        let mut args = vec![self.expression()?];
        if self.eat("PARTITION BY") {
            match self.peek(0) {
                Token::LParen => args.extend(self.parenthesized_list(Self::expression)?),
                _ => args.push(self.expression()?),
            }
        }
        Ok(quoted_call(TABLE_ARGUMENT, args, span))
    }
}
