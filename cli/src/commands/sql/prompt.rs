//! The interactive prompt: line editing, history and Ctrl-C.

use std::cell::{OnceCell, RefCell};
use std::fs::DirBuilder;
use std::io::{self, IsTerminal};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{env, mem};

use anyhow::Context as _;
use rustyline::completion::Completer;
use rustyline::error::ReadlineError;
use rustyline::history::FileHistory;
use rustyline::{Behavior, CompletionType, Config, Context, Editor};
use sql_session::RelationInfo;
use tokio::runtime::Handle;
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::completion;
use super::shell::{Shell, Status};
use super::splitter::{Request, Splitter};
use crate::terminal::Terminal;

const PROMPT: &str = "vltava=> ";
const CONTINUATION_PROMPT: &str = "vltava-> ";
const MAX_HISTORY_ENTRIES: usize = 1000;
/// How long the Tab key may wait for the names of relations and columns.
const CATALOG_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) struct Prompt {
    editor: Editor<Helper, FileHistory>,
    terminal: Terminal,
    history_file: Option<PathBuf>,
}

/// The state that completion needs. The editor owns it, and lends it only immutably.
struct Helper {
    shell: RefCell<Shell>,
    splitter: Splitter,
    /// Loaded by the first Tab on each line, so that it includes new topics.
    relations: OnceCell<Arc<[RelationInfo]>>,
}

impl Prompt {
    /// # Errors
    /// If the terminal cannot be configured.
    pub(super) fn new(
        shell: Shell,
        terminal: Terminal,
        keeps_history: bool,
    ) -> anyhow::Result<Self> {
        // The prompt must not end up in a file that receives the results.
        let behavior =
            if io::stdout().is_terminal() { Behavior::Stdio } else { Behavior::PreferTerm };
        let config = Config::builder()
            .behavior(behavior)
            .completion_type(CompletionType::List)
            .max_history_size(MAX_HISTORY_ENTRIES)?
            .history_ignore_space(true)
            .build();
        let mut editor = Editor::with_config(config).context("cannot open the terminal")?;
        editor.set_helper(Some(Helper {
            shell: RefCell::new(shell),
            splitter: Splitter::default(),
            relations: OnceCell::new(),
        }));
        let history_file = if keeps_history { history_file() } else { None };
        let mut prompt = Self { editor, terminal, history_file };
        prompt.access_history(
            |editor, path| {
                if path.exists() { editor.load_history(path) } else { Ok(()) }
            },
        );
        Ok(prompt)
    }

    /// Reads and runs statements until `\q` or Ctrl-D.
    ///
    /// # Errors
    /// If the terminal cannot be read, or the output cannot be written.
    pub(super) async fn run(mut self) -> anyhow::Result<()> {
        self.terminal.line(r"Type \? for help and \q to quit. End statements with a semicolon.");
        loop {
            let input;
            (input, self) = tokio::task::spawn_blocking(move || (self.read(), self)).await?;
            let Some(requests) = input? else { break };
            let (interrupt, _listener) = cancel_on_interrupt()?;
            let shell = self.helper().shell.get_mut();
            interrupt.run_until_cancelled(shell.refresh_definitions()).await;
            match shell.run(&requests, None, &interrupt).await? {
                Status::Succeeded => {}
                // The rest of pasted text may depend on the statement that did not succeed.
                Status::Failed | Status::Interrupted => {
                    self.helper().splitter = Splitter::default();
                }
                Status::Quit => break,
            }
        }
        Ok(())
    }

