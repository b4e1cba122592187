//! Statements from `-c`, a file or standard input.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use anyhow::{Context, ensure};
use encoding_rs::{Encoding, UTF_8};
use tokio_util::sync::CancellationToken;

use super::inputs::Input;
use super::shell::{Shell, Status};
use super::splitter::Splitter;

const MAX_SCRIPT_BYTES: u64 = 64 << 20;

#[derive(Debug)]
pub(super) struct Script {
    /// The name of the file, for errors.
    name: Option<String>,
    text: String,
}

impl Script {
    /// # Errors
    /// If the file cannot be read, is too large or is not text.
    pub(super) fn read(input: &Input) -> anyhow::Result<Self> {
        match input {
            Input::Command(text) => Ok(Self { name: None, text: text.clone() }),
            Input::File(path) if path == Path::new("-") => Self::stdin(),
            Input::File(path) => {
                let name = path.display().to_string();
                let text = File::open(path).map_err(Into::into).and_then(read_text);
                let text = text.with_context(|| format!("cannot read {name}"))?;
                Ok(Self { name: Some(name), text })
            }
        }
    }

    /// # Errors
    /// If the input cannot be read, is too large or is not text.
    pub(super) fn stdin() -> anyhow::Result<Self> {
        let text = read_text(io::stdin()).context("cannot read standard input")?;
        Ok(Self { name: None, text })
    }

    /// Runs the statements until one does not succeed.
    ///
    /// # Errors
    /// If the output cannot be written.
    pub(super) async fn run(
        &self,
        shell: &mut Shell,
        interrupt: &CancellationToken,
    ) -> anyhow::Result<Status> {
        let mut splitter = Splitter::default();
        let mut requests = splitter.push(&self.text);
        requests.extend(splitter.finish());
        shell.run(&requests, self.name.as_deref(), interrupt).await
    }
}

/// Decodes UTF-8, or the encoding that a byte order mark states.
fn read_text(reader: impl Read) -> anyhow::Result<String> {
    let mut bytes = Vec::new();
    reader.take(MAX_SCRIPT_BYTES + 1).read_to_end(&mut bytes)?;
    ensure!(
        bytes.len() as u64 <= MAX_SCRIPT_BYTES,
        "it exceeds the limit of {} MiB",
        MAX_SCRIPT_BYTES >> 20
    );
    let (encoding, mark) = Encoding::for_bom(&bytes).unwrap_or((UTF_8, 0));
    let text = encoding.decode_without_bom_handling_and_without_replacement(&bytes[mark..]);
    // UTF-16 without a byte order mark is often valid UTF-8, with NUL characters.
    let text = text.filter(|text| !text.contains('\0'));
    let text =
        text.with_context(|| format!("it is not {} text; save it as UTF-8", encoding.name()))?;
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decodes_files_as_editors_save_them() {
        let marked = "\u{feff}SELECT\r\n'ž'";
        for bytes in [
            "SELECT\r'ž'".into(),
            marked.into(),
            marked.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>(),
            marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        ] {
            assert_eq!(read_text(bytes.as_slice()).unwrap(), "SELECT\n'ž'");
        }
    }

    #[test]
    fn rejects_other_encodings_instead_of_altering_literals() {
        for bytes in [&b"SELECT 'caf\xe9'"[..], b"S\0E\0", b"\xff\xfeS"] {
            let error = read_text(bytes).unwrap_err().to_string();
            assert!(error.ends_with("save it as UTF-8"), "{error}");
        }
    }
}
