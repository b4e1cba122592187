//! JAAS tokenizer.

use super::JaasError;

#[derive(PartialEq)]
pub(super) enum Token {
    /// A word or quoted string.
    Text(String),
    Symbol(char),
    End,
}

pub(super) struct Tokens<'a> {
    input: &'a str,
    rest: &'a str,
    /// Where the last token begins.
    start: usize,
}

impl<'a> Tokens<'a> {
    pub(super) fn new(input: &'a str) -> Self {
        Self { input, rest: input, start: 0 }
    }

    pub(super) fn read(&mut self) -> Result<Token, JaasError> {
        self.skip_comments()?;
        let length = self.rest.find(|c| !is_in_word(c)).unwrap_or(self.rest.len());
        if length > 0 {
            let (word, rest) = self.rest.split_at(length);
            self.rest = rest;
            return Ok(Token::Text(word.to_owned()));
        }
        match self.take() {
            Some(quote @ ('"' | '\'')) => self.quoted(quote).map(Token::Text),
            Some(symbol) => Ok(Token::Symbol(symbol)),
            None => Ok(Token::End),
        }
    }

    pub(super) fn expect(
        &mut self,
        token: &Token,
        expected: &'static str,
    ) -> Result<(), JaasError> {
        if self.read()? == *token { Ok(()) } else { Err(self.error(expected)) }
    }

    pub(super) fn text(&mut self, expected: &'static str) -> Result<String, JaasError> {
        match self.read()? {
            Token::Text(text) => Ok(text),
            _ => Err(self.error(expected)),
        }
    }

    /// Creates an error at the last token.
    pub(super) fn error(&self, expected: &'static str) -> JaasError {
        let before = self.input.get(..self.start).unwrap_or_default();
        let column = before.chars().rev().take_while(|c| *c != '\n').count() + 1;
        JaasError { line: before.matches('\n').count() + 1, column, expected }
    }

    fn take(&mut self) -> Option<char> {
        let mut chars = self.rest.chars();
        let first = chars.next();
        self.rest = chars.as_str();
        first
    }

    fn skip_comments(&mut self) -> Result<(), JaasError> {
        loop {
            self.rest = self.rest.trim_start();
            self.start = self.input.len() - self.rest.len();
            if let Some(comment) = self.rest.strip_prefix("//") {
                self.rest = comment.split_once('\n').unwrap_or_default().1;
            } else if let Some(comment) = self.rest.strip_prefix("/*") {
                let end = comment.split_once("*/");
                self.rest = end.ok_or_else(|| self.error("the end of this comment"))?.1;
            } else {
                return Ok(());
            }
        }
    }

    fn quoted(&mut self, quote: char) -> Result<String, JaasError> {
        let mut text = String::new();
        loop {
            match self.take() {
                Some(c) if c == quote => return Ok(text),
                Some('\\') => text.extend(self.escaped()),
                None | Some('\n' | '\r') => return Err(self.error("a closing quote on this line")),
                Some(c) => text.push(c),
            }
        }
    }

    /// Reads a Java escape sequence after a backslash.
    fn escaped(&mut self) -> Option<char> {
        let first = self.take()?;
        let Some(mut code) = first.to_digit(8) else {
            let control = "abtnvfr".find(first).map(|at| char::from(7 + at as u8));
            return Some(control.unwrap_or(first));
        };
        for _ in 0..if code <= 3 { 2 } else { 1 } {
            let Some(digit) = self.rest.chars().next().and_then(|c| c.to_digit(8)) else { break };
            code = code * 8 + digit;
            self.take();
        }
        char::from_u32(code)
    }
}

fn is_in_word(c: char) -> bool {
    !c.is_whitespace() && !"=;{}\"'/".contains(c)
}
