//! The grammar of statements.

use sql_types::{Error, Result, SqlState};
use sqlparser::ast;
use sqlparser::tokenizer::{Token, TokenWithSpan};

use super::dialect::Dialect;
use super::reader::Reader;
use super::statement::{
    ColumnDefinition, CreateSink, CreateSource, CreateView, Encoding, Include, Included, Name,
    RowFormat, SinkInput, Statement, StatementKind, WatermarkDefinition,
};
use super::tokens::is_any_word;
use super::{fold, location, syntax_error, unnested};
use crate::relation::{Format, TopicOption};

const INCLUDED: [(&str, Included); 6] = [
    ("KEY", Included::Key),
    ("VALUE", Included::Value),
    ("PARTITION", Included::Partition),
    ("OFFSET", Included::Offset),
    ("TIMESTAMP", Included::Timestamp),
    ("HEADERS", Included::Headers),
];

const ROW_FORMATS: [(&str, RowFormat); 3] =
    [("PLAIN", RowFormat::Plain), ("UPSERT", RowFormat::Upsert), ("DEBEZIUM", RowFormat::Debezium)];

const FORMATS: [(&str, Format); 6] = [
    ("JSON", Format::Json),
    ("CSV", Format::Csv),
    ("AVRO", Format::Avro),
    ("PROTOBUF", Format::Protobuf),
    ("BYTES", Format::Bytes),
    ("TEXT", Format::Text),
];

/// Statements of PostgreSQL, which are reported as unsupported instead of as syntax errors.
#[rustfmt::skip]
const OTHER_STATEMENTS: &[&str] = &[
    "alter", "analyze", "begin", "call", "comment", "commit", "copy", "delete", "drop", "grant",
    "insert", "merge", "refresh", "revoke", "rollback", "show", "truncate", "update",
];

const STATEMENTS: &str = "CREATE SOURCE, CREATE TABLE, CREATE [MATERIALIZED] VIEW or CREATE SINK";

const EMIT_ON_CLOSE: &str = "EMIT ON WINDOW CLOSE";

const MAX_OPTIONS: usize = 100;

pub(super) fn statement(tokens: Vec<TokenWithSpan>) -> Result<Statement> {
    let dialect = Dialect::default();
    let mut parser = dialect.parser(tokens);
    let mut reader = Reader::new(&mut parser, &dialect);
    let location = reader.location();
    let kind = reader.statement().map_err(|error| error.at(location))?;
    reader.expect_end()?;
    Ok(Statement { kind, location })
}

impl Reader<'_, '_> {
    fn statement(&mut self) -> Result<StatementKind> {
        if self.eat("CREATE") {
            self.create()
        } else if self.eat("SET") {
            self.time_zone().map(StatementKind::SetTimeZone)
        } else if self.eat("EXPLAIN") {
            if !self.is_at_query() {
                return Err(self.unsupported("this form of EXPLAIN", "write EXPLAIN SELECT ..."));
            }
            self.query().map(StatementKind::Explain)
        } else if self.is_at_query() {
            self.query().map(StatementKind::Query)
        } else if is_any_word(self.peek(0), OTHER_STATEMENTS) {
            let feature = self.peek(0).to_string().to_uppercase();
            Err(self.unsupported(&feature, &format!("describe the result with {STATEMENTS}")))
        } else {
            Err(self.expected("CREATE, SET, EXPLAIN or a query"))
        }
    }

    fn is_at_query(&self) -> bool {
        let first = (0..).map(|offset| self.peek(offset)).find(|token| **token != Token::LParen);
        first.is_some_and(|token| is_any_word(token, &["select", "with", "values", "table"]))
    }

    fn expect_end(&self) -> Result<()> {
        if *self.peek(0) == Token::EOF {
            return Ok(());
        }
        let error = self.expected("the end of the statement");
        Err(if is_any_word(self.peek(0), &["create", "select"]) {
            error.with_hint("separate statements with a semicolon")
        } else {
            error
        })
    }

