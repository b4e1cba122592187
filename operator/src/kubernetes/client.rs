//! A Kubernetes client with a response timeout. kube's default waits indefinitely for a dead
//! server, which would block everything that needs the same Lease.

use std::time::Duration;

use kube::client::ClientBuilder;
use kube::{Client, Config, Error};
use tower::timeout::TimeoutLayer;

/// Timeout for the start of a response, above the API server's default. Does not limit watches.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(70);

/// Creates a client from the in-cluster configuration or the kubeconfig.
pub(crate) async fn client() -> Result<Client, Error> {
    client_of(Config::infer().await.map_err(Error::InferConfig)?, RESPONSE_TIMEOUT)
}

fn client_of(config: Config, timeout: Duration) -> Result<Client, Error> {
    Ok(ClientBuilder::try_from(config)?.with_layer(&TimeoutLayer::new(timeout)).build())
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use k8s_openapi::api::core::v1::ConfigMap;

    use super::*;
    use crate::kubernetes::api;

    #[tokio::test]
    async fn request_without_response_times_out() {
        // A server that accepts connections but never responds.
        let silent = tokio::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let address = silent.local_addr().unwrap();
        let config = Config::new(format!("http://{address}").parse().unwrap());
        let client = client_of(config, Duration::from_millis(50)).unwrap();
        let failure = api::get::<ConfigMap>(&client, "shop", "demo").await.unwrap_err();
        assert!(!failure.is_response(), "{failure}");
    }
}
