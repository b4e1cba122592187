//! Apicurio Registry, built in the cache from the Maven project in `registry/tests/java/apicurio`.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;

use crate::process::{command, run};
use crate::workspace;

const FILES: [&str; 2] = ["pom.xml", "NoDynamicConfig.java"];
const SYSTEM_TRUST_STORE: &str = "/etc/ssl/certs/java/cacerts";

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
        // The plugin of Quarkus 2.7 needs classes that later versions of Maven lack.
        let mut mvn = command(test_install::conda("maven", "3.8")?.join("mvn"));
        mvn.env("JAVA_HOME", test_install::jdk_17()?);
        // That JDK's own trust store lacks the authorities that were added to this machine.
        if Path::new(SYSTEM_TRUST_STORE).is_file() {
            mvn.arg(format!("-Djavax.net.ssl.trustStore={SYSTEM_TRUST_STORE}"));
        }
        run(mvn.current_dir(&root).args(["--batch-mode", "--quiet", "package"]))?;
        fs::write(root.join("ready"), content)?;
    }
    Ok(root.join("target/apicurio-1-runner.jar"))
}
