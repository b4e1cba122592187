//! Installs and caches third-party test dependencies from Maven Central, conda-forge, PyPI and npm.

pub mod java_connect;

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

const NODE_VERSION: &str = "26";

/// Uses only Central, even if an artifact declares other repositories.
const MAVEN_SETTINGS: &str = "<settings><mirrors><mirror><id>others</id><mirrorOf>external:*,!central</mirrorOf>\
    <url>file:///nowhere</url><blocked>true</blocked></mirror></mirrors></settings>";

/// Returns `$VLTAVA_CACHE` or `~/.cache/vltava`, creating it if needed.
pub fn cache_dir() -> Result<PathBuf> {
    let dir = match std::env::var_os("VLTAVA_CACHE") {
        Some(dir) if !dir.is_empty() => PathBuf::from(dir),
        _ => {
            let home = std::env::var_os("HOME").context("neither VLTAVA_CACHE nor HOME is set")?;
            PathBuf::from(home).join(".cache/vltava")
        }
    };
    fs::create_dir_all(&dir).with_context(|| format!("cannot create {}", dir.display()))?;
    Ok(dir)
}

/// Returns a minimal POM with these `<dependency>` elements.
pub fn maven_project(name: &str, dependencies: &str) -> String {
    format!(
        r#"<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>dev.vltava</groupId>
  <artifactId>{name}</artifactId>
  <version>1</version>
  <dependencies>{dependencies}
  </dependencies>
</project>
"#
    )
}

/// Fetches a POM's dependencies, cached by its text, and returns their directory.
pub fn maven(name: &str, project: &str) -> Result<PathBuf> {
    let (root, _lock) = locked_dir(name)?;
    let jars = root.join("jars");
    let pom = root.join("pom.xml");
    let is_current = fs::read_to_string(&pom).is_ok_and(|text| text == project);
    if !is_current || !jars.is_dir() {
        let partial = root.join("unfinished");
        let settings = root.join("settings.xml");
        recreate_dir(&root)?;
        fs::create_dir(&partial)?;
        fs::write(&pom, project)?;
        fs::write(&settings, MAVEN_SETTINGS)?;
        let mut mvn = Command::new("mvn");
        mvn.args(["--batch-mode", "--quiet", "--file"]).arg(&pom);
        // User settings take precedence.
        mvn.arg("--global-settings").arg(&settings);
        mvn.arg("org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies");
        run(mvn.arg(format!("-DoutputDirectory={}", partial.display())))?;
        fs::rename(&partial, &jars)
            .with_context(|| format!("cannot move the jars of {name} into place"))?;
    }
    Ok(jars)
}

/// Fetches artifacts (`group:artifact:version`) and compiles the Java `source` of `class` against
/// them; returns the class path.
pub fn java_program(class: &str, source: &str, artifacts: &[&str]) -> Result<String> {
    compile_java(Command::new("javac"), class, source, artifacts)
}

/// Installs JDK 17 and returns its `JAVA_HOME`. Some older servers do not run on a current JDK.
pub fn jdk_17() -> Result<PathBuf> {
    Ok(conda("openjdk", "17")?.with_file_name("lib/jvm"))
}

/// Like [`java_program`] followed by [`java`], with [`jdk_17`].
pub fn java_17_program(class: &str, source: &str, artifacts: &[&str]) -> Result<Command> {
    let programs = jdk_17()?.join("bin");
    let class_path = compile_java(Command::new(programs.join("javac")), class, source, artifacts)?;
    let mut command = Command::new(programs.join("java"));
    command.args(java(&class_path).get_args());
    Ok(command)
}

