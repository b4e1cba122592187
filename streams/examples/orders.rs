//! Two joins and a windowed count, under either guarantee. Each record of `orders` is joined with
//! its row in the table `customers` into `addressed-orders`, and with the `payments` within 150 ms
//! into `paid-orders`. `views` are counted by page and second into `view-counts`.
//!
//! `cargo run -p streams --example orders -- 127.0.0.1:9092 ./state at_least_once`. No count
//! depends on a join here, so the state is exact without transactions too; results may then be
//! repeated after a crash.

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;
use streams::{
    Guarantee, JoinWindows, StreamsBuilder, TimeWindows, Topology, Windowed, Worker, WorkerConfig,
};

const GRACE: Duration = Duration::from_secs(3_600);

fn topology() -> Result<Topology, Box<dyn Error>> {
    let builder = StreamsBuilder::new();
    let joiner = |_customer: String, left: String, right: String| format!("{left} {right}");
    let orders = builder.stream::<String, String>("orders");
    let addresses = builder.table::<String, String>("customers", "addresses");
    orders.join_table("address", &addresses, joiner).to("addressed-orders");
    let payments = builder.stream::<String, String>("payments");
    let windows = JoinWindows::within(Duration::from_millis(150)).with_grace(GRACE);
    orders.join("pay", &payments, windows, joiner).to("paid-orders");
    builder
        .stream::<String, String>("views")
        .group_by("by-page", |customer, page: String| (page, customer))
        .windowed_by(TimeWindows::tumbling(Duration::from_secs(1))?.with_grace(GRACE)?)
        .count("counts")
        .to_stream()
        .map(|windowed: Windowed<String>, count: i64| {
            (format!("{}@{}", windowed.key, windowed.window.start_ms), count.to_string())
        })
        .to("view-counts");
    Ok(builder.build()?)
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut args = std::env::args().skip(1);
    let parse_guarantee = |name: String| {
        [Guarantee::AtLeastOnce, Guarantee::ExactlyOnceV2].into_iter().find(|g| g.name() == name)
    };
    let (Some(bootstrap), Some(state_dir), Some(guarantee)) =
        (args.next(), args.next(), args.next().and_then(parse_guarantee))
    else {
        return Err("usage: orders HOST:PORT STATE_DIR at_least_once|exactly_once_v2".into());
    };
    let worker = Worker::start(WorkerConfig {
        bootstrap,
        application_id: "shop".to_owned(),
        state_dir: state_dir.into(),
        topology: Arc::new(topology()?.with_guarantee(guarantee)),
        commit_interval_ms: 100,
        admin_listen: None,
    })
    .await?;
    tokio::signal::ctrl_c().await?;
    worker.shutdown().await;
    Ok(())
}
