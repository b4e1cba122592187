# Health rules for Vltava's resources. Merge them into Argo CD's ConfigMap `argocd-cm`.
# Each kind has a separate key, so that existing customizations are kept.
data:
  resource.customizations.health.vltava.dev_Cluster: &health |
    local status, conditions = obj.status or {}, {}
    for _, condition in ipairs(status.conditions or {}) do
      conditions[condition.type] = condition
    end
    local function holds(name)
      return conditions[name] ~= nil and conditions[name].status == "True"
    end
    if holds("Paused") then
      return {status = "Suspended", message = conditions.Paused.message}
    end
    local ready = conditions.Ready
    if ready == nil or status.observedGeneration ~= obj.metadata.generation then
      return {status = "Progressing", message = "Waiting for the operator"}
    end
    local health = "Progressing"
    if holds("Stalled") or ready.reason == "ConnectorFailed" then
      health = "Degraded"
    elseif holds("Ready") then
      health = "Healthy"
    end
    return {status = health, message = ready.message}
  resource.customizations.health.vltava.dev_Backup: *health
  resource.customizations.health.vltava.dev_Connect: *health
  resource.customizations.health.vltava.dev_Connector: *health
  resource.customizations.health.vltava.dev_Rebalance: *health
  resource.customizations.health.vltava.dev_RemoteCluster: *health
  resource.customizations.health.vltava.dev_Restore: *health
  resource.customizations.health.vltava.dev_ScheduledBackup: *health
  resource.customizations.health.vltava.dev_Schema: *health
  resource.customizations.health.vltava.dev_SchemaRegistry: *health
  resource.customizations.health.vltava.dev_StreamsApp: *health
  resource.customizations.health.vltava.dev_Topic: *health
  resource.customizations.health.vltava.dev_User: *health
