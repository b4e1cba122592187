//! Configs of a broker: the archive. Kafka has none of these.

configs! {
    ARCHIVE_CONFIGS: BrokerKey;

    ARCHIVE_ACCESS_KEY_ID: Text = "archive.access.key.id",
        None, Any, ReadOnly, Supported,
        "The S3 access key id or the Azure storage account for archive.url.";
    ARCHIVE_BACKUP_VERIFY_BYTES: Long = "archive.backup.verify.bytes",
        Some("17179869184"), AtLeast(0), ReadOnly, Supported,
        "The most archived records whose checksums are verified before a backup is taken. Beyond this limit, a backup checks only that its objects exist, and the next scrub reports a corrupt one.";
    ARCHIVE_CACHE_BYTES: Long = "archive.cache.bytes",
        Some("134217728"), AtLeast(1), ReadOnly, Supported,
        "The memory for records that consumers read from the archive.";
    ARCHIVE_CHUNK_BYTES: Int = "archive.chunk.bytes",
        Some("33554432"), Range(1024, 1 << 30), ReadOnly, Supported,
        "The maximum size of an uploaded object, unless one batch is larger. Uploads use up to four times this much memory.";
    ARCHIVE_CHUNK_MS: Long = "archive.chunk.ms",
        Some("3600000"), AtLeast(1), ReadOnly, Supported,
        "The longest time for which a partition's records stay only in the objects that all partitions of a broker share.";
    ARCHIVE_COMMIT_HOLD_MS: Long = "archive.commit.hold.ms",
        Some("2000"), AtLeast(2), ReadOnly, Supported,
        "The longest time for which a restore point delays the commit of a transaction. The point is partial if that does not suffice.";
    ARCHIVE_ENDPOINT: Text = "archive.endpoint",
        None, Any, ReadOnly, Supported,
        "The address of the store of archive.url, if it is not the cloud's own.";
    ARCHIVE_INTERVAL_MS: Long = "archive.interval.ms",
        Some("30000"), Range(10, 86_400_000), ReadOnly, Supported,
        "The time between restore points.";
    ARCHIVE_MIN_FREE_DISK_PERCENT: Int = "archive.min.free.disk.percent",
        Some("10"), Range(0, 99), ReadOnly, Supported,
        "The free space below which a log directory removes the archived segments of tiered topics, regardless of their local retention. Restores leave this much space free, but at most 1 GiB.";
    ARCHIVE_PEER_ACCESS_KEY_ID: Text = "archive.peer.access.key.id",
        None, Any, ReadOnly, Supported,
        "The S3 access key id or the Azure storage account for archive.peer.url.";
    ARCHIVE_PEER_ENDPOINT: Text = "archive.peer.endpoint",
        None, Any, ReadOnly, Supported,
        "The address of the store of archive.peer.url, if it is not the cloud's own.";
    ARCHIVE_PEER_REGION: Text = "archive.peer.region",
        None, Any, ReadOnly, Supported,
        "The region of the S3 bucket of archive.peer.url.";
    ARCHIVE_PEER_SECRET_KEY: Password = "archive.peer.secret.key",
        None, Any, ReadOnly, Supported,
        "The S3 secret key, the Azure account key or the Google service account key (JSON) for archive.peer.url. Without it, the node uses its environment or workload identity.";
    ARCHIVE_PEER_SSL_TRUSTSTORE_CERTIFICATES: Password = "archive.peer.ssl.truststore.certificates",
        None, Any, ReadOnly, Supported,
        "The CAs to trust for archive.peer.url instead of the system's, as PEM.";
    ARCHIVE_PEER_URL: Text = "archive.peer.url",
        None, Any, ReadOnly, Supported,
        "The location of the archive of the cluster in the other region, which is only read. A new cluster starts as a standby that follows it. A primary demotes itself if it finds a later promotion there. Requires archive.url.";
    ARCHIVE_RECOVERY_ACCESS_KEY_ID: Text = "archive.recovery.access.key.id",
        None, Any, ReadOnly, Supported,
        "The S3 access key id or the Azure storage account for archive.recovery.url.";
    ARCHIVE_RECOVERY_ALLOW_PARTIAL: Boolean = "archive.recovery.allow.partial",
        Some("false"), Any, ReadOnly, Supported,
        "Whether the cluster may be restored to a partial restore point, at which partitions are behind or transactions are split, and may skip records whose objects are lost. The latter also applies to a recovery that is already running.";
    ARCHIVE_RECOVERY_BACKUP: Text = "archive.recovery.backup",
        None, Any, ReadOnly, Supported,
        "Restores the cluster to the backup with this name, instead of the newest restore point.";
    ARCHIVE_RECOVERY_BROKERS: Int = "archive.recovery.brokers",
        None, AtLeast(1), ReadOnly, Supported,
        "The number of live brokers that the restore of the cluster waits for. The default is the number that the archived cluster had.";
    ARCHIVE_RECOVERY_ENDPOINT: Text = "archive.recovery.endpoint",
        None, Any, ReadOnly, Supported,
        "The address of the store of archive.recovery.url, if it is not the cloud's own.";
    ARCHIVE_RECOVERY_REGION: Text = "archive.recovery.region",
        None, Any, ReadOnly, Supported,
        "The region of the S3 bucket of archive.recovery.url.";
    ARCHIVE_RECOVERY_SECRET_KEY: Password = "archive.recovery.secret.key",
        None, Any, ReadOnly, Supported,
        "The S3 secret key, the Azure account key or the Google service account key (JSON) for archive.recovery.url. Without it, the node uses its environment or workload identity.";
    ARCHIVE_RECOVERY_SSL_TRUSTSTORE_CERTIFICATES: Password = "archive.recovery.ssl.truststore.certificates",
        None, Any, ReadOnly, Supported,
        "The CAs to trust for archive.recovery.url instead of the system's, as PEM.";
    ARCHIVE_RECOVERY_TIME_MS: Long = "archive.recovery.time.ms",
        None, AtLeast(0), ReadOnly, Supported,
        "Restores the cluster to the last restore point at or before this Unix time, instead of the newest.";
    ARCHIVE_RECOVERY_URL: Text = "archive.recovery.url",
        None, Any, ReadOnly, Supported,
        "The location of another cluster's archive, which is only read. A cluster without topics restores itself from it.";
    ARCHIVE_REGION: Text = "archive.region",
        None, Any, ReadOnly, Supported,
        "The region of the S3 bucket of archive.url.";
    ARCHIVE_REQUEST_TIMEOUT_MS: Long = "archive.request.timeout.ms",
        Some("60000"), Range(1, 86_400_000), ReadOnly, Supported,
        "The timeout of one request to the store. A broker must be able to upload four objects of archive.chunk.bytes in this time.";
    ARCHIVE_REQUIRED_CONFIGS: List = "archive.required.configs",
        Some(""), Any, ReadOnly, Supported,
        "The keys and certificates that a store must not be used without, such as archive.secret.key. If one is not set, the node serves its local data and reports it, instead of using those of its environment.";
    ARCHIVE_RETENTION_MS: Long = "archive.retention.ms",
        Some("604800000"), AtLeast(1), ReadOnly, Supported,
        "The time for which every restore point is retained, together with the records that were deleted since.";
    ARCHIVE_SCRUB_BYTES_PER_SECOND: Long = "archive.scrub.bytes.per.second",
        Some("4194304"), AtLeast(0), ReadOnly, Supported,
        "The rate at which the active controller reads the archived records to verify their checksums. With 0, it checks only that the objects exist.";
    ARCHIVE_SCRUB_INTERVAL_MS: Long = "archive.scrub.interval.ms",
        Some("604800000"), AtLeast(1), ReadOnly, Supported,
        "The time between two passes that verify the checksums of the archived records.";
    ARCHIVE_SECRET_KEY: Password = "archive.secret.key",
        None, Any, ReadOnly, Supported,
        "The S3 secret key, the Azure account key or the Google service account key (JSON) for archive.url. Without it, the node uses its environment or workload identity.";
    ARCHIVE_SSL_TRUSTSTORE_CERTIFICATES: Password = "archive.ssl.truststore.certificates",
        None, Any, ReadOnly, Supported,
        "The CAs to trust for archive.url instead of the system's, as PEM.";
    ARCHIVE_URL: Text = "archive.url",
        None, Any, ReadOnly, Supported,
        "The location of this cluster's archive: s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, az://CONTAINER/PREFIX or a directory that all nodes share. It enables the backup of all topics, and permits remote.storage.enable.";
}
