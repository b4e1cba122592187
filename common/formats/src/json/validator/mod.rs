//! Checks documents against a JSON Schema of the drafts 4 to 2020-12. `format` and `unevaluated*`
//! are not checked.

mod patterns;
mod scalars;

use std::collections::HashSet;

use bytes::Bytes;
use serde_json::Value as Json;

use self::patterns::Patterns;
use self::scalars::check_count;
use super::documents::{Documents, Part};
use super::text::Text;
use crate::deadline;
use crate::embedded::{self, JsonCodec};
use crate::format::{Definition, FormatError};
use crate::limits::{ValueBudget, check_depth};

/// Keywords, or items of a keyword's list, that count as one step of a check.
const ITEMS_PER_STEP: usize = 64;

pub(crate) struct Validator {
    documents: Documents,
    patterns: Patterns,
}

impl std::fmt::Debug for Validator {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Validator").finish_non_exhaustive()
    }
}

impl Validator {
    pub(crate) fn new(definition: &Definition) -> Result<Validator, FormatError> {
        Ok(Validator { documents: Documents::parse(definition)?, patterns: Patterns::default() })
    }
}

impl JsonCodec for Validator {
    fn encode(&self, json: &str, out: &mut Vec<u8>) -> Result<(), FormatError> {
        let check = Validation { validator: self, steps: ValueBudget::for_bytes(json.len()) };
        check.value(self.documents.root(), &embedded::parse(json)?, 0)??;
        out.extend(json.as_bytes());
        Ok(())
    }

    fn decode(&self, payload: &Bytes, out: &mut Vec<u8>) -> Result<(), FormatError> {
        out.extend(Text::parse(payload)?.0.as_bytes());
        Ok(())
    }
}

/// The inner error is a mismatch. The outer error means undecidable, which `not` must not treat as
/// a mismatch.
type ValidationResult = Result<Result<(), FormatError>, FormatError>;

const VALID: ValidationResult = Ok(Ok(()));

fn violation(keyword: &str) -> ValidationResult {
    Ok(Err(FormatError::data(format!("the value does not meet the schema's \"{keyword}\""))))
}

/// The first result that is not [`VALID`].
fn all(mut results: impl Iterator<Item = ValidationResult>) -> ValidationResult {
    results.find(|result| !matches!(result, Ok(Ok(())))).unwrap_or(VALID)
}

struct Validation<'a> {
    validator: &'a Validator,
    steps: ValueBudget,
}

impl<'a> Validation<'a> {
    fn value(&self, schema: Part<'a>, value: &Json, depth: usize) -> ValidationResult {
        check_depth(depth)?;
        self.steps.take(1)?;
        let keywords = match schema.json {
            Json::Object(keywords) => keywords,
            Json::Bool(false) => {
                return Ok(Err(FormatError::data("the schema allows no value here")));
            }
            _ => return VALID,
        };
        self.steps.take(keywords.len() / ITEMS_PER_STEP)?;
        all(keywords.iter().map(|(name, rule)| self.keyword(schema, name, rule, value, depth + 1)))
    }

    fn keyword(
        &self,
        schema: Part<'a>,
        keyword: &str,
        rule: &'a Json,
        value: &Json,
        depth: usize,
    ) -> ValidationResult {
        deadline::step()?;
        self.steps.take(rule.as_array().map_or(0, Vec::len) / ITEMS_PER_STEP)?;
        let check = |part| self.value(part, value, depth);
        let count_matches = || {
            let count = |sum, part| Ok::<_, FormatError>(sum + usize::from(check(part)?.is_ok()));
            schema.list(keyword).into_iter().try_fold(0, count)
        };
        let is_valid = match (keyword, value) {
            ("$ref", _) => return self.validator.documents.follow(schema)?.map_or(VALID, check),
            ("allOf", _) => return all(schema.list(keyword).into_iter().map(check)),
            ("anyOf", _) => count_matches()? > 0,
            ("oneOf", _) => count_matches()? == 1,
            ("not", _) => check(schema.inner(rule))?.is_err(),
            ("if", _) => {
                let next = if check(schema.inner(rule))?.is_ok() { "then" } else { "else" };
                return check(schema.inner(&schema.json[next]));
            }
            ("type" | "enum" | "const", _) => scalars::is_allowed(keyword, rule, value),
            ("pattern", Json::String(text)) => {
                self.matches(rule.as_str().unwrap_or_default(), text)?
            }
            (_, Json::String(text)) => scalars::check_text(keyword, rule, text),
            (_, Json::Number(_)) => scalars::check_number(schema.json, keyword, rule, value),
            (_, Json::Array(items)) => return self.array(schema, keyword, rule, items, depth),
            (_, Json::Object(_)) => return self.object(schema, keyword, rule, value, depth),
            _ => true,
        };
        if is_valid { VALID } else { violation(keyword) }
    }

