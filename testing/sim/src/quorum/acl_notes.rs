//! Some notes also create and delete ACLs, so that what holds for every acknowledged note holds for
//! these.

use quorum::controller::{Controller, CreateAcls, DeleteAcls, Entropy};
use quorum::{Command, MetadataImage, MetadataRecord};
use security::Principal;
use security::acl::{Acl, AclFilter, Operation, ResourceType};

use super::client::has_note;

/// One in so many notes changes ACLs.
const EVERY: u64 = 16;

/// The ACL that a note creates for good.
fn kept(number: u64) -> Acl {
    Acl::allow(&Principal::user("sim"), Operation::Read, ResourceType::Topic, &number.to_string())
}

/// The ACL that a note deletes. The one before it has created it, unless it came later.
fn deleted(number: u64) -> Acl {
    kept(number).prefixed()
}

/// The records by which a note changes ACLs.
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

/// Whether an image has the ACLs as a note has left them.
pub(super) fn are_in(image: &MetadataImage, number: u64) -> bool {
    let acls = image.acls().index();
    !number.is_multiple_of(EVERY)
        || (acls.contains(&kept(number)) && !acls.contains(&deleted(number)))
}
