//! Discovery of the session timeout, which is exposed only in the group's configs.

use std::sync::Arc;
use std::time::Duration;

use protocol::messages::DescribeConfigsRequest;
use protocol::messages::describe_configs_response::DescribeConfigsResult;

use super::Shared;
use crate::admin::configs::describe_request;
use crate::cluster::Retry;
use crate::{ApiError, Client, ClientError, ConfigResourceType, DescribeConfigsOptions};

/// Reads the session timeout from the group config `key`. Keeps the local setting if unauthorized.
pub(super) async fn discover(shared: Arc<Shared>, key: &'static str) {
    let options = DescribeConfigsOptions::default().keys(&[key]);
    let request = describe_request(ConfigResourceType::Group, &[&shared.config.group_id], &options);
    let result = tokio::select! {
        () = shared.stop.cancelled() => return,
        result = fetch(&shared.coordinator.client, &request, key) => result,
    };
    match result {
        Ok(Some(timeout)) => *shared.session.lock() = timeout,
        Ok(None) => tracing::debug!(group = shared.config.group_id, "no session timeout is known"),
        Err(error) => tracing::debug!(group = shared.config.group_id, %error, "session timeout"),
    }
}

async fn fetch(
    client: &Client,
    request: &DescribeConfigsRequest,
    key: &str,
) -> Result<Option<Duration>, ClientError> {
    let mut retry = Retry::new(client);
    loop {
        let result = client.call_any(request).await.and_then(|response| {
            let Some(group) = response.results.first() else { return Ok(None) };
            ApiError::check(group.error_code)?;
            Ok(timeout(group, key))
        });
        match result {
            Ok(timeout) => return Ok(timeout),
            Err(error) => retry.backoff(error).await?,
        }
    }
}

fn timeout(group: &DescribeConfigsResult, key: &str) -> Option<Duration> {
    let config = group.configs.iter().find(|config| config.name == key)?;
    let millis = config.value.as_ref()?.parse().ok()?;
    Some(Duration::from_millis(millis)).filter(|timeout| !timeout.is_zero())
}

#[cfg(test)]
mod tests {
    use protocol::Str;
    use protocol::messages::describe_configs_response::DescribeConfigsResourceResult;

    use super::super::SESSION_TIMEOUT;
    use super::*;

    #[test]
    fn accepts_only_valid_timeout() {
        let group = |name: &'static str, value: Option<&'static str>| {
            let config = DescribeConfigsResourceResult {
                name: name.into(),
                value: value.map(Str::from_static),
                ..Default::default()
            };
            DescribeConfigsResult { configs: vec![config], ..Default::default() }
        };
        let read = |name, value| timeout(&group(name, value), SESSION_TIMEOUT);
        assert_eq!(read(SESSION_TIMEOUT, Some("6000")), Some(Duration::from_secs(6)));
        assert_eq!(read(SESSION_TIMEOUT, Some("-1")), None);
        assert_eq!(read(SESSION_TIMEOUT, Some("0")), None);
        assert_eq!(read(SESSION_TIMEOUT, None), None);
        assert_eq!(read("consumer.heartbeat.interval.ms", Some("6000")), None);
    }
}
