//! The syntax of PostgreSQL's advanced regular expressions.

use sql_types::{Error, Result};

use super::tree::{Node, Preference, Quantifier};
use super::{Flags, class, invalid, too_complex};

const MAX_PATTERN_BYTES: usize = 16 << 10;
/// The nesting limit of parentheses.
const MAX_DEPTH: usize = 32;

const INVALID_ESCAPE: &str = r"invalid escape \ sequence";

const WORD_START: &str = r"\b{start}";
const WORD_END: &str = r"\b{end}";

/// Returns the tree of a pattern, and the number of its capturing groups.
pub(super) fn parse(source: &str, flags: Flags) -> Result<(Node, usize)> {
    if source.len() > MAX_PATTERN_BYTES {
        return Err(too_complex());
    }
    if flags.is_literal && (flags.is_expanded || flags.stops_at_newline || flags.anchors_at_newline)
    {
        return Err(invalid("the option q conflicts with another option"));
    }
    let mut parser = Parser { rest: source, flags, group_count: 0 };
    if !flags.is_literal {
        parser.options()?;
    }
    if parser.flags.is_literal {
        let regex: String = parser.rest.chars().map(|next| parser.literal(next)).collect();
        return Ok((Node::opaque(regex), 0));
    }
    let root = parser.alternation(0)?;
    if !parser.rest.is_empty() {
        return Err(invalid("parentheses () not balanced"));
    }
    Ok((root, parser.group_count))
}

struct Parser<'a> {
    rest: &'a str,
    flags: Flags,
    group_count: usize,
}

/// The meaning of an escape, or of a member of a bracket expression.
enum Symbol {
    Character(char),
    Class(String),
    /// A condition on a position, which matches no text.
    Constraint(&'static str),
}

impl<'a> Parser<'a> {
    /// Reads the prefixes `***=`, `***:` and `(?options)`.
    fn options(&mut self) -> Result<()> {
        if self.eat("***=") {
            self.flags.is_literal = true;
            return Ok(());
        }
        self.eat("***:");
        let Some(options) = self.rest.strip_prefix("(?") else { return Ok(()) };
        if !options.starts_with(char::is_alphabetic) {
            return Ok(());
        }
        self.rest = options;
        while !self.eat(")") {
            let letter = self.next_char("invalid embedded option")?;
            if !self.flags.set(letter)? {
                return Err(invalid("invalid embedded option"));
            }
        }
        Ok(())
    }

    fn alternation(&mut self, depth: usize) -> Result<Node> {
        let first = self.branch(depth)?;
        if !self.rest.starts_with('|') {
            return Ok(first);
        }
        let mut branches = vec![first];
        while self.eat("|") {
            branches.push(self.branch(depth)?);
        }
        Ok(Node::alternation(branches))
    }

    fn branch(&mut self, depth: usize) -> Result<Node> {
        let mut atoms = Vec::new();
        loop {
            if self.quantifier()?.is_some() {
                return Err(invalid("quantifier operand invalid"));
            }
            if self.rest.is_empty() || self.rest.starts_with(['|', ')']) {
                return Ok(Node::sequence(atoms));
            }
            let atom = if self.eat("(") {
                self.group(depth + 1)?
            } else {
                match self.symbol()? {
                    Symbol::Character(character) => Node::opaque(self.literal(character)),
                    Symbol::Class(class) => Node::opaque(class),
                    Symbol::Constraint(regex) => {
                        atoms.push(Node::opaque(regex));
                        continue;
                    }
                }
            };
            atoms.push(match self.quantifier()? {
                Some(quantifier) => atom.repeated(quantifier),
                None => atom,
            });
        }
    }

    fn group(&mut self, depth: usize) -> Result<Node> {
        if depth > MAX_DEPTH {
            return Err(too_complex());
        }
        if ["?=", "?!", "?<=", "?<!"].into_iter().any(|prefix| self.eat(prefix)) {
            let feature = "lookahead or lookbehind in a regular expression";
            return Err(Error::unsupported(feature, "match the context, and capture the rest"));
        }
        let is_capturing = !self.eat("?:");
        self.group_count += usize::from(is_capturing);
        let number = self.group_count;
        let content = self.alternation(depth)?;
        if !self.eat(")") {
            return Err(invalid("parentheses () not balanced"));
        }
        Ok(if is_capturing { content.captured(number) } else { content })
    }

