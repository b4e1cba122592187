//! Interprets tokens as a date, a time and a time zone.
//!
//! Tokens may come in almost any order, and each field may be given once. The meaning of a number
//! depends on the fields that precede it, as PostgreSQL's appendix "Date/Time Input Interpretation"
//! specifies: `1/8/1999` is in January, because a short first number is a month.

use super::lexer::{Keyword, Kind, Token, tokenize};
use super::{Clock, Input, Invalid, fraction_micros, integer, offset, split_digits};
use crate::Error;
use crate::datetime::{
    CivilDate, CivilDateTime, MICROS_PER_HOUR, MICROS_PER_MINUTE, MICROS_PER_SECOND, Time, Zone,
    abbreviations,
};

const MAX_BYTES: usize = 153;
/// A year with two digits is between 1970 and 2069.
const FIRST_SHORT_YEAR: i32 = 70;

pub(super) fn date_time(text: &str) -> Result<Input, Invalid> {
    let mut fields = Fields::default();
    for token in tokenize(text, MAX_BYTES)? {
        match token.kind {
            Kind::Compound if !fields.expects_time && !fields.has_month_and_day() => {
                fields.compound_date(token.text)?;
            }
            Kind::Number if !fields.expects_time => fields.number(token.text)?,
            Kind::Word if token.text == "t" && !fields.has_date() => return Err(Invalid::Format),
            _ => fields.token(token)?,
        }
    }
    let date = fields.date()?;
    // `2024-01-02 pm` is noon.
    fields.clock.get_or_insert_default();
    let clock = fields.clock()?.unwrap_or_default();
    if let Some(special) = fields.special {
        return Ok(special);
    }
    let time = clock.hours * MICROS_PER_HOUR + clock.minutes * MICROS_PER_MINUTE + clock.micros;
    let local = CivilDateTime { date: date.ok_or(Invalid::Format)?, time: Time(time) };
    Ok(Input::Finite(local, fields.zone))
}

pub(super) fn time(text: &str) -> Result<Time, Invalid> {
    let tokens = tokenize(text, MAX_BYTES)?;
    let mut fields = Fields::default();
    let mut rest = tokens.as_slice();
    if let [first, second, ..] = rest
        && first.kind == Kind::Compound
        && (second.kind == Kind::Clock
            || rest.last().is_some_and(|last| last.kind == Kind::Compound))
    {
        fields.compound_date(first.text)?;
        rest = &rest[1..];
    }
    for &token in rest {
        if matches!(Keyword::parse(token.text), Some(Keyword::Month(_) | Keyword::Weekday)) {
            return Err(Invalid::Format);
        }
        fields.token(token)?;
    }
    let date = fields.date()?;
    let time = fields.clock()?.ok_or(Invalid::Format)?.time()?;
    let needs_date = fields.zone.is_some_and(|zone| !zone.is_fixed());
    if fields.special.is_some() || (needs_date && date.is_none()) {
        return Err(Invalid::Format);
    }
    Ok(time)
}

#[derive(Default)]
struct Fields {
    year: Option<i32>,
    month: Option<i32>,
    day: Option<i32>,
    day_of_year: Option<i32>,
    clock: Option<Clock>,
    zone: Option<Zone>,
    is_pm: Option<bool>,
    is_bc: Option<bool>,
    weekday: Option<()>,
    special: Option<Input>,
    has_short_year: bool,
    has_month_name: bool,
    /// Whether a `T` awaits its time.
    expects_time: bool,
    /// Whether a label awaits its number.
    has_label: bool,
}

fn set_once<T>(field: &mut Option<T>, value: T) -> Result<(), Invalid> {
    if field.replace(value).is_some() { Err(Invalid::Format) } else { Ok(()) }
}

fn unsupported(feature: &str, alternative: &str) -> Invalid {
    Invalid::Other(Error::unsupported(feature, alternative))
}

impl Fields {
    fn has_month_and_day(&self) -> bool {
        self.day_of_year.is_some() || (self.month.is_some() && self.day.is_some())
    }

    fn has_date(&self) -> bool {
        self.year.is_some() && self.has_month_and_day()
    }

    fn reject_label(&self) -> Result<(), Invalid> {
        if self.has_label {
            return Err(unsupported("a labeled or Julian date field", "use ISO 8601"));
        }
        Ok(())
    }

