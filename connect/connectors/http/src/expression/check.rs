//! Parses an expression, resolves its variables, and limits its size.

use std::collections::BTreeSet;
use std::thread;

use cel::common::ast::{EntryExpr, Expr};
use cel::{Env, IdedExpr};

use super::{Variable, optional};

const MAX_BYTES: usize = 2_048;
/// Evaluation is recursive, and runs on the stack of a task.
pub(super) const MAX_DEPTH: usize = 24;
const MAX_NESTED_LOOPS: usize = 2;
/// The parser needs more than 8 MiB at its recursion limit. Untouched pages cost nothing.
const PARSER_STACK_BYTES: usize = 256 << 20;
/// The parser's errors have no kinds.
const PARSER_DEPTH_MESSAGE: &str = "Recursion limit";
/// The identifiers that name a type or a namespace.
const BUILT_IN: [&str; 10] =
    ["bool", "bytes", "double", "int", "list", "map", "null_type", "optional", "string", "strings"];

#[derive(Debug, thiserror::Error)]
pub(super) enum CompileError {
    #[error("the expression exceeds {MAX_BYTES} bytes")]
    TooLong,
    #[error("syntax error in column {0}; see cel.dev for the syntax of expressions")]
    Syntax(isize),
    #[error("unknown variable `{name}`; use {known}")]
    UnknownVariable { name: String, known: String },
    #[error("the expression is nested too deeply")]
    TooDeep,
    #[error("the expression nests more than {MAX_NESTED_LOOPS} loops")]
    TooManyLoops,
    #[error("messages are not supported; write a map")]
    Message,
    #[error("the parser could not run")]
    Parser,
}

/// Returns the syntax tree, and those of the `known` variables that it uses.
pub(super) fn compile(
    env: &Env,
    source: &str,
    known: &[Variable],
) -> Result<(IdedExpr, BTreeSet<Variable>), CompileError> {
    if source.len() > MAX_BYTES {
        return Err(CompileError::TooLong);
    }
    let run = || {
        let mut root = env.parser().parse(source).map_err(|parse| match parse.errors.first() {
            Some(error) if error.msg.contains(PARSER_DEPTH_MESSAGE) => CompileError::TooDeep,
            error => CompileError::Syntax(error.map_or(1, |error| error.pos.1.max(1))),
        })?;
        optional::guard_operands(&mut root);
        let mut checker = Checker { known, used: BTreeSet::new(), loop_variables: Vec::new() };
        checker.check(&root, 1)?;
        let used = checker.used;
        Ok((root, used))
    };
    thread::scope(|scope| {
        let parser = thread::Builder::new().stack_size(PARSER_STACK_BYTES).spawn_scoped(scope, run);
        parser.ok().and_then(|parser| parser.join().ok()).unwrap_or(Err(CompileError::Parser))
    })
}

struct Checker<'a> {
    known: &'a [Variable],
    used: BTreeSet<Variable>,
    /// The element and the accumulator of each enclosing loop.
    loop_variables: Vec<[&'a str; 2]>,
}

impl<'a> Checker<'a> {
    fn check(&mut self, node: &'a IdedExpr, depth: usize) -> Result<(), CompileError> {
        if depth > MAX_DEPTH {
            return Err(CompileError::TooDeep);
        }
        let depth = depth + 1;
        match &node.expr {
            Expr::Unspecified | Expr::Literal(_) => Ok(()),
            Expr::Ident(name) => self.resolve(name),
            Expr::Select(select) => self.check(&select.operand, depth),
            Expr::List(list) => self.check_all(&list.elements, depth),
            Expr::Call(call) => {
                self.check_all(call.target.as_deref().into_iter().chain(&call.args), depth)
            }
            Expr::Map(map) => map.entries.iter().try_for_each(|entry| match &entry.expr {
                EntryExpr::MapEntry(entry) => self.check_all([&entry.key, &entry.value], depth),
                EntryExpr::StructField(_) => Err(CompileError::Message),
            }),
            Expr::Struct(_) => Err(CompileError::Message),
            Expr::Comprehension(it) => {
                self.check_all([&it.iter_range, &it.accu_init], depth)?;
                if self.loop_variables.len() == MAX_NESTED_LOOPS {
                    return Err(CompileError::TooManyLoops);
                }
                self.loop_variables.push([&it.iter_var, &it.accu_var]);
                self.check_all([&it.loop_cond, &it.loop_step, &it.result], depth)?;
                self.loop_variables.pop();
                Ok(())
            }
        }
    }

    fn check_all(
        &mut self,
        nodes: impl IntoIterator<Item = &'a IdedExpr>,
        depth: usize,
    ) -> Result<(), CompileError> {
        nodes.into_iter().try_for_each(|node| self.check(node, depth))
    }

    fn resolve(&mut self, name: &str) -> Result<(), CompileError> {
        if self.loop_variables.iter().flatten().chain(&BUILT_IN).any(|other| *other == name) {
            return Ok(());
        }
        let Some(variable) = self.known.iter().find(|variable| variable.name() == name) else {
            let known: Vec<_> = self.known.iter().map(|variable| variable.name()).collect();
            return Err(CompileError::UnknownVariable {
                name: name.into(),
                known: known.join(", "),
            });
        };
        self.used.insert(*variable);
        Ok(())
    }
}
