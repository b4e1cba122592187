//! The identity of additional log directories, which hold no metadata.

use std::path::Path;

use storage::FolderMark;
use storage::disk::Disk;

use super::{FILE_NAME, Identity, IdentityError, copy};
use crate::controller::Entropy;

/// Replicas are located by directory id, so the ids must be unique.
const COPY_OF_FIRST: &str = "it has the same directory.id as the node's first log directory and may be a copy: use an empty directory";

impl Identity {
    /// Checks, without writing, that `dir` belongs to no other node. `self` is the identity of the
    /// first directory.
    ///
    /// # Errors
    /// See [`IdentityError`].
    pub fn check_further(&self, disk: &dyn Disk, dir: &Path) -> Result<(), IdentityError> {
        self.read_further(disk, dir).map(drop)
    }

    /// Returns the validated identity of an additional directory, or `None` if it is new.
    fn read_further(&self, disk: &dyn Disk, dir: &Path) -> Result<Option<Self>, IdentityError> {
        let path = dir.join(FILE_NAME);
        let Some(found) = copy::read_verified(disk, dir)? else {
            copy::check_not_lost(disk, dir)?;
            return Ok(None);
        };
        let found = found.check(dir, self.node_id, Some(&self.cluster_id))?;
        if found.directory_id == self.directory_id {
            return Err(IdentityError::Malformed { path, why: COPY_OF_FIRST.to_owned() });
        }
        Ok(Some(found))
    }

    /// Reads and validates an additional directory's identity against `self`, that of the first. A
    /// new directory gets a fresh id, as does a copy, which may lack acknowledged records.
    ///
    /// # Errors
    /// See [`IdentityError`].
    pub fn establish_further(
        &self,
        disk: &dyn Disk,
        dir: &Path,
        entropy: &mut dyn Entropy,
    ) -> Result<Identity, IdentityError> {
        let mark = FolderMark::read(disk, dir)?;
        let identity = match self.read_further(disk, dir)? {
            Some(found) if mark != FolderMark::Copy => found,
            found => {
                if found.is_some() {
                    copy::remove(disk, dir)?;
                    tracing::warn!(
                        "{} looks like a copy: its replicas must catch up from other brokers before \
                         they rejoin the ISR",
                        dir.display()
                    );
                }
                let identity = Identity { directory_id: entropy.uuid(), ..self.clone() };
                disk.write_file_atomically(&dir.join(FILE_NAME), identity.to_text().as_bytes())?;
                identity
            }
        };
        if mark != FolderMark::Original {
            FolderMark::write(disk, dir)?;
        }
        Ok(identity)
    }
}

#[cfg(test)]
mod tests {
    use protocol::Uuid;
    use storage::disk::OsDisk;

    use super::super::tests::Count;
    use super::*;

    #[test]
    fn accepts_a_new_id_only_from_a_release_that_ignores_the_copy() {
        let root = tempfile::tempdir().unwrap();
        let dir = root.path();
        let first = Identity { cluster_id: "c".into(), node_id: 3, directory_id: Uuid([9; 16]) };
        let old = first.establish_further(&OsDisk, dir, &mut Count(0)).unwrap();
        old.keep_copy(&OsDisk, dir).unwrap();

        let file = dir.join(FILE_NAME);
        let new = Identity { directory_id: Uuid([7; 16]), ..old.clone() };
        let text = std::fs::read_to_string(&file).unwrap();
        assert_eq!(first.establish_further(&OsDisk, dir, &mut Count(0)).unwrap(), old);
        assert_eq!(std::fs::read_to_string(&file).unwrap(), text);
        let edited = text.replace(&old.directory_id.to_string(), &new.directory_id.to_string());
        std::fs::write(&file, edited).unwrap();
        let rejected = first.check_further(&OsDisk, dir).unwrap_err().to_string();
        assert!(rejected.contains(&format!("directory.id={}", old.directory_id)), "{rejected}");
        assert_eq!(Identity::find_lost(&OsDisk, dir).unwrap(), Some(old));

        std::fs::write(&file, new.to_text()).unwrap();
        assert_eq!(Identity::find_lost(&OsDisk, dir).unwrap(), None);
        assert_eq!(first.establish_further(&OsDisk, dir, &mut Count(0)).unwrap(), new);
    }

    #[test]
    fn copied_directory_gets_new_id() {
        let root = tempfile::tempdir().unwrap();
        let first = Identity { cluster_id: "c".into(), node_id: 3, directory_id: Uuid([9; 16]) };
        let mut entropy = Count(0);
        let [disk, copy] = ["disk", "copy"].map(|name| root.path().join(name));
        std::fs::create_dir(&disk).unwrap();
        std::fs::create_dir(&copy).unwrap();
        let mut of =
            |first: &Identity, dir: &Path| first.establish_further(&OsDisk, dir, &mut entropy);
        let found = of(&first, &disk).unwrap();
        assert_eq!((&*found.cluster_id, found.node_id), ("c", 3));
        assert_eq!(of(&first, &disk).unwrap(), found);
        for file in std::fs::read_dir(&disk).unwrap().map(Result::unwrap) {
            std::fs::copy(file.path(), copy.join(file.file_name())).unwrap();
        }
        let copied = of(&first, &copy).unwrap();
        assert_ne!(copied.directory_id, found.directory_id);
        assert_eq!(of(&first, &copy).unwrap(), copied);
        let same = Identity { directory_id: found.directory_id, ..first.clone() };
        assert!(matches!(of(&same, &disk), Err(IdentityError::Malformed { .. })));
        let other = Identity { node_id: 4, ..first };
        assert!(matches!(of(&other, &disk), Err(IdentityError::OtherNode { found: 3, .. })));
    }
}
