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
  # A standby that is behind raises one alert per cluster, unless its cause has one.
  - interval: 1m
    input_series:
      - {series: 'vltava_broker_problems{namespace="a", vltava_cluster="shop", cause="standby_behind", broker="0"}', values: 1+0x20}
      - {series: 'vltava_broker_problems{namespace="a", vltava_cluster="shop", cause="standby_behind", broker="1"}', values: 1+0x20}
      - {series: 'vltava_broker_problems{namespace="b", vltava_cluster="shop", cause="standby_behind", broker="0"}', values: 1+0x20}
      - {series: 'vltava_broker_problems{namespace="b", vltava_cluster="shop", cause="standby_failing", broker="0"}', values: 1+0x20}
      - {series: 'vltava_broker_problems{namespace="c", vltava_cluster="shop", cause="standby_behind", broker="0"}', values: 1+0x20}
      - {series: 'vltava_broker_problems{namespace="c", vltava_cluster="shop", cause="restore_point_old", broker="0"}', values: 1+0x20}
    alert_rule_test:
      - {alertname: VltavaStandbyFailing, eval_time: 4m}
      - alertname: VltavaStandbyFailing
        eval_time: 5m
        exp_alerts:
          - exp_labels: {namespace: b, vltava_cluster: shop, severity: warning}
            exp_annotations:
              summary: Cluster b/shop cannot follow or check the archive of its peer.
              runbook_url: docs/guides/operate/alerts.md#vltavastandbyfailing
      - {alertname: VltavaStandbyBehind, eval_time: 14m}
      - alertname: VltavaStandbyBehind
        eval_time: 15m
        exp_alerts:
          - exp_labels: {namespace: a, vltava_cluster: shop, severity: warning}
            exp_annotations:
              summary: The standby region of Cluster a/shop has no recent complete restore point.
              runbook_url: docs/guides/operate/alerts.md#vltavastandbybehind
  # The canary of a standby raises no alert until the promotion.
  - interval: 1m
    input_series:
      - {series: 'vltava_canary_ready{namespace="a", vltava_cluster="shop"}', values: 0+0x20}
      - {series: 'vltava_broker_has_controller{namespace="a", vltava_cluster="shop", pod="shop-0"}', values: 1+0x20}
      - {series: 'vltava_standby_role{namespace="a", vltava_cluster="shop", pod="shop-0", role="standby"}', values: 1+0x10 0+0x10}
    alert_rule_test:
      - {alertname: VltavaCanaryFailing, eval_time: 15m}
      - alertname: VltavaCanaryFailing
        eval_time: 16m
        exp_alerts:
          - exp_labels: {namespace: a, vltava_cluster: shop, severity: critical}
            exp_annotations:
              summary: The canary cannot write and read through Cluster a/shop.
              runbook_url: docs/guides/operate/alerts.md#vltavacanaryfailing
  # Damage and clock skew name their broker, and end with the problem.
  - interval: 1m
    input_series:
      - {series: 'vltava_broker_problems{namespace="a", vltava_cluster="shop", pod="shop-0", cause="damaged_records", broker="0"}', values: 1+0x10 stale}
      - {series: 'vltava_broker_problems{namespace="a", vltava_cluster="shop", pod="shop-1", cause="clock_skew", broker="1"}', values: 1+0x10 stale}
    alert_rule_test:
      - {alertname: VltavaDamagedRecords, eval_time: 1m}
      - alertname: VltavaDamagedRecords
        eval_time: 2m
        exp_alerts:
          - exp_labels: {namespace: a, vltava_cluster: shop, pod: shop-0, cause: damaged_records, broker: "0", severity: critical}
            exp_annotations:
              summary: Broker a/shop-0 has damaged records that it has not repaired.
              runbook_url: docs/guides/operate/alerts.md#vltavadamagedrecords
      - {alertname: VltavaDamagedRecords, eval_time: 11m}
      - {alertname: VltavaClockSkew, eval_time: 4m}
      - alertname: VltavaClockSkew
        eval_time: 5m
        exp_alerts:
          - exp_labels: {namespace: a, vltava_cluster: shop, pod: shop-1, cause: clock_skew, broker: "1", severity: warning}
            exp_annotations:
              summary: The clock of broker a/shop-1 differs from those of the other nodes.
              runbook_url: docs/guides/operate/alerts.md#vltavaclockskew
      - {alertname: VltavaClockSkew, eval_time: 11m}
  # A repair is reported for an hour, also if it precedes the broker's first scrape.
  - interval: 1m
    input_series:
      - {series: 'vltava_broker_segment_repairs_total{namespace="a", vltava_cluster="shop", pod="shop-0"}', values: 1+0x140}
      - {series: 'vltava_broker_segment_repairs_total{namespace="a", vltava_cluster="shop", pod="shop-1"}', values: 0+0x69 1+0x70}
      - {series: 'vltava_broker_segment_repairs_total{namespace="a", vltava_cluster="shop", pod="shop-2"}', values: 0+0x140}
    alert_rule_test:
      - alertname: VltavaDamageRepaired
        eval_time: 5m
        exp_alerts:
          - exp_labels: {namespace: a, vltava_cluster: shop, pod: shop-0, severity: warning}
            exp_annotations:
              summary: Broker a/shop-0 has repaired damaged segments.
              runbook_url: docs/guides/operate/alerts.md#vltavadamagerepaired
      - {alertname: VltavaDamageRepaired, eval_time: 74m}
      - alertname: VltavaDamageRepaired
        eval_time: 75m
        exp_alerts:
          - exp_labels: {namespace: a, vltava_cluster: shop, pod: shop-1, severity: warning}
            exp_annotations:
              summary: Broker a/shop-1 has repaired damaged segments.
              runbook_url: docs/guides/operate/alerts.md#vltavadamagerepaired
      - {alertname: VltavaDamageRepaired, eval_time: 131m}
  # A damaged archive and suspended retention each raise one alert per cluster.
  - interval: 1m
    input_series:
      - {series: 'vltava_broker_problems{namespace="a", vltava_cluster="shop", cause="archive_damaged", broker="0"}', values: 1+0x10 stale}
      - {series: 'vltava_broker_problems{namespace="a", vltava_cluster="shop", cause="archive_damaged", broker="1"}', values: 1+0x10 stale}
      - {series: 'vltava_broker_problems{namespace="a", vltava_cluster="shop", cause="retention_suspended", broker="0"}', values: 1+0x65 stale}
      - {series: 'vltava_broker_problems{namespace="a", vltava_cluster="shop", cause="retention_suspended", broker="1"}', values: 1+0x65 stale}
    alert_rule_test:
      - {alertname: VltavaArchiveDamaged, eval_time: 4m}
      - alertname: VltavaArchiveDamaged
        eval_time: 5m
        exp_alerts:
          - exp_labels: {namespace: a, vltava_cluster: shop, severity: warning}
            exp_annotations:
              summary: Cluster a/shop has a restore point or a backup that cannot be restored.
              runbook_url: docs/guides/operate/alerts.md#vltavaarchivedamaged
      - {alertname: VltavaArchiveDamaged, eval_time: 11m}
      - {alertname: VltavaRetentionSuspended, eval_time: 59m}
      - alertname: VltavaRetentionSuspended
        eval_time: 60m
        exp_alerts:
          - exp_labels: {namespace: a, vltava_cluster: shop, severity: warning}
            exp_annotations:
              summary: Cluster a/shop has restored topics whose retention is suspended.
              runbook_url: docs/guides/operate/alerts.md#vltavaretentionsuspended
      - {alertname: VltavaRetentionSuspended, eval_time: 66m}
  # Data problems raise one alert per connector or app and reason, until they are dismissed.
  - interval: 1m
    input_series:
      - {series: 'vltava_connect_data_problems{namespace="a", vltava_connect="main", connector="orders", reason="FieldDropped"}', values: 1+0x5 stale}
      - {series: 'vltava_streams_data_problems{namespace="a", vltava_app="totals", pod="totals-0", app="totals", reason="NullKeys"}', values: 1+0x5 stale}
      - {series: 'vltava_streams_data_problems{namespace="a", vltava_app="totals", pod="totals-1", app="totals", reason="NullKeys"}', values: 1+0x5 stale}
    alert_rule_test:
      - {alertname: VltavaDataProblem, eval_time: 0m}
      - alertname: VltavaDataProblem
        eval_time: 1m
        exp_alerts:
          - exp_labels: {namespace: a, vltava_connect: main, connector: orders, reason: FieldDropped, severity: warning}
            exp_annotations:
              summary: 'a/orders reports lost, skipped or altered records: FieldDropped.'
              runbook_url: docs/guides/operate/alerts.md#vltavadataproblem
          - exp_labels: {namespace: a, vltava_app: totals, app: totals, reason: NullKeys, severity: warning}
            exp_annotations:
              summary: 'a/totals reports lost, skipped or altered records: NullKeys.'
              runbook_url: docs/guides/operate/alerts.md#vltavadataproblem
      - {alertname: VltavaDataProblem, eval_time: 6m}
  # A discarded or lost record is reported for 15 minutes.
  - interval: 1m
    input_series:
      - {series: 'vltava_broker_share_discarded_records_total{namespace="a", vltava_cluster="shop", group="jobs"}', values: 0+0x4 1+0x20}
      - {series: 'vltava_broker_share_lost_records_total{namespace="a", vltava_cluster="shop", group="jobs"}', values: 0+0x25}
      - {series: 'vltava_broker_share_discarded_records_total{namespace="a", vltava_cluster="shop", group="mails"}', values: 0+0x25}
      - {series: 'vltava_broker_share_lost_records_total{namespace="a", vltava_cluster="shop", group="mails"}', values: 0+0x4 1+0x20}
    alert_rule_test:
      - {alertname: VltavaShareGroupSkippedRecords, eval_time: 4m}
      - alertname: VltavaShareGroupSkippedRecords
        eval_time: 5m
        exp_alerts:
          - exp_labels: {namespace: a, vltava_cluster: shop, group: jobs, severity: warning}
            exp_annotations:
              summary: Share group jobs of Cluster a/shop has skipped records without dead letters.
              runbook_url: docs/guides/operate/alerts.md#vltavasharegroupskippedrecords
          - exp_labels: {namespace: a, vltava_cluster: shop, group: mails, severity: warning}
            exp_annotations:
              summary: Share group mails of Cluster a/shop has skipped records without dead letters.
              runbook_url: docs/guides/operate/alerts.md#vltavasharegroupskippedrecords
      - {alertname: VltavaShareGroupSkippedRecords, eval_time: 21m}
  # Only lasting errors count. Offline partitions suppress those of the delivery state in their cluster.
  - interval: 1m
    input_series:
      - {series: 'vltava_broker_share_dead_letter_errors_total{namespace="a", vltava_cluster="shop", group="jobs"}', values: 0+5x10 50+0x5}
      - {series: 'vltava_broker_share_dead_letter_errors_total{namespace="a", vltava_cluster="shop", group="mails"}', values: 0 1+0x15}
      - {series: 'vltava_broker_share_state_errors_total{namespace="a", vltava_cluster="shop", group="jobs"}', values: 0+5x10 50+0x5}
      - {series: 'vltava_broker_share_state_errors_total{namespace="b", vltava_cluster="shop", group="jobs"}', values: 0+5x10 50+0x5}
      - {series: 'vltava_broker_leaderless_partitions{namespace="b", vltava_cluster="shop"}', values: 1+0x15}
      - {series: 'vltava_broker_has_controller{namespace="b", vltava_cluster="shop"}', values: 1+0x15}
    alert_rule_test:
      - {alertname: VltavaShareGroupDeadLettersFailing, eval_time: 5m}
      - alertname: VltavaShareGroupDeadLettersFailing
        eval_time: 6m
        exp_alerts:
          - exp_labels: {namespace: a, vltava_cluster: shop, group: jobs, severity: warning}
            exp_annotations:
              summary: Share group jobs of Cluster a/shop cannot write its dead letters.
              runbook_url: docs/guides/operate/alerts.md#vltavasharegroupdeadlettersfailing
      - {alertname: VltavaShareGroupDeadLettersFailing, eval_time: 13m}
      - {alertname: VltavaShareGroupBlocked, eval_time: 5m}
      - alertname: VltavaShareGroupBlocked
        eval_time: 6m
        exp_alerts:
          - exp_labels: {namespace: a, vltava_cluster: shop, group: jobs, severity: warning}
            exp_annotations:
              summary: Share group jobs of Cluster a/shop cannot read or write its delivery state.
              runbook_url: docs/guides/operate/alerts.md#vltavasharegroupblocked
      - {alertname: VltavaShareGroupBlocked, eval_time: 13m}
  # Failures and expired locks count only if they outnumber the accepted records.
  - interval: 1m
    input_series:
      - {series: 'vltava_broker_share_accepted_records_total{namespace="a", vltava_cluster="shop", group="jobs"}', values: 0+2x15}
      - {series: 'vltava_broker_share_accepted_records_total{namespace="a", vltava_cluster="shop", group="mails"}', values: 0+2x15}
      - {series: 'vltava_broker_share_accepted_records_total{namespace="a", vltava_cluster="shop", group="slow"}', values: 0+2x15}
      - {series: 'vltava_broker_share_accepted_records_total{namespace="a", vltava_cluster="shop", group="healthy"}', values: 0+2x15}
      - {series: 'vltava_broker_share_rejected_records_total{namespace="a", vltava_cluster="shop", group="jobs"}', values: 0+3x15}
      - {series: 'vltava_broker_share_dead_letters_total{namespace="a", vltava_cluster="shop", group="mails"}', values: 0+3x15}
      - {series: 'vltava_broker_share_lock_timeouts_total{namespace="a", vltava_cluster="shop", group="slow"}', values: 0+3x15}
      - {series: 'vltava_broker_share_rejected_records_total{namespace="a", vltava_cluster="shop", group="healthy"}', values: 0+1x15}
      - {series: 'vltava_broker_share_dead_letters_total{namespace="a", vltava_cluster="shop", group="healthy"}', values: 0+1x15}
      - {series: 'vltava_broker_share_lock_timeouts_total{namespace="a", vltava_cluster="shop", group="healthy"}', values: 0+1x15}
    alert_rule_test:
      - {alertname: VltavaShareGroupFailingRecords, eval_time: 10m}
      - alertname: VltavaShareGroupFailingRecords
        eval_time: 12m
        exp_alerts:
          - exp_labels: {namespace: a, vltava_cluster: shop, group: jobs, severity: warning}
            exp_annotations:
              summary: Share group jobs of Cluster a/shop fails most of its records.
              runbook_url: docs/guides/operate/alerts.md#vltavasharegroupfailingrecords
          - exp_labels: {namespace: a, vltava_cluster: shop, group: mails, severity: warning}
            exp_annotations:
              summary: Share group mails of Cluster a/shop fails most of its records.
              runbook_url: docs/guides/operate/alerts.md#vltavasharegroupfailingrecords
      - {alertname: VltavaShareGroupLocksExpiring, eval_time: 10m}
      - alertname: VltavaShareGroupLocksExpiring
        eval_time: 12m
        exp_alerts:
          - exp_labels: {namespace: a, vltava_cluster: shop, group: slow, severity: warning}
            exp_annotations:
              summary: Share group slow of Cluster a/shop repeats most of its records, because their locks expire.
              runbook_url: docs/guides/operate/alerts.md#vltavasharegrouplocksexpiring
