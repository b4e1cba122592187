//! `vltava console`: the web console for any Kafka cluster.

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Context;
use clap::Args;
use vltava_console::{
    Console, ConsoleConfig, IpNet, OidcConfig, ProxyConfig, PublicUrl, Resource, Resources,
    SingleSignOn, Url,
};

use super::cluster::ClusterArgs;
use crate::properties::parse_pair;
use crate::sql_limits::LimitArgs;
use crate::up::files::Files;
use crate::up::web_console::{configured_token, manifests};

const RELOAD_INTERVAL: Duration = Duration::from_secs(1);

const EXAMPLES: &str = "\
Examples:
  vltava console -b kafka:9092
  vltava console -b kafka:9092 --connect http://connect:8083 --registry http://registry:8081
  vltava console -b kafka:9093 --command-config sasl.properties \\
      --listen 0.0.0.0:8443 --tls-cert tls.crt --tls-key tls.key
  vltava console -b kafka:9093 --command-config oauth.properties \\
      --public-url https://ops.example.com/kafka \\
      --oidc-issuer https://login.example.com --oidc-client-id vltava-console

If --command-config selects PLAIN, SCRAM or OAUTHBEARER, each user logs in with their own Kafka credentials. Otherwise the console listens only on loopback, unless VLTAVA_CONSOLE_TOKEN has an access token for users to enter.

By default, the SQL page runs 4 queries concurrently, 2 of them for one user. Each may use 64Mi and 300 seconds, and return 1Gi. The indexes share 32Mi.";

/// Run the web console for a Kafka cluster
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ConsoleArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Address to listen on. Any but a loopback address requires SASL with --tls-cert or
    /// --trusted-proxy, or else VLTAVA_CONSOLE_TOKEN
    #[arg(long, value_name = "IP:PORT", default_value = "127.0.0.1:8080")]
    listen: SocketAddr,
    /// Reject every change, regardless of the user's ACLs
    #[arg(long)]
    read_only: bool,
    /// PEM file with the console's certificate chain
    #[arg(long, value_name = "FILE", requires = "tls_key")]
    tls_cert: Option<PathBuf>,
    /// PEM file with the certificate's private key
    #[arg(long, value_name = "FILE", requires = "tls_cert")]
    tls_key: Option<PathBuf>,
    /// The console's address in the browser, such as that of a reverse proxy; may have a path
    #[arg(long, value_name = "URL")]
    public_url: Option<PublicUrl>,
    /// Address or network of a reverse proxy, which may connect without TLS and forward the user's
    /// address and token; may be repeated
    #[arg(long, value_name = "CIDR", requires = "public_url", value_parser = parse_network)]
    trusted_proxy: Vec<IpNet>,
    /// The claim of an OAuth token from which the brokers take the user's name
    #[arg(long, value_name = "CLAIM", default_value = "sub")]
    user_claim: String,
    /// REST API of a Connect cluster; may be repeated
    #[arg(long, value_name = "URL", value_parser = parse_http_url)]
    connect: Vec<Url>,
    /// REST API of the schema registry
    #[arg(long, value_name = "URL", value_parser = parse_http_url)]
    registry: Option<Url>,
    /// Application id and admin port of a Streams worker; repeat it for each worker
    #[arg(long, value_name = "NAME=URL", value_parser = parse_named_url)]
    app: Vec<(String, Url)>,
    /// Manifests of managed resources. The console shows changes to them as YAML instead of
    /// applying them, and takes the columns of views from their SQL
    #[arg(long, value_name = "DIR")]
    resources: Option<PathBuf>,
    #[command(flatten)]
    single_sign_on: SingleSignOnArgs,
    #[command(flatten)]
    limits: LimitArgs,
}

#[derive(Debug, Args)]
#[command(next_help_heading = "Single sign-on")]
struct SingleSignOnArgs {
    /// URL of an OpenID Connect provider, exactly as in the `iss` claim of its tokens
    #[arg(long, value_name = "URL", requires_all = ["oidc_client_id", "public_url"])]
    oidc_issuer: Option<String>,
    /// The console's client id at the provider
    #[arg(long, value_name = "ID", requires = "oidc_issuer")]
    oidc_client_id: Option<String>,
    /// File with the client secret; omit it for a public client
    #[arg(long, value_name = "FILE", requires = "oidc_issuer")]
    oidc_client_secret_file: Option<PathBuf>,
    /// Scope to request in addition to `openid`; may be repeated
    #[arg(long, value_name = "SCOPE", requires = "oidc_issuer")]
    oidc_scope: Vec<String>,
    /// Additional parameter of the authorization request, such as `audience=kafka`; may be repeated
    #[arg(long, value_name = "NAME=VALUE", requires = "oidc_issuer", value_parser = parse_pair)]
    oidc_parameter: Vec<(String, String)>,
    /// PEM file with the provider's CA certificates, instead of those of the system
    #[arg(long, value_name = "FILE", requires = "oidc_issuer")]
    oidc_ca: Option<PathBuf>,
    /// Header in which a trusted proxy forwards the user's token, such as X-Forwarded-Access-Token
    #[arg(long, value_name = "NAME", requires = "trusted_proxy", conflicts_with = "oidc_issuer")]
    proxy_token_header: Option<String>,
    /// Page that logs the user out of that proxy
    #[arg(long, value_name = "URL", requires = "proxy_token_header", value_parser = parse_http_url)]
    proxy_logout_url: Option<Url>,
}

