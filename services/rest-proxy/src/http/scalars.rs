//! Lenient deserializers for body fields.

use std::any::type_name;
use std::fmt;
use std::marker::PhantomData;
use std::str::FromStr;

use serde::de::{Error, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

/// A scalar that accepts a string, number or boolean representation. Errors omit the value.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Lenient<T>(pub(crate) T);

impl<'de, T: FromStr> Deserialize<'de> for Lenient<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Scalar(PhantomData))
    }
}

struct Scalar<T>(PhantomData<T>);

impl<T: FromStr> Visitor<'_> for Scalar<T> {
    type Value = Lenient<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match type_name::<T>() {
            "bool" => "true or false",
            "i16" | "i32" | "i64" => "an integer within range",
            _ => "a string",
        })
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Lenient<T>, E> {
        let parsed = text.parse().or_else(|_| text.trim().to_ascii_lowercase().parse());
        parsed
            .map(Lenient)
            .map_err(|_| E::custom(format!("expected {}", &self as &dyn serde::de::Expected)))
    }

    fn visit_bool<E: Error>(self, flag: bool) -> Result<Lenient<T>, E> {
        self.visit_str(&flag.to_string())
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<Lenient<T>, E> {
        self.visit_str(&number.to_string())
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<Lenient<T>, E> {
        self.visit_str(&number.to_string())
    }

    fn visit_f64<E: Error>(self, number: f64) -> Result<Lenient<T>, E> {
        self.visit_str(&number.to_string())
    }
}

/// Milliseconds since 1970, from a text such as `2026-01-31T12:00:00Z`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Time(pub(crate) i64);

impl<'de> Deserialize<'de> for Time {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Time, D::Error> {
        let Lenient::<String>(text) = Lenient::deserialize(deserializer)?;
        let ms =
            text.trim().parse().ok().map(jiff::Timestamp::as_millisecond).filter(|ms| *ms >= 0);
        ms.map(Time).ok_or_else(|| {
            Error::custom("expected a time from 1970 on, such as 2026-01-31T12:00:00Z")
        })
    }
}

/// An array limited to `N` items, because small items are larger in memory than in the body.
#[derive(Debug)]
pub(crate) struct AtMost<T, const N: usize>(pub(crate) Vec<T>);

impl<'de, T: Deserialize<'de>, const N: usize> Deserialize<'de> for AtMost<T, N> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_seq(AtMost(Vec::new()))
    }
}

impl<'de, T: Deserialize<'de>, const N: usize> Visitor<'de> for AtMost<T, N> {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array")
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut items: A) -> Result<Self, A::Error> {
        while let Some(item) = items.next_element()? {
            if self.0.len() == N {
                return Err(Error::custom(format!("the array has more than {N} items")));
            }
            self.0.push(item);
        }
        Ok(self)
    }
}
