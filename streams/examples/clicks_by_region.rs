//! A join and a windowed count, exactly once: looks up the user of each record of `clicks` in the
//! table `users`, writes the click with its region as the key to `located-clicks`, and counts each
//! region's clicks by the minute into `click-counts`.
//!
//! Run with `cargo run -p streams --example clicks_by_region -- 127.0.0.1:9092
//! ./state`. Even after a crash, a consumer with `isolation.level=read_committed` sees each result
//! once.

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;
use streams::{StreamsBuilder, TimeWindows, Topology, Windowed, Worker, WorkerConfig};

fn topology() -> Result<Topology, Box<dyn Error>> {
    let builder = StreamsBuilder::new();
    let regions = builder.table::<String, String>("users", "regions");
    let located = builder
        .stream::<String, String>("clicks")
        .join_table("locate", &regions, |_user, page, region| format!("{region} {page}"))
        .map(|_user, both: String| {
            let (region, page) = both.split_once(' ').unwrap_or_default();
            (region.to_owned(), page.to_owned())
        });
    located.to("located-clicks");
    let minutes = TimeWindows::tumbling(Duration::from_secs(60))?;
    located
        .group_by_key("by-region")
        .windowed_by(minutes.with_grace(Duration::from_secs(3_600))?)
        .count("counts")
        .to_stream()
        .map(|windowed: Windowed<String>, count: i64| {
            (format!("{}@{}", windowed.key, windowed.window.start_ms), count)
        })
        .to("click-counts");
    Ok(builder.build()?)
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut args = std::env::args().skip(1);
    let (Some(bootstrap), Some(state_dir)) = (args.next(), args.next()) else {
        return Err("usage: clicks_by_region HOST:PORT STATE_DIR".into());
    };
    // A join has two inputs, so the worker chooses transactions.
    let topology = topology()?;
    let worker = Worker::start(WorkerConfig {
        bootstrap,
        application_id: "clicks-by-region".to_owned(),
        state_dir: state_dir.into(),
        commit_interval_ms: topology.default_commit_interval_ms(),
        topology: Arc::new(topology),
        admin_listen: None,
    })
    .await?;
    tokio::signal::ctrl_c().await?;
    worker.shutdown().await;
    Ok(())
}
