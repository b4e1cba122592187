//! Captures the warnings that code in the test's own process logs.

use std::cell::RefCell;
use std::fmt::Debug;
use std::sync::Once;

use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Level, Metadata, Subscriber};

thread_local! {
    static WARNINGS: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
}

/// Starts to capture warnings, and discards those that this thread has logged so far.
pub fn capture() {
    static INSTALL: Once = Once::new();
    // A subscriber per thread would miss events, because all threads share the cache of enabled
    // call sites.
    INSTALL.call_once(|| {
        tracing::subscriber::set_global_default(Collector).expect("a subscriber is already set");
        tracing::callsite::rebuild_interest_cache();
    });
    take();
}

/// Returns the warnings that this thread has logged since the last call, with their fields.
pub fn take() -> Vec<String> {
    WARNINGS.take()
}

struct Collector;

impl Subscriber for Collector {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.is_event() && *metadata.level() == Level::WARN
    }

    fn event(&self, event: &Event<'_>) {
        let mut fields = Fields(Vec::new());
        event.record(&mut fields);
        WARNINGS.with_borrow_mut(|warnings| warnings.push(fields.0.join(" ")));
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}

struct Fields(Vec<String>);

impl Visit for Fields {
    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        self.0.push(format!("{}={value:?}", field.name()));
    }
}
