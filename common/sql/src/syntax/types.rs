//! The grammar of type names and typed literals.
//!
//! A type is a `DataType::Interval`, `Array` or `Struct`, or else a `DataType::Custom` with the
//! name that PostgreSQL's catalog has for it: `double precision` becomes `float8`.

use sql_types::{Error, Result, SqlState};
use sqlparser::ast::{self, ArrayElemTypeDef, DataType, IntervalFields, TypeModifier};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::{Span, Token};

use super::expression::{cast, value_at};
use super::reader::Reader;
use super::tokens::{is_any_word, is_word};
use super::{BUILTIN_SCHEMA, fold, start};

const STANDARD_NAMES: [(&str, &str); 13] = [
    ("BOOLEAN", "bool"),
    ("SMALLINT", "int2"),
    ("INT", "int4"),
    ("INTEGER", "int4"),
    ("BIGINT", "int8"),
    ("REAL", "float4"),
    ("DOUBLE PRECISION", "float8"),
    ("DEC", "numeric"),
    ("DECIMAL", "numeric"),
    ("CHARACTER VARYING", "varchar"),
    ("CHAR VARYING", "varchar"),
    ("CHARACTER", "bpchar"),
    ("CHAR", "bpchar"),
];

const INTERVAL_FIELDS: [(&str, IntervalFields); 13] = [
    ("YEAR TO MONTH", IntervalFields::YearToMonth),
    ("DAY TO HOUR", IntervalFields::DayToHour),
    ("DAY TO MINUTE", IntervalFields::DayToMinute),
    ("DAY TO SECOND", IntervalFields::DayToSecond),
    ("HOUR TO MINUTE", IntervalFields::HourToMinute),
    ("HOUR TO SECOND", IntervalFields::HourToSecond),
    ("MINUTE TO SECOND", IntervalFields::MinuteToSecond),
    ("YEAR", IntervalFields::Year),
    ("MONTH", IntervalFields::Month),
    ("DAY", IntervalFields::Day),
    ("HOUR", IntervalFields::Hour),
    ("MINUTE", IntervalFields::Minute),
    ("SECOND", IntervalFields::Second),
];

/// Units that other systems accept after an interval. PostgreSQL treats them as an alias, which
/// makes `INTERVAL '5' MINUTES` five seconds.
const FOREIGN_UNITS: &[&str] =
    &["years", "quarter", "months", "week", "weeks", "days", "hours", "minutes", "seconds"];

impl Reader<'_, '_> {
    pub(super) fn data_type(&mut self) -> Result<DataType> {
        let mut closed = 0;
        let data_type = self.nested_type(&mut closed)?;
        if closed > 0 {
            return Err(self.expected("fewer closing angle brackets"));
        }
        Ok(data_type)
    }

    /// `closed` counts the enclosing types that a token such as `>>` has already ended.
    fn nested_type(&mut self, closed: &mut usize) -> Result<DataType> {
        self.nested(|reader| {
            let opens =
                matches!(reader.peek(1), Token::CustomBinaryOperator(symbol) if symbol == "<");
            let element = if opens && reader.eat("STRUCT") {
                let fields = reader.angle_brackets(closed, Self::struct_fields)?;
                DataType::Struct(fields, ast::StructBracketKind::AngleBrackets)
            } else if opens && reader.eat("ARRAY") {
                array_of(reader.angle_brackets(closed, Self::nested_type)?)
            } else {
                reader.simple_type(true)?
            };
            let is_array = *closed == 0 && reader.array_bounds()?;
            Ok(if is_array { array_of(element) } else { element })
        })
    }

    fn angle_brackets<T>(
        &mut self,
        closed: &mut usize,
        content: fn(&mut Self, &mut usize) -> Result<T>,
    ) -> Result<T> {
        self.advance();
        let content = content(self, closed)?;
        if *closed == 0 {
            let brackets = self.symbol().filter(|symbol| symbol.chars().all(|c| c == '>'));
            *closed = brackets.ok_or_else(|| self.expected("\">\""))?.len();
            self.advance();
        }
        *closed -= 1;
        Ok(content)
    }

    fn struct_fields(&mut self, closed: &mut usize) -> Result<Vec<ast::StructField>> {
        let mut fields = Vec::new();
        while fields.is_empty() || (*closed == 0 && self.eat_token(&Token::Comma)) {
            let field_name = Some(self.identifier()?);
            let field_type = self.nested_type(closed)?;
            fields.push(ast::StructField { field_name, field_type, options: None });
        }
        Ok(fields)
    }

    /// Reads `[]` or `ARRAY`. As in PostgreSQL, sizes and further dimensions are ignored.
    fn array_bounds(&mut self) -> Result<bool> {
        let mut is_array = self.eat("ARRAY");
        while self.eat_token(&Token::LBracket) {
            if matches!(self.peek(0), Token::Number(..)) {
                self.advance();
            }
            self.expect_token(&Token::RBracket)?;
            is_array = true;
        }
        Ok(is_array)
    }

