//! Keeps config providers away from the worker's credentials.

use std::path::{Component, Path};

use connect::config::Config;

use crate::error::Error;

/// Directories with links to every file of a process.
const LINK_DIRS: [&str; 2] = ["/dev/fd", "/proc"];

/// Rejects a provider that would let a connector read the files in `work_dir`.
pub(super) fn check(properties: &Config, work_dir: &Path) -> Result<(), Error> {
    let value = |key: &str| properties.get(key).map_or("", |value| value.trim());
    for name in value("config.providers").split(',').map(str::trim) {
        let class = value(&format!("config.providers.{name}.class"));
        // Kafka also accepts a class without its package and suffix. Keep this in sync with
        // `allowed_paths_key` in `crds`, on which this crate may not depend.
        let alias = class.rsplit('.').next().unwrap_or_default().trim_end_matches("ConfigProvider");
        let key = format!("config.providers.{name}.param.allowed.paths");
        if matches!(alias, "Directory" | "File")
            && !value(&key).split(',').all(|path| excludes(Path::new(path.trim()), work_dir))
        {
            let reason = format!(
                "list the absolute paths that connectors may read; they must exclude the \
                 worker's credentials in {}",
                work_dir.display()
            );
            return Err(Error::setting(&key, reason));
        }
    }
    Ok(())
}

fn excludes(allowed: &Path, work_dir: &Path) -> bool {
    let overlaps = |dir: &Path| dir.starts_with(allowed) || allowed.starts_with(dir);
    allowed.is_absolute()
        && allowed.components().all(|part| part != Component::ParentDir)
        && !overlaps(work_dir)
        && !LINK_DIRS.map(Path::new).into_iter().any(overlaps)
}
