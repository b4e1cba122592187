//! Polling with a timeout.

use std::time::{Duration, Instant};

use anyhow::{Result, bail};

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Polls `probe` until it succeeds. After `deadline`, fails with `what` and the last error.
pub fn until<T>(what: &str, deadline: Duration, mut probe: impl FnMut() -> Result<T>) -> Result<T> {
    let end = Instant::now() + deadline;
    loop {
        match probe() {
            Ok(value) => return Ok(value),
            Err(error) if Instant::now() > end => {
                bail!("waited {} s for {what}: {error:#}", deadline.as_secs());
            }
            Err(_) => std::thread::sleep(POLL_INTERVAL),
        }
    }
}

#[cfg(test)]
mod tests {
    use anyhow::ensure;

    use super::*;

    #[test]
    fn polls_until_success() {
        let mut requested = 0;
        let value = until("three", Duration::from_secs(60), || {
            requested += 1;
            ensure!(requested == 3, "only {requested}");
            Ok(requested)
        });
        assert_eq!(value.unwrap(), 3);
    }

    #[test]
    fn timeout_reports_last_error() {
        let error = until("ever", Duration::ZERO, || -> Result<()> { bail!("nothing yet") });
        let error = error.unwrap_err().to_string();
        assert!(error.contains("ever") && error.contains("nothing yet"), "{error}");
    }
}
