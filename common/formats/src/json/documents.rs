//! JSON Schema documents and `$ref` resolution.

use percent_encoding::percent_decode_str;
use serde_json::Value as Json;

use crate::format::{Definition, FormatError};

pub(super) struct Documents {
    root: Json,
    imports: Vec<(String, Json)>,
}

/// A schema, and the document that it is a part of.
#[derive(Clone, Copy)]
pub(super) struct Part<'a> {
    document: &'a Json,
    pub(super) json: &'a Json,
}

impl<'a> Part<'a> {
    pub(super) fn inner(self, json: &'a Json) -> Part<'a> {
        Part { json, ..self }
    }

    /// The schemas in the array of a keyword such as `oneOf`.
    pub(super) fn list(self, keyword: &str) -> Vec<Part<'a>> {
        self.json[keyword].as_array().into_iter().flatten().map(|json| self.inner(json)).collect()
    }
}

impl Documents {
    pub(super) fn parse(definition: &Definition) -> Result<Documents, FormatError> {
        let parse = |text: &str| {
            serde_json::from_str(text)
                .map_err(|error| FormatError::schema(format!("the schema is not JSON: {error}")))
        };
        let imports =
            definition.imports.iter().map(|(name, text)| Ok((name.clone(), parse(text)?)));
        let imports = imports.collect::<Result<_, FormatError>>()?;
        Ok(Documents { root: parse(&definition.text)?, imports })
    }

    pub(super) fn root(&self) -> Part<'_> {
        Part { document: &self.root, json: &self.root }
    }

    /// Resolves the schema's `$ref`, if any. Never fetches a URL.
    pub(super) fn follow<'a>(&'a self, from: Part<'a>) -> Result<Option<Part<'a>>, FormatError> {
        let Some(reference) = from.json["$ref"].as_str() else { return Ok(None) };
        let (name, pointer) = reference.split_once('#').unwrap_or((reference, ""));
        let document = if name.is_empty() || from.document["$id"] == name {
            Some(from.document)
        } else {
            let mut imports = self.imports.iter();
            imports
                .find(|(import_name, json)| import_name == name || json["$id"] == name)
                .map(|(_, json)| json)
        };
        let pointer = percent_decode_str(pointer).decode_utf8_lossy();
        let part = document
            .and_then(|target| Some(Part { document: target, json: target.pointer(&pointer)? }));
        part.map(Some).ok_or_else(|| {
            FormatError::schema(format!("$ref {reference} is not in the schema or its references"))
        })
    }
}
