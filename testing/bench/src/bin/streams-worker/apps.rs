//! Counts and joins.

use std::time::Duration;

use anyhow::Result;
use protocol::Str;
use streams::{
    Datum, InitialLoad, JoinWindows, KStream, StreamsBuilder, TimeWindows, Topology, Value,
};

use crate::json::{int, kept, object};
use crate::nexmark;

pub(crate) const WINDOW: Duration = Duration::from_secs(10);

pub(crate) struct App<'a> {
    pub(crate) builder: StreamsBuilder,
    input: &'a str,
    pub(crate) output: &'a str,
}

pub(crate) fn topology(name: &str, input: &str, output: &str) -> Result<Topology> {
    let app = App { builder: StreamsBuilder::new(), input, output };
    match name {
        "word-count" => app.word_count(),
        "windowed-count" => app.windowed_count()?,
        "table-join" => app.table_join(),
        "stream-join" => app.stream_join(),
        "lookup" => app.lookup(),
        query => nexmark::add(&app, query)?,
    }
    // The table of `lookup` exists only in its changelog. Waiting for its empty topic to be loaded
    // would count as restoration time.
    let restored_topic = app.topic("rows");
    Ok(app.builder.build()?.with_initial_load(&restored_topic, InitialLoad::None))
}

impl App<'_> {
    pub(crate) fn topic(&self, name: &str) -> String {
        format!("{}-{name}", self.input)
    }

    pub(crate) fn stream<K: Datum, V: Datum>(&self, name: &str) -> KStream<K, V> {
        self.builder.stream(&self.topic(name))
    }

    fn word_count(&self) {
        self.stream::<Option<Str>, Str>("lines")
            .flat_map_values(|line| {
                line.to_lowercase().split(' ').map(Str::copy).collect::<Vec<_>>()
            })
            .group_by("by-word", |_, word| (word.clone(), word))
            .count("counts")
            .to_stream()
            .to(self.output);
    }

    fn windowed_count(&self) -> Result<()> {
        self.stream::<Str, Value>("clicks")
            .filter(|_, click| int(click, "status") == 200)
            .group_by_key("by-user")
            .windowed_by(TimeWindows::tumbling(WINDOW)?)
            .count("counts")
            .to_stream()
            .to(self.output);
        Ok(())
    }

    fn table_join(&self) {
        let users = self.builder.table::<Str, Value>(&self.topic("users"), "users");
        self.stream::<Str, Value>("clicks")
            .join_table("with-user", &users, |_, click, user| {
                object([kept(&click, "page"), kept(&user, "region")])
            })
            .to(self.output);
    }

    fn stream_join(&self) {
        let payments = self.stream::<Str, Value>("payments");
        let windows = JoinWindows::within(WINDOW).with_grace(WINDOW);
        self.stream::<Str, Value>("orders")
            .join("paid", &payments, windows, |_, order, payment| {
                object([kept(&order, "item"), kept(&payment, "method"), kept(&payment, "amount")])
            })
            .to(self.output);
    }

    /// Exposes the contents of a restored table.
    fn lookup(&self) {
        let rows = self.builder.table::<Str, Str>(&self.topic("rows"), "rows");
        self.stream::<Str, Str>("keys").join_table("row", &rows, |_, _, row| row).to(self.output);
    }
}