impl SingleSignOnArgs {
    fn into_config(self) -> anyhow::Result<Option<SingleSignOn>> {
        if let Some(header) = self.proxy_token_header {
            let mut proxy = ProxyConfig::new(header);
            proxy.logout_url = self.proxy_logout_url;
            return Ok(Some(SingleSignOn::Proxy(proxy)));
        }
        let Some((issuer, client_id)) = self.oidc_issuer.zip(self.oidc_client_id) else {
            return Ok(None);
        };
        anyhow::ensure!(cfg!(feature = "oidc"), crate::plugins::NO_OIDC);
        let mut oidc = OidcConfig::new(issuer, client_id);
        oidc.client_secret_file = self.oidc_client_secret_file;
        oidc.scopes = self.oidc_scope;
        oidc.parameters = self.oidc_parameter;
        oidc.ca_file = self.oidc_ca;
        Ok(Some(SingleSignOn::Oidc(oidc)))
    }
}

pub(crate) async fn run(args: ConsoleArgs) -> anyhow::Result<ExitCode> {
    let stop = crate::shutdown::on_signal()?;
    let properties = args.cluster.config.properties()?;
    let mut config = ConsoleConfig::new(args.cluster.brokers.bootstrap(&properties));
    config.properties = properties;
    config.listen = args.listen;
    config.access_token = configured_token();
    config.read_only = args.read_only;
    config.tls = args.tls_cert.zip(args.tls_key);
    config.public_url = args.public_url;
    config.trusted_proxies = args.trusted_proxy;
    config.single_sign_on = args.single_sign_on.into_config()?;
    config.user_claim = args.user_claim;
    config.connects = args.connect;
    config.registry = args.registry;
    config.apps = args.app;
    config.compile_filter = Some(crate::record_filter::compile);
    #[cfg(feature = "sql")]
    enable_sql(&mut config, &args.limits, args.resources.clone())?;

    let resources = config.resources.clone();
    let mut files = Files::new(Vec::from_iter(args.resources));
    reload(&mut files, &resources)?;
    let console = Console::start(config).await?;
    tracing::info!("the console is at {}", console.url());
    while stop.run_until_cancelled(tokio::time::sleep(RELOAD_INTERVAL)).await.is_some() {
        if let Err(error) = reload(&mut files, &resources) {
            tracing::warn!("{error}; keeping the previous resources");
        }
    }
    console.shutdown().await;
    Ok(ExitCode::SUCCESS)
}

/// Gives the console an engine, and keeps its definitions current until the process exits.
#[cfg(feature = "sql")]
fn enable_sql(
    config: &mut ConsoleConfig,
    flags: &LimitArgs,
    resources: Option<PathBuf>,
) -> anyhow::Result<()> {
    use sql_session::{Engine, Limits};

    // These fit into the default memory limit of a Cluster's console, next to its other pages.
    let defaults = Limits {
        memory_bytes: 64 << 20,
        queries: 4,
        queries_per_user: 2,
        index_memory_bytes: 32 << 20,
        ..Limits::default()
    };
    let loader = crate::sql_definitions::Loader::for_service(
        Vec::from_iter(resources),
        config.registry.as_ref().map(Url::as_str),
        &config.bootstrap,
        &config.properties,
    )?;
    let engine = Engine::new(flags.apply_to(defaults), loader.definitions());
    config.sql = Some(engine.context("cannot start the SQL engine")?);
    tokio::spawn(loader.follow());
    Ok(())
}

fn reload(files: &mut Files, resources: &Resources) -> anyhow::Result<()> {
    if files.refresh() {
        // These files are usually generated, so their paths would not tell the user what to edit.
        let all = manifests(files).into_iter().map(|it| Ok(Resource::new(it?.content)));
        resources.replace(all.collect::<anyhow::Result<_>>()?);
    }
    Ok(())
}

fn parse_http_url(text: &str) -> anyhow::Result<Url> {
    let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    url.context("expected a URL that starts with http:// or https://")
}

fn parse_network(text: &str) -> anyhow::Result<IpNet> {
    let network = text.parse().or_else(|_| text.parse::<IpAddr>().map(IpNet::from));
    network.context("expected an IP address, or a network such as 10.0.0.0/8")
}

fn parse_named_url(text: &str) -> anyhow::Result<(String, Url)> {
    let pair = text.split_once('=').filter(|(name, _)| !name.is_empty());
    let (name, url) = pair.context("expected NAME=URL")?;
    Ok((name.to_owned(), parse_http_url(url)?))
}
