//! Parses the tokens of one statement into a [`Command`].

use sql_types::{Error, Result, SqlState, text};
use sqlparser::tokenizer::{Token, Word};

use super::{Command, Fragment, Lexeme, TransactionCommand};

/// The first words of the statements that would change data or definitions.
const WRITES: [&str; 11] = [
    "alter", "comment", "create", "delete", "drop", "grant", "insert", "merge", "revoke",
    "truncate", "update",
];

/// The first words of other statements that we lack, and their alternatives.
const UNSUPPORTED: [(&[&str], &str); 4] = [
    (&["declare", "fetch", "move"], "set the fetch size of your client instead of using a cursor"),
    (&["prepare", "execute"], "use the prepared statements of your client"),
    (&["listen", "notify"], "use SUBSCRIBE"),
    (&["copy"], "run the query itself"),
];

/// Parses `lexemes`, which are the tokens of `whole` within `text`.
pub(crate) fn parse(text: &str, lexemes: &[Lexeme], whole: &Fragment) -> Result<Command> {
    let mut parser = Parser { text, rest: lexemes, last: lexemes.last() };
    let Some(command) = parser.command(whole).map_err(|error| error.at(Some(whole.start)))? else {
        return Ok(Command::Query(whole.clone()));
    };
    if parser.rest.is_empty() { Ok(command) } else { Err(parser.expected("the end")) }
}

struct Parser<'a> {
    text: &'a str,
    rest: &'a [Lexeme],
    last: Option<&'a Lexeme>,
}