    /// Skips comments, and then reads a quantifier if one follows.
    fn quantifier(&mut self) -> Result<Option<Quantifier>> {
        self.skip_space();
        while self.eat("(?#") {
            self.rest = self.rest.split_once(')').map_or("", |(_, rest)| rest);
            self.skip_space();
        }
        let mut is_exact = false;
        let (min, max) = if self.eat("*") {
            (0, None)
        } else if self.eat("+") {
            (1, None)
        } else if self.eat("?") {
            (0, Some(1))
        } else if let Some(min) = self.lower_bound()? {
            is_exact = !self.eat(",");
            let max = if is_exact { Some(min) } else { self.count()? };
            if !self.eat("}") || max.is_some_and(|max| max < min) {
                return Err(invalid("invalid repetition count(s)"));
            }
            (min, max)
        } else {
            return Ok(None);
        };
        let preference = if self.eat("?") { Preference::Shortest } else { Preference::Longest };
        Ok(Some(Quantifier { min, max, preference: (!is_exact).then_some(preference) }))
    }

    /// Reads `{` and a count. Without a count, `{` is an ordinary character.
    fn lower_bound(&mut self) -> Result<Option<u8>> {
        let start = self.rest;
        let min = if self.eat("{") { self.count()? } else { None };
        if min.is_none() {
            self.rest = start;
        }
        Ok(min)
    }

    fn count(&mut self) -> Result<Option<u8>> {
        self.skip_space();
        let digits = self.digits(10, usize::MAX);
        self.skip_space();
        if digits.is_empty() {
            return Ok(None);
        }
        digits.parse().map(Some).map_err(|_| invalid("invalid repetition count(s)"))
    }

    fn symbol(&mut self) -> Result<Symbol> {
        let Flags { stops_at_newline, anchors_at_newline, .. } = self.flags;
        Ok(match self.next_char("unexpected end")? {
            '.' => Symbol::Class(if stops_at_newline { r"[^\n]" } else { "(?s:.)" }.to_owned()),
            '^' => Symbol::Constraint(if anchors_at_newline { "(?m:^)" } else { "^" }),
            '$' => Symbol::Constraint(if anchors_at_newline { "(?m:$)" } else { "$" }),
            '[' if self.eat("[:<:]]") => Symbol::Constraint(WORD_START),
            '[' if self.eat("[:>:]]") => Symbol::Constraint(WORD_END),
            '[' => Symbol::Class(self.bracket()?),
            '\\' => self.escape()?,
            other => Symbol::Character(other),
        })
    }

    /// Reads a bracket expression after its `[`.
    fn bracket(&mut self) -> Result<String> {
        let opening = match self.eat("^") {
            true if self.flags.stops_at_newline => r"[^\n",
            true => "[^",
            false => "[",
        };
        // The first member may be `]` or `-`.
        let mut regex = opening.to_owned() + &self.member()?;
        while !self.eat("]") {
            if self.is_at_range_hyphen() {
                return Err(invalid("invalid character range"));
            }
            regex.push_str(&self.member()?);
        }
        Ok(regex + "]")
    }

    fn is_at_range_hyphen(&self) -> bool {
        self.rest.starts_with('-') && !self.rest.starts_with("-]")
    }

    /// Reads a character, a range or a class in a bracket expression.
    fn member(&mut self) -> Result<String> {
        match self.bracket_symbol()? {
            Symbol::Character(first) if self.is_at_range_hyphen() => {
                self.eat("-");
                match self.bracket_symbol()? {
                    Symbol::Character(last) if first <= last => {
                        Ok(class::range(first..=last, self.flags.ignores_case))
                    }
                    _ => Err(invalid("invalid character range")),
                }
            }
            Symbol::Character(character) => Ok(self.literal(character)),
            Symbol::Class(class) => Ok(class),
            Symbol::Constraint(_) => Err(invalid(INVALID_ESCAPE)),
        }
    }

    fn bracket_symbol(&mut self) -> Result<Symbol> {
        const UNBALANCED: &str = "brackets [] not balanced";
        match self.next_char(UNBALANCED)? {
            '\\' => self.escape(),
            '[' if self.eat(":") => {
                let (name, rest) = self.rest.split_once(":]").ok_or_else(|| invalid(UNBALANCED))?;
                self.rest = rest;
                let class = class::named(name, self.flags.ignores_case);
                Ok(Symbol::Class(class.ok_or_else(|| invalid("invalid character class"))?.into()))
            }
            '[' if self.rest.starts_with(['.', '=']) => {
                let closing = if self.rest.starts_with('.') { ".]" } else { "=]" };
                if !self.rest.contains(closing) {
                    return Err(invalid(UNBALANCED));
                }
                let feature = "a collating element or an equivalence class in a regular expression";
                Err(Error::unsupported(feature, "write the character itself"))
            }
            other => Ok(Symbol::Character(other)),
        }
    }

