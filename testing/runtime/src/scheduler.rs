//! Runs one simulated thread at a time, in an order that the seed determines.

use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::pin;
use std::rc::Rc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Once};
use std::task::{Context, Poll, Wake, Waker};

use crate::coroutine::{self, Coroutine};
use crate::process::{Process, ProcessState, Status};
use crate::time::Timers;

/// The simulated cost of running a thread once. It lets time pass while threads spin.
const SWITCH_US: u64 = 2;

thread_local! {
    static WORLD: RefCell<Option<World>> = const { RefCell::new(None) };
    /// The first panic of this thread's simulation. `None` outside a simulation.
    static PANIC: RefCell<Option<Option<Panicked>>> = const { RefCell::new(None) };
    static IS_TRACED: Cell<bool> = const { Cell::new(false) };
    static NOW_US: Cell<u64> = const { Cell::new(0) };
}

/// A simulated thread has panicked, or all of them wait for each other.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Panicked {
    pub time_ms: u64,
    pub message: String,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct ThreadId(usize);

struct Thread {
    process: Process,
    /// `None` while the thread runs.
    coroutine: Option<Coroutine>,
    name: Option<String>,
    is_unwinding: bool,
    defers_kill: bool,
}

#[derive(Default)]
pub(crate) struct World {
    pub(crate) processes: Vec<ProcessState>,
    pub(crate) timers: Timers,
    pub(crate) process: Process,
    pub(crate) running: ThreadId,
    /// Indexed by id. `None` for a thread that has finished.
    threads: Vec<Option<Box<Thread>>>,
    /// Sorted, so that the order of wakeups has no effect. Tokio's `watch` randomizes it.
    ready: Vec<ThreadId>,
}

/// The payload that unwinds the threads of a killed process.
struct Killed;

/// Accesses the world. `access` must neither wake nor block.
pub(crate) fn world<T>(access: impl FnOnce(&mut World) -> T) -> T {
    try_world(access).expect("the simulated runtime is used outside `simulate`")
}

pub(crate) fn try_world<T>(access: impl FnOnce(&mut World) -> T) -> Option<T> {
    WORLD.try_with(|world| world.borrow_mut().as_mut().map(access)).ok()?
}

pub(crate) fn now_us() -> u64 {
    NOW_US.get()
}

/// Writes an event to standard error if the simulation is traced.
pub fn trace(event: std::fmt::Arguments<'_>) {
    if IS_TRACED.get() {
        eprintln!("{:>9.3} {} {event}", now_us() as f64 / 1e3, Process::current());
    }
}

/// Runs `scenario` in a new world, with `fastrand` seeded, and then kills all processes.
///
/// # Errors
/// If any simulated thread panics, even if it catches the panic. The run ends immediately.
pub fn simulate<T: Send + 'static>(
    seed: u64,
    is_traced: bool,
    scenario: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Panicked> {
    record_panics();
    // A new thread starts without the thread-local state of earlier runs.
    let thread = std::thread::spawn(move || {
        crate::entropy::seed_thread(seed);
        IS_TRACED.set(is_traced);
        PANIC.set(Some(None));
        WORLD.set(Some(World::default()));
        let output = Rc::new(Cell::new(None));
        let slot = Rc::clone(&output);
        Process::new().spawn(move || slot.set(Some(scenario())));
        let result = loop {
            if let Some(panicked) = PANIC.with_borrow(Clone::clone).flatten() {
                break Err(panicked);
            }
            if let Some(output) = output.take() {
                break Ok(output);
            }
            if !step() {
                break Err(panicked("all threads are blocked".to_owned()));
            }
        };
        tear_down();
        result
    });
    thread.join().unwrap_or_else(|payload| resume_unwind(payload))
}

fn panicked(message: String) -> Panicked {
    Panicked { time_ms: now_us() / 1_000, message }
}

/// Installs a hook that reports a simulation's panics as its result instead of printing them.
fn record_panics() {
    static INSTALL: Once = Once::new();
    INSTALL.call_once(|| {
        let print = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |info| {
            let record = |first: &mut Option<Option<Panicked>>| {
                first.as_mut()?.get_or_insert_with(|| panicked(info.to_string()));
                Some(())
            };
            if PANIC.with_borrow_mut(record).is_none() || IS_TRACED.get() {
                print(info);
            }
            if coroutine::is_running() {
                world(|world| world.thread(world.running).is_unwinding = true);
            }
        }));
    });
}

/// Unwinds all threads and drops the state of all processes, which may block in destructors.
fn tear_down() {
    IS_TRACED.set(false);
    let count = world(|world| world.processes.len());
    (0..count).map(Process).for_each(Process::signal_kill);
    Process::new().spawn(move || {
        (0..count).map(Process).for_each(Process::kill);
        (0..count).map(Process).for_each(Process::clear_locals);
    });
    while world(|world| world.processes.iter().any(|process| process.threads > 0)) && step() {}
    // Only threads that deadlock while they unwind are left.
    world(|world| world.threads.drain(..).for_each(std::mem::forget));
    drop(WORLD.take());
}

