//! The grammar of operators, with PostgreSQL's precedence and associativity.

use sql_types::{Error, Result, SqlState};
use sqlparser::ast::{self, BinaryOperator, Expr, UnaryOperator};
use sqlparser::tokenizer::{Span, Token};

use super::call::builtin;
use super::reader::Reader;
use super::{BETWEEN_SYMMETRIC, unnested};

/// The levels of the table "Operator Precedence" in PostgreSQL's manual, from loose to tight.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Precedence {
    Lowest,
    Or,
    And,
    Not,
    Is,
    Comparison,
    /// `BETWEEN`, `IN`, `LIKE`, `ILIKE` and `SIMILAR TO`.
    Predicate,
    Other,
    Sum,
    Product,
    Power,
    TimeZone,
    Collate,
    Sign,
    Cast,
}

impl Precedence {
    fn of_symbol(symbol: &str) -> Self {
        match symbol {
            "=" | "<>" | "<" | "<=" | ">" | ">=" => Self::Comparison,
            "+" | "-" => Self::Sum,
            "*" | "/" | "%" => Self::Product,
            "^" => Self::Power,
            _ => Self::Other,
        }
    }
}

const PREDICATES: [&str; 5] = ["BETWEEN", "IN", "LIKE", "ILIKE", "SIMILAR TO"];

const INFIX_PHRASES: [(&str, Precedence); 9] = [
    ("OR", Precedence::Or),
    ("AND", Precedence::And),
    ("IS", Precedence::Is),
    ("ISNULL", Precedence::Is),
    ("NOTNULL", Precedence::Is),
    ("OPERATOR", Precedence::Other),
    ("AT TIME ZONE", Precedence::TimeZone),
    ("COLLATE", Precedence::Collate),
    ("OVERLAPS", Precedence::Cast),
];

type Test = fn(Box<Expr>) -> Expr;

const TESTS: [(&str, Test); 10] = [
    ("IS NULL", Expr::IsNull),
    ("ISNULL", Expr::IsNull),
    ("IS NOT NULL", Expr::IsNotNull),
    ("NOTNULL", Expr::IsNotNull),
    ("IS TRUE", Expr::IsTrue),
    ("IS NOT TRUE", Expr::IsNotTrue),
    ("IS FALSE", Expr::IsFalse),
    ("IS NOT FALSE", Expr::IsNotFalse),
    ("IS UNKNOWN", Expr::IsUnknown),
    ("IS NOT UNKNOWN", Expr::IsNotUnknown),
];

impl Reader<'_, '_> {
    pub(super) fn expression(&mut self) -> Result<Expr> {
        self.operand(Precedence::Lowest)
    }

    /// Reads an expression whose operators bind more tightly than `floor`.
    pub(super) fn operand(&mut self, floor: Precedence) -> Result<Expr> {
        self.nested(|reader| {
            let mut left = reader.prefix()?;
            while let Some(precedence) = reader.next_precedence()
                && precedence > floor
            {
                reader.deepen(1)?;
                left = reader.infix(left, precedence)?;
            }
            Ok(left)
        })
    }

    /// Reads the last operand of an operator that is not associative, such as `<`.
    fn last_operand(&mut self, precedence: Precedence) -> Result<Expr> {
        let operand = self.operand(precedence)?;
        if self.next_precedence() == Some(precedence) {
            return Err(self.expected("AND, OR or the end of the condition"));
        }
        Ok(operand)
    }

    fn next_precedence(&self) -> Option<Precedence> {
        if let Some(symbol) = self.symbol() {
            return Some(Precedence::of_symbol(symbol));
        }
        match self.peek(0) {
            Token::DoubleColon => return Some(Precedence::Cast),
            Token::Word(_) => {}
            _ => return None,
        }
        if self.is_at(0, "OPERATOR") && *self.peek(1) != Token::LParen {
            return None;
        }
        let offset = usize::from(self.is_at(0, "NOT"));
        if PREDICATES.iter().any(|phrase| self.is_at(offset, phrase)) {
            return Some(Precedence::Predicate);
        }
        let mut phrases = INFIX_PHRASES.iter();
        phrases.find(|(phrase, _)| self.is_at(0, phrase)).map(|&(_, precedence)| precedence)
    }