    fn matches(&self, pattern: &str, text: &str) -> Result<bool, FormatError> {
        self.steps.take(1)?;
        self.validator.patterns.matches(pattern, text, &self.steps)
    }

    fn array(
        &self,
        schema: Part<'a>,
        keyword: &str,
        rule: &'a Json,
        items: &[Json],
        depth: usize,
    ) -> ValidationResult {
        let check = |rule, item| self.value(schema.inner(rule), item, depth);
        let check_from = |first: usize| all(items.iter().skip(first).map(|item| check(rule, item)));
        let list_len = |keyword| schema.json[keyword].as_array().map(Vec::len);
        let is_valid = match (keyword, rule) {
            ("items" | "prefixItems", Json::Array(rules)) => {
                return all(rules.iter().zip(items).map(|(rule, item)| check(rule, item)));
            }
            ("items", _) => return check_from(list_len("prefixItems").unwrap_or(0)),
            ("additionalItems", _) => return list_len("items").map_or(VALID, check_from),
            ("minItems" | "maxItems", _) => check_count(keyword, rule, items.len()),
            ("uniqueItems", Json::Bool(true)) => {
                items.iter().collect::<HashSet<_>>().len() == items.len()
            }
            ("contains", _) => {
                let mut count = 0;
                for item in items {
                    count += usize::from(check(rule, item)?.is_ok());
                }
                count as f64 >= schema.json["minContains"].as_f64().unwrap_or(1.0)
                    && check_count("maxContains", &schema.json["maxContains"], count)
            }
            _ => true,
        };
        if is_valid { VALID } else { violation(keyword) }
    }

    fn object(
        &self,
        schema: Part<'a>,
        keyword: &str,
        rule: &'a Json,
        object: &Json,
        depth: usize,
    ) -> ValidationResult {
        let members = || object.as_object().into_iter().flatten();
        let rules = || rule.as_object().into_iter().flatten();
        let check = |rule, name: &str, value: &Json| -> ValidationResult {
            Ok(self.value(schema.inner(rule), value, depth)?.map_err(|error| error.in_field(name)))
        };
        match keyword {
            "properties" => {
                all(members()
                    .filter_map(|(name, member)| Some(check(rule.get(name)?, name, member))))
            }
            "patternProperties" => all(rules().flat_map(|(pattern, rule)| {
                members().map(move |(name, member)| match self.matches(pattern, name)? {
                    true => check(rule, name, member),
                    false => VALID,
                })
            })),
            "additionalProperties" => all(members().map(|(name, member)| {
                if self.is_declared(schema.json, name)? { VALID } else { check(rule, name, member) }
            })),
            "propertyNames" => {
                all(members().map(|(name, _)| check(rule, name, &name.as_str().into())))
            }
            "required" => required(rule, object),
            "dependencies" | "dependentRequired" | "dependentSchemas" => all(rules()
                .filter(|(name, _)| object.get(name).is_some())
                .map(|(_, rule)| match rule {
                    Json::Array(_) => required(rule, object),
                    _ => self.value(schema.inner(rule), object, depth),
                })),
            "minProperties" | "maxProperties" if !check_count(keyword, rule, members().count()) => {
                violation(keyword)
            }
            _ => VALID,
        }
    }

    fn is_declared(&self, schema: &Json, name: &str) -> Result<bool, FormatError> {
        let mut is_declared = schema["properties"].get(name).is_some();
        for (pattern, _) in schema["patternProperties"].as_object().into_iter().flatten() {
            is_declared = is_declared || self.matches(pattern, name)?;
        }
        Ok(is_declared)
    }
}

fn required(names: &Json, object: &Json) -> ValidationResult {
    let mut names = names.as_array().into_iter().flatten().filter_map(Json::as_str);
    match names.find(|name| object.get(name).is_none()) {
        Some(name) => Ok(Err(FormatError::data("it is required").in_field(name))),
        None => VALID,
    }
}
