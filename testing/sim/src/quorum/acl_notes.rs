//! Some notes also create and delete ACLs, so the checks on acknowledged notes cover ACLs too.

use quorum::controller::{Controller, CreateAcls, DeleteAcls, Entropy};
use quorum::{Command, MetadataImage, MetadataRecord};
use security::Principal;
use security::acl::{Acl, AclFilter, Operation, ResourceType};

use super::client::has_note;

/// One in this many notes changes ACLs.
const EVERY: u64 = 16;

/// Returns the permanent ACL that a note creates.
fn kept(number: u64) -> Acl {
    Acl::allow(&Principal::user("sim"), Operation::Read, ResourceType::Topic, &number.to_string())
}

/// Returns the ACL that a note deletes. The previous note created it, unless they were reordered.
fn deleted(number: u64) -> Acl {
    kept(number).prefixed()
}

pub(super) fn records(
    number: u64,
    controller: &mut Controller,
    entropy: &mut dyn Entropy,
) -> Vec<MetadataRecord> {
    if !number.is_multiple_of(EVERY) {
        return Vec::new();
    }
    let mut acls = vec![kept(number)];
    acls.extend((!has_note(controller.image(), number + EVERY)).then(|| deleted(number + EVERY)));
    let mut records = CreateAcls(acls).decide(controller, entropy).records;
    let deletion = DeleteAcls(vec![AclFilter::exactly(&deleted(number))]);
    records.extend(deletion.decide(controller, entropy).records);
    records
}

/// Returns whether an image reflects a note's ACL changes.
pub(super) fn are_in(image: &MetadataImage, number: u64) -> bool {
    let acls = image.acls().index();
    !number.is_multiple_of(EVERY)
        || (acls.contains(&kept(number)) && !acls.contains(&deleted(number)))
}
