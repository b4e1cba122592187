//! Reads the problems that a broker has detected and repaired.

use health::report::{RESOURCE_TYPE, STATUS_KEY, Status};
use protocol::messages::DescribeConfigsRequest;
use protocol::messages::describe_configs_request::DescribeConfigsResource;

use super::{KafkaClients, KafkaError, with_timeout};

impl KafkaClients {
    /// Returns a broker's report, which is empty for a release without health reports.
    pub(crate) async fn health_report(
        &self,
        address: &str,
        broker: i32,
    ) -> Result<Status, KafkaError> {
        let resource = DescribeConfigsResource {
            resource_type: RESOURCE_TYPE,
            resource_name: broker.to_string().into(),
            configuration_keys: Some(vec![STATUS_KEY.into()]),
        };
        let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
        let admin = self.admin(address);
        let response = with_timeout(admin.request_once(broker, &request, i16::MAX)).await?;
        let mut configs = response.results.iter().flat_map(|result| &result.configs);
        let Some(json) = configs.find_map(|config| config.value.as_deref()) else {
            return Ok(Status::default());
        };
        serde_json::from_str(json)
            .map_err(|error| KafkaError::Rejected(format!("invalid health report: {error}")))
    }
}
