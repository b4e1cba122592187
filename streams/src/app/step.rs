//! Passes a step to its operator.

use super::{result_schema, value_use};
use crate::compiler::{Compiler, Ending, Flow, Operator, StepCompiler};
use crate::value::Fields;
use app_spec::Step;
use app_spec::operations::Visitor;

pub(super) fn compile(
    compiler: &mut Compiler<'_>,
    flow: Flow,
    step: &Step,
    next: Option<&Step>,
    path: &str,
) -> Option<(Flow, Ending)> {
    let is_reserved = compiler.reserve_name(&step.name, path);
    let path = format!("{path}.{}", step.operation.name());
    let mut reads = Fields::none();
    let context = StepCompiler::new(compiler, step, next, path, &mut reads);
    let compiled = step.operation.dispatch(Call(context, flow.clone())).filter(|_| is_reserved)?;
    value_use::declare(compiler, step, reads);
    result_schema::add_step(compiler, &step.operation, &flow, &compiled.0);
    Some(compiled)
}

impl<T: Operator> Visitor<T, Option<(Flow, Ending)>> for Call<'_, '_> {
    fn visit(mut self, operation: &T) -> Option<(Flow, Ending)> {
        Some((operation.compile(&mut self.0, self.1)?, T::ENDING))
    }
}

struct Call<'a, 's>(StepCompiler<'a, 's>, Flow);
