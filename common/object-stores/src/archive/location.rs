//! The URL of an archive.

use super::OpenError;
use crate::{Cloud, check_name};

#[derive(Debug)]
pub(super) struct Location {
    pub(super) cloud: Cloud,
    pub(super) bucket: String,
    /// Empty, or ends with `/`.
    pub(super) prefix: String,
}

impl Location {
    pub(super) fn parse(url: &str) -> Result<Self, OpenError> {
        let invalid = |reason| OpenError::invalid("url", reason);
        let (cloud, rest) = match url.split_once("://") {
            Some(("s3", rest)) => (Cloud::S3, rest),
            Some(("gs", rest)) => (Cloud::Gcs, rest),
            Some(("az", rest)) => (Cloud::Azure, rest),
            _ => return Err(invalid("it must start with s3://, gs:// or az://")),
        };
        if rest.contains(['@', '?', '#']) {
            return Err(invalid("it must not have a user, a query or a fragment"));
        }
        let mut segments = rest.trim_end_matches('/').split('/');
        let bucket = segments.next().filter(|name| check_name(name).is_ok()).ok_or_else(|| {
            invalid("it must name a bucket or container, not a host, as in s3://BUCKET/PREFIX")
        })?;
        if !segments.clone().all(is_prefix_segment) {
            return Err(invalid(
                "its prefix must be names of letters, digits, -, ., _ and =, separated by /",
            ));
        }
        let prefix = segments.flat_map(|segment| [segment, "/"]).collect();
        Ok(Self { cloud, bucket: bucket.to_owned(), prefix })
    }
}

fn is_prefix_segment(segment: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-._=".contains(c);
    !matches!(segment, "" | "." | "..") && segment.chars().all(is_allowed)
}
