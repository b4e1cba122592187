//! Apicurio Registry, built in the cache from the Maven project in `registry/tests/java/apicurio`.

use std::fs;
use std::path::PathBuf;

use anyhow::Result;

use crate::process::{command, run};
use crate::workspace;

const FILES: [&str; 2] = ["pom.xml", "NoDynamicConfig.java"];

/// Builds the server, cached by project content, and returns its executable jar.
pub(crate) fn install() -> Result<PathBuf> {
    let source = workspace::root().join("services/registry/tests/java/apicurio");
    let root = workspace::cache_dir()?.join("peers/apicurio");
    let texts = FILES.iter().map(|file| fs::read_to_string(source.join(file)));
    let content = texts.collect::<Result<String, _>>()?;
    if !fs::read_to_string(root.join("ready")).is_ok_and(|built| built == content) {
        if root.is_dir() {
            fs::remove_dir_all(&root)?;
        }
        fs::create_dir_all(&root)?;
        for file in FILES {
            fs::copy(source.join(file), root.join(file))?;
        }
        let mut mvn = command("mvn");
        mvn.env("JAVA_HOME", test_install::jdk_17()?);
        run(mvn.current_dir(&root).args(["--batch-mode", "--quiet", "package"]))?;
        fs::write(root.join("ready"), content)?;
    }
    Ok(root.join("target/apicurio-1-runner.jar"))
}
