//! Warns of divisions whose result depends on how a record spells its numbers.

use super::{Compiler, Diagnostic};
use crate::cel::Expression;
use app_spec::ValueType;

impl Compiler<'_> {
    /// The app still runs with integer division, on which its keys and state may depend.
    pub(super) fn check_division(&mut self, expression: &Expression, path: &str) {
        let Some(problem) = expression.ambiguous_division() else { return };
        let sources = self.spec.sources.iter().map(|source| source.value);
        let mut formats = sources.chain(self.spec.tables.iter().map(|table| table.value));
        // A schema gives a field the same type in every record.
        let has_schemas =
            formats.all(|format| matches!(format, Some(ValueType::Avro | ValueType::Protobuf)));
        let warning = Diagnostic::expression(path, problem.clone());
        if !has_schemas && !self.warnings.contains(&warning) {
            self.warnings.push(warning);
        }
    }
}