fn compile_java(
    mut javac: Command,
    class: &str,
    source: &str,
    artifacts: &[&str],
) -> Result<String> {
    let mut dependencies = String::new();
    for artifact in artifacts {
        let parts: Vec<&str> = artifact.split(':').collect();
        let [group, name, version] = parts[..] else { anyhow::bail!("{artifact} is no artifact") };
        dependencies += &format!(
            "\n    <dependency><groupId>{group}</groupId><artifactId>{name}</artifactId><version>{version}</version></dependency>"
        );
    }
    let jars = maven(class, &maven_project(class, &dependencies))?;
    let (root, _lock) = locked_dir(class)?;
    let classes = root.join("classes");
    let file = root.join(format!("{class}.java"));
    let class_path = format!("{}:{}/*", classes.display(), jars.display());
    let is_current = fs::read_to_string(&file).is_ok_and(|text| text == source);
    if !is_current || !classes.join(format!("{class}.class")).is_file() {
        recreate_dir(&classes)?;
        fs::write(&file, source)?;
        run(javac.args(["-proc:none", "-cp", &class_path, "-d"]).arg(&classes).arg(&file))?;
    }
    Ok(class_path)
}

/// Returns a `java` command tuned for fast startup and low memory.
pub fn java(class_path: &str) -> Command {
    let mut java = Command::new("java");
    java.args(["-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", class_path]);
    java
}

/// Installs a conda-forge package with `micromamba` and returns its binary directory.
pub fn conda(package: &str, version: &str) -> Result<PathBuf> {
    let (root, _lock) = locked_dir(&format!("{package}-{version}"))?;
    let prefix = root.join("prefix");
    let ready = root.join("ready");
    if !ready.is_file() {
        recreate_dir(&root)?;
        let mut micromamba = Command::new("micromamba");
        micromamba.args(["create", "--yes", "--quiet", "--channel", "conda-forge", "--prefix"]);
        run(micromamba.arg(&prefix).arg(format!("{package}={version}")))?;
        fs::write(ready, "")?;
    }
    Ok(prefix.join("bin"))
}

/// Installs Python packages in a virtual environment, and returns its interpreter.
pub fn pip(name: &str, packages: &[&str]) -> Result<PathBuf> {
    let (root, _lock) = locked_dir(name)?;
    let python = root.join("bin/python");
    let ready = root.join("ready");
    let requirements = packages.join("\n");
    if !fs::read_to_string(&ready).is_ok_and(|installed| installed == requirements) {
        recreate_dir(&root)?;
        run(Command::new("python3").args(["-m", "venv"]).arg(&root))?;
        let install = ["-m", "pip", "install", "--quiet", "--no-compile"];
        run(Command::new(&python).args(install).args(packages))?;
        fs::write(ready, requirements)?;
    }
    Ok(python)
}

/// Installs an npm package without running its scripts, and returns its binary directory.
pub fn npm(package: &str, version: &str) -> Result<PathBuf> {
    let (root, _lock) = locked_dir(&format!("{package}-{version}"))?;
    let ready = root.join("ready");
    if !ready.is_file() {
        recreate_dir(&root)?;
        let mut npm = node(&node_dir()?.join("npm"))?;
        npm.args(["install", "--silent", "--ignore-scripts", "--no-audit", "--no-update-notifier"]);
        run(npm.arg("--prefix").arg(&root).arg(format!("{package}@{version}")))?;
        fs::write(ready, "")?;
    }
    Ok(root.join("node_modules/.bin"))
}

/// Installs Node.js from conda-forge and returns its binary directory.
pub fn node_dir() -> Result<PathBuf> {
    conda("nodejs", NODE_VERSION)
}

/// Returns a command that runs a script with Node.js.
pub fn node(script: &Path) -> Result<Command> {
    let mut node = Command::new(node_dir()?.join("node"));
    node.arg(script);
    Ok(node)
}

/// Serializes installation across concurrent tests.
fn locked_dir(name: &str) -> Result<(PathBuf, File)> {
    let peers = cache_dir()?.join("peers");
    fs::create_dir_all(&peers)?;
    let lock = File::create(peers.join(format!(".{name}.lock")))?;
    lock.lock()?;
    Ok((peers.join(name), lock))
}

fn recreate_dir(dir: &Path) -> Result<()> {
    if dir.is_dir() {
        fs::remove_dir_all(dir)?;
    }
    Ok(fs::create_dir_all(dir)?)
}

/// Runs without a timeout, since downloads can be slow.
fn run(command: &mut Command) -> Result<()> {
    let program = command.get_program().display().to_string();
    let status = command.status().with_context(|| format!("cannot start {program}: install it"))?;
    ensure!(status.success(), "{command:?} failed ({status})");
    Ok(())
}