    fn prefix(&mut self) -> Result<Expr> {
        let span = self.span();
        let (op, precedence) = match self.symbol() {
            Some("+") => (UnaryOperator::Plus, Precedence::Sign),
            Some("-") => (UnaryOperator::Minus, Precedence::Sign),
            Some("~") => (UnaryOperator::BitwiseNot, Precedence::Other),
            Some("@") => (UnaryOperator::PGAbs, Precedence::Other),
            Some("|/") => (UnaryOperator::PGSquareRoot, Precedence::Other),
            Some("||/") => (UnaryOperator::PGCubeRoot, Precedence::Other),
            Some(symbol) if Precedence::of_symbol(symbol) == Precedence::Other => {
                let message = format!("prefix operator does not exist: {symbol}");
                return Err(Error::new(SqlState::UndefinedFunction, message).at(self.location()));
            }
            None if self.is_at(0, "NOT") => (UnaryOperator::Not, Precedence::Not),
            _ => return self.primary(),
        };
        self.advance();
        let operand = self.operand(precedence)?;
        if op == UnaryOperator::Minus
            && let Expr::Value(value) = unnested(&operand)
            && let ast::Value::Number(digits, _) = &value.value
        {
            let negated = digits.strip_prefix('-').map_or_else(|| format!("-{digits}"), Into::into);
            return Ok(value_at(ast::Value::Number(negated, false), span));
        }
        Ok(Expr::UnaryOp { op, expr: Box::new(operand) })
    }

    fn infix(&mut self, left: Expr, precedence: Precedence) -> Result<Expr> {
        let span = self.span();
        match precedence {
            Precedence::Or => self.chain(left, "OR", &BinaryOperator::Or, precedence),
            Precedence::And => self.chain(left, "AND", &BinaryOperator::And, precedence),
            Precedence::Is => self.test(left),
            Precedence::Predicate => self.predicate(left),
            Precedence::TimeZone => {
                self.expect("AT TIME ZONE")?;
                Ok(builtin("timezone", vec![self.operand(precedence)?, left], span))
            }
            Precedence::Collate => {
                self.advance();
                let collation = self.qualified_name()?.into();
                Ok(Expr::Collate { expr: Box::new(left), collation })
            }
            Precedence::Cast if self.is_at(0, "OVERLAPS") => self.overlaps(left),
            Precedence::Cast => {
                self.advance();
                Ok(cast(left, self.data_type()?))
            }
            _ => {
                let op = self.operator()?;
                if self.is_at_quantifier() {
                    return self.quantified(left, op);
                }
                let right = match precedence {
                    Precedence::Comparison => self.last_operand(precedence)?,
                    _ => self.operand(precedence)?,
                };
                Ok(binary(left, op, right))
            }
        }
    }

    /// Reads a symbol, or `OPERATOR([pg_catalog.]symbol)`.
    fn operator(&mut self) -> Result<BinaryOperator> {
        let is_wrapped = self.eat("OPERATOR") && self.eat_token(&Token::LParen);
        if is_wrapped && self.eat("pg_catalog") {
            self.expect_token(&Token::Period)?;
        }
        let op = binary_operator(self.symbol().ok_or_else(|| self.expected("an operator"))?);
        self.advance();
        if is_wrapped {
            self.expect_token(&Token::RParen)?;
        }
        Ok(op)
    }

    /// Reads all operands of `AND` or `OR`, and balances them so that a long chain stays shallow.
    fn chain(
        &mut self,
        first: Expr,
        word: &str,
        op: &BinaryOperator,
        precedence: Precedence,
    ) -> Result<Expr> {
        let mut operands = vec![first];
        while self.eat(word) {
            operands.push(self.operand(precedence)?);
        }
        self.deepen(operands.len().ilog2() as usize)?;
        while operands.len() > 1 {
            let mut level = std::mem::take(&mut operands).into_iter();
            while let Some(left) = level.next() {
                operands.push(match level.next() {
                    Some(right) => binary(left, op.clone(), right),
                    None => left,
                });
            }
        }
        operands.pop().ok_or_else(|| Error::internal("a chain of conditions is empty"))
    }

    fn test(&mut self, left: Expr) -> Result<Expr> {
        let left = Box::new(left);
        if let Some(test) = self.eat_one_of(&TESTS) {
            return Ok(test(left));
        }
        self.expect("IS")?;
        let is_negated = self.eat("NOT");
        if !self.eat("DISTINCT FROM") {
            return Err(self.expected("NULL, TRUE, FALSE, UNKNOWN or DISTINCT FROM"));
        }
        let right = Box::new(self.last_operand(Precedence::Is)?);
        let test = if is_negated { Expr::IsNotDistinctFrom } else { Expr::IsDistinctFrom };
        Ok(test(left, right))
    }

