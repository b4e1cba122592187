//! Connects to the cluster, and runs the scripts or the prompt.

use std::io::{self, IsTerminal};
use std::process::ExitCode;

use anyhow::Context;
use sql_session::{Engine, Limits, Login, Registry};
use transport::Properties;

use super::SqlArgs;
use super::prompt::Prompt;
use super::script::Script;
use super::shell::{Shell, Status};
use crate::shutdown;
use crate::sql_definitions::Loader;
use crate::terminal::Terminal;

/// More than a server's default, because this process runs one query at a time.
const QUERY_MEMORY_BYTES: usize = 1 << 30;
/// The conventional exit code after SIGINT.
const EXIT_INTERRUPTED: u8 = 130;

pub(crate) async fn run(args: SqlArgs, terminal: &Terminal) -> anyhow::Result<ExitCode> {
    let mut scripts = args.inputs.0.iter().map(Script::read).collect::<anyhow::Result<Vec<_>>>()?;
    if scripts.is_empty() && !io::stdin().is_terminal() {
        scripts.push(Script::stdin()?);
    }
    let mut shell = connect(&args, terminal).await?;
    if scripts.is_empty() {
        Prompt::new(shell.interactive(), terminal.clone(), !args.no_history)?.run().await?;
        return Ok(ExitCode::SUCCESS);
    }
    let interrupt = shutdown::on_signal()?;
    for script in scripts {
        match script.run(&mut shell, &interrupt).await? {
            Status::Succeeded => {}
            Status::Quit => break,
            Status::Failed => return Ok(ExitCode::FAILURE),
            Status::Interrupted => return Ok(EXIT_INTERRUPTED.into()),
        }
    }
    Ok(ExitCode::SUCCESS)
}

async fn connect(args: &SqlArgs, terminal: &Terminal) -> anyhow::Result<Shell> {
    let properties = args.cluster.config.properties()?;
    let urls = args.registry.as_ref().or(properties.get("schema.registry.url"));
    let registry =
        urls.map(|urls| registry(urls, &properties)).transpose().context("--registry")?;

    let mut loader = Loader::new(args.resources.clone(), registry.clone());
    for warning in loader.refresh().await.context("--resources")? {
        terminal.warning(&warning);
    }
    // Otherwise each view would silently read as the log of its changes.
    anyhow::ensure!(
        args.resources.is_empty() || loader.has_apps(),
        "--resources has no StreamsApp with spec.sql; name the directory that has its manifest"
    );
    let defaults = Limits {
        memory_bytes: QUERY_MEMORY_BYTES,
        timeout: None,
        result_bytes: None,
        ..Limits::default()
    };
    let engine = Engine::new(args.limits.apply_to(defaults), loader.definitions())
        .context("cannot start the SQL engine")?;

    let client = args.cluster.connect().await?;
    let session = engine.session(Login { user: "vltava".to_owned(), client, registry });
    Ok(Shell::new(session, loader, terminal.clone(), args.output))
}

/// Creates a client that has the TLS settings of the cluster, and the credentials in `urls`.
fn registry(urls: &str, properties: &Properties) -> anyhow::Result<Registry> {
    if urls.contains("https://") {
        let http = http_login::delegation::http_client(properties, false)?.build()?;
        return Ok(Registry::with_authorization(urls, http, None)?);
    }
    // A secured registry upgrades a plain request of a client that has a certificate.
    transport::upgrade::use_certificate_of(properties)?;
    Ok(Registry::new(urls)?)
}
