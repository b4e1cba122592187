//! Lets a route learn whether its response was written to the connection.

use std::sync::Arc;

use axum::response::Response;
use parking_lot::Mutex;
use tokio::sync::mpsc;

#[derive(Clone, Debug)]
struct Receipt(mpsc::Sender<()>);

/// Resolves to `true` once `response` is fully written, or `false` if it or its connection is
/// dropped first. The body must not be a stream.
pub fn is_written(response: &mut Response) -> impl Future<Output = bool> + Send + use<> {
    let (sender, mut receiver) = mpsc::channel(1);
    response.extensions_mut().insert(Receipt(sender));
    async move { receiver.recv().await.is_some() }
}

/// The receipt of the response that a connection is writing.
#[derive(Clone, Debug, Default)]
pub(crate) struct PendingReceipt(Arc<Mutex<Option<Receipt>>>);

impl PendingReceipt {
    pub(crate) fn begin(&self, response: &mut Response) {
        *self.0.lock() = response.extensions_mut().remove();
    }

    pub(crate) fn flushed(&self) {
        if let Some(Receipt(sender)) = self.0.lock().take() {
            // The receiver may have been dropped.
            let _ = sender.try_send(());
        }
    }
}
