//! Runs statements and backslash commands in a session, and prints their results and errors.

use std::io;
use std::time::{Duration, Instant};

use anyhow::Context;
use sql_session::{Outcome, Rows, Session, Statement};
use tokio::time::{self, MissedTickBehavior};
use tokio_util::sync::CancellationToken;

use super::backslash::{self, Command};
use super::diagnostic::{self, Source};
use super::encoder::Encoder;
use super::screen::Screen;
use super::splitter::Request;
use super::{OutputArgs, progress};
use crate::output;
use crate::sql_definitions::Loader;
use crate::terminal::Terminal;

/// A faster query shows no progress bar.
const PROGRESS_DELAY: Duration = Duration::from_millis(700);
const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Status {
    Succeeded,
    /// A statement failed, and its error has been printed.
    Failed,
    Interrupted,
    Quit,
}

#[derive(Debug)]
enum Failure {
    Sql(sql_types::Error),
    Output(io::Error),
    Interrupted,
}

pub(super) struct Shell {
    pub(super) session: Session,
    loader: Loader,
    terminal: Terminal,
    output: OutputArgs,
    /// Whether statements without rows are confirmed, which would corrupt a script's output.
    is_interactive: bool,
    prints_timing: bool,
}

impl Shell {
    pub(super) fn new(
        session: Session,
        loader: Loader,
        terminal: Terminal,
        output: OutputArgs,
    ) -> Self {
        Self { session, loader, terminal, output, is_interactive: false, prints_timing: false }
    }

    pub(super) fn interactive(self) -> Self {
        Self { is_interactive: true, ..self }
    }

    /// Reads the resources again, so that an edited view is read with its new columns.
    pub(super) async fn refresh_definitions(&mut self) {
        let warnings = self.loader.refresh().await.unwrap_or_else(|it| vec![format!("{it:#}")]);
        warnings.iter().for_each(|warning| self.terminal.warning(warning));
    }

    /// Runs requests until one does not succeed. `file` is their origin, for errors.
    ///
    /// # Errors
    /// If the output cannot be written.
    pub(super) async fn run(
        &mut self,
        requests: &[Request],
        file: Option<&str>,
        interrupt: &CancellationToken,
    ) -> anyhow::Result<Status> {
        for request in requests {
            let status = match request {
                Request::Command(line) => self.run_command(line, interrupt).await,
                Request::Sql { text, first_line } => {
                    let result = self.run_sql(text, interrupt).await;
                    self.report(result, Some(Source { file, text, first_line: *first_line }))
                }
            };
            let status = status.context("cannot write to standard output")?;
            if status != Status::Succeeded {
                return Ok(status);
            }
        }
        Ok(Status::Succeeded)
    }

    async fn run_command(
        &mut self,
        line: &str,
        interrupt: &CancellationToken,
    ) -> io::Result<Status> {
        match Command::parse(line) {
            Ok(Command::Sql(text)) => {
                let result = self.run_sql(&text, interrupt).await;
                return self.report(result, None);
            }
            Ok(Command::Expanded(value)) => {
                self.output.expanded = value.unwrap_or(!self.output.expanded);
                self.confirm_switch("Expanded display", self.output.expanded);
            }
            Ok(Command::Timing(value)) => {
                self.prints_timing = value.unwrap_or(!self.prints_timing);
                self.confirm_switch("Timing", self.prints_timing);
            }
            Ok(Command::Help) => backslash::print_help(&mut output::stdout())?,
            Ok(Command::Quit) => return Ok(Status::Quit),
            Err(error) => {
                self.terminal.error(&error.to_string());
                return Ok(Status::Failed);
            }
        }
        Ok(Status::Succeeded)
    }

