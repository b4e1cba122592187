//! Rules in CEL that several kinds have.
//!
//! `vltava up` checks objects by the same definitions, and passes over a rule with a function that only Kubernetes has.

use kube::core::Rule;

/// The condition of [`workload_name`].
pub(crate) const IS_WORKLOAD_NAME: &str = "self.metadata.name.find('^[a-z][a-z0-9-]*$') != ''";

/// A field that cannot change once the status has the field `made`: what the object stands for is there then. Before that a person may
/// correct it. `rule` says that `self` and `oldSelf`, whole objects, agree.
pub(crate) fn fixed(made: &str, path: &str, rule: &str, message: &str) -> Rule {
    let text = format!("!has(oldSelf.status) || !has(oldSelf.status.{made}) || ({rule})");
    Rule::new(text).message(message).field_path(format!(".spec.{path}"))
}

/// [`fixed`] for a reference to another object.
pub(crate) fn fixed_ref(made: &str, field: &str, message: &str) -> Rule {
    let rule = format!("self.spec.{field}.name == oldSelf.spec.{field}.name");
    fixed(made, field, &rule, message)
}

/// [`fixed`] for a text that need not be there.
pub(crate) fn fixed_text(made: &str, field: &str, message: &str) -> Rule {
    fixed(made, field, &same_text(field), message)
}

/// That a text of the spec, which need not be there, is as it was.
pub(crate) fn same_text(field: &str) -> String {
    let (new, old) = (format!("self.spec.{field}"), format!("oldSelf.spec.{field}"));
    format!("has({new}) ? has({old}) && {new} == {old} : !has({old})")
}

/// [`fixed_text`] for the storage class of a field such as `brokers.storage`.
pub(crate) fn fixed_storage_class(storage: &str) -> Rule {
    let message =
        "storageClassName cannot be changed once there is a volume: it stays in its storage class";
    fixed_text("volumes", &format!("{storage}.storageClassName"), message)
}

/// The names of Services and pods begin with the object's, and those take no dot and no digit at the beginning. On a laptop there are
/// neither Services nor pods, so that such names work there: it is `find` and not `matches`.
pub(crate) fn workload_name(kind: &str) -> Rule {
    let message = format!(
        "the name of a {kind} has lower case letters, digits and '-' only, and begins with a \
         letter: the names of its Services and pods are derived from it"
    );
    Rule::new(IS_WORKLOAD_NAME).message(&*message)
}
