//! Pure JavaScript functions on QuickJS, for Streams and Connect.
//!
//! * `vm`: a safe interface to QuickJS, with metered memory and a snapshot of its heap.
//! * `prelude/`: scripts that add `Decimal`, remove the clock and randomness, meter built-in
//!   functions, and freeze everything else.
//! * `instance`: one function in one VM. `convert`: its arguments and results.
//!
//! # Why a call depends only on its arguments
//!
//! A function cannot store anything. The user supplies only its body, so it has no closure, and
//! every object that exists before the call is frozen.
//!
//! Earlier calls still affect the *cost* of a call: they leave garbage, and shift the counter with
//! which QuickJS samples steps. The limits are therefore defined for a call that starts from the
//! snapshot. Restoring it takes longer than most calls, so a call first runs on the heap as it is.
//! That outcome stands if the call used less than half of each limit, a margin far above the effect
//! of earlier calls. Otherwise the call is repeated from the snapshot.
//!
//! QuickJS is C code in the worker's process. The limits stop mistakes, not hostile authors.
#![doc(hidden)]

mod convert;
mod instance;
#[cfg(test)]
mod tests;
mod vm;

use std::fmt;
use std::sync::{Mutex, MutexGuard, PoisonError};

use function_api::{CallError, CompileError, Engine, Function, Signature, Value};
use instance::Instance;

/// Maximum number of idle VMs of one function.
const MAX_IDLE_INSTANCES: usize = 64;

/// The JavaScript engine.
#[derive(Clone, Copy, Debug)]
pub struct JavaScript;

impl Engine for JavaScript {
    fn compile(
        &self,
        signature: &Signature,
        body: &str,
    ) -> Result<Box<dyn Function>, CompileError> {
        let idle = Mutex::new(vec![Instance::new(signature, body)?]);
        Ok(Box::new(Pool { signature: signature.clone(), body: body.to_owned(), idle }))
    }
}

/// A function with one instance for each concurrent call.
struct Pool {
    signature: Signature,
    body: String,
    idle: Mutex<Vec<Instance>>,
}

impl Pool {
    fn idle(&self) -> MutexGuard<'_, Vec<Instance>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn acquire(&self) -> Result<Instance, CompileError> {
        let idle = self.idle().pop();
        idle.map_or_else(|| Instance::new(&self.signature, &self.body), Ok)
    }

    fn release(&self, instance: Instance) {
        let mut idle = self.idle();
        if idle.len() < MAX_IDLE_INSTANCES {
            idle.push(instance);
        }
    }
}

impl Function for Pool {
    fn call(&self, mut args: Vec<Value<'_>>) -> Result<Value<'static>, CallError> {
        for ((name, ty), arg) in self.signature.params.iter().zip(&mut args) {
            ty.conform_argument(arg).map_err(|error| error.within(name))?;
        }
        let mut instance = self.acquire()?;
        let outcome = instance.call(&args);
        self.release(instance);
        let mut result = outcome?;
        self.signature
            .returns
            .conform_result(&mut result)
            .map_err(|error| error.within("result"))?;
        Ok(result)
    }
}

impl fmt::Debug for Pool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.signature.fmt(f)
    }
}
