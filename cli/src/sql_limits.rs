//! The limits of SQL queries: their flags, and their conversion from a Cluster.

use anyhow::Context as _;
use clap::{Args, value_parser};
#[cfg(feature = "sql")]
use {crds::cluster::sql_endpoint::EffectiveLimits, sql_session::Limits, std::time::Duration};

/// The largest value that `Cluster.spec.sql.limits` allows too. Each query needs a thread.
const MAX_QUERIES: i64 = 1024;

#[derive(Debug, Args)]
#[command(next_help_heading = "Query limits")]
pub(crate) struct LimitArgs {
    /// Memory of one query, such as 512Mi
    #[arg(long, value_name = "SIZE", value_parser = parse_size)]
    query_memory: Option<u64>,
    /// Duration of one query
    #[arg(long, value_name = "SECONDS", value_parser = value_parser!(u32).range(1..))]
    query_timeout_seconds: Option<u32>,
    /// Size of one query's result, such as 1Gi
    #[arg(long, value_name = "SIZE", value_parser = parse_size)]
    result_size: Option<u64>,
    /// Number of concurrent queries
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..=MAX_QUERIES))]
    queries: Option<u32>,
    /// Number of concurrent queries of one user
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..=MAX_QUERIES))]
    queries_per_user: Option<u32>,
    /// Memory of the indexes for lookups by key, such as 256Mi
    #[arg(long, value_name = "SIZE", value_parser = parse_size)]
    index_memory: Option<u64>,
}

fn parse_size(text: &str) -> anyhow::Result<u64> {
    crds::cluster::sql_endpoint::parse_size(text)
        .context("expected a positive number of Ki, Mi or Gi, such as 256Mi")
}

#[cfg(feature = "sql")]
impl LimitArgs {
    /// Returns `limits` with the values of the flags that are set.
    pub(crate) fn apply_to(&self, mut limits: Limits) -> Limits {
        limits.memory_bytes = self.query_memory.map_or(limits.memory_bytes, saturate);
        limits.timeout = self.query_timeout_seconds.map(seconds).or(limits.timeout);
        limits.result_bytes = self.result_size.or(limits.result_bytes);
        limits.queries = self.queries.map_or(limits.queries, saturate);
        limits.queries_per_user = self.queries_per_user.map_or(limits.queries_per_user, saturate);
        limits.index_memory_bytes = self.index_memory.map_or(limits.index_memory_bytes, saturate);
        limits
    }
}

/// Converts the limits of `Cluster.spec.sql`.
#[cfg(feature = "sql")]
pub(crate) fn of_spec(spec: &EffectiveLimits) -> Limits {
    Limits {
        memory_bytes: saturate(spec.query_memory_bytes),
        timeout: Some(seconds(spec.timeout_seconds)),
        result_bytes: Some(spec.result_bytes),
        queries: saturate(spec.queries),
        queries_per_user: saturate(spec.queries_per_user),
        index_memory_bytes: saturate(spec.index_memory_bytes),
    }
}

#[cfg(feature = "sql")]
fn saturate(number: impl TryInto<usize>) -> usize {
    number.try_into().unwrap_or(usize::MAX)
}

#[cfg(feature = "sql")]
fn seconds(count: u32) -> Duration {
    Duration::from_secs(count.into())
}

#[cfg(all(test, feature = "sql"))]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Command {
        #[command(flatten)]
        limits: LimitArgs,
    }

    fn parse(flags: &str) -> Result<Limits, clap::Error> {
        let command = Command::try_parse_from(["vltava"].into_iter().chain(flags.split(' ')))?;
        Ok(command.limits.apply_to(Limits::default()))
    }

    #[test]
    fn cluster_has_the_defaults_of_the_engine() {
        assert_eq!(of_spec(&EffectiveLimits::default()), Limits::default());
    }

    #[test]
    fn each_flag_sets_its_limit() {
        let flags = "--query-memory=1Ki --query-timeout-seconds=2 --result-size=3Mi --queries=4 \
                     --queries-per-user=5 --index-memory=1Gi";
        let expected = Limits {
            memory_bytes: 1 << 10,
            timeout: Some(Duration::from_secs(2)),
            result_bytes: Some(3 << 20),
            queries: 4,
            queries_per_user: 5,
            index_memory_bytes: 1 << 30,
        };
        assert_eq!(parse(flags).unwrap(), expected);
        for flag in ["--query-memory=64", "--queries=0", "--query-timeout-seconds=0"] {
            assert!(parse(flag).is_err(), "{flag}");
        }
    }
}
