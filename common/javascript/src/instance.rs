//! One function in a dedicated VM.

use function_api::{CallError, CompileError, MAX_BODY_BYTES, Signature, Value};

use crate::convert::{self, Failure};
use crate::vm::{Handle, Thrown, Vm};

/// The snapshot is restored after this much garbage or this many calls. The second limit bounds
/// the reference counts of values that are never released.
const MAX_GARBAGE_BYTES: usize = 256 << 10;
const MAX_CALLS_PER_RESTORE: usize = 4096;
const MAX_MESSAGE_BYTES: usize = 1024;

const PRELUDE: &str = concat!(
    "(charge, classPrototypes) => {",
    include_str!("prelude/decimal.js"),
    include_str!("prelude/date.js"),
    include_str!("prelude/metering.js"),
    include_str!("prelude/freeze.js"),
    include_str!("prelude/main.js"),
    "return main(); }",
);

pub(crate) struct Instance {
    vm: Vm,
    calls_since_restore: usize,
}

impl Instance {
    pub(crate) fn new(signature: &Signature, body: &str) -> Result<Instance, CompileError> {
        let invalid = |message: String| CompileError { message, line: 1 };
        if body.len() > MAX_BODY_BYTES {
            return Err(invalid(format!("the body exceeds the limit of {MAX_BODY_BYTES} bytes")));
        }
        let params: Vec<&str> = signature.params.iter().map(|(name, _)| name.as_str()).collect();
        let source = format!("function ({}) {{\n{body}\n}}", params.join(", "));
        let vm = Vm::new(|vm| match load(vm, &source) {
            Ok(Some(roots)) => Ok(roots),
            Ok(None) => Err(invalid("the body has an unmatched `}`".to_owned())),
            Err(Thrown) => {
                let (message, line) = describe_exception(vm);
                let last_line = body.lines().count().max(1) as u32;
                Err(CompileError { message, line: line.unwrap_or(1).clamp(1, last_line) })
            }
        })?;
        let vm = vm.ok_or_else(|| invalid("cannot create a JavaScript runtime".to_owned()))?;
        Ok(Instance { vm, calls_since_restore: 0 })
    }

    /// See the crate's documentation for why a call may run twice.
    pub(crate) fn call(&mut self, args: &[Value<'_>]) -> Result<Value<'static>, CallError> {
        loop {
            let starts_from_snapshot = self.calls_since_restore == 0;
            let outcome = self.run(args);
            let meter = self.vm.meter();
            self.calls_since_restore += 1;
            if !meter.is_far_below_limits()
                || meter.bytes() > MAX_GARBAGE_BYTES
                || self.calls_since_restore == MAX_CALLS_PER_RESTORE
            {
                self.vm.restore();
                self.calls_since_restore = 0;
            }
            if starts_from_snapshot || meter.is_far_below_limits() {
                meter.check()?;
                return outcome;
            }
        }
    }

    fn run(&self, args: &[Value<'_>]) -> Result<Value<'static>, CallError> {
        self.vm.start_call();
        convert::call(&self.vm, args).map_err(|failure| match failure {
            Failure::Invalid(error) => *error,
            Failure::Thrown => {
                let (message, line) = describe_exception(&self.vm);
                CallError::Exception { line, message }
            }
        })
    }
}

/// Returns the [`convert::Root`]s, or `None` if the body ends its function early. Such a body could
/// create a closure, and keep state in it.
fn load<'vm>(vm: &'vm Vm, source: &str) -> Result<Option<Vec<Handle<'vm>>>, Thrown> {
    let prototypes = Handle::array(vm, &vm.class_prototypes()?)?;
    let exports = vm.eval(c"prelude", PRELUDE)?.call(&[vm.charge_function()?, prototypes])?;
    let source_of =
        vm.eval(c"prelude", "Function.prototype.call.bind(Function.prototype.toString)")?;
    let function = vm.eval(c"body", &format!("({source})"))?;
    if source_of.call(&[function])?.to_text()? != source.as_bytes() {
        return Ok(None);
    }
    exports.items()?.chain([Ok(function)]).collect::<Result<_, _>>().map(Some)
}

/// Returns the message of the pending exception, and its line in the body.
fn describe_exception(vm: &Vm) -> (String, Option<u32>) {
    let text = |value: Handle<'_>| {
        let mut text = value.to_text().ok()?;
        text.truncate(MAX_MESSAGE_BYTES);
        Some(String::from_utf8_lossy(&text).into_owned())
    };
    let exception = vm.take_exception().ok();
    let message = exception.and_then(text).unwrap_or_default();
    let stack = exception.and_then(|exception| text(exception.get(c"stack").ok()?));
    (message, stack.as_deref().and_then(innermost_line))
}

/// Reads a stack trace with frames such as `at f (body:3:7)`. Its line 1 has the parameters.
fn innermost_line(stack: &str) -> Option<u32> {
    let (_, position) = stack.split_once("body:")?;
    let line: u32 = position.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()?;
    line.checked_sub(1)
}
