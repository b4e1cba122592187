//! Detects whether a stored document came from a different record.

use serde_json::Value as Json;

/// An ingest pipeline, or the mapping's `_source`, may have added and removed fields at any depth.
pub(crate) fn is_another(own: &Json, stored: &Json) -> bool {
    let has_fields = own.as_object().is_some_and(|own| !own.is_empty());
    has_fields && stored.is_object() && own != stored && agrees(own, stored) != Some(true)
}

/// Compares the values present in both documents; `None` if there are none.
fn agrees(own: &Json, stored: &Json) -> Option<bool> {
    let both = |one, other| one && other;
    match (own, stored) {
        (Json::Object(own), Json::Object(stored)) => {
            own.iter().filter_map(|(name, own)| agrees(own, stored.get(name)?)).reduce(both)
        }
        (Json::Array(own), Json::Array(stored)) if own.len() == stored.len() => {
            own.iter().zip(stored).filter_map(|(own, stored)| agrees(own, stored)).reduce(both)
        }
        // The originals write the decimal 2 as 2.0.
        (Json::Number(own), Json::Number(stored)) if own.is_f64() != stored.is_f64() => {
            Some(own.as_f64() == stored.as_f64())
        }
        _ => Some(own == stored),
    }
}
