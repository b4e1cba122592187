//! `windowedBy`: aggregates the records of each key in windows of event time.
//!
//! ```
//! use std::time::Duration;
//! use streams::{EmitStrategy, StreamsBuilder, TimeWindows};
//!
//! let minutes = TimeWindows::tumbling(Duration::from_secs(60))?.with_grace(Duration::from_secs(10))?;
//! let builder = StreamsBuilder::new();
//! builder
//!     .stream::<String, String>("clicks")
//!     .group_by_key("by-user")
//!     .windowed_by(minutes)
//!     .emit_strategy(EmitStrategy::OnWindowClose)
//!     .count("clicks-per-minute")
//!     .to_stream()
//!     .to("click-counts");
//! builder.build()?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! `time`, `zoned`, `sliding` and `session` decide which windows a record changes; `processor`
//! stores and forwards the changes.

mod accumulators;
mod declared;
mod dsl;
mod groups;
mod kinds;
mod processor;
mod session;
mod sliding;
#[cfg(test)]
pub(super) mod tests;
mod time;
mod unlimited;
mod zoned;

pub(super) use accumulators::WindowAccumulators;
pub use dsl::WindowedKStream;
pub(crate) use groups::WindowedGroups;
pub use kinds::{
    EmitStrategy, FixedWindows, MAX_WINDOWS_PER_RECORD, SessionWindows, SlidingWindows,
    TimeWindows, WindowError, Windows,
};
pub(super) use processor::{Update, event_time};
pub use unlimited::UnlimitedWindows;
