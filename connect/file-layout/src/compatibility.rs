//! [`Compatibility`]: the handling of schema changes within a file.

use connect_api::config::{ConfigProblem, Parsed};
use connect_api::{Schema, SchemaAndValue};

use crate::{keys, projection};

/// The values of `schema.compatibility`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Compatibility {
    /// Every schema change starts a new file.
    None,
    /// A newer version starts a new file, and an older one is projected.
    Backward,
    /// An older version starts a new file, and a newer one is projected.
    Forward,
    /// As `Backward`.
    Full,
}

/// The result of matching a value against a file's schema.
#[derive(Clone, Debug, PartialEq)]
pub enum Fit {
    Same,
    /// The value projected to the file's schema.
    Projected(SchemaAndValue),
    /// The value needs a new file with its schema.
    NewFile,
}

impl Compatibility {
    pub(crate) fn new(parsed: &Parsed) -> Result<Compatibility, ConfigProblem> {
        match parsed.text(keys::COMPATIBILITY).unwrap_or_default().to_ascii_uppercase().as_str() {
            "" | "NONE" => Ok(Compatibility::None),
            "BACKWARD" => Ok(Compatibility::Backward),
            "FORWARD" => Ok(Compatibility::Forward),
            "FULL" => Ok(Compatibility::Full),
            _ => {
                let reason = "it must be NONE, BACKWARD, FORWARD or FULL";
                Err(ConfigProblem::invalid(keys::COMPATIBILITY, reason))
            }
        }
    }

    /// Matches `value` against the schema `file`. Values that are unversioned or cannot be
    /// projected start a new file.
    pub fn fit(self, file: Option<&Schema>, value: &SchemaAndValue) -> Fit {
        if value.schema.as_ref() == file || *value == SchemaAndValue::NULL {
            return Fit::Same;
        }
        let (Some(from), Some(to)) = (&value.schema, file) else { return Fit::NewFile };
        let may_project = match (self, from.version().zip(to.version())) {
            (Compatibility::None, _) | (_, None) => false,
            (Compatibility::Forward, Some((from, to))) => from > to,
            (Compatibility::Backward | Compatibility::Full, Some((from, to))) => from < to,
        };
        let projected = may_project.then(|| projection::project(&value.value, from, to)).flatten();
        projected
            .map_or(Fit::NewFile, |value| Fit::Projected(SchemaAndValue::new(to.clone(), value)))
    }
}