/// Runs one thread, or advances time to the next timer. Returns `false` if neither exists.
fn step() -> bool {
    NOW_US.set(now_us() + SWITCH_US);
    while let Some(waker) = world(|world| world.timers.pop_due(now_us())) {
        waker.wake();
    }
    let Some((id, coroutine)) = world(World::take_next) else {
        let next = world(|world| world.timers.next_us());
        return next.inspect(|next| NOW_US.set(*next)).is_some();
    };
    let suspended = coroutine.resume();
    world(|world| match suspended {
        Some(coroutine) => world.thread(id).coroutine = Some(coroutine),
        None => {
            world.threads[id.0] = None;
            world.processes[world.process.0].threads -= 1;
        }
    });
    true
}

impl World {
    fn thread(&mut self, id: ThreadId) -> &mut Thread {
        self.threads[id.0].as_mut().expect("the thread exists")
    }

    fn take_next(&mut self) -> Option<(ThreadId, Coroutine)> {
        while !self.ready.is_empty() {
            let id = self.ready.remove(fastrand::usize(..self.ready.len()));
            let Some(thread) = &mut self.threads[id.0] else { continue };
            // Resuming a process wakes all of its threads.
            if self.processes[thread.process.0].may_run(thread.name.as_deref()) {
                self.running = id;
                self.process = thread.process;
                return Some((id, thread.coroutine.take()?));
            }
        }
        None
    }

    pub(crate) fn wake(&mut self, id: ThreadId) {
        if let Err(position) = self.ready.binary_search(&id) {
            self.ready.insert(position, id);
        }
    }

    pub(crate) fn wake_all(&mut self, process: Process) {
        // A run ends by killing every process that it has had.
        if self.processes[process.0].threads == 0 {
            return;
        }
        for index in 0..self.threads.len() {
            if self.threads[index].as_ref().is_some_and(|thread| thread.process == process) {
                self.wake(ThreadId(index));
            }
        }
    }
}

pub(crate) fn spawn(process: Process, name: Option<String>, main: Box<dyn FnOnce()>) -> ThreadId {
    let coroutine = Some(Coroutine::new(|| {
        // The panic hook has recorded any payload other than `Killed`.
        drop(catch_unwind(AssertUnwindSafe(|| {
            unwind_if_killed();
            main();
        })));
    }));
    world(|world| {
        let id = ThreadId(world.threads.len());
        let thread = Thread { process, coroutine, name, is_unwinding: false, defers_kill: false };
        world.threads.push(Some(Box::new(thread)));
        world.processes[process.0].threads += 1;
        world.wake(id);
        id
    })
}

fn unwind_if_killed() {
    let must_unwind = world(|world| {
        let is_killed = world.processes[world.process.0].status == Status::Killed;
        if !is_killed || world.thread(world.running).defers_kill {
            return false;
        }
        // Destructors may block while the thread unwinds. If it has caught the panic instead, it
        // must unwind again.
        let has_begun = std::mem::replace(&mut world.thread(world.running).is_unwinding, true);
        !(has_begun && std::thread::panicking())
    });
    if must_unwind {
        resume_unwind(Box::new(Killed));
    }
}

/// Runs `section` to its end even if the process is killed meanwhile.
pub(crate) fn defer_kill(section: impl FnOnce()) {
    world(|world| world.thread(world.running).defers_kill = true);
    section();
    world(|world| world.thread(world.running).defers_kill = false);
    unwind_if_killed();
    // A destructor that waits in a loop must let the other threads unwind.
    if Process::current().is_killed() {
        yield_now();
    }
}

/// Suspends the thread until it is woken, which may happen spuriously.
pub(crate) fn park() {
    unwind_if_killed();
    coroutine::suspend();
    unwind_if_killed();
}

/// Lets other threads run.
pub(crate) fn yield_now() {
    world(|world| world.wake(world.running));
    park();
}

/// The waker of one [`block_on`], which has a separate flag because calls nest.
struct Signal {
    thread: ThreadId,
    is_set: AtomicBool,
}

impl Wake for Signal {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        self.is_set.store(true, Relaxed);
        try_world(|world| world.wake(self.thread));
    }
}

/// Blocks the simulated thread until `future` completes.
pub fn block_on<T>(future: impl Future<Output = T>) -> T {
    let signal = Arc::new(Signal { thread: world(|world| world.running), is_set: false.into() });
    let waker = Waker::from(Arc::clone(&signal));
    let mut future = pin!(future);
    loop {
        if let Poll::Ready(output) = future.as_mut().poll(&mut Context::from_waker(&waker)) {
            return output;
        }
        // A nested call may have consumed the thread's wakeup.
        if signal.is_set.load(Relaxed) {
            yield_now();
        }
        while !signal.is_set.swap(false, Relaxed) {
            park();
        }
    }
}