    fn time_zone(&mut self) -> Result<String> {
        if self.eat("TIMEZONE") {
            if !self.eat_symbol("=") {
                self.expect("TO")?;
            }
        } else if !self.eat("TIME ZONE") {
            return Err(self.unsupported("this setting", "only the time zone can be set"));
        }
        if let Some(zone) = self.eat_one_of(&[("DEFAULT", "UTC"), ("LOCAL", "UTC")]) {
            return Ok(zone.to_owned());
        }
        match self.peek(0) {
            Token::Word(_) if !self.is_at(0, "INTERVAL") => Ok(self.identifier()?.value),
            _ => self.eat_string().ok_or_else(|| self.expected("a name such as 'Europe/Prague'")),
        }
    }

    fn create(&mut self) -> Result<StatementKind> {
        let views = [("MATERIALIZED VIEW", true), ("VIEW", false)];
        if let Some(is_table) = self.eat_one_of(&[("TABLE", true), ("SOURCE", false)]) {
            Ok(StatementKind::CreateSource(Box::new(self.source(is_table)?)))
        } else if let Some(is_materialized) = self.eat_one_of(&views) {
            self.view(is_materialized).map(StatementKind::CreateView)
        } else if self.eat("SINK") {
            self.sink().map(StatementKind::CreateSink)
        } else if self.is_at(0, "OR REPLACE") {
            Err(self
                .unsupported("OR REPLACE", "remove it, and edit the statement to change a view"))
        } else {
            Err(self.unsupported("this kind of object", &format!("use {STATEMENTS}")))
        }
    }

    fn name(&mut self) -> Result<Name> {
        self.identifier().map(|identifier| Name::from(&identifier))
    }

    fn relation_name(&mut self) -> Result<Name> {
        if self.is_at(0, "IF NOT EXISTS") {
            return Err(
                self.unsupported("IF NOT EXISTS", "remove it, since each name is declared once")
            );
        }
        if *self.peek(1) == Token::Period && self.eat("public") {
            self.advance();
        }
        let name = self.name()?;
        if *self.peek(0) == Token::Period || self.symbol() == Some("-") {
            let hint = "a name with dots or hyphens needs double quotes";
            return Err(self.expected("the end of the name").with_hint(hint));
        }
        Ok(name)
    }

    fn source(&mut self, is_table: bool) -> Result<CreateSource> {
        let mut source = CreateSource {
            name: self.relation_name()?,
            is_table,
            columns: Vec::new(),
            wildcard: None,
            primary_key: None,
            watermark: None,
            includes: Vec::new(),
            is_append_only: false,
            encoding: Encoding::default(),
        };
        if self.eat_token(&Token::LParen) {
            self.source_element(&mut source)?;
            while self.eat_token(&Token::Comma) {
                self.source_element(&mut source)?;
            }
            self.expect_token(&Token::RParen)?;
        } else {
            source.wildcard = Some(0);
        }
        if self.is_at(0, "AS") {
            return Err(self.unsupported("CREATE TABLE AS", "use CREATE MATERIALIZED VIEW"));
        }
        loop {
            let location = self.location();
            if self.eat("INCLUDE") {
                let part = self.expect_one_of(&INCLUDED)?;
                let alias = if self.eat("AS") { Some(self.name()?) } else { None };
                source.includes.push(Include { part, alias, location });
            } else if self.eat("APPEND ONLY") {
                source.is_append_only = true;
            } else {
                break;
            }
        }
        source.encoding = self.encoding()?;
        Ok(source)
    }

    fn source_element(&mut self, source: &mut CreateSource) -> Result<()> {
        let location = self.location();
        self.skip_constraint_name()?;
        let result = if self.eat_token(&Token::Mul) {
            set_once(&mut source.wildcard, source.columns.len(), "*")
        } else if self.eat("PRIMARY KEY") {
            let key = self.parenthesized_list(Self::name)?;
            self.eat("NOT ENFORCED");
            set_once(&mut source.primary_key, key, "PRIMARY KEY")
        } else if self.eat("WATERMARK FOR") {
            set_once(&mut source.watermark, self.watermark()?, "WATERMARK")
        } else {
            self.reject_constraint()?;
            self.column(source)
        };
        result.map_err(|error| error.at(location))
    }

