//! `--command-config`: the file with the keys of Kafka's clients.

use client::{ClientSecurity, Properties};
use std::error::Error;
use std::io::Read;
use std::path::{Path, PathBuf};

/// Larger than any configuration.
const MAX_FILE_BYTES: u64 = 1 << 20;

/// The flag, for `#[command(flatten)]` of clap. [`super::WorkerFlags`] has it.
#[derive(Debug, clap::Args)]
pub struct CommandConfig {
    /// File with security.protocol, ssl.* and sasl.* as Kafka's clients take them
    #[arg(
        long,
        env = "VLTAVA_COMMAND_CONFIG",
        value_name = "FILE",
        global = true,
        help_heading = "Cluster"
    )]
    command_config: Option<PathBuf>,
}

/// Why the file of `--command-config` cannot be used.
#[derive(Debug, thiserror::Error)]
#[error("--command-config {path}: {cause}")]
pub struct CommandConfigError {
    path: PathBuf,
    cause: String,
}

impl CommandConfig {
    /// All keys of the file; none without the flag.
    ///
    /// # Errors
    /// When the file cannot be read.
    pub fn properties(&self) -> Result<Properties, CommandConfigError> {
        let read = self.command_config.as_deref().map(read).transpose();
        Ok(read.map_err(|cause| self.error(&*cause))?.unwrap_or_default())
    }

    /// The keys, and the security that they describe.
    ///
    /// # Errors
    /// When the file cannot be read, or a key of it does not work.
    pub fn security(&self) -> Result<(Properties, ClientSecurity), CommandConfigError> {
        let properties = self.properties()?;
        let security = ClientSecurity::from_properties(&properties);
        Ok((properties, security.map_err(|cause| self.error(&cause))?))
    }

    pub(super) fn error(&self, cause: &dyn Error) -> CommandConfigError {
        let path = self.command_config.clone().unwrap_or_default();
        CommandConfigError { path, cause: cause.to_string() }
    }
}

fn read(path: &Path) -> Result<Properties, Box<dyn Error>> {
    let (mut file, mut content) = (std::fs::File::open(path)?.take(MAX_FILE_BYTES), Vec::new());
    file.read_to_end(&mut content)?;
    if file.limit() == 0 {
        return Err(std::io::Error::from(std::io::ErrorKind::FileTooLarge).into());
    }
    Ok(client::properties::parse(content)?)
}
