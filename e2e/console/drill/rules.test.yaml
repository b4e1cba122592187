# Tests for `promtool test rules`, of alerts whose fault the drill cannot inject without causing others.
rule_files: [../../../charts/vltava/monitoring/rules.yaml]
tests:
  # An old restore point raises one alert per cluster, which ends with the problem.
  - interval: 1m
    input_series:
      - {series: 'vltava_broker_problems{namespace="a", vltava_cluster="shop", cause="restore_point_old", broker="0"}', values: 1+0x15 stale}
      - {series: 'vltava_broker_problems{namespace="a", vltava_cluster="shop", cause="restore_point_old", broker="1"}', values: 1+0x15 stale}
    alert_rule_test:
      - {alertname: VltavaRestorePointOld, eval_time: 9m}
      - alertname: VltavaRestorePointOld
        eval_time: 10m
        exp_alerts: &old
          - exp_labels: {namespace: a, vltava_cluster: shop, severity: warning}
            exp_annotations:
              summary: Cluster a/shop has no recent complete restore point.
              runbook_url: docs/guides/operate/alerts.md#vltavarestorepointold
      - {alertname: VltavaRestorePointOld, eval_time: 16m}
  # A failing archive suppresses its symptom, until the symptom outlasts it.
  - interval: 1m
    input_series:
      - {series: 'vltava_broker_problems{namespace="a", vltava_cluster="shop", cause="archive_failing", broker="0"}', values: 1+0x20 stale}
      - {series: 'vltava_broker_problems{namespace="a", vltava_cluster="shop", cause="archive_failing", broker="1"}', values: 1+0x20 stale}
      - {series: 'vltava_broker_problems{namespace="a", vltava_cluster="shop", cause="restore_point_old", broker="0"}', values: 1+0x40}
    alert_rule_test:
      - {alertname: VltavaArchiveFailing, eval_time: 4m}
      - alertname: VltavaArchiveFailing
        eval_time: 5m
        exp_alerts:
          - exp_labels: {namespace: a, vltava_cluster: shop, severity: warning}
            exp_annotations:
              summary: Cluster a/shop cannot use its archive.
              runbook_url: docs/guides/operate/alerts.md#vltavaarchivefailing
      - {alertname: VltavaRestorePointOld, eval_time: 20m}
      - {alertname: VltavaArchiveFailing, eval_time: 21m}
      - {alertname: VltavaRestorePointOld, eval_time: 32m, exp_alerts: *old}
  # Offline partitions suppress it in their own cluster only.
  - interval: 1m
    input_series:
      - {series: 'vltava_broker_problems{namespace="a", vltava_cluster="shop", cause="restore_point_old", broker="0"}', values: 1+0x15}
      - {series: 'vltava_broker_problems{namespace="b", vltava_cluster="shop", cause="restore_point_old", broker="0"}', values: 1+0x15}
      - {series: 'vltava_broker_leaderless_partitions{namespace="b", vltava_cluster="shop"}', values: 1+0x15}
      - {series: 'vltava_broker_has_controller{namespace="b", vltava_cluster="shop"}', values: 1+0x15}
    alert_rule_test:
      - {alertname: VltavaRestorePointOld, eval_time: 15m, exp_alerts: *old}
