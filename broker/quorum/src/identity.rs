//! The identity of a data directory, stored in Kafka's `meta.properties`.

mod additional;
mod copy;
mod version;

use std::path::{Path, PathBuf};

use planted_bugs::planted;
use protocol::Uuid;
use storage::disk::{Disk, DiskError};
use thiserror::Error;

use crate::controller::Entropy;
use crate::node::QuorumNode;
use crate::node::directory::{self, Contents};
pub(crate) use version::DirectoryVersion;

/// The name of the identity file in the data directory.
pub const FILE_NAME: &str = "meta.properties";
/// The subdirectory that holds the metadata log.
pub const METADATA_DIR: &str = "__cluster_metadata";

/// Recovery advice for unusable metadata.
pub(crate) const REJOIN: &str = "if the quorum has other voters, run `vltava repair DATA_DIR` so that this \
 node fetches the metadata from their leader. If it is the only voter, stop all nodes and run \
 `vltava repair DATA_DIR --metadata-from OTHER_DATA_DIR` with a broker's data directory. Without \
 another node, restore the whole directory from a backup";

/// The identity of a data directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    /// The cluster id, assigned once at cluster creation.
    pub cluster_id: String,
    /// The node.
    pub node_id: i32,
    /// The directory id.
    pub directory_id: Uuid,
}

/// An error reading or validating a directory's identity.
#[derive(Debug, Error)]
pub enum IdentityError {
    #[error("data directory: {0}")]
    Disk(#[from] DiskError),
    #[error(
        "{} belongs to cluster {found}, but this node is configured for cluster {wanted}; use \
         another data directory or correct the cluster id",
        dir.display()
    )]
    OtherCluster {
        dir: PathBuf,
        /// Cluster id in the directory.
        found: String,
        /// Cluster id in the configuration.
        wanted: String,
    },
    #[error(
        "{} belongs to node {found}, but this is node {wanted}; give each node a separate data directory",
        dir.display()
    )]
    OtherNode {
        dir: PathBuf,
        /// Node id in the directory.
        found: i32,
        /// Node id in the configuration.
        wanted: i32,
    },
    /// The directory has data but no identity file.
    #[error("{} has a metadata log but no {FILE_NAME}: run `vltava repair DATA_DIR` to restore that file", .0.display())]
    Missing(PathBuf),
    /// The directory has an identity, but its metadata is missing.
    #[error("{} has its {FILE_NAME}, but not its metadata log and vote ({METADATA_DIR}): {REJOIN}", .0.display())]
    MetadataGone(PathBuf),
    #[error("{}: {why}", path.display())]
    Malformed { path: PathBuf, why: String },
}

impl Identity {
    /// Reads and validates the directory's identity. A new directory gets the configured cluster id
    /// or a generated one.
    ///
    /// The metadata directory is created before the identity, each atomically. An identity without
    /// metadata therefore always means data loss, and an interrupted start can be retried.
    ///
    /// # Errors
    /// See [`IdentityError`].
    pub fn establish(
        disk: &dyn Disk,
        dir: &Path,
        node_id: i32,
        wanted_cluster: Option<&str>,
        entropy: &mut dyn Entropy,
    ) -> Result<Identity, IdentityError> {
        disk.create_dir(dir)?;
        let path = dir.join(FILE_NAME);
        let metadata = dir.join(METADATA_DIR);
        let contents = directory::inspect(disk, &metadata)?;
        if let Some(found) = copy::read_verified(disk, dir)? {
            let found = found.check(dir, node_id, wanted_cluster)?;
            planted!(LostMetadataAccepted if contents == Contents::Nothing => return Ok(found));
            return match contents {
                Contents::Nothing => Err(IdentityError::MetadataGone(dir.to_owned())),
                Contents::New | Contents::Replica => Ok(found),
            };
        }
        if contents != Contents::New && disk.exists(&metadata)? {
            return Err(IdentityError::Missing(dir.to_owned()));
        }
        // A repair must not give the old identity to the new metadata.
        copy::remove(disk, dir)?;
        if contents != Contents::New {
            sync_ancestors(disk, dir);
            directory::create(disk, &metadata)?;
        }
        let identity = Identity {
            cluster_id: wanted_cluster.map_or_else(|| entropy.uuid().to_string(), str::to_owned),
            node_id,
            directory_id: entropy.uuid(),
        };
        disk.write_file_atomically(&path, identity.to_text().as_bytes())?;
        Ok(identity)
    }

