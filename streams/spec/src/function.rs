//! User-defined functions.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A JavaScript function that every expression of the application can call.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Function {
    /// Name in expressions, such as `isValidIban`.
    #[schemars(length(min = 1, max = 63), regex(pattern = r"^[a-zA-Z_][a-zA-Z0-9_]*$"))]
    pub name: String,
    /// Parameters, in the order of the arguments.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub params: Vec<Parameter>,
    /// Type of the result, written like the type of a parameter.
    #[schemars(length(min = 1, max = 4096))]
    pub returns: String,
    /// JavaScript statements that `return` the result. They have no I/O, clock or randomness, and
    /// keep nothing between calls.
    #[schemars(length(min = 1, max = 65_536))]
    pub body: String,
}

/// A parameter of a function.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Parameter {
    /// Name of the variable in the body.
    #[schemars(length(min = 1, max = 63), regex(pattern = r"^[a-zA-Z_][a-zA-Z0-9_]*$"))]
    pub name: String,
    /// One of `bool`, `int`, `bigint`, `double`, `decimal`, `decimal(PLACES)`, `string`, `bytes`,
    /// `timestamp`, `dyn`, `list(TYPE)`, `map(string, TYPE)` and `{NAME: TYPE, …}`.
    #[serde(rename = "type")]
    #[schemars(length(min = 1, max = 4096))]
    pub type_: String,
}
