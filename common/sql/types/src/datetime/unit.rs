//! The names of units and fields, in intervals and in functions such as `extract`.

/// Only this many characters of a name are significant, so `milliseconds` is `millisecon`.
const SIGNIFICANT_CHARS: usize = 10;

/// A unit of time, or a field of a date or a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    Microsecond,
    Millisecond,
    Second,
    Minute,
    Hour,
    Day,
    Week,
    Month,
    Quarter,
    Year,
    Decade,
    Century,
    Millennium,
    Timezone,
    TimezoneHour,
    TimezoneMinute,
    DayOfWeek,
    DayOfYear,
    IsoDayOfWeek,
    IsoYear,
    Julian,
    Epoch,
}

impl Unit {
    /// Returns the unit with this name in an interval or in `date_trunc`, ignoring case.
    pub fn parse(name: &str) -> Option<Self> {
        let mut buffer = [0; SIGNIFICANT_CHARS];
        Some(match significant_part(name, &mut buffer)? {
            "us" | "usec" | "usecs" | "usecond" | "useconds" | "microsecon" => Self::Microsecond,
            "ms" | "msec" | "msecs" | "msecond" | "mseconds" | "millisecon" => Self::Millisecond,
            "s" | "sec" | "secs" | "second" | "seconds" => Self::Second,
            "m" | "min" | "mins" | "minute" | "minutes" => Self::Minute,
            "h" | "hr" | "hrs" | "hour" | "hours" => Self::Hour,
            "d" | "day" | "days" => Self::Day,
            "w" | "week" | "weeks" => Self::Week,
            "mon" | "mons" | "month" | "months" => Self::Month,
            "qtr" | "quarter" => Self::Quarter,
            "y" | "yr" | "yrs" | "year" | "years" => Self::Year,
            "dec" | "decs" | "decade" | "decades" => Self::Decade,
            "c" | "cent" | "century" | "centuries" => Self::Century,
            "mil" | "mils" | "millennium" | "millennia" => Self::Millennium,
            "timezone" => Self::Timezone,
            "timezone_h" => Self::TimezoneHour,
            "timezone_m" => Self::TimezoneMinute,
            _ => return None,
        })
    }

    /// Returns the field with this name in `extract`, ignoring case.
    pub fn parse_field(name: &str) -> Option<Self> {
        if let Some(unit) = Self::parse(name) {
            return Some(unit);
        }
        let mut buffer = [0; SIGNIFICANT_CHARS];
        Some(match significant_part(name, &mut buffer)? {
            "mm" => Self::Minute,
            "dow" => Self::DayOfWeek,
            "doy" => Self::DayOfYear,
            "isodow" => Self::IsoDayOfWeek,
            "isoyear" => Self::IsoYear,
            "j" | "jd" | "julian" => Self::Julian,
            "epoch" => Self::Epoch,
            _ => return None,
        })
    }
}

fn significant_part<'a>(name: &str, buffer: &'a mut [u8; SIGNIFICANT_CHARS]) -> Option<&'a str> {
    for (slot, byte) in buffer.iter_mut().zip(name.bytes()) {
        *slot = byte.to_ascii_lowercase();
    }
    str::from_utf8(&buffer[..name.len().min(SIGNIFICANT_CHARS)]).ok()
}
