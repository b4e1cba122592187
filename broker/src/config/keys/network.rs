//! Configs of a broker: listeners, connections, threads, quotas, metrics.

configs! {
    NETWORK_CONFIGS: BrokerKey;

    ADVERTISED_LISTENERS: List = "advertised.listeners",
        None, Any, ReadOnly, Supported,
        "Specifies the listener addresses that the Kafka brokers will advertise to clients and other brokers. The config is useful where the actual listener configuration `listeners` does not represent the addresses that clients should use to connect, such as in cloud environments. The addresses are published to and managed by the controller, the brokers pull these data from the controller as needed.";
    ALTER_LOG_DIRS_REPLICATION_QUOTA_WINDOW_NUM: Int = "alter.log.dirs.replication.quota.window.num",
        Some("11"), AtLeast(1), ReadOnly, Ignored,
        "The number of samples to retain in memory for alter log dirs replication quotas";
    ALTER_LOG_DIRS_REPLICATION_QUOTA_WINDOW_SIZE_SECONDS: Int = "alter.log.dirs.replication.quota.window.size.seconds",
        Some("1"), AtLeast(1), ReadOnly, Ignored,
        "The time span of each sample for alter log dirs replication quotas";
    BACKGROUND_THREADS: Int = "background.threads",
        Some("10"), AtLeast(1), ClusterWide, Ignored,
        "The number of threads to use for various background processing tasks";
    CLIENT_QUOTA_CALLBACK_CLASS: Class = "client.quota.callback.class",
        None, Any, ReadOnly, Ignored,
        "The fully qualified name of a class that implements the ClientQuotaCallback interface, which is used to determine quota limits applied to client requests. By default, the <user> and <client-id> quotas that are stored and applied. For any given request, the most specific quota that matches the user principal of the session and the client-id of the request is applied.";
    CONNECTIONS_MAX_IDLE_MS: Long = "connections.max.idle.ms",
        Some("600000"), Any, ReadOnly, Supported,
        "Idle connections timeout: the server socket processor threads close the connections that idle more than this";
    DELETE_RECORDS_PURGATORY_PURGE_INTERVAL_REQUESTS: Int = "delete.records.purgatory.purge.interval.requests",
        Some("1"), Any, ReadOnly, Ignored,
        "The purge interval (in number of requests) of the delete records request purgatory";
    FETCH_MAX_BYTES: Int = "fetch.max.bytes",
        Some("57671680"), AtLeast(1024), ReadOnly, Supported,
        "The maximum number of bytes we will return for a fetch request. Must be at least 1024. Followers have replica.fetch.response.max.bytes instead.";
    FETCH_PURGATORY_PURGE_INTERVAL_REQUESTS: Int = "fetch.purgatory.purge.interval.requests",
        Some("1000"), Any, ReadOnly, Ignored,
        "The purge interval (in number of requests) of the fetch request purgatory";
    FOLLOWER_REPLICATION_THROTTLED_RATE: Long = "follower.replication.throttled.rate",
        Some("9223372036854775807"), AtLeast(0), ClusterWide, Supported,
        "A long representing the upper bound (bytes/sec) on replication traffic for followers.";
    INTER_BROKER_LISTENER_NAME: Text = "inter.broker.listener.name",
        None, Any, ReadOnly, Supported,
        "Name of listener used for communication between brokers. If this is unset, the listener name is defined by security.inter.broker.protocol. It is an error to set this and security.inter.broker.protocol properties at the same time.";
    KAFKA_METRICS_POLLING_INTERVAL_SECS: Int = "kafka.metrics.polling.interval.secs",
        Some("10"), AtLeast(1), ReadOnly, Ignored,
        "The metrics polling interval (in seconds) which can be used in kafka.metrics.reporters implementations.";
    KAFKA_METRICS_REPORTERS: List = "kafka.metrics.reporters",
        Some(""), Any, ReadOnly, Ignored,
        "A list of classes to use as Yammer metrics custom reporters. The reporters should implement `kafka.metrics.KafkaMetricsReporter` trait. If a client wants to expose JMX operations on a custom reporter, the custom reporter needs to additionally implement an MBean trait that extends `kafka.metrics.KafkaMetricsReporterMBean` trait so that the registered MBean is compliant with the standard MBean convention.";
    LEADER_REPLICATION_THROTTLED_RATE: Long = "leader.replication.throttled.rate",
        Some("9223372036854775807"), AtLeast(0), ClusterWide, Supported,
        "A long representing the upper bound (bytes/sec) on replication traffic for leaders.";
    LISTENER_SECURITY_PROTOCOL_MAP: Text = "listener.security.protocol.map",
        Some("SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT"), Any, PerBroker, Supported,
        "Map between listener names and security protocols. This must be defined for the same security protocol to be usable in more than one port or IP. For example, internal and external traffic can be separated even if SSL is required for both. Concretely, the user could define listeners with names INTERNAL and EXTERNAL and this property as: `INTERNAL:SSL,EXTERNAL:SSL`.";
    LISTENERS: List = "listeners",
        Some("PLAINTEXT://:9092"), Any, PerBroker, Supported,
        "Listener List - Comma-separated list of URIs we will listen on and the listener names. If the listener name is not a security protocol, `listener.security.protocol.map` must also be set. Listener names and port numbers must be unique unless one listener is an IPv4 address and the other listener is an IPv6 address (for the same port). Specify hostname as 0.0.0.0 to bind to all interfaces.";
    MAX_CONNECTION_CREATION_RATE: Int = "max.connection.creation.rate",
        Some("2147483647"), AtLeast(1), ClusterWide, Supported,
        "The maximum number of new connections per second in the broker. A burst of the same \
         size is allowed after an idle period. Further connections are delayed, or closed if the \
         delay would exceed 10 seconds.";
    MAX_CONNECTIONS: Int = "max.connections",
        Some("2147483647"), AtLeast(1), ClusterWide, Supported,
        "The maximum number of connections we allow in the broker at any time. This limit is applied in addition to any per-ip limits configured using max.connections.per.ip. Further connections are closed; at the address of a registered or configured node the first 100 are always taken, also those of clients. There are never more than 100,000.";
    MAX_CONNECTIONS_PER_IP: Int = "max.connections.per.ip",
        Some("2147483647"), AtLeast(0), ClusterWide, Supported,
        "The maximum number of connections we allow from each ip address. This can be set to 0 if there are overrides configured using max.connections.per.ip.overrides property. New connections from the ip address are dropped if the limit is reached; at the address of another node the first 100 are always taken.";
    MAX_CONNECTIONS_PER_IP_OVERRIDES: Text = "max.connections.per.ip.overrides",
        Some(""), HostCounts, ClusterWide, Supported,
        "A comma-separated list of per-ip or hostname overrides to the default maximum number of connections. An example value is \"hostName:100,127.0.0.1:200\"";
    MAX_INCREMENTAL_FETCH_SESSION_CACHE_SLOTS: Int = "max.incremental.fetch.session.cache.slots",
        Some("1000"), AtLeast(0), ReadOnly, Supported,
        "The maximum number of total incremental fetch sessions that we will maintain. Only followers have sessions here, one for each of their fetchers, so that fewer than 1000 count as 1000.";
    MAX_REQUEST_PARTITION_SIZE_LIMIT: Int = "max.request.partition.size.limit",
        Some("2000"), AtLeast(1), ReadOnly, Supported,
        "The maximum number of partitions in one DescribeTopicPartitions response.";
    METRIC_REPORTERS: List = "metric.reporters",
        Some("org.apache.kafka.common.metrics.JmxReporter"), Any, ClusterWide, Ignored,
        "A list of classes to use as metrics reporters. Implementing the `org.apache.kafka.common.metrics.MetricsReporter` interface allows plugging in classes that will be notified of new metric creation. When custom reporters are set and `org.apache.kafka.common.metrics.JmxReporter` is needed, it has to be explicitly added to the list.";
    METRICS_NUM_SAMPLES: Int = "metrics.num.samples",
        Some("2"), AtLeast(1), ReadOnly, Ignored,
        "The number of samples maintained to compute metrics.";
    METRICS_RECORDING_LEVEL: Text = "metrics.recording.level",
        Some("INFO"), Any, ReadOnly, Ignored,
        "The highest recording level for metrics. It has three levels for recording metrics - info, debug, and trace. INFO level records only essential metrics necessary for monitoring system performance and health. It collects vital data without gathering too much detail, making it suitable for production environments where minimal overhead is desired.";
    METRICS_SAMPLE_WINDOW_MS: Long = "metrics.sample.window.ms",
        Some("30000"), AtLeast(1), ReadOnly, Ignored,
        "The window of time a metrics sample is computed over.";
    NUM_IO_THREADS: Int = "num.io.threads",
        Some("8"), AtLeast(1), ClusterWide, Ignored,
        "The number of threads that the server uses for processing requests, which may include disk I/O";
    NUM_NETWORK_THREADS: Int = "num.network.threads",
        Some("3"), AtLeast(1), ClusterWide, Ignored,
        "The number of threads that the server uses for receiving requests from the network and sending responses to the network. Noted: each listener (except for controller listener) creates its own thread pool.";
    NUM_REPLICA_FETCHERS: Int = "num.replica.fetchers",
        Some("1"), AtLeast(1), ClusterWide, Supported,
        "Number of fetcher threads used to replicate records from each source broker. The total number of fetchers on each broker is bound by `num.replica.fetchers` multiplied by the number of brokers in the cluster.Increasing this value can increase the degree of I/O parallelism in the follower and leader broker at the cost of higher CPU and memory utilization.";
    // Not in Kafka.
    PLAINTEXT_LISTENERS_ENABLE: Boolean = "plaintext.listeners.enable",
        Some("false"), Any, ReadOnly, Supported,
        "Whether listeners, advertised.listeners and controller.listener.names are used although no listener has TLS or SASL. Otherwise such a broker has one listener, that of --listen. It is true for a broker that is started without --data-dir.";
    QUEUED_MAX_REQUEST_BYTES: Long = "queued.max.request.bytes",
        Some("268435456"), Any, ReadOnly, Supported,
        "The total memory, across all connections, for incoming requests larger than 64 KiB. \
         Connections that need more are not read until memory is available. -1 sets no limit, \
         which is the default of Apache Kafka.";
    QUEUED_MAX_REQUESTS: Int = "queued.max.requests",
        Some("500"), AtLeast(1), ReadOnly, Ignored,
        "The number of queued requests allowed for data-plane, before blocking the network threads";
    QUOTA_WINDOW_NUM: Int = "quota.window.num",
        Some("11"), AtLeast(1), ReadOnly, Supported,
        "The number of samples to retain in memory for client quotas";
    QUOTA_WINDOW_SIZE_SECONDS: Int = "quota.window.size.seconds",
        Some("1"), AtLeast(1), ReadOnly, Supported,
        "The time span of each sample for client quotas";
    // Not in Kafka.
    REASSIGNMENT_REPLICATION_THROTTLED_RATE: Long = "reassignment.replication.throttled.rate",
        Some("9223372036854775807"), AtLeast(0), ClusterWide, Supported,
        "The upper bound (bytes/sec) on this broker's inbound and on its outbound traffic for \
         replicas that a reassignment is adding, until they are in sync. It applies to every \
         reassignment, including those that the operator starts when scaling, and needs no lists \
         of throttled replicas. A replica that is also throttled by \
         leader.replication.throttled.rate or follower.replication.throttled.rate is subject to \
         both limits. This configuration is not in Apache Kafka.";
    REPLICA_ALTER_LOG_DIRS_IO_MAX_BYTES_PER_SECOND: Long = "replica.alter.log.dirs.io.max.bytes.per.second",
        Some("9223372036854775807"), AtLeast(0), ClusterWide, Supported,
        "A long representing the upper bound (bytes/sec) on disk IO used for moving replica between log directories on the same broker.";
    REPLICA_FETCH_BACKOFF_MS: Int = "replica.fetch.backoff.ms",
        Some("1000"), AtLeast(0), ReadOnly, Supported,
        "The amount of time to sleep when fetch partition error occurs.";
    REPLICA_FETCH_MAX_BYTES: Int = "replica.fetch.max.bytes",
        Some("1048576"), AtLeast(0), ReadOnly, Supported,
        "The number of bytes of messages to attempt to fetch for each partition. This is not an absolute maximum, if the first record batch in the first non-empty partition of the fetch is larger than this value, the record batch will still be returned to ensure that progress can be made.";
    REPLICA_FETCH_MIN_BYTES: Int = "replica.fetch.min.bytes",
        Some("1"), Any, ReadOnly, Supported,
        "Minimum bytes expected for each fetch response. If not enough bytes, wait up to `replica.fetch.wait.max.ms` (broker config). Even if the total data available in the broker exceeds replica.fetch.min.bytes, the actual returned size may still be less than this value due to per-partition limits replica.fetch.max.bytes and max returned limits replica.fetch.response.max.bytes";
    REPLICA_FETCH_RESPONSE_MAX_BYTES: Int = "replica.fetch.response.max.bytes",
        Some("10485760"), AtLeast(0), ReadOnly, Supported,
        "Maximum bytes expected for the entire fetch response. Records are fetched in batches, and if the first record batch in the first non-empty partition of the fetch is larger than this value, the record batch will still be returned to ensure that progress can be made. As such, this is not an absolute maximum.";
    REPLICA_FETCH_WAIT_MAX_MS: Int = "replica.fetch.wait.max.ms",
        Some("500"), Any, ReadOnly, Supported,
        "The maximum wait time for each fetcher request issued by follower replicas. This value should always be less than the replica.lag.time.max.ms at all times to prevent frequent shrinking of ISR for low throughput topics";
    REPLICA_HIGH_WATERMARK_CHECKPOINT_INTERVAL_MS: Long = "replica.high.watermark.checkpoint.interval.ms",
        Some("5000"), Any, ReadOnly, Supported,
        "The frequency with which the high watermark, or the recovery point of an unreplicated partition, is saved out to disk. If it is 0 or less, this is done when the broker stops.";
    REPLICA_LAG_TIME_MAX_MS: Long = "replica.lag.time.max.ms",
        Some("30000"), Any, ReadOnly, Supported,
        "If a follower hasn't sent any fetch requests or hasn't consumed up to the leader's log end offset for at least this time, the leader will remove the follower from ISR";
    REPLICA_SELECTOR_CLASS: Text = "replica.selector.class",
        None, Any, ReadOnly, Supported,
        "The fully qualified class name that implements ReplicaSelector. This is used by the broker to find the preferred read replica. By default, we use an implementation that returns the leader.";
    REPLICA_SOCKET_RECEIVE_BUFFER_BYTES: Int = "replica.socket.receive.buffer.bytes",
        Some("65536"), Any, ReadOnly, Ignored,
        "The socket receive buffer for network requests to the leader for replicating data";
    REPLICA_SOCKET_TIMEOUT_MS: Int = "replica.socket.timeout.ms",
        Some("30000"), Any, ReadOnly, Supported,
        "The socket timeout for network requests. Its value should be at least replica.fetch.wait.max.ms";
    REPLICATION_QUOTA_WINDOW_NUM: Int = "replication.quota.window.num",
        Some("11"), AtLeast(1), ReadOnly, Ignored,
        "The number of samples to retain in memory for replication quotas";
    REPLICATION_QUOTA_WINDOW_SIZE_SECONDS: Int = "replication.quota.window.size.seconds",
        Some("1"), AtLeast(1), ReadOnly, Ignored,
        "The time span of each sample for replication quotas";
    REQUEST_TIMEOUT_MS: Int = "request.timeout.ms",
        Some("30000"), Any, ReadOnly, Supported,
        "The configuration controls the maximum amount of time the client will wait for the response of a request. If the response is not received before the timeout elapses the client will resend the request if necessary or fail the request if retries are exhausted.";
    SOCKET_CONNECTION_SETUP_TIMEOUT_MAX_MS: Long = "socket.connection.setup.timeout.max.ms",
        Some("30000"), Any, ReadOnly, Ignored,
        "The maximum amount of time the client will wait for the socket connection to be established. The connection setup timeout will increase exponentially for each consecutive connection failure up to this maximum. To avoid connection storms, a randomization factor of 0.2 will be applied to the timeout resulting in a random range between 20% below and 20% above the computed value.";
    SOCKET_CONNECTION_SETUP_TIMEOUT_MS: Long = "socket.connection.setup.timeout.ms",
        Some("10000"), Any, ReadOnly, Supported,
        "The amount of time the client will wait for the socket connection to be established. If the connection is not built before the timeout elapses, clients will close the socket channel. This value is the initial backoff value and will increase exponentially for each consecutive connection failure, up to the `socket.connection.setup.timeout.max.ms` value.";
    SOCKET_LISTEN_BACKLOG_SIZE: Int = "socket.listen.backlog.size",
        Some("65535"), AtLeast(1), ReadOnly, Supported,
        "The maximum number of pending connections on the socket. In Linux, you may also need to configure `somaxconn` and `tcp_max_syn_backlog` kernel parameters accordingly to make the configuration takes effect.";
    SOCKET_RECEIVE_BUFFER_BYTES: Int = "socket.receive.buffer.bytes",
        Some("102400"), Any, ReadOnly, Ignored,
        "The SO_RCVBUF buffer of the socket server sockets. If the value is -1, the OS default will be used.";
    SOCKET_REQUEST_MAX_BYTES: Int = "socket.request.max.bytes",
        Some("104857600"), AtLeast(1), ReadOnly, Supported,
        "The maximum number of bytes in a socket request";
    SOCKET_SEND_BUFFER_BYTES: Int = "socket.send.buffer.bytes",
        Some("102400"), Any, ReadOnly, Ignored,
        "The SO_SNDBUF buffer of the socket server sockets. If the value is -1, the OS default will be used.";
    TELEMETRY_MAX_BYTES: Int = "telemetry.max.bytes",
        Some("1048576"), AtLeast(1), ReadOnly, Supported,
        "The maximum size (after compression if compression is used) of telemetry metrics pushed from a client to the broker. The default value is 1048576 (1 MB).";
}