    /// Reads an escape after its backslash.
    fn escape(&mut self) -> Result<Symbol> {
        if self.rest.starts_with(|next: char| next.is_ascii_digit()) {
            return self.numeric_escape().map(Symbol::Character);
        }
        let complement = |class: &str| Symbol::Class(format!("[^{class}]"));
        Ok(match self.next_char(INVALID_ESCAPE)? {
            'a' => Symbol::Character('\x07'),
            'b' => Symbol::Character('\x08'),
            'B' => Symbol::Character('\\'),
            'c' => Symbol::Character(char::from(self.next_char(INVALID_ESCAPE)? as u8 & 0x1f)),
            'e' => Symbol::Character('\x1b'),
            'f' => Symbol::Character('\x0c'),
            'n' => Symbol::Character('\n'),
            'r' => Symbol::Character('\r'),
            't' => Symbol::Character('\t'),
            'v' => Symbol::Character('\x0b'),
            'u' => Symbol::Character(self.hex_escape(4, 4)?),
            'U' => Symbol::Character(self.hex_escape(8, 8)?),
            'x' => Symbol::Character(self.hex_escape(1, 255)?),
            'd' => Symbol::Class(class::DIGIT.to_owned()),
            's' => Symbol::Class(class::SPACE.to_owned()),
            'w' => Symbol::Class(class::WORD.to_owned()),
            'D' => complement(class::DIGIT),
            'S' => complement(class::SPACE),
            'W' => complement(class::WORD),
            'A' => Symbol::Constraint("^"),
            'Z' => Symbol::Constraint("$"),
            'm' => Symbol::Constraint(WORD_START),
            'M' => Symbol::Constraint(WORD_END),
            'y' => Symbol::Constraint(r"(?:\b)"),
            'Y' => Symbol::Constraint(r"\B"),
            other if other.is_ascii_alphabetic() => return Err(invalid(INVALID_ESCAPE)),
            other => Symbol::Character(other),
        })
    }

    fn hex_escape(&mut self, min_digits: usize, max_digits: usize) -> Result<char> {
        let digits = self.digits(16, max_digits);
        if digits.len() < min_digits {
            return Err(invalid(INVALID_ESCAPE));
        }
        u32::from_str_radix(digits, 16).ok().and_then(char::from_u32).ok_or_else(|| {
            Error::unsupported("an escape that is not a Unicode character", "remove the escape")
        })
    }

    /// Reads an octal escape, unless the digits are a back-reference.
    fn numeric_escape(&mut self) -> Result<char> {
        let start = self.rest;
        let digits = self.digits(10, usize::MAX);
        if !digits.starts_with('0') {
            if digits.parse::<usize>().is_ok_and(|number| number <= self.group_count) {
                let feature = "a back-reference in a regular expression";
                return Err(Error::unsupported(feature, "capture both parts, and compare them"));
            }
            if digits.len() == 1 {
                return Err(invalid("invalid backreference number"));
            }
        }
        self.rest = start;
        // A third digit belongs to the escape only if the value remains within one byte.
        let max_digits = if start.starts_with(['0', '1', '2', '3']) { 3 } else { 2 };
        let byte = u8::from_str_radix(self.digits(8, max_digits), 8);
        byte.map(char::from).map_err(|_| invalid(INVALID_ESCAPE))
    }

    fn literal(&self, character: char) -> String {
        class::literal(character, self.flags.ignores_case)
    }

    /// Skips white space and `#` comments in the expanded syntax.
    fn skip_space(&mut self) {
        if !self.flags.is_expanded {
            return;
        }
        self.rest = self.rest.trim_start();
        while self.eat("#") {
            self.rest = self.rest.split_once('\n').map_or("", |(_, rest)| rest).trim_start();
        }
    }

    fn digits(&mut self, radix: u32, max: usize) -> &'a str {
        let len = self.rest.chars().take(max).take_while(|next| next.is_digit(radix)).count();
        let (digits, rest) = self.rest.split_at(len);
        self.rest = rest;
        digits
    }

    /// Reads one character. At the end of the pattern, it fails with `reason`.
    fn next_char(&mut self, reason: &str) -> Result<char> {
        let mut chars = self.rest.chars();
        let next = chars.next().ok_or_else(|| invalid(reason))?;
        self.rest = chars.as_str();
        Ok(next)
    }

    fn eat(&mut self, prefix: &str) -> bool {
        let rest = self.rest.strip_prefix(prefix);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }
}