    fn skip_constraint_name(&mut self) -> Result<()> {
        if self.eat("CONSTRAINT") {
            self.identifier()?;
        }
        Ok(())
    }

    fn reject_constraint(&self) -> Result<()> {
        if self.is_at(0, "DEFAULT") {
            return Err(
                self.unsupported("DEFAULT", "use coalesce() in a generated column or a view")
            );
        }
        if is_any_word(self.peek(0), &["check", "foreign", "references", "unique"]) {
            return Err(
                self.unsupported("this constraint", "remove it, or filter the rows in a view")
            );
        }
        Ok(())
    }

    fn column(&mut self, source: &mut CreateSource) -> Result<()> {
        let name = self.name()?;
        let has_type = !self.is_at(0, "AS") && !self.is_at(0, "GENERATED ALWAYS");
        let data_type = if has_type { Some(self.data_type()?) } else { None };
        let mut generated = None;
        let mut is_not_null = None;
        loop {
            self.skip_constraint_name()?;
            self.reject_constraint()?;
            if self.eat("AS") || self.eat("GENERATED ALWAYS AS") {
                if self.is_at(0, "IDENTITY") {
                    return Err(self.unsupported("an identity column", "use INCLUDE OFFSET"));
                }
                set_once(&mut generated, self.expression()?, "expression for a column")?;
                self.eat_one_of(&[("STORED", ()), ("VIRTUAL", ())]);
            } else if let Some(value) = self.eat_one_of(&[("NOT NULL", true), ("NULL", false)]) {
                set_once(&mut is_not_null, value, "NULL or NOT NULL for a column")?;
            } else if self.eat("PRIMARY KEY") {
                self.eat("NOT ENFORCED");
                set_once(&mut source.primary_key, vec![name.clone()], "PRIMARY KEY")?;
            } else {
                break;
            }
        }
        if data_type.is_none() && generated.is_none() {
            return Err(self.expected("a type"));
        }
        let is_not_null = is_not_null.unwrap_or(false);
        source.columns.push(ColumnDefinition { name, data_type, generated, is_not_null });
        Ok(())
    }

    fn watermark(&mut self) -> Result<WatermarkDefinition> {
        let column = self.name()?;
        self.expect("AS")?;
        let mut expr = self.expression()?;
        while let ast::Expr::Nested(inner) = expr {
            expr = *inner;
        }
        let (time, delay) = match expr {
            ast::Expr::BinaryOp { left, op: ast::BinaryOperator::Minus, right } => {
                (*left, Some(*right))
            }
            time => (time, None),
        };
        if !matches!(unnested(&time), ast::Expr::Identifier(name) if fold(name) == column.text) {
            let name = &column.text;
            let alternative =
                format!("write WATERMARK FOR {name} AS {name} - INTERVAL '5 seconds'");
            return Err(Error::unsupported("this watermark", alternative).at(location(&time)));
        }
        Ok(WatermarkDefinition { column, delay })
    }

    fn view(&mut self, is_materialized: bool) -> Result<CreateView> {
        let name = self.relation_name()?;
        let columns = match self.peek(0) {
            Token::LParen => self.parenthesized_list(Self::name)?,
            _ => Vec::new(),
        };
        let mut options = Vec::new();
        if self.eat("WITH") {
            self.options(&mut options)?;
        }
        self.expect("AS")?;
        let query = self.embedded_query()?;
        let emits_on_close = self.eat(EMIT_ON_CLOSE);
        Ok(CreateView { name, is_materialized, columns, options, query, emits_on_close })
    }

