//! Parameters of a query string or a form.

use std::str::FromStr;

use axum::extract::{FromRequest, Request};
use bytes::Bytes;
use jiff::{Timestamp, civil, tz};
use serde::de::{DeserializeOwned, value};
use url::form_urlencoded;

use crate::{Error, Result};

/// URL-encoded parameters in their original order. As an extractor, reads the request's body.
#[derive(Clone, Default)]
pub(crate) struct Params(Vec<(String, String)>);

impl Params {
    pub(crate) fn decode(encoded: &[u8]) -> Self {
        Self(form_urlencoded::parse(encoded).into_owned().collect())
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// Returns the first value. An empty value counts as missing, since forms submit blank fields.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.iter().find(|(key, value)| *key == name && !value.is_empty()).map(|(_, value)| value)
    }

    /// Returns every value of a repeated parameter.
    pub(crate) fn all(&self, name: &str) -> Vec<&str> {
        self.iter().filter(|(key, _)| *key == name).map(|(_, value)| value).collect()
    }

    pub(crate) fn required(&self, name: &str) -> Result<&str> {
        self.get(name).ok_or_else(|| Error::invalid(format!("The field \"{name}\" is required.")))
    }

    /// Parses an optional value.
    pub(crate) fn parse<T: FromStr>(&self, name: &str) -> Result<Option<T>> {
        let Some(value) = self.get(name) else { return Ok(None) };
        value.trim().parse().map(Some).map_err(|_| invalid(name, value))
    }

    /// Parses an optional number that is not negative.
    pub(crate) fn count(&self, name: &str) -> Result<Option<i64>> {
        match self.parse::<i64>(name)? {
            Some(count @ ..0) => Err(invalid(name, &count.to_string())),
            count => Ok(count),
        }
    }

    /// Parses an optional variant of an enum.
    pub(crate) fn choice<T: DeserializeOwned>(&self, name: &str) -> Result<Option<T>> {
        let Some(text) = self.get(name) else { return Ok(None) };
        let variant = T::deserialize(value::StrDeserializer::<value::Error>::new(text));
        variant.map(Some).map_err(|_| invalid(name, text))
    }

    /// Parses a required date, time or number of milliseconds since the epoch. The default time
    /// zone is UTC.
    pub(crate) fn time_ms(&self, name: &str) -> Result<i64> {
        let text = self.required(name)?.trim();
        let utc = |_| tz::Offset::UTC.to_timestamp(text.parse::<civil::DateTime>()?);
        let time = text.parse().or_else(utc).map(Timestamp::as_millisecond);
        // Kafka gives negative timestamps special meanings.
        time.or_else(|_| text.parse()).ok().filter(|ms| *ms >= 0).ok_or_else(|| {
            invalid(name, text).with_remedy("Enter a time such as 2026-01-31 14:30:00.")
        })
    }

    /// Parses a value that has one `name=value` per line.
    pub(crate) fn assignments(&self, name: &str) -> Result<Vec<(&str, &str)>> {
        let lines = self.get(name).unwrap_or_default().lines().filter(|it| !it.trim().is_empty());
        let invalid = |line| invalid(name, line).with_remedy("Write one name=value per line.");
        lines.map(|line| line.split_once('=').ok_or_else(|| invalid(line))).collect()
    }

    /// Checks that the user typed `name` into the dialog of `ui.confirm`.
    pub(crate) fn confirm(&self, name: &str) -> Result<()> {
        if self.get("confirm") == Some(name) {
            return Ok(());
        }
        Err(Error::invalid(format!("Type \"{name}\" to confirm.")))
    }
}

fn invalid(name: &str, value: &str) -> Error {
    Error::invalid(format!("\"{value}\" is not valid for \"{name}\"."))
}

impl FromRequest<()> for Params {
    type Rejection = Error;

    async fn from_request(request: Request, (): &()) -> Result<Self> {
        match Bytes::from_request(request, &()).await {
            Ok(body) => Ok(Self::decode(&body)),
            Err(rejection) => Err(Error::new(rejection.status(), rejection.body_text())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_times() {
        let time = |text: &str| Params(vec![("t".to_owned(), text.to_owned())]).time_ms("t").ok();
        for text in ["1970-01-02", "1970-01-02 00:00:00.000Z", "1970-01-02T01:00+01:00", "86400000"]
        {
            assert_eq!(time(text), Some(86_400_000), "{text}");
        }
        assert_eq!(["", "-1", "noon"].map(time), [None; 3]);
    }
}