    /// Gives this identity to an empty directory, which then cannot bootstrap a cluster. An
    /// interrupted call can be repeated.
    ///
    /// # Errors
    /// If a disk operation fails.
    #[doc(hidden)]
    pub fn create(&self, disk: &dyn Disk, dir: &Path) -> Result<(), DiskError> {
        disk.create_dir(dir)?;
        sync_ancestors(disk, dir);
        QuorumNode::reset(disk, &dir.join(METADATA_DIR))?;
        copy::remove(disk, dir)?;
        disk.write_file_atomically(&dir.join(FILE_NAME), self.to_text().as_bytes())
    }

    /// Reads the identity of an existing directory.
    ///
    /// # Errors
    /// If it is missing or malformed.
    #[doc(hidden)]
    pub fn read(disk: &dyn Disk, dir: &Path) -> Result<Identity, IdentityError> {
        let path = dir.join(FILE_NAME);
        let bytes = disk.read_file(&path)?.ok_or_else(|| IdentityError::Missing(dir.to_owned()))?;
        parse(&path, &String::from_utf8_lossy(&bytes))
    }

    /// Returns whether the directory has an identity.
    ///
    /// # Errors
    /// If a disk operation fails.
    pub fn exists(disk: &dyn Disk, dir: &Path) -> Result<bool, IdentityError> {
        Ok(disk.exists(&dir.join(FILE_NAME))?)
    }

    fn check(self, dir: &Path, node_id: i32, cluster: Option<&str>) -> Result<Self, IdentityError> {
        let dir = dir.to_owned();
        match cluster {
            Some(wanted) if wanted != self.cluster_id => Err(IdentityError::OtherCluster {
                dir,
                found: self.cluster_id,
                wanted: wanted.to_owned(),
            }),
            _ if node_id != self.node_id => {
                Err(IdentityError::OtherNode { dir, found: self.node_id, wanted: node_id })
            }
            _ => Ok(self),
        }
    }

    fn to_text(&self) -> String {
        format!(
            "version={}\ncluster.id={}\nnode.id={}\ndirectory.id={}\n",
            version::FIRST,
            self.cluster_id,
            self.node_id,
            self.directory_id
        )
    }
}

/// Syncs the directory entries of `dir` and its ancestors. Skips those that cannot be opened, since
/// we did not create them.
fn sync_ancestors(disk: &dyn Disk, dir: &Path) {
    for above in dir.ancestors().skip(1) {
        let above = if above.as_os_str().is_empty() { Path::new(".") } else { above };
        if let Err(error) = disk.sync_dir(above) {
            tracing::debug!(%error, "failed to sync a parent of the data directory");
        }
    }
}

fn parse(path: &Path, text: &str) -> Result<Identity, IdentityError> {
    let malformed = |why: String| IdentityError::Malformed { path: path.to_owned(), why };
    let text = text.trim_start_matches(storage::journal::VERSION_PREFIX);
    let get = |key: &str| {
        text.lines()
            .filter(|line| !line.starts_with('#'))
            .filter_map(|line| line.split_once('='))
            .find(|(k, _)| k.trim() == key)
            .map(|(_, value)| value.trim())
            .ok_or_else(|| malformed(format!("`{key}` is missing")))
    };
    let version = get("version")?;
    let known = [
        version::FIRST,
        version::WITH_FEATURES,
        version::WITH_ARCHIVE_OR_SHARES,
        version::WITH_STANDBY,
    ];
    if !known.iter().any(|known| known.to_string() == version) {
        return Err(malformed(format!(
            "unsupported version {version} (expected 1, 2, 4 or 5): a newer release has used this \
             directory; start that release"
        )));
    }
    let node_id = get("node.id")?;
    let directory_id = get("directory.id")?;
    Ok(Identity {
        cluster_id: get("cluster.id")?.to_owned(),
        node_id: node_id.parse().map_err(|_| malformed(format!("node.id `{node_id}`")))?,
        directory_id: directory_id.parse().map_err(|_| {
            malformed(format!("directory.id `{directory_id}` is not 22 characters of base64"))
        })?,
    })
}

#[cfg(test)]
mod tests {
    use std::fs;

    use storage::disk::OsDisk;
    use tempfile::TempDir;

    use super::*;

    pub(super) struct Count(pub(super) u8);
    impl Entropy for Count {
        fn bytes(&mut self) -> [u8; 16] {
            self.0 += 1;
            [self.0; 16]
        }
    }

