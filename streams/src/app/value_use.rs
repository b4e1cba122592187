//! Declares how steps use their input values, so that sources can omit the other fields.

use crate::compiler::Compiler;
use crate::topology::ValueUse;
use crate::value::Fields;
use app_spec::operations::{Join, LeftJoin};
use app_spec::{Operation, Step};

/// `reads` is the union over the step's expressions, which run in the node with the step's name. An
/// operation that stores, delays or prints values must not be listed here.
pub(super) fn declare(compiler: &mut Compiler<'_>, step: &Step, reads: Fields) {
    let is_table = |name: &str| {
        compiler.globals.contains_key(name)
            || matches!(compiler.flows.get(name), Some(Some(flow)) if flow.is_table())
    };
    let is_forwarded = match &step.operation {
        Operation::Filter(_)
        | Operation::FilterNot(_)
        | Operation::SelectKey(_)
        | Operation::Merge(_) => true,
        Operation::Split(split) => {
            let rest = format!("{}-default", &*step.name);
            for child in split.branches.iter().map(|branch| &*branch.name).chain([&*rest]) {
                compiler.graph.set_value_use(child, ValueUse::forwarding(Fields::none()));
            }
            true
        }
        Operation::GroupBy(group) => group.value.is_none(),
        Operation::Map(_)
        | Operation::MapValues(_)
        | Operation::FlatMap(_)
        | Operation::FlatMapValues(_)
        | Operation::Count(_)
        | Operation::Summarize(_)
        | Operation::Aggregate(_) => false,
        Operation::Join(Join { with, .. }) | Operation::LeftJoin(LeftJoin { with, .. })
            if is_table(with) =>
        {
            false
        }
        _ => return,
    };
    compiler.graph.set_value_use(&step.name, ValueUse { reads, is_forwarded });
}