    fn predicate(&mut self, left: Expr) -> Result<Expr> {
        let negated = self.eat("NOT");
        if self.eat("IN") {
            let target = if self.is_at_subquery() {
                ast::InTarget::Subquery(self.subquery()?)
            } else {
                ast::InTarget::List(self.parenthesized_list(Self::expression)?)
            };
            Ok(Expr::In { expr: Box::new(left), target, negated, global: false })
        } else if self.eat("BETWEEN") {
            self.between(left, negated)
        } else {
            self.pattern(left, negated)
        }
    }

    fn between(&mut self, value: Expr, negated: bool) -> Result<Expr> {
        let span = self.span();
        let is_symmetric = self.eat_one_of(&[("SYMMETRIC", true), ("ASYMMETRIC", false)]);
        let low = self.operand(Precedence::Not)?;
        self.expect("AND")?;
        let high = self.last_operand(Precedence::Predicate)?;
        if is_symmetric != Some(true) {
            let [expr, low, high] = [value, low, high].map(Box::new);
            return Ok(Expr::Between { expr, negated, low, high });
        }
        let test = builtin(BETWEEN_SYMMETRIC, vec![value, low, high], span);
        Ok(if negated {
            Expr::UnaryOp { op: UnaryOperator::Not, expr: Box::new(test) }
        } else {
            test
        })
    }

    fn pattern(&mut self, text: Expr, negated: bool) -> Result<Expr> {
        let span = self.span();
        let symbol =
            self.expect_one_of(&[("LIKE", "~~"), ("ILIKE", "~~*"), ("SIMILAR TO", "~")])?;
        let is_similar = symbol == "~";
        let op = BinaryOperator::Custom(format!("{}{symbol}", if negated { "!" } else { "" }));
        if !is_similar && self.is_at_quantifier() {
            return self.quantified(text, op);
        }
        let mut args = vec![self.last_operand(Precedence::Predicate)?];
        if self.eat("ESCAPE") {
            args.push(self.last_operand(Precedence::Predicate)?);
        }
        let pattern = if is_similar {
            builtin("similar_to_escape", args, span)
        } else {
            match <[Expr; 1]>::try_from(args) {
                Ok([pattern]) => pattern,
                Err(args) => builtin("like_escape", args, span),
            }
        };
        Ok(binary(text, op, pattern))
    }

    fn is_at_quantifier(&self) -> bool {
        ["ANY", "SOME", "ALL"].iter().any(|word| self.is_at(0, word))
    }

    /// Reads `ANY (..)` or `ALL (..)`, over an array or the rows of a subquery.
    fn quantified(&mut self, left: Expr, compare_op: BinaryOperator) -> Result<Expr> {
        let is_all = self.is_at(0, "ALL");
        self.advance();
        let right = if self.is_at_subquery() {
            Expr::Subquery(self.subquery()?)
        } else {
            self.expect_token(&Token::LParen)?;
            let array = self.expression()?;
            self.expect_token(&Token::RParen)?;
            array
        };
        let (left, right) = (Box::new(left), Box::new(right));
        Ok(if is_all {
            Expr::AllOp { left, compare_op, right }
        } else {
            Expr::AnyOp { left, compare_op, right, is_some: false }
        })
    }

    fn overlaps(&mut self, left: Expr) -> Result<Expr> {
        let span = self.span();
        let error = self.expected("(start, end) on both sides of OVERLAPS");
        self.advance();
        match (left, self.operand(Precedence::Cast)?) {
            (Expr::Tuple(mut args), Expr::Tuple(right)) if args.len() == 2 && right.len() == 2 => {
                args.extend(right);
                Ok(builtin("overlaps", args, span))
            }
            _ => Err(error),
        }
    }
}

fn binary_operator(symbol: &str) -> BinaryOperator {
    match symbol {
        "=" => BinaryOperator::Eq,
        "<>" => BinaryOperator::NotEq,
        "<" => BinaryOperator::Lt,
        "<=" => BinaryOperator::LtEq,
        ">" => BinaryOperator::Gt,
        ">=" => BinaryOperator::GtEq,
        "+" => BinaryOperator::Plus,
        "-" => BinaryOperator::Minus,
        other => BinaryOperator::Custom(other.to_owned()),
    }
}

fn binary(left: Expr, op: BinaryOperator, right: Expr) -> Expr {
    Expr::BinaryOp { left: Box::new(left), op, right: Box::new(right) }
}

pub(super) fn cast(value: Expr, data_type: ast::DataType) -> Expr {
    Expr::Cast { kind: ast::CastKind::Cast, expr: Box::new(value), data_type, format: None }
}

pub(super) fn value_at(value: ast::Value, span: Span) -> Expr {
    Expr::Value(ast::ValueWithSpan { value, span })
}