    fn establish(
        dir: &TempDir,
        node: i32,
        cluster: Option<&str>,
    ) -> Result<Identity, IdentityError> {
        Identity::establish(&OsDisk, dir.path(), node, cluster, &mut Count(0))
    }

    #[test]
    fn identity_is_stable() {
        let dir = TempDir::new().unwrap();
        let first = establish(&dir, 3, None).unwrap();
        assert_eq!(first.cluster_id.len(), 22);
        assert_eq!(establish(&dir, 3, None).unwrap(), first);
        assert_eq!(establish(&dir, 3, Some(&first.cluster_id)).unwrap(), first);
    }

    /// The replica could vote twice, and for a log that lacks records it acknowledged.
    #[test]
    fn rejects_identity_without_metadata() {
        let dir = TempDir::new().unwrap();
        establish(&dir, 0, Some("c")).unwrap();
        let metadata = dir.path().join(METADATA_DIR);
        fs::remove_dir_all(&metadata).unwrap();
        let gone = establish(&dir, 0, Some("c")).unwrap_err();
        assert!(matches!(gone, IdentityError::MetadataGone(_)), "{gone}");
        assert!(gone.to_string().contains("vltava repair"), "{gone}");
        fs::create_dir(&metadata).unwrap();
        assert!(matches!(establish(&dir, 0, Some("c")), Err(IdentityError::MetadataGone(_))));
        fs::remove_dir(&metadata).unwrap();
        fs::remove_file(dir.path().join(FILE_NAME)).unwrap();
        establish(&dir, 0, Some("c")).unwrap();
    }

    /// The released version wrote the quorum state only at its first epoch.
    #[test]
    fn accepts_empty_log_of_node_that_never_voted() {
        let dir = TempDir::new().unwrap();
        let first = establish(&dir, 0, Some("c")).unwrap();
        let metadata = dir.path().join(METADATA_DIR);
        fs::remove_file(metadata.join(crate::node::STATE_FILE_NAME)).unwrap();
        fs::write(metadata.join("00000000000000000000.log"), b"").unwrap();
        assert_eq!(establish(&dir, 0, Some("c")).unwrap(), first);
    }

    /// After a kill or power failure at any point, the next start succeeds with durable state
    /// intact.
    #[test]
    fn first_start_survives_interruption_at_any_step() {
        let at = Path::new("/volume/data");
        let establish = |disk: &sim_disk::SimDisk, seed: u8| {
            Identity::establish(disk, at, 0, Some("c"), &mut Count(seed))
        };
        let whole = sim_disk::SimDisk::new(1);
        establish(&whole, 0).unwrap();
        for (calls, power_fails) in
            (0..=whole.calls()).flat_map(|calls| [(calls, false), (calls, true)])
        {
            let disk = sim_disk::SimDisk::new(calls);
            disk.stop_after_calls(calls);
            let first = establish(&disk, 0);
            if power_fails {
                disk.crash();
            } else {
                disk.kill();
            }
            let second = establish(&disk, 100).unwrap();
            assert!(first.is_err() || first.unwrap() == second, "after {calls} calls");
            assert_eq!(establish(&disk, 200).unwrap(), second);
        }
    }

    #[test]
    fn rejects_wrong_cluster_or_node() {
        let dir = TempDir::new().unwrap();
        establish(&dir, 3, Some("mine")).unwrap();
        let error = establish(&dir, 3, Some("other")).unwrap_err();
        assert!(matches!(error, IdentityError::OtherCluster { .. }), "{error}");
        let error = establish(&dir, 4, Some("mine")).unwrap_err();
        assert!(matches!(error, IdentityError::OtherNode { found: 3, wanted: 4, .. }), "{error}");
    }

    #[test]
    fn rejects_missing_or_malformed_identity() {
        let dir = TempDir::new().unwrap();
        fs::create_dir(dir.path().join(METADATA_DIR)).unwrap();
        assert!(matches!(establish(&dir, 0, None), Err(IdentityError::Missing(_))));
        for text in [
            "",
            "version=3\ncluster.id=a\nnode.id=0\ndirectory.id=b",
            "version=1\ncluster.id=a\nnode.id=x\ndirectory.id=b",
        ] {
            fs::write(dir.path().join(FILE_NAME), text).unwrap();
            let error = establish(&dir, 0, None).unwrap_err();
            assert!(matches!(error, IdentityError::Malformed { .. }), "{text}: {error}");
        }
    }
}
