//! Emulates MetalLB by assigning Service addresses to nodes, since kind has no load balancers.

use anyhow::{Result, anyhow, ensure};
use e2e::{node, wait};
use serde_json::json;

use super::{FIRST_ADDRESS, Outside, text};
use crate::security::{DEADLINE, NAME};

impl Outside<'_> {
    /// Assigns addresses to the LoadBalancer Services that `edit` creates.
    pub(crate) fn while_balancing(&self, edit: impl FnOnce() -> Result<()> + Send) -> Result<()> {
        let pod = |id| self.namespace.object(&format!("pod/{NAME}-{id}-0"));
        let pods = [pod(0)?, pod(1)?, pod(2)?];
        std::thread::scope(|scope| {
            let editing = scope.spawn(edit);
            let balancers = wait::until("four load balancers", DEADLINE, || {
                let mut services = self.list("services")?;
                services.retain(|service| service["spec"]["type"] == "LoadBalancer");
                ensure!(services.len() == 4, "there are {}", services.len());
                Ok(services)
            })?;
            for (service, last) in balancers.iter().zip(FIRST_ADDRESS + 1..) {
                // The Services preserve client IPs, so only nodes with a backing pod accept
                // traffic.
                let id =
                    service["spec"]["selector"]["vltava.dev/broker-id"].as_str().unwrap_or("0");
                let node = text(&pods[id.parse::<usize>()?]["spec"]["nodeName"]);
                let ingress = json!([{"ip": node::add_address(node, last)?}]);
                let status = json!({"status": {"loadBalancer": {"ingress": ingress}}}).to_string();
                let name = text(&service["metadata"]["name"]);
                self.namespace.kubectl(
                    &["patch", "service", name, "--subresource=status", "--patch", &status],
                    "",
                )?;
            }
            editing.join().map_err(|_| anyhow!("the edit panicked"))?
        })
    }
}
