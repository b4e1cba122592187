//! `CREATE TABLE ... SELECT`. With row logging, the server logs the statement without its query.

use super::words::{Token, Words};
use crate::selection::TableName;

impl Words<'_> {
    /// Parses the text after `CREATE`. Returns the table if it is permanent and filled by a query.
    pub(super) fn filled_table(mut self, database: &str) -> Option<TableName> {
        self.skip(&["OR", "REPLACE"]);
        self.next().filter(|token| token.is_one_of(&["TABLE"]))?;
        self.skip(&["IF", "NOT", "EXISTS"]);
        let (table, mut depth, mut follows_dot) = (self.table(database), 0, false);
        while let Some(token) = self.next() {
            depth += token.nesting();
            // Partitions have `VALUES` in parentheses, and after a dot each word is a name.
            let is_query =
                token.is_one_of(&["SELECT", "TABLE"]) || depth == 0 && token.is_one_of(&["VALUES"]);
            if is_query && !follows_dot {
                return table;
            }
            follows_dot = matches!(token, Token::Sign('.'));
        }
        None
    }

    fn skip(&mut self, keywords: &[&str]) {
        let mut ahead = *self;
        while ahead.next().is_some_and(|token| token.is_one_of(keywords)) {
            *self = ahead;
        }
    }
}
