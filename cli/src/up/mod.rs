//! `vltava up`: runs the whole platform in one process, reconciled from manifests.
//!
//! Each pass mirrors the operator. [`files`] and [`load`] read the manifests and [`desired`]
//! cross-checks them. [`plan`] compares them with the state from [`observe`], using the pure
//! per-kind functions in [`reconcile`]. [`apply`] executes the plan, and [`display`] shows each
//! [`status`]. [`engine`] runs the loop. [`platform`] owns the running components, including
//! [`brokers`], [`registry`] and [`rest`]. [`registry_url`] points converters at that registry,
//! [`once`] detects a drained pipeline, and [`preview`] compares manifests with a remote cluster.
//! [`web_console`] shows the pipeline in a browser, and [`sql`] serves queries. [`addresses`] plans
//! the brokers' listeners. [`archive`] handles backups, restores and the recovery of a cluster.
//!
//! Several modules protect data: [`inventory`] and [`lock`] (the data directory), [`missing`]
//! (topics of missing objects), [`settings`] (last working settings), [`bootstrap`] and [`voters`]
//! (lost broker directories), [`relocation`] (offsets of moved source files) and [`last_registry`]
//! (schema ids).
//!
//! With `--once` or `--reset`, [`preflight`] checks the files before anything starts, and
//! [`edited_inputs`] the input of a continued run. [`reset`] deletes the results of earlier runs.
//!
//! An invalid object is reported with `file:line`, while its previous version and all other objects
//! keep running. Only objects removed from a `-f` path are deleted, and topics only if their object
//! opted in.

mod action;
mod actual;
mod addresses;
mod apply;
pub(crate) mod apps;
mod archive;
mod bootstrap;
mod brokers;
mod connect_worker;
mod data_problems;
mod desired;
mod display;
mod drops;
mod edited_inputs;
mod engine;
mod failures;
mod file_loops;
pub(crate) mod files;
mod inventory;
#[cfg(feature = "java")]
mod java_worker;
mod join_misses;
mod last_registry;
mod load;
mod lock;
mod missing;
mod object;
mod observe;
mod once;
mod pending_app;
mod plan;
mod platform;
mod preflight;
pub(crate) mod preview;
mod reconcile;
mod record_counts;
mod references;
mod registry;
mod registry_credentials;
mod registry_url;
mod relocation;
mod removal;
mod reset;
mod rest;
mod rules;
mod settings;
#[cfg_attr(not(feature = "sql"), path = "no_sql.rs")]
mod sql;
mod start;
mod state_file;
mod status;
#[cfg(test)]
mod tests;
mod topics;
mod topological_sort;
mod totals;
mod voters;
pub(crate) mod web_console;

use std::fs::Permissions;
use std::net::{IpAddr, SocketAddr};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Context;
use futures_util::future::OptionFuture;

pub(crate) use self::addresses::Advertised;
use self::archive::wait::WaitError;
pub(crate) use self::brokers::MAX_BROKERS;
use self::desired::Desired;
use self::display::Display;
use self::edited_inputs::Repetitions;
use self::engine::{Engine, ExitReason};
use self::files::Files;
use self::inventory::Inventory;
use self::lock::Lock;
use self::platform::{Environment, PlatformError};
use self::sql::SqlServer;
use self::start::StartError;
use self::status::State;
use self::web_console::WebConsole;
use crate::shutdown;
use crate::terminal::Terminal;

const RESET_FLAG: &str = "--reset";

#[derive(Debug)]
pub(crate) struct UpConfig {
    pub(crate) files: Vec<PathBuf>,
    /// `None` for a temporary directory.
    pub(crate) data_dir: Option<PathBuf>,
    pub(crate) once: bool,
    pub(crate) reset: bool,
    pub(crate) brokers: u16,
    pub(crate) bind: IpAddr,
    pub(crate) kafka_port: u16,
    pub(crate) advertised: Vec<Advertised>,
    pub(crate) has_console: bool,
    pub(crate) console_bind: IpAddr,
    pub(crate) console_port: Option<u16>,
    pub(crate) has_sql: bool,
    pub(crate) sql_bind: Option<IpAddr>,
    pub(crate) sql_port: Option<u16>,
    pub(crate) connect_port: u16,
    pub(crate) registry_port: u16,
    pub(crate) rest_port: Option<u16>,
    pub(crate) query_port: Option<u16>,
    pub(crate) admin_port: Option<u16>,
}

