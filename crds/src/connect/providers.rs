//! The rule for the config providers of Java workers, shared by the operator and `vltava convert`.

/// If `key` declares a provider that reads files, returns the key that must limit its paths.
/// Without it, a connector could read the workers' credentials.
pub fn allowed_paths_key(key: &str, class: &str) -> Option<String> {
    let name = key.strip_prefix("config.providers.")?.strip_suffix(".class")?;
    // Kafka also accepts a class without its package and suffix.
    let alias = class.trim().rsplit('.').next()?.trim_end_matches("ConfigProvider");
    matches!(alias, "Directory" | "File")
        .then(|| format!("config.providers.{name}.param.allowed.paths"))
}
