//! Bulk uploads and downloads with a single `curl` invocation.

use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};
use tempfile::TempDir;

use super::{BUCKET, S3, curl};
use crate::process;

impl S3 {
    /// Uploads `(path, content)` pairs in any order.
    pub fn upload<B: AsRef<[u8]>>(
        &self,
        files: impl IntoIterator<Item = (String, B)>,
    ) -> Result<()> {
        upload(&self.url(), files)
    }

    /// Uploads files under 16 bytes through the filer, which stores them inline at a tenth of the
    /// cost.
    pub fn upload_tiny(&self, files: impl IntoIterator<Item = (String, String)>) -> Result<()> {
        upload(&self.filer_url(), files)
    }

    /// Copies the Parquet files whose paths begin with `prefix` to the same paths below `folder`.
    pub fn download_parquet(&self, prefix: &str, folder: &Path) -> Result<()> {
        let listing = self.request(
            "GET",
            &format!("?list-type=2&prefix={}", encode(prefix).replace('/', "%2F")),
            "",
        )?;
        ensure!(!listing.contains("<IsTruncated>true"), "there are too many files");
        let paths =
            listing.split("<Key>").skip(1).filter_map(|rest| Some(rest.split_once("</Key>")?.0));
        let paths = paths.filter(|path| path.ends_with(".parquet"));
        let transfers: String =
            paths.map(|path| transfer(&self.url(), "output", &folder.join(path), path)).collect();
        ensure!(!transfers.is_empty(), "there is no Parquet file");
        run(&transfers)
    }
}

fn upload<B: AsRef<[u8]>>(url: &str, files: impl IntoIterator<Item = (String, B)>) -> Result<()> {
    let (folder, mut transfers) = (TempDir::new()?, String::new());
    for (number, (path, content)) in files.into_iter().enumerate() {
        let file = folder.path().join(number.to_string());
        fs::write(&file, content)?;
        transfers += &transfer(url, "upload-file", &file, &path);
    }
    run(&transfers)
}

/// Two lines of a configuration of `curl`.
fn transfer(url: &str, option: &str, file: &Path, path: &str) -> String {
    format!("{option} = {file:?}\nurl = \"{url}/{BUCKET}/{}\"\n", encode(path))
}

fn run(transfers: &str) -> Result<()> {
    let options =
        "--fail-early --create-dirs --parallel --parallel-max 8 --no-progress-meter --config -";
    process::run(curl().args(options.split(' ')), transfers).map(drop)
}

fn encode(path: &str) -> String {
    let encoded = |byte: u8| match byte.is_ascii_alphanumeric() || b"/-._".contains(&byte) {
        true => char::from(byte).to_string(),
        false => format!("%{byte:02X}"),
    };
    path.bytes().map(encoded).collect()
}
