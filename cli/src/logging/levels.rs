//! Lets Connect's REST API read and change the levels of this process's loggers.

use tracing::subscriber::Interest;
use tracing::{Metadata, Subscriber};
use tracing_subscriber::EnvFilter;
use tracing_subscriber::layer::{Layer, SubscriberExt as _};
use tracing_subscriber::reload::Handle;
use tracing_subscriber::util::SubscriberInitExt as _;

/// Installs `subscriber`, whose `filter` was built from `directives`.
pub(super) fn init<S, L>(subscriber: S, filter: Handle<EnvFilter, L>, directives: &str)
where
    S: Subscriber + Send + Sync + 'static,
    L: 'static,
{
    connect::loggers::adjust(directives, move |directives| {
        let new = EnvFilter::builder().parse(directives).map_err(|error| error.to_string())?;
        filter.reload(new).map_err(|error| error.to_string())
    });
    subscriber.with(Targets).init();
}

/// Records each log target that the process encounters.
struct Targets;

impl<S: Subscriber> Layer<S> for Targets {
    fn register_callsite(&self, metadata: &'static Metadata<'static>) -> Interest {
        if metadata.is_event() {
            connect::loggers::note(metadata.target());
        }
        Interest::always()
    }
}
