//! The response to a query: an [`Event`] per line, in JSON.
//!
//! Progress is sent at a fixed interval, which also keeps proxies from timing out. The last event is
//! `done` or `failed`. The page treats a response without one as a failure, so a broken connection
//! never looks like a complete result.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use futures_util::stream;
use serde::Serialize;
use sql_session::Progress;
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::failure::Failure;
use crate::Context;
use crate::ui::format;

const PROGRESS_INTERVAL: Duration = Duration::from_millis(250);
const MAX_QUEUED_EVENTS: usize = 2;
const HEADERS: [(&str, &str); 2] = [
    ("content-type", "application/jsonl"),
    // nginx would otherwise hold back the progress until its buffer is full.
    ("x-accel-buffering", "no"),
];

#[derive(Serialize)]
#[serde(rename_all = "lowercase")]
enum Event {
    Progress {
        fraction: Option<f64>,
        text: String,
    },
    /// The next part of an exported file.
    Chunk(String),
    /// The HTML of the result.
    Done(String),
    /// The HTML of the error.
    Failed(String),
}

/// Sends the events that precede the outcome.
#[derive(Clone)]
pub(super) struct Events {
    sender: mpsc::Sender<Event>,
    progress: Arc<OnceLock<Arc<Progress>>>,
}

impl Events {
    /// Starts to report the progress of the response's query.
    pub(super) fn track(&self, progress: Arc<Progress>) {
        self.progress.get_or_init(|| progress);
    }

    /// Sends a part of a file. Waits while the browser is behind.
    pub(super) async fn send_chunk(&self, chunk: String) {
        self.send(Event::Chunk(chunk)).await;
    }

    async fn send(&self, event: Event) {
        // If the browser has disconnected, `respond` is about to drop the caller.
        let _ = self.sender.send(event).await;
    }

    async fn report_until_closed(&self) {
        while timeout(PROGRESS_INTERVAL, self.sender.closed()).await.is_err() {
            self.send(self.progress_event()).await;
        }
    }

    fn progress_event(&self) -> Event {
        let Some(progress) = self.progress.get() else {
            return Event::Progress { fraction: None, text: "Starting…".to_owned() };
        };
        let total = progress.offsets_total();
        let records = format::plural(progress.records(), "record");
        Event::Progress {
            fraction: (total > 0).then(|| progress.offsets_done() as f64 / total as f64),
            text: format!("Read {records}, {}", format::bytes(progress.bytes() as f64)),
        }
    }
}

/// Streams the events of `work`, which returns the HTML of its result. Drops `work` when the browser
/// disconnects or the console shuts down.
pub(super) fn respond<Work>(cx: Context, work: impl FnOnce(Context, Events) -> Work) -> Response
where
    Work: Future<Output = Result<String, Failure>> + Send + 'static,
{
    let (sender, mut receiver) = mpsc::channel(MAX_QUEUED_EVENTS);
    let events = Events { sender, progress: Arc::default() };
    let work = work(cx.clone(), events.clone());
    tokio::spawn(cx.shutdown().clone().run_until_cancelled_owned(async move {
        let outcome = tokio::select! {
            outcome = work => outcome,
            () = events.report_until_closed() => return,
        };
        let event = match outcome {
            Ok(html) => Ok(Event::Done(html)),
            Err(failure) => cx.render_fragment("sql/failure.html", &failure).map(Event::Failed),
        };
        match event {
            Ok(event) => events.send(event).await,
            Err(error) => tracing::error!(%error, "cannot render the error of a query"),
        }
    }));
    let lines = stream::poll_fn(move |task| {
        let line = |event| serde_json::to_string(&event).map(|json| json + "\n");
        receiver.poll_recv(task).map(|event| event.map(line))
    });
    (HEADERS, Body::from_stream(lines)).into_response()
}
