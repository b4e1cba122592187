//! Converts the result of a `timestamp` expression.

use crate::cel::epoch_millis;
use crate::{ProcessError, Value};

pub(crate) const TIME_FORMS: &str = "a time is milliseconds since 1970 as an int, or text such as 2009-02-13 23:31:30; convert others with int(…), timestamp(seconds) or parseTime(text, pattern)";

pub(crate) fn milliseconds(time: &Value) -> Result<i64, ProcessError> {
    let milliseconds = match &*time.unwrapped().operand() {
        Value::Int(milliseconds) => time.logical_millis().or(Some(*milliseconds)),
        // A fraction suggests seconds.
        Value::Double(double) if double.fract() == 0.0 && *double < i64::MAX as f64 => {
            Some(*double as i64)
        }
        Value::String(text) => epoch_millis(text),
        _ => None,
    };
    let non_negative = milliseconds.filter(|milliseconds| *milliseconds >= 0);
    non_negative.ok_or_else(|| {
        ProcessError::Record(format!(
            "this {} is not a time from 1970 on: {TIME_FORMS}",
            time.type_of()
        ))
    })
}
