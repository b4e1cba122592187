//! Computes the next contents of a user's Secret. Pure.

use crds::Reason;
use crds::user::resource::{PASSWORD_SOURCE, ROTATE, User};
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::ResourceExt as _;

use super::password::{self, Password};
use super::validate::{Target, Wanted};
use super::worker::Kind;
use crate::kubernetes::conditions::Verdict;
use crate::pki::authority::{Issued, Subject};
use crate::reconciler::references::awaited;
use crate::workload::hash;

const DEFAULT_OVERLAP_S: i32 = 86_400;

/// A user's credential and its rotation history.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Held {
    pub(super) proof: Proof,
    pub(super) issued_at: Timestamp,
    /// Hash of the last handled value of [`ROTATE`].
    pub(super) rotated_for: Option<String>,
}

#[derive(Clone, PartialEq, Eq)]
pub(super) enum Proof {
    Password(Password),
    Certificate(Issued),
}

impl Held {
    pub(super) fn password(&self) -> Option<&Password> {
        match &self.proof {
            Proof::Password(password) => Some(password),
            Proof::Certificate(_) => None,
        }
    }

    pub(super) fn overlap_end(&self) -> Option<Timestamp> {
        self.password()?.overlap_end
    }

    /// Keeps the credential when no new one can be issued, but still expires the overlap. Returns
    /// `None` if the authentication type differs.
    pub(super) fn unchanged(mut self, wanted: &Wanted<'_>, now: Timestamp) -> Option<Self> {
        if let Proof::Password(password) = &mut self.proof {
            password.end_overlap(now);
        }
        (self.password().is_some() == wanted.hash.is_some()).then_some(self)
    }

    /// Publishes the next password once all brokers accept it. Returns whether there was one.
    pub(super) fn publish(&mut self, object: &User, wanted: &Wanted<'_>, now: Timestamp) -> bool {
        let Proof::Password(password) = &mut self.proof else { return false };
        let is_new = password.publish(latest_overlap_end(object, now));
        if matches!(wanted.target, Target::External { .. }) {
            password.overlap_end = None;
        }
        if is_new {
            self.issued_at = now;
        }
        is_new
    }
}

/// Returns the end of an overlap that starts now.
fn latest_overlap_end(object: &User, now: Timestamp) -> Timestamp {
    let overlap = object.spec.rotation.as_ref().and_then(|rotation| rotation.overlap_seconds);
    let overlap = SignedDuration::from_secs(overlap.unwrap_or(DEFAULT_OVERLAP_S).into());
    now.checked_add(overlap).unwrap_or(now)
}

/// `given` is the password from `passwordSecret`.
pub(super) fn next(
    object: &User,
    wanted: &Wanted<'_>,
    before: Option<&Held>,
    given: Option<&str>,
    now: Timestamp,
) -> Result<Held, Verdict> {
    let given = given_password(object, wanted, given, now)?;
    let asked = object.annotations().get(ROTATE).map(|value| value.trim());
    let asked = asked.filter(|value| !value.is_empty()).map(|value| hash::of([value]));
    let before = before.filter(|held| held.password().is_some() == wanted.hash.is_some());
    let Some(mut held) = before.cloned() else {
        let proof = match (wanted.hash, given) {
            (Some(_), Some(given)) => Proof::Password(Password::new(given.to_owned())),
            (Some(_), None) => Proof::Password(Password::new(generate()?)),
            (None, _) => Proof::Certificate(issue(object, wanted, now)?),
        };
        return Ok(Held { proof, issued_at: now, rotated_for: asked });
    };
    let is_asked = asked.is_some() && asked != held.rotated_for;
    let max_age = object.spec.rotation.as_ref().and_then(|rotation| rotation.max_age_days);
    let age_days = now.duration_since(held.issued_at).as_hours() / 24;
    let is_old = max_age.is_some_and(|days| age_days >= days.into());
    held.rotated_for = asked.or(held.rotated_for);
    match &mut held.proof {
        Proof::Password(password) => {
            let latest = latest_overlap_end(object, now);
            password.overlap_end = password.overlap_end.map(|end| end.min(latest));
            password.end_overlap(now);
            if let Some(given) = given {
                password.change_to(given);
            } else if is_asked || (is_old && password.is_stable()) {
                password.change_to(&generate()?);
            }
        }
        Proof::Certificate(issued) => {
            let subject = subject(object, wanted);
            let is_current = wanted.authority().is_some_and(|authority| {
                authority.is_current(&issued.certificate_pem, &subject, now)
            });
            if is_asked || is_old || !is_current {
                (*issued, held.issued_at) = (issue(object, wanted, now)?, now);
            }
        }
    }
    Ok(held)
}

fn given_password<'a>(
    object: &User,
    wanted: &Wanted<'_>,
    given: Option<&'a str>,
    now: Timestamp,
) -> Result<Option<&'a str>, Verdict> {
    let Some(name) = &object.spec.authentication.password_secret else { return Ok(None) };
    let text = |why: &str| format!("spec.authentication.passwordSecret: {why}");
    let why = match given {
        _ if wanted.hash.is_none() => "a user with a certificate has no password".to_owned(),
        _ if *name == object.name_any() => {
            "the Secret of the User's name is the operator's; name another one".to_owned()
        }
        Some(given) if password::is_portable(given) => return Ok(Some(given)),
        Some(_) => format!(
            "the password in Secret {name} must have 1 to 1024 printable ASCII characters, and no blank or line break at its ends"
        ),
        None => {
            let text = text(&format!(
                "there is no Secret {name} with the key password and the label {PASSWORD_SOURCE}=true"
            ));
            return Err(awaited(object, Reason::InvalidSpec, text, now));
        }
    };
    Err(Verdict::stalled(Reason::InvalidSpec, text(&why)))
}

fn generate() -> Result<String, Verdict> {
    let text = "failed to generate a password: the system's random number generator failed";
    password::generate().ok_or_else(|| Verdict::working(Reason::Applying, text))
}

fn subject(object: &User, wanted: &Wanted<'_>) -> Subject {
    let namespace = object.namespace().unwrap_or_default();
    let names = Kind::of_user(object).map(|(kind, owner)| kind.server_names(owner, &namespace));
    let common_name = wanted.principal.name().to_owned();
    Subject { common_name, server_names: names.unwrap_or_default() }
}

fn issue(object: &User, wanted: &Wanted<'_>, now: Timestamp) -> Result<Issued, Verdict> {
    let no_authority = || Verdict::stalled(Reason::Unsupported, "the cluster has no CA");
    let authority = wanted.authority().ok_or_else(no_authority)?;
    authority.issue(&subject(object, wanted), now).map_err(|error| {
        Verdict::working(Reason::Applying, format!("failed to issue a certificate: {error}"))
    })
}
