//! The functions that an app declares. An engine outside this crate runs their bodies.

mod values;

use super::op::{EvalError, Result};
use crate::Value;
use crate::types::ResultType;
use function_api::{CallError, Function, Signature, Type};
use values::Converter;

#[derive(Debug)]
pub(crate) struct UserFunction {
    pub name: String,
    pub signature: Signature,
    /// The name and signature, such as `tax(net: decimal) -> decimal(2)`.
    pub usage: String,
    /// `None` if only the signature is checked.
    pub code: Option<Box<dyn Function>>,
}

impl UserFunction {
    pub(crate) fn new(name: &str, signature: Signature, code: Option<Box<dyn Function>>) -> Self {
        let params: Vec<_> =
            signature.params.iter().map(|(name, ty)| format!("{name}: {ty}")).collect();
        let usage = format!("{name}({}) -> {}", params.join(", "), signature.returns);
        UserFunction { name: name.to_owned(), signature, usage, code }
    }

    pub(crate) fn call(&self, args: &[Value]) -> Result<Value> {
        let Some(code) = &self.code else {
            return Err(EvalError::limit(format!(
                "function `{}` was compiled without an engine",
                self.name
            )));
        };
        let mut converter = Converter::default();
        let params = self.signature.params.iter().zip(args);
        let args = params.map(|((_, ty), arg)| converter.argument(arg, ty)).collect();
        code.call(args)
            .and_then(|result| converter.result(result))
            .map_err(|error| self.failure(&error))
    }

    /// Like every cause of a failed record, the message may quote the record.
    fn failure(&self, error: &CallError) -> EvalError {
        let detail = error.detail().map_or_default(|detail| format!(": {detail}"));
        let message = format!("function `{}`: {error}{detail}", self.name);
        match error {
            CallError::Limit(_) | CallError::Start(_) => EvalError::limit(message),
            _ => EvalError::function(message),
        }
    }
}

pub(super) fn result_type(ty: &Type) -> ResultType {
    match ty {
        Type::Bool => ResultType::Bool,
        Type::Int | Type::BigInt => ResultType::Int,
        Type::Double => ResultType::Double,
        Type::Decimal(places) => ResultType::Decimal(*places),
        Type::String => ResultType::String,
        Type::Bytes => ResultType::Bytes,
        Type::Timestamp => ResultType::Timestamp,
        Type::List(element) => ResultType::List(result_type(element).into()),
        Type::Map(value) => ResultType::Map(result_type(value).into()),
        Type::Record(fields) => ResultType::Record(
            fields.iter().map(|(name, ty)| (name.clone(), result_type(ty))).collect(),
        ),
        Type::Dyn => ResultType::Unknown,
    }
}