/// Runs until a signal arrives or, with `once`, until all input is processed.
///
/// # Errors
/// If the platform fails to start or fails while running.
pub(crate) async fn run(config: UpConfig, terminal: &Terminal) -> anyhow::Result<ExitCode> {
    let stop = shutdown::on_signal().context("cannot listen to signals")?;
    let temporary = match config.data_dir {
        Some(_) => None,
        None => Some(
            tempfile::Builder::new()
                .prefix("vltava-")
                .permissions(Permissions::from_mode(lock::DIR_MODE))
                .tempdir()
                .context("cannot create a temporary directory")?,
        ),
    };
    let data_dir = match (&config.data_dir, &temporary) {
        (Some(dir), _) => dir.clone(),
        (None, Some(dir)) => dir.path().to_path_buf(),
        (None, None) => PathBuf::from("."),
    };
    let _lock = Lock::acquire(&data_dir)?;
    let inventory = if config.reset { Inventory::default() } else { Inventory::load(&data_dir)? };
    let mut files = Files::new(config.files.clone());
    files.refresh();
    for path in &config.files {
        if let Some(Err(error)) = files.contents().get(path) {
            anyhow::bail!("{error}");
        }
    }
    let mut desired = Desired::read(&files);
    desired.configure_archive();
    let registry = SocketAddr::new(config.bind, config.registry_port);
    let last_registry = inventory.settings.registry.as_ref();
    desired.reject_other_registry_topic(last_registry);
    if config.once || config.reset {
        check_files(&desired, &inventory, config.once, terminal)?;
    }
    let checks_inputs = config.once && !config.reset;
    if checks_inputs && let Some(problem) = edited_inputs::find_edited(&data_dir, &desired)? {
        return Err(input_error(&problem, &desired, &inventory));
    }
    last_registry.map_or(Ok(()), |last| last.check_address(&desired))?;
    let registry = registry::free_address(registry, desired.needs_registry_port(last_registry))?;
    desired.use_registry_at(registry);
    let proxy = rest::Proxy::default();
    let kafka = SocketAddr::new(config.bind, config.kafka_port);
    let env = Environment {
        data_dir: data_dir.clone(),
        files_dir: files_dir(&config.files),
        brokers: addresses::plan(config.brokers, kafka, &config.advertised)?,
        bind: config.bind,
        connect_port: config.connect_port,
        registry,
        proxy: proxy.clone(),
        query_port: config.query_port,
        admin_port: config.admin_port,
        is_input_complete: config.once,
        terminal: terminal.clone(),
        stop: stop.clone(),
    };
    if config.reset {
        for path in reset::reset(&data_dir, &desired)? {
            terminal.line(&format!("deleted {}", path.display()));
        }
        terminal.line(&format!("cleared {}", data_dir.display()));
        for warning in reset::warnings(&desired) {
            terminal.line(&warning);
        }
    }
    let has_data = bootstrap::has_data(&data_dir);
    let platform = match start::first_start(env, &desired, &inventory.settings, has_data).await {
        Err(StartError::Platform(
            PlatformError::Archive(WaitError::Interrupted)
            | PlatformError::Recovery(WaitError::Interrupted),
        )) => {
            anyhow::ensure!(!config.once, "stopped during the recovery");
            terminal.line("stopped during the recovery");
            return Ok(ExitCode::SUCCESS);
        }
        started => started?,
    };
    relocation::copy_offsets(&platform, &desired, &inventory).await;
    let mut repetitions = Repetitions::default();
    let services = async {
        if checks_inputs {
            repetitions = edited_inputs::find_repetitions(&platform, &desired).await?;
        }
        if let Some(problem) = repetitions.identical.first() {
            return Err(input_error(problem, &desired, &inventory));
        }
        let bootstrap = &platform.running.broker_address;
        let rest = proxy.start(&config, bootstrap).await?;
        let sql = config.has_sql.then(|| SqlServer::start(&config, bootstrap, &desired));
        let sql = OptionFuture::from(sql).await.transpose()?.flatten();
        let web = config.has_console.then(|| WebConsole::start(&config, bootstrap, sql.as_ref()));
        let web_console = OptionFuture::from(web).await.transpose()?;
        anyhow::Ok((rest, sql, web_console))
    };
    let (rest, mut sql, web_console) = match services.await {
        Ok(started) => started,
        Err(error) => {
            proxy.stop().await;
            platform.stop().await;
            return Err(error);
        }
    };
    let mut display = Display::new(terminal.clone());
    display.platform(
        &platform.running.client_address,
        &platform.running.connect_url,
        &describe_data_dir(&data_dir, temporary.is_some()),
    );
    if let Some(web_console) = &web_console {
        display.note(&web_console.note());
    }
    if let Some(sql) = &mut sql {
        // The topics of an earlier run have their columns as soon as the command is shown.
        let notes = sql.publish_at_start(&desired, &platform).await;
        display.note(&sql.note());
        for note in &notes {
            display.note(note);
        }
    }
    let settings = settings::notes(&desired, &inventory.settings, &platform.running);
    for note in rest.iter().chain(&desired.notes).chain(&settings) {
        display.note(note);
    }
    let mut engine = Engine::new(files, desired, inventory, display, platform, data_dir);
    engine.web_console = web_console;
    engine.sql = sql;
    engine.records_inputs = temporary.is_none();
    let end = engine.run(config.once, &stop).await;
    let warnings = warnings(&engine, repetitions.similar, temporary.is_some());
    let code = report_exit(&mut engine, end.as_ref().ok(), warnings, &config);
    proxy.stop().await;
    let archived = engine.stop(matches!(end, Ok(ExitReason::Drained { .. }))).await;
    end?;
    archived.context("the archive may lack the last records")?;
    Ok(code)
}

