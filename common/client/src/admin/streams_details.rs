//! The topology, epochs and tasks of a KIP-1071 streams group.

use protocol::Str;
use protocol::messages::streams_group_describe_response::DescribedGroup;
use protocol::messages::{StreamsGroupDescribeRequest, StreamsGroupDescribeResponse};

use super::Admin;
use crate::group::coordinator::Coordinator;
use crate::{ApiError, ClientError};

impl Admin {
    /// Describes a streams group. Fails with `GROUP_ID_NOT_FOUND` for a group of another type.
    pub async fn describe_streams_group(&self, group: &str) -> Result<DescribedGroup, ClientError> {
        let group_ids = vec![Str::copy(group)];
        let request = StreamsGroupDescribeRequest { group_ids, ..Default::default() };
        Coordinator::new(&self.client, group).call_with_retries(&request, decode).await
    }
}

fn decode(mut response: StreamsGroupDescribeResponse) -> Result<DescribedGroup, ClientError> {
    let group = response.groups.pop().ok_or(ClientError::Incomplete("the group"))?;
    ApiError::check_with(group.error_code, group.error_message.as_ref())?;
    Ok(group)
}
