//! A password is rotated, and the authority is renewed and then replaced.

use std::time::Instant;

use anyhow::{Result, ensure};
use e2e::kubectl::Namespace;
use e2e::users::User;
use e2e::wait;
use serde_json::Value;

use super::{DEADLINE, NAME};

/// Both passwords work during the overlap, after which the old one is rejected.
pub(super) fn rotate_password(
    namespace: &Namespace,
    name: &str,
    in_overlap: impl FnOnce() -> Result<()>,
) -> Result<()> {
    let user = User::of(namespace, name);
    let object = user.object_name();
    let bootstrap = user.secret("bootstrap.servers")?;
    let list = |keys: &str| {
        let options = ["--command-config=/dev/stdin", "--bootstrap", &bootstrap];
        let command = [&["exec", "-i", "demo-0-0", "--", "/vltava", "topic", "list"], &options[..]];
        namespace.kubectl(&command.concat(), keys)
    };
    let old = user.secret("client.properties")?;
    namespace.kubectl(&["annotate", &object, "vltava.dev/rotate=1"], "")?;
    let new = wait::until("another password", DEADLINE, || {
        let new = user.secret("client.properties")?;
        ensure!(new != old, "it is the old one");
        Ok(new)
    })?;
    list(&new)?;
    list(&old)?;
    in_overlap()?;
    let no_overlap = r#"{"spec": {"rotation": {"overlapSeconds": 0}}}"#;
    namespace.kubectl(&["patch", &object, "--type=merge", "--patch", no_overlap], "")?;
    wait::until("the old password to be rejected", DEADLINE, || {
        let rejection = list(&old).err().map_or_default(|error| error.to_string());
        ensure!(rejection.contains("invalid credentials"), "it is not: {rejection}");
        Ok(())
    })?;
    list(&new).map(drop)
}

pub(super) fn renew_and_replace_authority(namespace: &Namespace) -> Result<()> {
    let first = authority(namespace)?;
    let renewed = request(namespace, "renew")?;
    ensure!(renewed["name"] == first["name"], "{first} was renewed as {renewed}");
    let replaced = request(namespace, "replace")?;
    ensure!(replaced["name"] != first["name"], "{first} was replaced by {replaced}");
    Ok(())
}

fn authority(namespace: &Namespace) -> Result<Value> {
    Ok(namespace.object(&format!("cluster/{NAME}"))?["status"]["security"]["authority"].take())
}

/// Sets the annotation and waits until a User's Secret trusts only a new CA certificate.
fn request(namespace: &Namespace, verb: &str) -> Result<Value> {
    let begun = Instant::now();
    let user = User::of(namespace, "certified");
    let before = user.secret("ca.crt")?;
    namespace
        .kubectl(&["annotate", "cluster", NAME, &format!("vltava.dev/{verb}-authority=1")], "")?;
    let status = wait::until(&format!("the operator to {verb} the authority"), DEADLINE, || {
        let trusted = user.secret("ca.crt")?;
        let status = authority(namespace)?;
        let is_one = trusted.matches("BEGIN CERTIFICATE").count() == 1;
        ensure!(trusted != before && is_one && status["phase"] == "Stable", "{status}");
        Ok(status)
    })?;
    eprintln!("{verb} the authority: {:.1} s", begun.elapsed().as_secs_f64());
    Ok(status)
}
