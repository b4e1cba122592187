//! Coroutines that can suspend from any function that they call.

use std::cell::Cell;
use std::ptr::NonNull;

use corosensei::stack::DefaultStack;
use corosensei::{CoroutineResult, Yielder};
use parking_lot::Mutex;

/// The default stack size of a thread.
const STACK_BYTES: usize = 2 << 20;

/// Stacks of finished coroutines. Mapping and touching a new stack costs more than most tasks.
static STACKS: Mutex<Vec<DefaultStack>> = Mutex::new(Vec::new());

thread_local! {
    /// The yielder of the running coroutine. `None` while no coroutine runs.
    static YIELDER: Cell<Option<NonNull<Yielder<(), ()>>>> = const { Cell::new(None) };
}

pub(crate) struct Coroutine(corosensei::Coroutine<(), (), ()>);

impl Coroutine {
    /// Creates a suspended coroutine. `main` must not unwind.
    pub(crate) fn new(main: impl FnOnce() + 'static) -> Self {
        let stack = STACKS.lock().pop();
        let stack = stack.unwrap_or_else(|| DefaultStack::new(STACK_BYTES).expect("out of memory"));
        Self(corosensei::Coroutine::with_stack(stack, |yielder, ()| {
            YIELDER.set(Some(NonNull::from(yielder)));
            main();
            YIELDER.set(None);
        }))
    }

    /// Runs the coroutine until it suspends. Returns `None` if it has finished.
    pub(crate) fn resume(mut self) -> Option<Self> {
        match self.0.resume(()) {
            CoroutineResult::Yield(()) => Some(self),
            CoroutineResult::Return(()) => {
                STACKS.lock().push(self.0.into_stack());
                None
            }
        }
    }
}

pub(crate) fn is_running() -> bool {
    YIELDER.get().is_some()
}

/// Suspends the running coroutine.
#[allow(unsafe_code)]
pub(crate) fn suspend() {
    let yielder = YIELDER.take().expect("only a simulated thread can block");
    // SAFETY: The pointer is set only while its coroutine runs, and the yielder lives on that
    // coroutine's stack until `main` returns.
    unsafe { yielder.as_ref() }.suspend(());
    YIELDER.set(Some(yielder));
}