    /// Interprets a token whose digits are not part of a date.
    fn token(&mut self, Token { kind, text }: Token<'_>) -> Result<(), Invalid> {
        let expects_time = std::mem::take(&mut self.expects_time);
        if kind != Kind::Word {
            self.reject_label()?;
        }
        match kind {
            Kind::Signed | Kind::Word if expects_time => Err(Invalid::Format),
            Kind::Signed => set_once(&mut self.zone, Zone::fixed(offset(text)?)),
            Kind::Word => self.word(text),
            Kind::Number => self.packed_time(text),
            Kind::Clock => {
                let clock = Clock::parse(text, false)?;
                clock.time()?;
                set_once(&mut self.clock, clock)
            }
            Kind::Compound if expects_time || text.starts_with(|c: char| c.is_ascii_digit()) => {
                // `040506-08` is a time and an offset.
                if self.clock.is_some() {
                    return Err(Invalid::Format);
                }
                let (time, zone) = text.split_at(text.find('-').ok_or(Invalid::Format)?);
                set_once(&mut self.zone, Zone::fixed(offset(zone)?))?;
                self.packed_time(time)
            }
            Kind::Compound => set_once(&mut self.zone, Zone::from_name(text)?),
        }
    }

    fn word(&mut self, word: &str) -> Result<(), Invalid> {
        if let Some(offset) = abbreviations::offset(word)? {
            return set_once(&mut self.zone, Zone::fixed(offset));
        }
        let Some(keyword) = Keyword::parse(word) else {
            return set_once(&mut self.zone, Zone::from_name(word).map_err(|_| Invalid::Format)?);
        };
        match keyword {
            Keyword::Month(month) => {
                // In `8 january`, the number turns out to be the day.
                if !self.has_month_name && self.day.is_none() {
                    self.day = self.month.take_if(|day| (1..=31).contains(day));
                }
                self.has_month_name = true;
                set_once(&mut self.month, month)?;
            }
            Keyword::Weekday => set_once(&mut self.weekday, ())?,
            Keyword::Meridiem { is_pm } => set_once(&mut self.is_pm, is_pm)?,
            Keyword::Era { is_bc } => set_once(&mut self.is_bc, is_bc)?,
            Keyword::Epoch => {
                let epoch = CivilDateTime { date: CivilDate::EPOCH, time: Time::MIDNIGHT };
                set_once(&mut self.special, Input::Finite(epoch, Some(Zone::fixed(0))))?;
            }
            Keyword::Infinity => set_once(&mut self.special, Input::Infinity)?,
            Keyword::NegInfinity => set_once(&mut self.special, Input::NegInfinity)?,
            Keyword::Midnight => {
                set_once(&mut self.clock, Clock::default())?;
                set_once(&mut self.zone, Zone::fixed(0))?;
            }
            Keyword::Relative => {
                let feature = "text that depends on the current time, such as 'now' or 'today',";
                return Err(unsupported(feature, "use now() or current_date"));
            }
            Keyword::DaylightSaving => {
                return Err(unsupported("the time zone modifier DST", "use an IANA name"));
            }
            Keyword::TimeFollows => self.expects_time = true,
            Keyword::Label => self.has_label = true,
            Keyword::Noise => {}
        }
        Ok(())
    }

    /// Interprets a date with separators. A month's name is read before the numbers.
    fn compound_date(&mut self, text: &str) -> Result<(), Invalid> {
        let mut numbers = Vec::new();
        let mut has_month_name = false;
        let mut rest = text;
        while !rest.is_empty() {
            rest = rest.trim_start_matches(|c: char| !c.is_ascii_alphanumeric());
            let letters = rest.bytes().take_while(u8::is_ascii_alphabetic).count();
            let (part, after) =
                if letters > 0 { rest.split_at(letters) } else { split_digits(rest) };
            match Keyword::parse(part) {
                Some(Keyword::Month(month)) => {
                    set_once(&mut self.month, month)?;
                    has_month_name = true;
                }
                None if letters == 0 && !part.is_empty() => numbers.push(part),
                _ => return Err(Invalid::Format),
            }
            rest = after.get(1..).unwrap_or_default();
        }
        for number in numbers {
            self.date_part(number, has_month_name)?;
        }
        // Only a time zone may precede such a date.
        let has_others = self.clock.is_some() || self.is_pm.is_some() || self.is_bc.is_some();
        if !self.has_date() || has_others || self.weekday.is_some() || self.special.is_some() {
            return Err(Invalid::Format);
        }
        Ok(())
    }