/// Prints the errors that can be found before anything starts, and fails if there are any.
fn check_files(
    desired: &Desired,
    inventory: &Inventory,
    is_once: bool,
    terminal: &Terminal,
) -> anyhow::Result<()> {
    let errors = preflight::errors(desired, inventory, is_once);
    for error in &errors {
        terminal.error(&error.to_string());
    }
    anyhow::ensure!(
        errors.is_empty(),
        "nothing was started; correct the {} above, then run: {}",
        status::count(errors.len() as u64, "error"),
        command_line(None),
    );
    Ok(())
}

/// Returns the error for a `problem` with an input file, with the ways to continue.
fn input_error(problem: &str, desired: &Desired, inventory: &Inventory) -> anyhow::Error {
    let mut error = format!(
        "{problem}, so the results would be wrong; undo the change, or accept it with one run \
         without --once"
    );
    if reset::is_advisable(desired, &inventory.settings) {
        error.push_str(&format!(", or start afresh: {}", command_line(Some(RESET_FLAG))));
    }
    anyhow::Error::msg(error)
}

/// Returns this process's command line for a shell, with `flag` unless it is already there.
fn command_line(flag: Option<&str>) -> String {
    let mut words: Vec<String> =
        std::env::args_os().map(|word| word.to_string_lossy().into_owned()).collect();
    if let Some(flag) = flag
        && !words.iter().any(|word| word == flag)
    {
        words.push(flag.to_owned());
    }
    words.iter().map(|word| quote(word)).collect::<Vec<_>>().join(" ")
}

fn quote(word: &str) -> String {
    let is_plain = |c: char| c.is_alphanumeric() || "-_./:=,@".contains(c);
    if !word.is_empty() && word.chars().all(is_plain) {
        return word.to_owned();
    }
    format!("'{}'", word.replace('\'', r"'\''"))
}

