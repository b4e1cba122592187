//! `vltava dismiss`: deletes the data problems of a connector or an app.

use std::io::Write as _;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, ensure};
use clap::Args;
use http_client::rest::{Request, Response};
use reqwest::{Method, StatusCode, Url, redirect};

use crate::properties;

const TIMEOUT: Duration = Duration::from_secs(60);

const EXAMPLES: &str = "\
Examples:
  vltava dismiss --connector orders http://localhost:8083
  kubectl exec demo-connect-0 -- /vltava dismiss --connector orders https://localhost:8083
  kubectl exec WORKER-POD -- /vltava dismiss http://localhost:9644";

/// Dismiss the data problems of a connector or a Streams app
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct DismissArgs {
    /// Address of any Connect worker, or of the admin port of each of the app's workers
    #[arg(required = true, value_name = "URL")]
    workers: Vec<Url>,
    /// Name of the connector. Omit it for an app
    #[arg(long, value_name = "NAME")]
    connector: Option<String>,
    /// Kafka client properties file; only the ssl.* settings are used
    #[arg(long, env = "VLTAVA_COMMAND_CONFIG", value_name = "FILE")]
    command_config: Option<PathBuf>,
}

pub(crate) async fn run(args: DismissArgs) -> anyhow::Result<ExitCode> {
    let keys = args.command_config.as_deref().map(properties::read).transpose()?;
    let client = transport::http::client(&keys.unwrap_or_default())?;
    // A redirect would present the certificate to a server that the user did not specify.
    let client = client.redirect(redirect::Policy::none()).timeout(TIMEOUT).build()?;
    let request = match &args.connector {
        Some(name) => Request::new(Method::DELETE, &["connectors", name, "data-problems"]),
        None => Request::new(Method::DELETE, &["data-problems"]),
    };
    for worker in args.workers {
        let origin = worker.origin().ascii_serialization();
        let response = request.send(&client, worker.as_str(), usize::MAX).await;
        let Response { status, body, .. } =
            response.with_context(|| format!("the request to {origin} failed"))?;
        ensure!(
            status != StatusCode::NOT_FOUND || args.connector.is_some(),
            "{origin} is not the admin port of a Streams app (it returned {status}); for a Connect \
             worker, add --connector NAME"
        );
        let body = String::from_utf8_lossy(&body);
        ensure!(status.is_success(), "{origin} returned {status}: {}", body.trim());
        writeln!(std::io::stdout().lock(), "{origin}: dismissed")?;
    }
    Ok(ExitCode::SUCCESS)
}