    /// Interprets a number that can belong to the date or to the time.
    fn number(&mut self, text: &str) -> Result<(), Invalid> {
        self.reject_label()?;
        let (digits, fraction) = split_digits(text);
        if !fraction.is_empty() {
            let is_date = self.year.is_none() && self.month.is_none() && self.day.is_none();
            return if is_date { self.compound_date(text) } else { self.packed_time(text) };
        }
        if digits.len() < 6 || self.has_date() {
            return self.date_part(digits, self.has_month_name);
        }
        let (year, month_and_day) = digits.split_at(digits.len() - 4);
        let (month_and_day, _) = integer::<i32>(month_and_day)?;
        self.has_short_year = year.len() == 2;
        set_once(&mut self.year, integer(year)?.0)?;
        set_once(&mut self.month, month_and_day / 100)?;
        set_once(&mut self.day, month_and_day % 100)
    }

    /// Assigns digits to the next field of the date, or to the time if the date is complete.
    fn date_part(&mut self, digits: &str, has_month_name: bool) -> Result<(), Invalid> {
        let (value, _) = integer::<i32>(digits)?;
        if self.has_date() {
            return self.packed_time(digits);
        }
        let is_long = digits.len() > 2;
        match (self.year, self.month, self.day) {
            (Some(_), None, None) if digits.len() == 3 && (1..=366).contains(&value) => {
                self.day_of_year = Some(value);
            }
            (None, None, None) if is_long => self.year = Some(value),
            (_, None, _) => self.month = Some(value),
            (None, Some(_), None) if has_month_name && is_long => self.year = Some(value),
            (_, Some(_), None) => self.day = Some(value),
            (_, Some(_), Some(_)) => {
                self.year = Some(value);
                self.has_short_year = !is_long;
            }
        }
        Ok(())
    }

    /// Interprets `hhmm` or `hhmmss`, with an optional fraction of a second.
    fn packed_time(&mut self, text: &str) -> Result<(), Invalid> {
        let (digits, fraction) = split_digits(text);
        let value = match digits.len() {
            4 => integer::<i64>(digits)?.0 * 100,
            6 => integer::<i64>(digits)?.0,
            _ => return Err(Invalid::Format),
        };
        let micros = value % 100 * MICROS_PER_SECOND + fraction_micros(fraction)?;
        set_once(
            &mut self.clock,
            Clock { hours: value / 10_000, minutes: value / 100 % 100, micros },
        )
    }

    /// Validates the fields of the date, and returns it if it is complete.
    fn date(&self) -> Result<Option<CivilDate>, Invalid> {
        let is_bc = self.is_bc == Some(true);
        let year = match self.year {
            Some(year) if self.has_short_year && !is_bc => {
                Some(year + if year < FIRST_SHORT_YEAR { 2000 } else { 1900 })
            }
            Some(0) => return Err(Invalid::Field),
            Some(year) if is_bc => Some(1 - year),
            year => year,
        };
        if self.month.is_some_and(|month| !(1..=12).contains(&month))
            || self.day.is_some_and(|day| !(1..=31).contains(&day))
        {
            return Err(Invalid::Field);
        }
        match (year, self.month, self.day, self.day_of_year) {
            (Some(year), None, None, Some(day)) => {
                Ok(Some(CivilDate { year, month: 1, day: 1 }.add_days(i64::from(day) - 1)))
            }
            (Some(year), Some(month), Some(day), None) => {
                Ok(Some(CivilDate::new(year, month, day)?))
            }
            _ => Ok(None),
        }
    }

    /// Returns the time with 24 hours, or `None` if the text has none.
    fn clock(&self) -> Result<Option<Clock>, Invalid> {
        if self.expects_time {
            return Err(Invalid::Format);
        }
        match (self.clock, self.is_pm) {
            (Some(Clock { hours: 13.., .. }), Some(_)) => Err(Invalid::Field),
            (Some(clock), Some(is_pm)) => {
                Ok(Some(Clock { hours: clock.hours % 12 + if is_pm { 12 } else { 0 }, ..clock }))
            }
            (clock, _) => Ok(clock),
        }
    }
}
