//! Reports volumes that differ from the spec although their claims were accepted. No I/O.

use crds::{Reason, Storage};
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt as _;

use crate::kubernetes::Health;
use crate::workload::whole_units;

/// Replaces a ready status if an expansion has failed, and extends it for other differences.
pub(crate) fn report(
    claims: &[PersistentVolumeClaim],
    storage: &Storage,
    health: Health,
) -> Health {
    let Health::Ready(reason, text) = &health else { return health };
    let first = |check: &dyn Fn(&PersistentVolumeClaim) -> Option<String>| {
        let (claim, finding) = claims.iter().find_map(|claim| Some((claim, check(claim)?)))?;
        Some(format!("PersistentVolumeClaim {} {finding}", claim.name_any()))
    };
    if let Some(failure) = first(&failed_expansion) {
        return Health::stalled(Reason::ApiError, failure);
    }
    match first(&|claim| pending_expansion(claim).or_else(|| other_class(claim, storage))) {
        Some(note) => Health::Ready(*reason, format!("{text}; {note}")),
        None => health,
    }
}

fn failed_expansion(claim: &PersistentVolumeClaim) -> Option<String> {
    let status = claim.status.as_ref()?;
    let mut conditions = status.conditions.iter().flatten();
    let error = conditions.find(|c| c.type_.ends_with("ResizeError") && c.status == "True");
    let state = status.allocated_resource_statuses.as_ref().and_then(|all| all.get("storage"));
    let state = state.filter(|state| state.ends_with("Infeasible") || state.ends_with("Failed"));
    let cause = error.map(|error| error.message.as_ref().unwrap_or(&error.type_)).or(state)?;
    Some(format!("cannot be expanded: {cause}"))
}

fn pending_expansion(claim: &PersistentVolumeClaim) -> Option<String> {
    let requested = &claim.spec.as_ref()?.resources.as_ref()?.requests.as_ref()?.get("storage")?.0;
    let capacity = &claim.status.as_ref()?.capacity.as_ref()?.get("storage")?.0;
    (whole_units(capacity)? < whole_units(requested)?)
        .then(|| format!("has {capacity} of {requested} until its storage driver expands it"))
}

fn other_class(claim: &PersistentVolumeClaim, storage: &Storage) -> Option<String> {
    let desired = storage.storage_class_name.as_ref()?;
    let class = claim.spec.as_ref()?.storage_class_name.as_ref()?;
    (class != desired).then(|| format!("stays in storage class {class} instead of {desired}"))
}