    async fn run_sql(&mut self, text: &str, interrupt: &CancellationToken) -> Result<(), Failure> {
        for statement in sql_session::split(text).map_err(Failure::Sql)? {
            let started = Instant::now();
            self.run_statement(&statement, interrupt).await?;
            if self.prints_timing {
                let millis = started.elapsed().as_secs_f64() * 1000.0;
                self.terminal.line(&format!("Time: {millis:.1} ms"));
            }
        }
        Ok(())
    }

    async fn run_statement(
        &mut self,
        statement: &Statement,
        interrupt: &CancellationToken,
    ) -> Result<(), Failure> {
        let execution = self.session.execute(statement, Vec::new());
        let outcome = interrupt.run_until_cancelled(execution).await.ok_or(Failure::Interrupted)?;
        match outcome.map_err(Failure::Sql)? {
            Outcome::Rows(mut rows) => {
                let result = self.print(&mut rows, statement.is_subscription(), interrupt).await;
                for warning in rows.warnings() {
                    self.terminal.warning(&warning);
                }
                return result;
            }
            Outcome::Done(tag) => self.confirm(tag),
            Outcome::Deallocate(_) => self.confirm("DEALLOCATE"),
            Outcome::Discard => self.confirm("DISCARD"),
        }
        Ok(())
    }

    /// Prints rows as they arrive. Only a complete result gets its row count or closing bracket.
    async fn print(
        &self,
        rows: &mut Rows,
        is_subscription: bool,
        interrupt: &CancellationToken,
    ) -> Result<(), Failure> {
        let mut encoder = Encoder::new(&self.output, rows.columns(), &self.session.zone());
        let mut screen = Screen::new(&self.terminal);
        let mut text = String::new();
        let mut ticks = time::interval_at(time::Instant::now() + PROGRESS_DELAY, PROGRESS_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let result = loop {
            tokio::select! {
                biased;
                () = interrupt.cancelled() => break Err(Failure::Interrupted),
                _ = ticks.tick() => {
                    // A user should not wait for the rows that a slow scan has already found.
                    if screen.is_terminal() {
                        encoder.flush(&mut text);
                        screen.print(&mut text).map_err(Failure::Output)?;
                    }
                    screen.show_status(if is_subscription {
                        "Waiting for changes; Ctrl-C stops.".to_owned()
                    } else {
                        progress::line(&rows.progress())
                    });
                }
                batch = rows.next() => {
                    let encoded = match batch {
                        Ok(Some(batch)) => {
                            batch.iter().try_for_each(|row| encoder.write_row(row, &mut text))
                        }
                        Ok(None) => break Ok(()),
                        Err(error) => Err(error),
                    };
                    if let Err(error) = encoded {
                        break Err(Failure::Sql(error));
                    }
                    if is_subscription {
                        encoder.flush(&mut text);
                    }
                    screen.print(&mut text).map_err(Failure::Output)?;
                }
            }
        };
        match result {
            Ok(()) => encoder.finish(&mut text),
            // This is the normal end of a subscription.
            Err(Failure::Interrupted) if is_subscription => encoder.finish(&mut text),
            Err(_) => encoder.flush(&mut text),
        }
        screen.print(&mut text).map_err(Failure::Output)?;
        result
    }

    fn report(
        &mut self,
        result: Result<(), Failure>,
        source: Option<Source<'_>>,
    ) -> io::Result<Status> {
        let Err(failure) = result else { return Ok(Status::Succeeded) };
        self.session.fail_transaction();
        match failure {
            Failure::Sql(error) => {
                self.terminal.error(&diagnostic::render(&error, source));
                Ok(Status::Failed)
            }
            Failure::Interrupted => {
                self.terminal.line("The statement was cancelled.");
                Ok(Status::Interrupted)
            }
            Failure::Output(error) => Err(error),
        }
    }

    fn confirm(&self, message: &str) {
        if self.is_interactive {
            self.terminal.line(message);
        }
    }

    fn confirm_switch(&self, name: &str, is_on: bool) {
        self.confirm(&format!("{name} is {}.", if is_on { "on" } else { "off" }));
    }
}
