//! The grammar of function calls, including those whose arguments are separated by words.

use sql_types::Result;
use sqlparser::ast::{self, Expr, FunctionArg, FunctionArgExpr, FunctionArguments, Ident};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::{Span, Token};

use super::expression::{Precedence, cast, value_at};
use super::reader::Reader;
use super::types::named_type;
use super::{BUILTIN_SCHEMA, fold};

impl Reader<'_, '_> {
    /// Reads the parentheses after the name of a function, and the clauses that follow them.
    pub(super) fn call(&mut self, name: Vec<Ident>) -> Result<Expr> {
        let span = name.first().map_or_else(Span::empty, |part| part.span);
        let word = match name.as_slice() {
            [only] if only.quote_style.is_none() => fold(only),
            _ => String::new(),
        };
        if matches!(word.as_str(), "try_cast" | "safe_cast") {
            let alternative =
                "test the value in a CASE before CAST, or let the error handler take it";
            return Err(self.unsupported(&word.to_uppercase(), alternative));
        }
        self.expect_token(&Token::LParen)?;
        let (builtin_name, args) = match word.as_str() {
            "extract" => ("extract", self.extract_arguments()?),
            "overlay" => ("overlay", self.overlay_arguments()?),
            "position" => ("position", self.position_arguments()?),
            "substring" => ("substring", self.substring_arguments()?),
            "trim" => self.trim_arguments()?,
            _ => return self.ordinary_call(name),
        };
        self.expect_token(&Token::RParen)?;
        Ok(builtin(builtin_name, args, span))
    }

    fn ordinary_call(&mut self, name: Vec<Ident>) -> Result<Expr> {
        let mut call = function(name, FunctionArguments::List(self.arguments()?));
        self.reject_null_treatment()?;
        self.expect_token(&Token::RParen)?;
        if self.eat("WITHIN GROUP") {
            self.expect_token(&Token::LParen)?;
            self.expect("ORDER BY")?;
            call.within_group = self.list(Self::sort_key)?;
            self.expect_token(&Token::RParen)?;
        }
        if *self.peek(1) == Token::LParen && self.eat("FILTER") {
            self.advance();
            self.expect("WHERE")?;
            call.filter = Some(Box::new(self.expression()?));
            self.expect_token(&Token::RParen)?;
        }
        self.reject_null_treatment()?;
        if self.eat("OVER") {
            call.over = Some(if self.eat_token(&Token::LParen) {
                ast::WindowType::WindowSpec(self.delegate(Parser::parse_window_spec)?)
            } else {
                ast::WindowType::NamedWindow(self.identifier()?)
            });
        }
        Ok(Expr::Function(call))
    }

    fn arguments(&mut self) -> Result<ast::FunctionArgumentList> {
        let mut list = argument_list(Vec::new());
        if self.eat_token(&Token::Mul) {
            list.args.push(FunctionArg::Unnamed(FunctionArgExpr::Wildcard));
        } else if *self.peek(0) != Token::RParen {
            list.duplicate_treatment = self.eat_one_of(&[
                ("DISTINCT", ast::DuplicateTreatment::Distinct),
                ("ALL", ast::DuplicateTreatment::All),
            ]);
            list.args = self.list(Self::argument)?;
            if self.eat("ORDER BY") {
                list.clauses.push(ast::FunctionArgumentClause::OrderBy(self.list(Self::sort_key)?));
            }
        }
        Ok(list)
    }

    fn argument(&mut self) -> Result<FunctionArg> {
        if self.is_at(0, "VARIADIC") {
            return Err(self.unsupported("VARIADIC", "pass the elements as separate arguments"));
        }
        if !matches!(self.peek(1), Token::RArrow | Token::Assignment) {
            return self.expression().map(positional);
        }
        let name = self.identifier()?;
        self.advance();
        let arg = FunctionArgExpr::Expr(self.expression()?);
        Ok(FunctionArg::Named { name, arg, operator: ast::FunctionArgOperator::RightArrow })
    }

    fn sort_key(&mut self) -> Result<ast::OrderByExpr> {
        self.delegate(Parser::parse_order_by_expr)
    }