    /// `char` means `char(1)` if `has_default_length`, and has any length in a typed literal.
    fn simple_type(&mut self, has_default_length: bool) -> Result<DataType> {
        let span = self.span();
        if self.eat("INTERVAL") {
            return match self.precision()? {
                None => self.interval_fields(),
                precision => Ok(DataType::Interval { fields: None, precision }),
            };
        }
        if self.eat("FLOAT") {
            return match self.precision()? {
                Some(1..=24) => Ok(named_type("float4", Vec::new(), span)),
                Some(25..=53) | None => Ok(named_type("float8", Vec::new(), span)),
                Some(_) => {
                    let message = "precision for type float must be between 1 and 53 bits";
                    Err(Error::new(SqlState::InvalidParameterValue, message).at(start(span)))
                }
            };
        }
        let standard = self.eat_one_of(&STANDARD_NAMES);
        let mut name = match standard {
            Some(name) => name.to_owned(),
            None => self.type_name()?,
        };
        let mut modifiers = match self.peek(0) {
            Token::LParen => self.parenthesized_list(Self::modifier)?,
            _ => Vec::new(),
        };
        if standard == Some("bpchar") && has_default_length && modifiers.is_empty() {
            modifiers.push(TypeModifier::Number("1".to_owned(), false));
        }
        if matches!(name.as_str(), "time" | "timestamp")
            && !self.eat("WITHOUT TIME ZONE")
            && self.eat("WITH TIME ZONE")
        {
            name.push_str("tz");
        }
        Ok(named_type(&name, modifiers, span))
    }

    fn type_name(&mut self) -> Result<String> {
        if *self.peek(1) == Token::Period && self.eat(BUILTIN_SCHEMA) {
            self.advance();
        }
        match self.peek(0) {
            Token::Word(_) => Ok(fold(&self.identifier()?)),
            _ => Err(self.expected("a type")),
        }
    }

    fn modifier(&mut self) -> Result<TypeModifier> {
        let sign = if self.eat_symbol("-") { "-" } else { "" };
        let Token::Number(digits, _) = self.peek(0) else { return Err(self.expected("a number")) };
        let modifier = TypeModifier::Number(format!("{sign}{digits}"), false);
        self.advance();
        Ok(modifier)
    }

    fn precision(&mut self) -> Result<Option<u64>> {
        self.delegate(Parser::parse_optional_precision)
    }

    fn interval_fields(&mut self) -> Result<DataType> {
        let fields = self.eat_one_of(&INTERVAL_FIELDS);
        let has_seconds = is_word(&self.parser.get_current_token().token, "SECOND");
        let precision = if has_seconds { self.precision()? } else { None };
        Ok(DataType::Interval { fields, precision })
    }

    /// Returns whether a type name and a string are next, as in `timestamp(3) '2027-01-01'`.
    pub(super) fn is_at_typed_literal(&self) -> bool {
        let mut offset = 1 + usize::from(is_any_word(self.peek(1), &["precision", "varying"]));
        if *self.peek(offset) == Token::LParen {
            offset += 1;
            while matches!(self.peek(offset), Token::Number(..) | Token::Comma) {
                offset += 1;
            }
            if *self.peek(offset) != Token::RParen {
                return false;
            }
            offset += 1;
        }
        if self.is_at(offset, "WITH TIME ZONE") || self.is_at(offset, "WITHOUT TIME ZONE") {
            offset += 3;
        }
        matches!(self.peek(offset), Token::SingleQuotedString(_))
    }

    pub(super) fn typed_literal(&mut self) -> Result<ast::Expr> {
        let span = self.span();
        let mut data_type = self.simple_type(false)?;
        let text = self.eat_string().ok_or_else(|| self.expected("a string"))?;
        if matches!(data_type, DataType::Interval { precision: None, .. }) {
            if is_any_word(self.peek(0), FOREIGN_UNITS) {
                let alternative = "put the unit in the string, as in INTERVAL '5 minutes'";
                return Err(self.unsupported("this unit after an interval", alternative));
            }
            data_type = self.interval_fields()?;
        }
        Ok(cast(value_at(ast::Value::SingleQuotedString(text), span), data_type))
    }
}

pub(super) fn named_type(name: &str, modifiers: Vec<TypeModifier>, span: Span) -> DataType {
    DataType::Custom(ast::Ident::with_quote_and_span('"', span, name).into(), modifiers)
}

fn array_of(element: DataType) -> DataType {
    DataType::Array(ArrayElemTypeDef::SquareBracket(Box::new(element), None))
}