    fn sink(&mut self) -> Result<CreateSink> {
        let name = self.relation_name()?;
        let input = if self.expect_one_of(&[("FROM", true), ("AS", false)])? {
            SinkInput::Relation(self.relation_name()?)
        } else {
            SinkInput::Query(self.embedded_query()?)
        };
        let emits_on_close = self.eat(EMIT_ON_CLOSE);
        Ok(CreateSink { name, input, emits_on_close, encoding: self.encoding()? })
    }

    /// Reads a query up to the next clause of our statement, which `sqlparser` would treat as an
    /// alias or a hint of the last relation.
    fn embedded_query(&mut self) -> Result<Box<ast::Query>> {
        let mut tokens = Vec::new();
        while !self.is_at_end_of_query() {
            tokens.push(self.parser.next_token());
        }
        tokens.push(TokenWithSpan::new(Token::EOF, self.span()));
        let mut parser = self.dialect.parser(tokens);
        let mut reader = Reader::new(&mut parser, self.dialect);
        let query = reader.query()?;
        reader.expect_end()?;
        Ok(query)
    }

    fn is_at_end_of_query(&self) -> bool {
        *self.peek(0) == Token::EOF
            || self.is_at(0, "EMIT ON WINDOW")
            || (self.is_at(0, "WITH") && *self.peek(1) == Token::LParen)
            || (self.is_at(0, "FORMAT") && self.is_at(2, "ENCODE"))
    }

    fn encoding(&mut self) -> Result<Encoding> {
        let mut encoding = Encoding::default();
        if self.eat("WITH") {
            self.options(&mut encoding.options)?;
        }
        if self.eat("FORMAT") {
            let row_format = self.expect_one_of(&ROW_FORMATS)?;
            self.expect("ENCODE")?;
            encoding.format = Some((row_format, self.expect_one_of(&FORMATS)?));
            if *self.peek(0) == Token::LParen {
                self.options(&mut encoding.options)?;
            }
        }
        Ok(encoding)
    }

    fn options(&mut self, options: &mut Vec<TopicOption>) -> Result<()> {
        for option in self.parenthesized_list(Self::option)? {
            if options.len() == MAX_OPTIONS {
                let message = format!("statement has more than {MAX_OPTIONS} options");
                return Err(Error::new(SqlState::ProgramLimitExceeded, message).at(option.location));
            }
            if options.iter().any(|other| other.name == option.name) {
                let message = format!("option \"{}\" is specified more than once", option.name);
                return Err(syntax_error(message).at(option.location));
            }
            options.push(option);
        }
        Ok(())
    }

    fn option(&mut self) -> Result<TopicOption> {
        let location = self.location();
        let name = match self.eat_string() {
            Some(name) => name,
            None => {
                self.nested(Self::qualified_name)?.iter().map(fold).collect::<Vec<_>>().join(".")
            }
        };
        if !self.eat_symbol("=") {
            return Err(self.expected("\"=\""));
        }
        let sign = if self.eat_symbol("-") { "-" } else { "" };
        let value = match self.peek(0) {
            Token::Number(digits, _) => format!("{sign}{digits}"),
            Token::SingleQuotedString(text) if sign.is_empty() => text.clone(),
            Token::Word(word) if sign.is_empty() => fold(&word.to_ident(self.span())),
            _ => return Err(self.expected("a string or a number")),
        };
        if name == "connector" && value.eq_ignore_ascii_case("upsert-kafka") {
            let alternative = "remove the option, since a table with a PRIMARY KEY reads upserts, and an \
                 updating view writes them";
            return Err(Error::unsupported("Flink's 'upsert-kafka'", alternative).at(location));
        }
        self.advance();
        Ok(TopicOption { name, value, location })
    }
}

fn set_once<T>(slot: &mut Option<T>, value: T, what: &str) -> Result<()> {
    match slot.replace(value) {
        None => Ok(()),
        Some(_) => {
            Err(Error::new(SqlState::InvalidTableDefinition, format!("only one {what} is allowed")))
        }
    }
}
