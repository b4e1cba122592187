//! The cursor on which our grammars are written.

use sql_types::{Error, Location, Result};
use sqlparser::ast;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::{Span, Token};

use super::dialect::Dialect;
use super::limits::{self, MAX_EXPRESSION_DEPTH};
use super::tokens::is_word;
use super::{start, syntax_error};

/// Reads tokens from a [`Parser`]. A phrase is a string of words, such as `"PRIMARY KEY"`.
pub(super) struct Reader<'a, 'p> {
    pub(super) parser: &'a mut Parser<'p>,
    pub(super) dialect: &'a Dialect,
}

impl<'a, 'p> Reader<'a, 'p> {
    pub(super) fn new(parser: &'a mut Parser<'p>, dialect: &'a Dialect) -> Self {
        Self { parser, dialect }
    }

    /// Returns the token that is `offset` tokens ahead.
    pub(super) fn peek(&self, offset: usize) -> &Token {
        &self.parser.token_at(self.parser.index() + offset).token
    }

    pub(super) fn span(&self) -> Span {
        self.parser.peek_token_ref().span
    }

    pub(super) fn location(&self) -> Option<Location> {
        start(self.span())
    }

    pub(super) fn advance(&mut self) {
        self.parser.advance_token();
    }

    pub(super) fn is_at(&self, offset: usize, phrase: &str) -> bool {
        phrase.split(' ').zip(offset..).all(|(word, offset)| is_word(self.peek(offset), word))
    }

    /// Consumes `phrase` if it is next.
    pub(super) fn eat(&mut self, phrase: &str) -> bool {
        let is_next = self.is_at(0, phrase);
        if is_next {
            phrase.split(' ').for_each(|_| self.advance());
        }
        is_next
    }

    /// Consumes the first phrase that is next, and returns its value.
    pub(super) fn eat_one_of<T: Clone>(&mut self, choices: &[(&str, T)]) -> Option<T> {
        choices.iter().find(|(phrase, _)| self.eat(phrase)).map(|(_, value)| value.clone())
    }

    pub(super) fn expect(&mut self, phrase: &str) -> Result<()> {
        if self.eat(phrase) { Ok(()) } else { Err(self.expected(phrase)) }
    }

    pub(super) fn expect_one_of<T: Clone>(&mut self, choices: &[(&str, T)]) -> Result<T> {
        self.eat_one_of(choices).ok_or_else(|| {
            let phrases: Vec<_> = choices.iter().map(|(phrase, _)| *phrase).collect();
            self.expected(&format!("one of {}", phrases.join(", ")))
        })
    }

    pub(super) fn eat_token(&mut self, token: &Token) -> bool {
        self.parser.consume_token(token)
    }

    pub(super) fn expect_token(&mut self, token: &Token) -> Result<()> {
        if self.eat_token(token) { Ok(()) } else { Err(self.expected(&describe(token))) }
    }

    /// Returns the symbol of the next token, if it is an operator.
    pub(super) fn symbol(&self) -> Option<&str> {
        match self.peek(0) {
            Token::CustomBinaryOperator(symbol) => Some(symbol),
            Token::Mul => Some("*"),
            _ => None,
        }
    }

    pub(super) fn eat_symbol(&mut self, symbol: &str) -> bool {
        let is_next = self.symbol() == Some(symbol);
        if is_next {
            self.advance();
        }
        is_next
    }

    pub(super) fn eat_string(&mut self) -> Option<String> {
        let Token::SingleQuotedString(text) = self.peek(0) else { return None };
        let text = text.clone();
        self.advance();
        Some(text)
    }

    /// Reads any word, even a reserved one.
    pub(super) fn identifier(&mut self) -> Result<ast::Ident> {
        let Token::Word(word) = self.peek(0) else { return Err(self.expected("a name")) };
        let identifier = word.to_ident(self.span());
        self.advance();
        Ok(identifier)
    }

    /// Reads one or more items that are separated by commas.
    pub(super) fn list<T>(&mut self, item: fn(&mut Self) -> Result<T>) -> Result<Vec<T>> {
        let mut items = vec![item(self)?];
        while self.eat_token(&Token::Comma) {
            items.push(item(self)?);
        }
        Ok(items)
    }

    pub(super) fn parenthesized_list<T>(
        &mut self,
        item: fn(&mut Self) -> Result<T>,
    ) -> Result<Vec<T>> {
        self.expect_token(&Token::LParen)?;
        let items = self.list(item)?;
        self.expect_token(&Token::RParen)?;
        Ok(items)
    }

    /// Runs a rule of `sqlparser`.
    pub(super) fn delegate<T>(
        &mut self,
        rule: fn(&mut Parser<'p>) -> Result<T, ParserError>,
    ) -> Result<T> {
        let location = self.location();
        rule(self.parser).map_err(|error| self.dialect.translate(error).at(location))
    }

    pub(super) fn query(&mut self) -> Result<Box<ast::Query>> {
        self.delegate(Parser::parse_query)
    }

    /// Runs `rule` one level deeper in the tree.
    pub(super) fn nested<T>(&mut self, rule: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        let level = self.dialect.level.get();
        let deepest_outside = self.dialect.deepest.replace(level);
        self.dialect.level.set(level + 1);
        let result = self.deepen(1).and_then(|()| rule(self));
        self.dialect.level.set(level);
        self.dialect.deepest.update(|deepest| deepest.max(deepest_outside));
        result
    }

    /// Accounts for new nodes above all that the current [`Self::nested`] rule has read.
    pub(super) fn deepen(&self, levels: usize) -> Result<()> {
        self.dialect.deepest.update(|deepest| deepest + levels);
        if self.dialect.deepest.get() > MAX_EXPRESSION_DEPTH {
            let error = limits::too_complex(MAX_EXPRESSION_DEPTH, "levels in an expression");
            return Err(error.at(self.location()));
        }
        Ok(())
    }

    /// Returns a syntax error at the next token.
    pub(super) fn expected(&self, what: &str) -> Error {
        let found = describe(self.peek(0));
        syntax_error(format!("syntax error: expected {what}, found {found}")).at(self.location())
    }

    /// Rejects the feature that starts at the next token.
    pub(super) fn unsupported(&self, feature: &str, alternative: &str) -> Error {
        Error::unsupported(feature, alternative).at(self.location())
    }
}

fn describe(token: &Token) -> String {
    match token {
        Token::EOF => "the end of the statement".to_owned(),
        Token::SingleQuotedString(_) => "a string".to_owned(),
        Token::Word(word) => format!("\"{}\"", word.value),
        other => format!("\"{other}\""),
    }
}