/// Returns the reasons that the results of a run with `--once` may be wrong.
fn warnings(engine: &Engine, similar_inputs: Vec<String>, is_ephemeral: bool) -> Vec<String> {
    let Engine { desired, inventory, display, platform, .. } = engine;
    let mut warnings = Vec::new();
    // Kafka's worker has other plugins.
    if platform.as_ref().is_some_and(|platform| platform.connect.native().is_some()) {
        let suggestions = desired.connectors.values().flat_map(reconcile::connector::suggestions);
        warnings.extend(suggestions.map(|suggestion| format!("warning: {suggestion}")));
    }
    let reread = edited_inputs::reread(desired, display.statuses()).into_iter().map(|path| {
        format!("{} was replaced or edited, and was read again from its start", path.display())
    });
    for problem in reread.chain(similar_inputs) {
        let mut warning = format!("warning: {problem}, so the results include both versions");
        if !is_ephemeral && reset::is_advisable(desired, &inventory.settings) {
            warning
                .push_str(&format!("; to start afresh, run: {}", command_line(Some(RESET_FLAG))));
        }
        warnings.push(warning);
    }
    warnings
}

fn report_exit(
    engine: &mut Engine,
    end: Option<&ExitReason>,
    warnings: Vec<String>,
    config: &UpConfig,
) -> ExitCode {
    let is_ephemeral = config.data_dir.is_none();
    let Engine { desired, inventory, display, platform, .. } = engine;
    match end {
        Some(ExitReason::Stopped) => {
            let next = if is_ephemeral {
                "the temporary data is deleted"
            } else {
                "the next start resumes from here"
            };
            if config.once {
                display.finish(&format!("error: stopped before all input was processed; {next}"));
                return ExitCode::FAILURE;
            }
            display.finish(&format!("stopped; {next}"));
            ExitCode::SUCCESS
        }
        Some(ExitReason::Drained { stalled: 0 }) => {
            let rerun = if is_ephemeral {
                format!("run: {}", command_line(None))
            } else if reset::is_advisable(desired, &inventory.settings) {
                let command = command_line(Some(RESET_FLAG));
                format!("reset the pipeline, which deletes its topics and output files: {command}")
            } else {
                "raise the app's processing.stateVersion".to_owned()
            };
            let mut errors = platform.as_ref().map_or_default(once::errors);
            if !errors.is_empty() {
                errors
                    .push(format!("correct the cause; then, to process all input again, {rerun}"));
                display.finish(&[warnings, errors].concat().join("\n"));
                return ExitCode::FAILURE;
            }
            let totals = platform.as_ref().and_then(once::totals).unwrap_or_default();
            let problems = platform.as_ref().map_or_default(data_problems::open);
            let mut lines = Vec::new();
            if problems.is_empty() {
                lines.push(format!("done: all input is processed{totals}"));
            }
            if !is_ephemeral && platform.as_ref().is_some_and(once::has_read_nothing) {
                lines.push(format!("there was no new input; to process all input again, {rerun}"));
            }
            if !problems.is_empty() {
                lines.extend(data_problems::describe(&problems, &totals, is_ephemeral));
            }
            lines.extend(warnings);
            display.finish(&lines.join("\n"));
            ExitCode::SUCCESS
        }
        Some(ExitReason::Drained { stalled }) => {
            let objects = status::count(*stalled as u64, "object");
            let mut lines = warnings;
            lines.push(format!("error: {objects} cannot run:"));
            let statuses = display.statuses().values();
            let stalled = statuses.filter(|status| matches!(status.state, State::Stalled(_)));
            lines.extend(stalled.map(|status| format!("  {}", status.detail)));
            lines.extend(desired.errors_without_object().map(|error| format!("  {error}")));
            lines.push(format!("correct the cause, then run: {}", command_line(None)));
            display.finish(&lines.join("\n"));
            ExitCode::FAILURE
        }
        None => ExitCode::FAILURE,
    }
}

/// Returns the base directory for connectors created through REST: that of the manifests, if any.
fn files_dir(files: &[PathBuf]) -> PathBuf {
    let first = files.first().map(PathBuf::as_path);
    let dir = match first {
        Some(path) if path.is_dir() => path,
        Some(path) => path.parent().unwrap_or(Path::new("")),
        None => Path::new(""),
    };
    std::path::absolute(dir)
        .or_else(|_| std::env::current_dir())
        .unwrap_or_else(|_| dir.to_path_buf())
}

fn describe_data_dir(data_dir: &Path, temporary: bool) -> String {
    if temporary {
        format!("{} (deleted on exit)", data_dir.display())
    } else {
        data_dir.display().to_string()
    }
}
