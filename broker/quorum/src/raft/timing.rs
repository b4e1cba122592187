//! Quorum timeouts.

/// Kafka's `controller.quorum.*` times, in milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timing {
    /// `controller.quorum.election.timeout.ms`: a voter without a leader waits between this and
    /// twice this before it asks for (pre-)votes.
    pub election_timeout_ms: u64,
    /// `controller.quorum.election.backoff.max.ms`: maximum extra delay after a lost election.
    pub election_backoff_max_ms: u64,
    /// `controller.quorum.fetch.timeout.ms`: time without a successful fetch before a follower
    /// seeks a new leader. A leader resigns after 1.5 times this without fetches from a majority
    /// (check-quorum).
    pub fetch_timeout_ms: u64,
    /// `controller.quorum.request.timeout.ms`: time to wait for a response.
    pub request_timeout_ms: u64,
    /// `controller.quorum.retry.backoff.ms`: between a failed request and the next.
    pub retry_backoff_ms: u64,
    /// How long a leader may hold a fetch that has nothing to fetch; must be well below
    /// `fetch_timeout_ms`.
    pub fetch_max_wait_ms: u64,
}

impl Default for Timing {
    /// Kafka's defaults.
    fn default() -> Self {
        Self {
            election_timeout_ms: 1000,
            election_backoff_max_ms: 1000,
            fetch_timeout_ms: 2000,
            request_timeout_ms: 2000,
            retry_backoff_ms: 20,
            fetch_max_wait_ms: 500,
        }
    }
}
