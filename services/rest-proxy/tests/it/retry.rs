//! Retry helpers.

use std::time::{Duration, Instant};

use serde_json::Value;

use crate::support::{Api, TIMEOUT};

impl Api {
    /// Sends a request until it has the status 200.
    pub(crate) async fn retry_until_ok(&self, request: &str, body: &Value) {
        let deadline = Instant::now() + TIMEOUT;
        while let (201.., response) = self.send(request, body.clone()).await {
            assert!(Instant::now() < deadline, "{request}: {response}");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }
}
