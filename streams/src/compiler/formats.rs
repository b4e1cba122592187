//! The formats that an app declares for its topics.

use super::{Compiler, Environment};
use crate::{Format, Serde};
use app_spec::ValueType;

/// Factory for schema registry formats, implemented by `streams-formats`.
pub trait SchemaFormats {
    /// Validates a registry URL without contacting the registry.
    fn check_url(&self, url: &str) -> Result<(), String>;

    /// Validates the schema and creates a format without contacting the registry.
    fn format(&self, usage: &SchemaUse<'_>) -> Result<Format, String>;
}

/// The keys or values of one topic, in a format that uses a registry.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct SchemaUse<'a> {
    pub language: ValueType,
    /// Keys are read without logical types.
    pub is_key: bool,
    /// `None` in an app's tests, whose topics have JSON instead.
    pub url: Option<&'a str>,
    /// `None` for an input topic.
    pub subject: Option<&'a str>,
    /// The schema to register under the subject.
    pub schema: Option<&'a str>,
}

/// Rejects every registry format with the given message.
#[derive(Clone, Copy, Debug)]
pub struct NoSchemaFormats(pub &'static str);

pub(crate) const NO_SCHEMA_FORMATS: NoSchemaFormats = NoSchemaFormats(
    "this format uses a schema registry: call compile_app_with or test_app_with, with the crate streams-formats",
);

impl SchemaFormats for NoSchemaFormats {
    fn check_url(&self, _url: &str) -> Result<(), String> {
        Ok(())
    }

    fn format(&self, _usage: &SchemaUse<'_>) -> Result<Format, String> {
        Err(self.0.to_owned())
    }
}

/// Output settings for a sink's keys or values.
#[derive(Clone, Copy)]
pub(crate) struct Written<'a> {
    pub subject: &'a str,
    pub schema: Option<&'a str>,
}

impl Compiler<'_> {
    pub(crate) fn check_registry(&mut self) {
        let Some(registry) = &self.spec.schema_registry else { return };
        if let Err(message) = self.environment.formats.check_url(&registry.url) {
            self.report("schemaRegistry.url", message);
        }
    }

    /// Resolves the format at `path`. On error, falls back to JSON, which has the same type as
    /// registry formats.
    pub(crate) fn format(
        &mut self,
        ty: ValueType,
        written: Option<Written<'_>>,
        path: &str,
    ) -> Format {
        if let Some(format) = Format::from_name(ty.name()) {
            return format;
        }
        if ty == ValueType::Csv {
            // `Compiler::csv` resolves the format of values.
            if path.ends_with(".key") {
                self.report(path, "only values can be csv: use parseCsv() or toCsv() for keys");
            }
            return Serde::Json.into();
        }
        let spec = self.spec;
        let Environment { formats, for_tests, .. } = self.environment;
        let url = spec.schema_registry.as_ref().map(|registry| registry.url.as_str());
        let usage = SchemaUse {
            language: ty,
            is_key: path.ends_with(".key"),
            // An invalid URL is reported at its own field.
            url: url.filter(|url| !for_tests && formats.check_url(url).is_ok()),
            subject: written.map(|written| written.subject),
            schema: written.and_then(|written| written.schema),
        };
        let message = match (formats.format(&usage), url) {
            (Ok(format), Some(_)) => return format,
            (Ok(_), None) => format!(
                "{} needs a schema registry: add `schemaRegistry: {{url: …}}` to the app",
                ty.name()
            ),
            (Err(message), _) => message,
        };
        // A sink has one format for each of its topics.
        if !self.diagnostics.iter().any(|diagnostic| diagnostic.path == path) {
            self.report(path, message);
        }
        Serde::Json.into()
    }
}

#[cfg(test)]
mod tests;
