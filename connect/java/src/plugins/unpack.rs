//! Unpacks a plugin's file. The content determines the format, because URLs often lack an extension.

use std::fs::{self, File};
use std::io::{self, BufReader, Read, Seek};
use std::path::{Component, Path};

use flate2::read::MultiGzDecoder;
use tar::EntryType;
use zip::ZipArchive;

use crate::error::PluginError;

/// Limits on the unpacked content of one file.
#[derive(Clone, Copy)]
pub(super) struct Limits {
    pub(super) bytes: u64,
    pub(super) files: u64,
}

pub(super) const LIMITS: Limits = Limits { bytes: 4 << 30, files: 20_000 };

/// Unpacks an archive into `dir`, or copies a JAR file there. Creates only regular files.
pub(super) fn unpack(
    mut file: impl Read + Seek,
    dir: &Path,
    limits: Limits,
) -> Result<(), PluginError> {
    let mut magic = Vec::new();
    file.rewind()?;
    file.by_ref().take(2).read_to_end(&mut magic)?;
    file.rewind()?;
    let mut output = Output { dir, limits, bytes: 0, files: 0 };
    match magic.as_slice() {
        b"PK" => unpack_zip(BufReader::new(file), &mut output),
        b"\x1f\x8b" => unpack_tar(MultiGzDecoder::new(file), &mut output),
        _ => Err(PluginError::UnknownFormat),
    }
}

fn unpack_zip(file: impl Read + Seek, output: &mut Output<'_>) -> Result<(), PluginError> {
    let mut archive = ZipArchive::new(file).map_err(io::Error::from)?;
    let names: Vec<_> = archive.file_names().collect::<Result<_, _>>().map_err(io::Error::from)?;
    let has = |suffix| names.iter().any(|name| name.ends_with(suffix));
    // A JAR file may contain others, and an archive may have a stray class file.
    if !has(".jar") || has(".class") && has("META-INF/MANIFEST.MF") {
        let mut jar = archive.into_inner();
        jar.rewind()?;
        return output.add(Path::new("plugin.jar"), &mut jar);
    }
    for index in 0..archive.len() {
        let mut entry = archive.by_index(index).map_err(io::Error::from)?;
        let name = entry.name().map_err(io::Error::from)?.into_owned();
        if entry.is_symlink() {
            return Err(PluginError::UnsafeEntry(name.into()));
        }
        if !entry.is_dir() {
            output.add(Path::new(&name), &mut entry)?;
        }
    }
    Ok(())
}

fn unpack_tar(file: impl Read, output: &mut Output<'_>) -> Result<(), PluginError> {
    for entry in tar::Archive::new(file).entries()? {
        let mut entry = entry?;
        let name = entry.path()?.into_owned();
        match entry.header().entry_type() {
            EntryType::Regular => output.add(&name, &mut entry)?,
            EntryType::Directory | EntryType::XGlobalHeader => {}
            _ => return Err(PluginError::UnsafeEntry(name)),
        }
    }
    Ok(())
}

/// The target directory, and the size of its content.
struct Output<'a> {
    dir: &'a Path,
    limits: Limits,
    bytes: u64,
    files: u64,
}

impl Output<'_> {
    fn add(&mut self, name: &Path, content: &mut dyn Read) -> Result<(), PluginError> {
        if !name.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir)) {
            return Err(PluginError::UnsafeEntry(name.to_owned()));
        }
        self.files += 1;
        if self.files > self.limits.files {
            return Err(PluginError::TooLarge { limit: self.limits.files, unit: "files" });
        }
        let path = self.dir.join(name);
        fs::create_dir_all(path.parent().unwrap_or(self.dir))?;
        let mut file = File::create(&path)?;
        self.bytes += io::copy(&mut content.take(self.limits.bytes - self.bytes + 1), &mut file)?;
        if self.bytes > self.limits.bytes {
            return Err(PluginError::TooLarge { limit: self.limits.bytes, unit: "unpacked bytes" });
        }
        // A cache entry is not verified again, so it must be complete after a power failure.
        for written in path.ancestors().take_while(|path| path.starts_with(self.dir)) {
            File::open(written)?.sync_all()?;
        }
        Ok(())
    }
}
