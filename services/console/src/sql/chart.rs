//! Decides whether a result is a time series, and arranges it for a chart.

use std::collections::{BTreeSet, HashSet};

use serde::Serialize;
use sql_types::{Datum, Field, Type, Zone, text};

use super::table::is_numeric;

/// The number of line styles in `chart.js`.
const MAX_SERIES: usize = 8;
const MAX_LABEL_CHARS: usize = 40;

/// Series that share a time axis.
#[derive(Debug, PartialEq, Serialize)]
pub(super) struct Chart {
    /// Seconds since the epoch, in ascending order.
    times: Vec<f64>,
    /// The name of each series, and its value at each of the times.
    series: Vec<(String, Vec<Option<f64>>)>,
    omitted_series: usize,
}

/// The indexes of the columns that a chart uses.
struct Roles {
    time: usize,
    label: Option<usize>,
    values: Vec<usize>,
}

impl Roles {
    /// Further time columns, such as the end of a window, are ignored.
    fn of(columns: &[Field]) -> Option<Self> {
        let mut time = None;
        let mut label = None;
        let mut values = Vec::new();
        for (index, column) in columns.iter().enumerate() {
            match &column.ty {
                Type::Date | Type::Timestamp | Type::TimestampTz => time = time.or(Some(index)),
                Type::Text | Type::Varchar | Type::Char | Type::Bool | Type::Uuid
                    if label.is_none() =>
                {
                    label = Some(index);
                }
                ty if is_numeric(ty) => values.push(index),
                _ => return None,
            }
        }
        (!values.is_empty()).then_some(Self { time: time?, label, values })
    }
}

/// A row, with its position in the chart.
struct Point<'a> {
    time_us: i64,
    /// `None` is null, or the label of every row if there is no such column.
    label: Option<String>,
    row: &'a [Datum],
}

impl<'a> Point<'a> {
    fn new(row: &'a [Datum], roles: &Roles) -> Option<Self> {
        let time = match row.get(roles.time)? {
            Datum::Date(date) => date.timestamp().ok()?,
            value => value.as_timestamp().ok()?,
        };
        let label = match roles.label.and_then(|index| row.get(index)) {
            None | Some(Datum::Null) => None,
            Some(Datum::Bool(value)) => Some(value.to_string()),
            Some(value) => Some(text::to_string(value, Zone::utc()).ok()?),
        };
        time.is_finite().then_some(Self { time_us: time.0, label, row })
    }
}

impl Chart {
    /// Returns `None` unless each row has its own point, and some series has a line to draw.
    pub(super) fn new(columns: &[Field], rows: &[Vec<Datum>]) -> Option<Self> {
        let roles = Roles::of(columns)?;
        let points: Vec<_> =
            rows.iter().map(|row| Point::new(row, &roles)).collect::<Option<_>>()?;
        let positions: HashSet<_> = points.iter().map(|it| (it.time_us, &it.label)).collect();
        let labels: BTreeSet<_> = points.iter().map(|it| &it.label).collect();
        if positions.len() < points.len() || labels.len() == points.len() {
            return None;
        }
        let times = Vec::from_iter(points.iter().map(|it| it.time_us).collect::<BTreeSet<_>>());

        let mut series = Vec::new();
        let all = labels.iter().flat_map(|label| roles.values.iter().map(move |it| (*label, *it)));
        for (label, column) in all.take(MAX_SERIES) {
            let mut values = vec![None; times.len()];
            for point in points.iter().filter(|point| point.label == *label) {
                let index = times.partition_point(|time| *time < point.time_us);
                values[index] = point.row.get(column).and_then(number);
            }
            series.push((series_name(&roles, label.as_deref(), &columns[column].name), values));
        }
        Some(Self {
            times: times.iter().map(|time_us| *time_us as f64 / 1e6).collect(),
            omitted_series: labels.len() * roles.values.len() - series.len(),
            series,
        })
    }
}

