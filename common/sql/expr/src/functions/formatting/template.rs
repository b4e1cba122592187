//! Templates for dates and times, such as `YYYY-MM-DD`.

use super::Cursor;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pattern {
    Hour12,
    Hour24,
    Minute,
    Second,
    /// This many digits of the fraction of a second.
    Fraction(u32),
    SecondOfDay,
    Meridiem,
    /// The last digits of the year, or all of them for 4.
    Year(u32),
    YearWithComma,
    IsoYear(u32),
    Era,
    Century,
    Quarter,
    Month,
    MonthName,
    MonthAbbreviation,
    RomanMonth,
    WeekOfYear,
    WeekOfMonth,
    IsoWeek,
    Day,
    DayOfYear,
    IsoDayOfYear,
    /// From 1 for Sunday.
    Weekday,
    IsoWeekday,
    WeekdayName,
    WeekdayAbbreviation,
    JulianDay,
    ZoneAbbreviation,
    OffsetHours,
    OffsetMinutes,
    Offset,
    /// `FX`, which makes the rest of the input match the template's spacing exactly.
    FixedFormat,
}

/// A keyword precedes the shorter keywords that it starts with.
const KEYWORDS: &[(&str, Pattern)] = &[
    ("Y,YYY", Pattern::YearWithComma),
    ("YYYY", Pattern::Year(4)),
    ("YYY", Pattern::Year(3)),
    ("YY", Pattern::Year(2)),
    ("Y", Pattern::Year(1)),
    ("MM", Pattern::Month),
    ("MI", Pattern::Minute),
    ("MS", Pattern::Fraction(3)),
    ("MONTH", Pattern::MonthName),
    ("Month", Pattern::MonthName),
    ("MON", Pattern::MonthAbbreviation),
    ("Mon", Pattern::MonthAbbreviation),
    ("DDD", Pattern::DayOfYear),
    ("DD", Pattern::Day),
    ("DAY", Pattern::WeekdayName),
    ("Day", Pattern::WeekdayName),
    ("DY", Pattern::WeekdayAbbreviation),
    ("Dy", Pattern::WeekdayAbbreviation),
    ("D", Pattern::Weekday),
    ("HH24", Pattern::Hour24),
    ("HH12", Pattern::Hour12),
    ("HH", Pattern::Hour12),
    ("SSSSS", Pattern::SecondOfDay),
    ("SSSS", Pattern::SecondOfDay),
    ("SS", Pattern::Second),
    ("US", Pattern::Fraction(6)),
    ("FF1", Pattern::Fraction(1)),
    ("FF2", Pattern::Fraction(2)),
    ("FF3", Pattern::Fraction(3)),
    ("FF4", Pattern::Fraction(4)),
    ("FF5", Pattern::Fraction(5)),
    ("FF6", Pattern::Fraction(6)),
    ("FX", Pattern::FixedFormat),
    ("AM", Pattern::Meridiem),
    ("PM", Pattern::Meridiem),
    ("A.M.", Pattern::Meridiem),
    ("P.M.", Pattern::Meridiem),
    ("AD", Pattern::Era),
    ("BC", Pattern::Era),
    ("A.D.", Pattern::Era),
    ("B.C.", Pattern::Era),
    ("CC", Pattern::Century),
    ("Q", Pattern::Quarter),
    ("RM", Pattern::RomanMonth),
    ("WW", Pattern::WeekOfYear),
    ("W", Pattern::WeekOfMonth),
    ("IDDD", Pattern::IsoDayOfYear),
    ("ID", Pattern::IsoWeekday),
    ("IW", Pattern::IsoWeek),
    ("IYYY", Pattern::IsoYear(4)),
    ("IYY", Pattern::IsoYear(3)),
    ("IY", Pattern::IsoYear(2)),
    ("I", Pattern::IsoYear(1)),
    ("J", Pattern::JulianDay),
    ("TZH", Pattern::OffsetHours),
    ("TZM", Pattern::OffsetMinutes),
    ("TZ", Pattern::ZoneAbbreviation),
    ("OF", Pattern::Offset),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Case {
    Upper,
    Lower,
    Capitalized,
}

impl Case {
    /// Returns the case of the first `len` bytes, which are ASCII.
    pub(super) fn of(text: &str, len: usize) -> Self {
        match text.bytes().take(len).position(|byte| byte.is_ascii_lowercase()) {
            None => Self::Upper,
            Some(0) => Self::Lower,
            Some(_) => Self::Capitalized,
        }
    }

    /// Writes ASCII text, which is already capitalized, in this case.
    pub(super) fn write(self, text: &str, out: &mut String) {
        out.extend(text.chars().map(|c| match self {
            Self::Upper => c.to_ascii_uppercase(),
            Self::Lower => c.to_ascii_lowercase(),
            Self::Capitalized => c,
        }));
    }
}

/// A pattern with its modifiers.
#[derive(Clone, Copy, Debug)]
pub(super) struct Field {
    pub(super) pattern: Pattern,
    pub(super) keyword: &'static str,
    pub(super) case: Case,
    /// `FM`, which omits padding.
    pub(super) is_fill_mode: bool,
    /// `TM`, which omits the padding of names. The locale's names are English.
    pub(super) is_translated: bool,
    /// The case of the suffix `TH`.
    pub(super) ordinal: Option<Case>,
}

impl Field {
    /// Returns the two values of a meridiem or an era, in the spelling of the keyword.
    pub(super) fn indicators(self) -> [&'static str; 2] {
        match (self.pattern, self.keyword.contains('.')) {
            (Pattern::Meridiem, false) => ["AM", "PM"],
            (Pattern::Meridiem, true) => ["A.M.", "P.M."],
            (_, false) => ["AD", "BC"],
            (_, true) => ["A.D.", "B.C."],
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Item {
    Field(Field),
    /// A space or punctuation outside quotes.
    Separator(char),
    Literal(char),
}

/// The items of a template, read on demand. Any text is a valid template.
pub(super) struct Items<'a>(Cursor<'a>);

impl<'a> Items<'a> {
    pub(super) fn new(template: &'a str) -> Self {
        Self(Cursor::new(template))
    }

    fn field(&mut self) -> Option<Field> {
        let cursor = &mut self.0;
        if !cursor.rest.starts_with(|c: char| c.is_ascii_alphabetic()) {
            return None;
        }
        let is_fill_mode = cursor.accept("FM");
        let is_translated = !is_fill_mode && cursor.accept("TM");
        let text = cursor.rest;
        let first = text.bytes().next()?.to_ascii_uppercase();
        let &(keyword, pattern) = KEYWORDS.iter().find(|(keyword, _)| {
            keyword.starts_with(char::from(first)) && cursor.accept(keyword)
        })?;
        let suffix = cursor.rest;
        let ordinal = cursor.accept("TH").then(|| Case::of(suffix, 2));
        // `SP` is reserved for numbers in words, and has no effect.
        cursor.rest = suffix.strip_prefix("SP").unwrap_or(cursor.rest);
        let case = Case::of(text, keyword.len());
        Some(Field { pattern, keyword, case, is_fill_mode, is_translated, ordinal })
    }
}

impl Iterator for Items<'_> {
    type Item = Item;

    fn next(&mut self) -> Option<Item> {
        loop {
            self.0.skip_quotes();
            if let Some(field) = self.field() {
                return Some(Item::Field(field));
            }
            // A modifier without a pattern is dropped, and a quote may follow it.
            if !self.0.rest.starts_with('"') {
                break;
            }
        }
        let next = self.0.literal()?;
        let is_separator = !self.0.is_quoted && is_separator(next);
        Some(if is_separator { Item::Separator(next) } else { Item::Literal(next) })
    }
}

pub(super) fn is_space(c: char) -> bool {
    matches!(c, ' ' | '\t'..='\r')
}

pub(super) fn is_separator(c: char) -> bool {
    is_space(c) || c.is_ascii_punctuation()
}