    /// Reads lines until they complete a request. Returns `None` at the end of the input.
    fn read(&mut self) -> anyhow::Result<Option<Vec<Request>>> {
        let mut entry = String::new();
        loop {
            let helper = self.helper();
            helper.relations.take();
            let mut prompt = CONTINUATION_PROMPT;
            if sql_session::is_complete(helper.splitter.pending()) {
                // Errors count lines from the start of the statement.
                helper.splitter = Splitter::default();
                entry.clear();
                prompt = PROMPT;
            }
            match self.editor.readline(prompt) {
                Ok(lines) => {
                    entry.push_str(&lines);
                    entry.push('\n');
                    let requests = self.helper().splitter.push(&lines);
                    if !requests.is_empty() {
                        self.remember(entry.trim_end());
                        return Ok(Some(requests));
                    }
                }
                Err(ReadlineError::Interrupted) => {
                    // The lines of an abandoned statement can be recalled and corrected.
                    self.remember(mem::take(&mut entry).trim_end());
                    self.helper().splitter = Splitter::default();
                }
                Err(ReadlineError::Eof) => return Ok(None),
                Err(ReadlineError::Io(error)) if error.kind() == io::ErrorKind::InvalidData => {
                    self.terminal.error("the input is not UTF-8; check the terminal's encoding");
                }
                Err(error) => return Err(error).context("cannot read from the terminal"),
            }
        }
    }

    fn helper(&mut self) -> &mut Helper {
        self.editor.helper_mut().expect("`new` sets the helper")
    }

    fn remember(&mut self, entry: &str) {
        if self.editor.add_history_entry(entry).is_ok_and(|is_added| is_added) {
            // The editor makes the file readable only by its owner.
            self.access_history(|editor, path| {
                if let Some(directory) = path.parent() {
                    DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
                }
                editor.append_history(path)
            });
        }
    }

    /// Reads or writes the history file. After a failure, the history is kept only in memory.
    fn access_history(
        &mut self,
        access: impl FnOnce(&mut Editor<Helper, FileHistory>, &Path) -> rustyline::Result<()>,
    ) {
        if let Some(path) = &self.history_file
            && let Err(error) = access(&mut self.editor, path)
        {
            let path = path.display();
            self.terminal.warning(&format!("cannot keep the history in {path}: {error}"));
            self.history_file = None;
        }
    }
}

/// Returns the history's path according to the XDG Base Directory Specification.
fn history_file() -> Option<PathBuf> {
    let configured = env::var_os("XDG_STATE_HOME").map(PathBuf::from).filter(|it| it.is_absolute());
    let state = configured.or_else(|| Some(env::home_dir()?.join(".local/state")))?;
    let path = state.join("vltava/sql_history");
    // A link to /dev/null disables the history. The editor would change the device's mode.
    (path.is_file() || !path.exists()).then_some(path)
}

/// Returns a token that SIGINT cancels, until the handle is dropped.
fn cancel_on_interrupt() -> io::Result<(CancellationToken, AbortOnDropHandle<()>)> {
    let mut interrupts = signal(SignalKind::interrupt())?;
    let token = CancellationToken::new();
    let cancel = token.clone();
    let listener = tokio::spawn(async move {
        interrupts.recv().await;
        cancel.cancel();
    });
    Ok((token, AbortOnDropHandle::new(listener)))
}

impl Helper {
    /// Returns no relations if the cluster does not respond. The next statement reports the cause.
    fn load_relations(&self) -> Arc<[RelationInfo]> {
        let mut shell = self.shell.borrow_mut();
        let relations = tokio::time::timeout(CATALOG_TIMEOUT, shell.session.relations());
        Handle::current().block_on(relations).ok().and_then(Result::ok).unwrap_or_default()
    }
}

impl Completer for Helper {
    type Candidate = String;

    fn complete(
        &self,
        line: &str,
        position: usize,
        _: &Context<'_>,
    ) -> rustyline::Result<(usize, Vec<String>)> {
        let relations = self.relations.get_or_init(|| self.load_relations());
        Ok(completion::complete(self.splitter.pending(), line, position, relations))
    }
}

impl rustyline::hint::Hinter for Helper {
    type Hint = String;
}

impl rustyline::highlight::Highlighter for Helper {}

impl rustyline::validate::Validator for Helper {}

impl rustyline::Helper for Helper {}