fn series_name(roles: &Roles, label: Option<&str>, column: &str) -> String {
    let label = match label {
        None => "NULL".to_owned(),
        Some("") => "''".to_owned(),
        Some(text) => match text.char_indices().nth(MAX_LABEL_CHARS) {
            Some((end, _)) => format!("{}…", &text[..end]),
            None => text.to_owned(),
        },
    };
    match (roles.label, roles.values.len()) {
        (None, _) => column.to_owned(),
        (Some(_), 1) => label,
        (Some(_), _) => format!("{label} · {column}"),
    }
}

/// Returns `None` for null, and for the numbers that have no position on an axis.
fn number(value: &Datum) -> Option<f64> {
    let number = match value {
        Datum::Float4(number) => f64::from(*number),
        Datum::Float8(number) => *number,
        Datum::Numeric(number) => number.to_f64().ok()?,
        _ => value.as_integer().ok()? as f64,
    };
    number.is_finite().then_some(number)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Parses rows of space-separated values, with `-` for null. The columns are `c0`, `c1` and so on.
    fn chart(types: &[Type], rows: &[&str]) -> Option<Chart> {
        let field = |(index, ty): (usize, &Type)| Field::new(format!("c{index}"), ty.clone());
        let value = |(value, ty): (&str, &Type)| match value {
            "-" => Datum::Null,
            _ => text::parse(value, ty, Zone::utc()).unwrap(),
        };
        let rows = rows.iter().map(|row| row.split(' ').zip(types).map(value).collect());
        Chart::new(&Vec::from_iter(types.iter().enumerate().map(field)), &Vec::from_iter(rows))
    }

    #[test]
    fn orders_times_and_draws_each_numeric_column() {
        let types = [Type::Int8, Type::Date, Type::Date, Type::Numeric];
        let expected = Chart {
            times: vec![0.0, 86_400.0],
            series: vec![
                ("c0".to_owned(), vec![None, Some(-2.0)]),
                ("c3".to_owned(), vec![Some(1.5), None]),
            ],
            omitted_series: 0,
        };
        assert_eq!(chart(&types, &["-2 1970-01-02 - NaN", "- 1970-01-01 - 1.5"]), Some(expected));
    }

    #[test]
    fn draws_a_series_for_each_label() {
        let types = [Type::TimestampTz, Type::Text, Type::Int4];
        let chart = chart(&types, &["2026-01-01 eu 1", "2026-01-02 eu 2", "2026-01-02 - 3"]);
        let expected = [
            ("NULL".to_owned(), vec![None, Some(3.0)]),
            ("eu".to_owned(), vec![Some(1.0), Some(2.0)]),
        ];
        assert_eq!(chart.unwrap().series, expected);
    }

    #[test]
    fn counts_the_omitted_series() {
        let rows =
            Vec::from_iter((0..20).map(|it| format!("2026-01-0{} {} 1", 1 + it % 2, it / 2)));
        let rows = Vec::from_iter(rows.iter().map(String::as_str));
        let chart = chart(&[Type::Date, Type::Text, Type::Int4], &rows).unwrap();
        assert_eq!((chart.series.len(), chart.omitted_series), (MAX_SERIES, 2));
    }

    #[test]
    fn other_results_have_no_chart() {
        use Type::{Date, Int4, Text};
        let cases: [(&[Type], &[&str]); 9] = [
            (&[Date, Int4], &[]),
            (&[Date, Int4], &["2026-01-01 1"]),
            (&[Date, Int4], &["2026-01-01 1", "2026-01-01 2", "2026-01-02 3"]),
            (&[Date, Int4], &["2026-01-01 1", "2026-01-02 2", "- 3"]),
            (&[Date, Int4], &["2026-01-01 1", "infinity 2"]),
            (&[Int4, Int4], &["1 1", "2 2"]),
            (&[Date, Text], &["2026-01-01 a", "2026-01-02 a"]),
            (&[Date, Text, Int4], &["2026-01-01 a 1", "2026-01-02 b 2"]),
            (&[Date, Text, Text, Int4], &["2026-01-01 a a 1", "2026-01-02 a a 2"]),
        ];
        for (types, rows) in cases {
            assert_eq!(chart(types, rows), None, "{rows:?}");
        }
    }
}