impl Parser<'_> {
    /// Returns `None` for a statement that only the planner can parse.
    fn command(&mut self, whole: &Fragment) -> Result<Option<Command>> {
        let Some(word) = self.peek_word() else { return Ok(None) };
        if self.eat(&["create", "source"]) || self.eat(&["create", "table"]) {
            self.rest = &[];
            return Ok(Some(Command::Declare(whole.clone())));
        }
        if self.eat(&["drop", "source"]) || self.eat(&["drop", "table"]) {
            let ignores_missing = self.eat(&["if", "exists"]);
            return Ok(Some(Command::Drop { name: self.name()?, ignores_missing }));
        }
        self.rest = &self.rest[1..];
        Ok(Some(match word.as_str() {
            "subscribe" => self.subscribe()?,
            "set" => self.set()?,
            "reset" if self.eat(&["all"]) => Command::ResetAll,
            "reset" => Command::Set { name: self.setting()?, value: None, is_local: false },
            "show" if self.eat(&["all"]) => Command::ShowAll,
            "show" if self.eat(&["tables"]) || self.eat(&["topics"]) => Command::ShowTables,
            "show" => Command::Show(self.setting()?),
            "describe" => Command::Describe(self.name()?),
            "deallocate" => {
                self.eat(&["prepare"]);
                Command::Deallocate(if self.eat(&["all"]) { None } else { Some(self.name()?) })
            }
            "discard" if self.eat(&["all"]) => Command::DiscardAll,
            "close" if self.eat(&["all"]) => Command::Cleanup("CLOSE CURSOR ALL"),
            "unlisten" if self.eat_token(&Token::Mul) => Command::Cleanup("UNLISTEN"),
            _ => match self.transaction(&word)? {
                Some(command) => Command::Transaction(command),
                None => return reject(&word).map(|()| None),
            },
        }))
    }

    /// Parses `[TO] {relation | (query) | query} [WITH (snapshot = boolean)]`.
    fn subscribe(&mut self) -> Result<Command> {
        self.eat(&["to"]);
        let is_query = self.peek_word().is_none_or(|word| word == "select" || word == "with")
            && !matches!(self.rest, [Lexeme { token: Token::Word(word), .. }, ..]
                if word.quote_style.is_some());
        let is_options =
            |[with, open]: &[Lexeme; 2]| is_word(with, "with") && open.token == Token::LParen;
        let end = self.rest.array_windows().rposition(is_options).unwrap_or(self.rest.len());
        let query = Fragment::new(self.text, &self.rest[..end]);
        let query = query.ok_or_else(|| self.expected("a relation or a query"))?;
        let query = if is_query { query } else { query.with_prefix("SELECT * FROM ") };
        self.rest = &self.rest[end..];

        let mut has_snapshot = None;
        if self.eat(&["with"]) {
            self.eat_token(&Token::LParen);
            if !self.eat(&["snapshot"]) {
                return Err(self.expected("the option snapshot"));
            }
            has_snapshot = Some(!self.eat_token(&Token::Eq) || text::parse_bool(&self.value()?)?);
            if !self.eat_token(&Token::RParen) {
                return Err(self.expected(")"));
            }
        }
        Ok(Command::Subscribe { query, has_snapshot })
    }

    fn set(&mut self) -> Result<Command> {
        if self.eat(&["session", "characteristics", "as", "transaction"])
            || self.eat(&["transaction"])
        {
            return self.transaction_modes().map(|()| Command::SetTransaction);
        }
        let is_local = self.eat(&["local"]);
        self.eat(&["session"]);
        if self.eat(&["role"]) || self.eat(&["authorization"]) {
            return Err(Error::unsupported("changing the user", "log in as the other user"));
        }
        let is_zone = self.eat(&["time", "zone"]);
        let name = if is_zone { "timezone".to_owned() } else { self.name()? };
        if !is_zone && !self.eat(&["to"]) && !self.eat_token(&Token::Eq) {
            return Err(self.expected("= or TO"));
        }
        if self.eat(&["default"]) || (is_zone && self.eat(&["local"])) {
            return Ok(Command::Set { name, value: None, is_local });
        }
        let mut values = vec![self.value()?];
        while self.eat_token(&Token::Comma) {
            values.push(self.value()?);
        }
        Ok(Command::Set { name, value: Some(values.join(", ")), is_local })
    }

    /// Parses the rest of a transaction statement, if `word` starts one.
    fn transaction(&mut self, word: &str) -> Result<Option<TransactionCommand>> {
        let _ = self.eat(&["transaction"]) || self.eat(&["work"]);
        Ok(Some(match word {
            "begin" | "start" => self.transaction_modes().map(|()| TransactionCommand::Begin)?,
            "commit" | "end" => TransactionCommand::Commit,
            "rollback" if self.eat(&["to"]) => TransactionCommand::RollbackTo(self.savepoint()?),
            "rollback" | "abort" => TransactionCommand::Rollback,
            "savepoint" => TransactionCommand::Savepoint(self.name()?),
            "release" => TransactionCommand::Release(self.savepoint()?),
            _ => return Ok(None),
        }))
    }

    /// Accepts `READ WRITE`, which drivers send by default. A write fails nevertheless.
    fn transaction_modes(&mut self) -> Result<()> {
        const MODES: [&[&str]; 6] = [
            &["isolation", "level", "read", "committed"],
            &["isolation", "level", "read", "uncommitted"],
            &["read", "only"],
            &["read", "write"],
            &["not", "deferrable"],
            &["deferrable"],
        ];
        while MODES.iter().any(|mode| self.eat(mode)) {
            self.eat_token(&Token::Comma);
        }
        if self.eat(&["isolation", "level"]) {
            let alternative = "use READ COMMITTED; each query reads the records that are \
                               committed when it starts";
            return Err(Error::unsupported("this isolation level", alternative));
        }
        Ok(())
    }

    fn savepoint(&mut self) -> Result<String> {
        self.eat(&["savepoint"]);
        self.name()
    }

    /// Parses the name of a setting. Some also have a spelling in the SQL standard.
    fn setting(&mut self) -> Result<String> {
        const SPELLINGS: [(&[&str], &str); 3] = [
            (&["time", "zone"], "timezone"),
            (&["transaction", "isolation", "level"], "transaction_isolation"),
            (&["session", "authorization"], "session_authorization"),
        ];
        match SPELLINGS.iter().find(|(words, _)| self.eat(words)) {
            Some((_, name)) => Ok((*name).to_owned()),
            None => self.name(),
        }
    }

    /// Parses a name. Its parts are joined by dots, as those of a topic's name are.
    fn name(&mut self) -> Result<String> {
        let mut parts = Vec::new();
        loop {
            let [Lexeme { token: Token::Word(word), .. }, rest @ ..] = self.rest else {
                return Err(self.expected("a name"));
            };
            parts.push(fold(word));
            self.rest = rest;
            if !self.eat_token(&Token::Period) {
                return Ok(parts.join("."));
            }
        }
    }

    fn value(&mut self) -> Result<String> {
        let sign = if self.eat_token(&Token::Minus) { "-" } else { "" };
        let value = match self.rest.first().map(|lexeme| &lexeme.token) {
            Some(Token::Word(word)) => fold(word),
            Some(Token::Number(text, _) | Token::SingleQuotedString(text)) => text.clone(),
            Some(Token::EscapedStringLiteral(text)) => text.clone(),
            _ => return Err(self.expected("a value")),
        };
        self.rest = &self.rest[1..];
        Ok(format!("{sign}{value}"))
    }

    fn peek_word(&self) -> Option<String> {
        match &self.rest.first()?.token {
            Token::Word(word) if word.quote_style.is_none() => Some(fold(word)),
            _ => None,
        }
    }

    /// Consumes these keywords if all of them come next.
    fn eat(&mut self, words: &[&str]) -> bool {
        let Some((next, rest)) = self.rest.split_at_checked(words.len()) else { return false };
        let is_match = next.iter().zip(words).all(|(lexeme, word)| is_word(lexeme, word));
        if is_match {
            self.rest = rest;
        }
        is_match
    }

    fn eat_token(&mut self, token: &Token) -> bool {
        let is_match = self.rest.first().is_some_and(|next| next.token == *token);
        if is_match {
            self.rest = &self.rest[1..];
        }
        is_match
    }

    fn expected(&self, expected: &str) -> Error {
        let next = self.rest.first();
        let found = next.map_or("the end of the statement", |next| &self.text[next.bytes.clone()]);
        let message = format!("syntax error: expected {expected}, found {found}");
        Error::new(SqlState::SyntaxError, message).at(next.or(self.last).map(|it| it.location))
    }
}

/// Fails if `word` starts a statement that a session cannot run.
fn reject(word: &str) -> Result<()> {
    let keyword = || word.to_ascii_uppercase();
    if WRITES.contains(&word) {
        let message = format!("cannot execute {} in a read-only session", keyword());
        return Err(Error::new(SqlState::ReadOnlySqlTransaction, message)
            .with_hint("write records with a producer, and create views in a StreamsApp"));
    }
    match UNSUPPORTED.iter().find(|(words, _)| words.contains(&word)) {
        Some((_, alternative)) => Err(Error::unsupported(keyword(), *alternative)),
        None => Ok(()),
    }
}

fn is_word(lexeme: &Lexeme, expected: &str) -> bool {
    matches!(&lexeme.token, Token::Word(word)
        if word.quote_style.is_none() && word.value.eq_ignore_ascii_case(expected))
}

fn fold(word: &Word) -> String {
    match word.quote_style {
        Some(_) => word.value.clone(),
        None => word.value.to_ascii_lowercase(),
    }
}