    fn reject_null_treatment(&self) -> Result<()> {
        if self.is_at(0, "IGNORE NULLS") || self.is_at(0, "RESPECT NULLS") {
            let alternative = "use an aggregate with FILTER (WHERE x IS NOT NULL)";
            return Err(self.unsupported("IGNORE NULLS or RESPECT NULLS", alternative));
        }
        Ok(())
    }

    fn extract_arguments(&mut self) -> Result<Vec<Expr>> {
        let span = self.span();
        let field = match self.eat_string() {
            Some(field) => field,
            None => fold(&self.identifier()?),
        };
        self.expect("FROM")?;
        Ok(vec![value_at(ast::Value::SingleQuotedString(field), span), self.expression()?])
    }

    fn overlay_arguments(&mut self) -> Result<Vec<Expr>> {
        let mut args = self.list(Self::expression)?;
        if args.len() == 1 && self.eat("PLACING") {
            args.push(self.expression()?);
            self.expect("FROM")?;
            args.push(self.expression()?);
            args.extend(self.expression_after("FOR")?);
        }
        Ok(args)
    }

    fn position_arguments(&mut self) -> Result<Vec<Expr>> {
        let needle = self.operand(Precedence::Predicate)?;
        self.expect("IN")?;
        Ok(vec![self.expression()?, needle])
    }

    fn substring_arguments(&mut self) -> Result<Vec<Expr>> {
        let mut args = self.list(Self::expression)?;
        let span = self.span();
        if args.len() > 1 {
            return Ok(args);
        }
        if let Some(pattern) = self.expression_after("SIMILAR")? {
            self.expect("ESCAPE")?;
            args.extend([pattern, self.expression()?]);
        } else if let Some(start) = self.expression_after("FROM")? {
            args.push(start);
            args.extend(self.expression_after("FOR")?);
        } else if let Some(count) = self.expression_after("FOR")? {
            args.extend(match self.expression_after("FROM")? {
                Some(start) => [start, count],
                None => {
                    let first = value_at(ast::Value::Number("1".to_owned(), false), span);
                    [first, cast(count, named_type("int4", Vec::new(), span))]
                }
            });
        }
        Ok(args)
    }

    fn trim_arguments(&mut self) -> Result<(&'static str, Vec<Expr>)> {
        let sides = [("BOTH", "btrim"), ("LEADING", "ltrim"), ("TRAILING", "rtrim")];
        let name = self.eat_one_of(&sides).unwrap_or("btrim");
        if self.eat("FROM") {
            return Ok((name, self.list(Self::expression)?));
        }
        let first = self.list(Self::expression)?;
        if first.len() > 1 || !self.eat("FROM") {
            return Ok((name, first));
        }
        let mut args = self.list(Self::expression)?;
        args.extend(first);
        Ok((name, args))
    }

    fn expression_after(&mut self, word: &str) -> Result<Option<Expr>> {
        if self.eat(word) { self.expression().map(Some) } else { Ok(None) }
    }
}

/// Returns a call that a user's function with the same name cannot capture.
pub(super) fn builtin(name: &str, args: Vec<Expr>, span: Span) -> Expr {
    let name = [BUILTIN_SCHEMA, name].map(|part| Ident::with_quote_and_span('"', span, part));
    Expr::Function(function(name.into(), FunctionArguments::List(argument_list(args))))
}

pub(super) fn quoted_call(name: &str, args: Vec<Expr>, span: Span) -> Expr {
    let name = Ident::with_quote_and_span('"', span, name);
    Expr::Function(function(vec![name], FunctionArguments::List(argument_list(args))))
}

pub(super) fn call_without_parentheses(name: Ident) -> Expr {
    Expr::Function(function(vec![name], FunctionArguments::None))
}

pub(super) fn function(name: Vec<Ident>, args: FunctionArguments) -> ast::Function {
    ast::Function {
        name: name.into(),
        uses_odbc_syntax: false,
        parameters: FunctionArguments::None,
        args,
        within_group: Vec::new(),
        filter: None,
        null_treatment: None,
        over: None,
    }
}

fn argument_list(args: Vec<Expr>) -> ast::FunctionArgumentList {
    let args = args.into_iter().map(positional).collect();
    ast::FunctionArgumentList { duplicate_treatment: None, args, clauses: Vec::new() }
}

fn positional(arg: Expr) -> FunctionArg {
    FunctionArg::Unnamed(FunctionArgExpr::Expr(arg))
}
