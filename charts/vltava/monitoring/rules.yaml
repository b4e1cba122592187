# Rules for Prometheus. Each alert has a section in docs/guides/operate/alerts.md.
#
# The brokers decide what is slow, full or hot, and export it as `vltava_broker_problems`.
#
# `unless ... ALERTS` suppresses a symptom while the alert for its cause fires. A cause must therefore
# have a shorter `for` than its symptoms. Pending alerts suppress nothing, because they may never fire.
# VltavaNoActiveController suppresses the alerts of clients only if a node confirms it, and not if
# Prometheus merely cannot scrape the nodes.
groups:
  - name: vltava-brokers
    rules:
      # Also fires if no node can be scraped.
      - alert: VltavaNoActiveController
        expr: |
          group by (namespace, vltava_cluster) (up{vltava_cluster!="", vltava_canary=""} or vltava_broker_has_controller)
          unless on (namespace, vltava_cluster) vltava_broker_has_controller == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'No node of Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} reports an active controller.'
          runbook_url: docs/guides/operate/alerts.md#vltavanoactivecontroller
      # Fencing takes precedence: a missing pod has no scrape target, and a crashing one responds at times.
      - alert: VltavaBrokerDown
        expr: |
          (
            max by (namespace, vltava_cluster, broker) (vltava_broker_fenced == 1 and ignoring (broker) vltava_broker_has_controller == 1)
            or on (namespace, vltava_cluster) (up{vltava_cluster!="", vltava_canary=""} == 0 or vltava_broker_has_controller == 0)
          )
          unless on (namespace, vltava_cluster) ALERTS{alertstate="firing", alertname="VltavaNoActiveController"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Broker {{ or $labels.broker $labels.pod }} of Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} is down or disconnected.'
          runbook_url: docs/guides/operate/alerts.md#vltavabrokerdown
      - alert: VltavaOfflinePartitions
        expr: max by (namespace, vltava_cluster) (vltava_broker_leaderless_partitions and vltava_broker_has_controller == 1) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} has {{ $value }} partitions without a leader.'
          runbook_url: docs/guides/operate/alerts.md#vltavaofflinepartitions
      - alert: VltavaUnderMinIsrPartitions
        expr: sum by (namespace, vltava_cluster) (vltava_broker_under_min_isr_partitions and vltava_broker_has_controller == 1) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} has {{ $value }} partitions that reject acks=all writes.'
          runbook_url: docs/guides/operate/alerts.md#vltavaunderminisrpartitions
      # The new leader has often just started, so its first sample already includes the election.
      - alert: VltavaUncleanLeaderElection
        expr: |
          sum by (namespace, vltava_cluster) (
            increase(vltava_broker_unclean_leader_elections_total[1h]) > 0
            or (vltava_broker_unclean_leader_elections_total > 0
              unless last_over_time(vltava_broker_unclean_leader_elections_total[1d] offset 1h))
          )
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: 'Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} elected a leader that was not in sync, and may have lost records.'
          runbook_url: docs/guides/operate/alerts.md#vltavauncleanleaderelection
      # The ratio covers large volumes earlier, and brokers that are older than the chart.
      - alert: VltavaDiskAlmostFull
        expr: |
          vltava_broker_log_dir_usable_bytes / vltava_broker_log_dir_size_bytes < 0.05
          or ignoring (directory) group without (cause, broker) (vltava_broker_problems{cause="disk_full"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'A volume of broker {{ $labels.namespace }}/{{ $labels.pod }} is full or has less than 5% left.'
          runbook_url: docs/guides/operate/alerts.md#vltavadiskalmostfull
      - alert: VltavaDiskFillingUp
        expr: |
          vltava_broker_log_dir_usable_bytes / vltava_broker_log_dir_size_bytes < 0.2
          unless on (namespace, instance) ALERTS{alertstate="firing", alertname="VltavaDiskAlmostFull"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The volume of broker {{ $labels.namespace }}/{{ $labels.pod }} has {{ $value | humanizePercentage }} left.'
          runbook_url: docs/guides/operate/alerts.md#vltavadiskfillingup
      # The two gauges cover brokers that are older than the chart.
      - alert: VltavaLogsOffline
        expr: |
          group without (cause, broker) (
            vltava_broker_problems{cause="logs_offline"}
            or vltava_broker_offline_log_dirs > 0
            or (vltava_broker_offline_partitions > 0
              unless on (namespace, instance) ALERTS{alertstate="firing", alertname="VltavaDiskAlmostFull"})
          )
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'Broker {{ $labels.namespace }}/{{ $labels.pod }} cannot use a log directory or a log.'
          runbook_url: docs/guides/operate/alerts.md#vltavalogsoffline
      - alert: VltavaDamagedRecords
        expr: vltava_broker_problems{cause="damaged_records"} > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'Broker {{ $labels.namespace }}/{{ $labels.pod }} has damaged records that it has not repaired.'
          runbook_url: docs/guides/operate/alerts.md#vltavadamagedrecords
      - alert: VltavaDamageRepaired
        # The second part covers repairs before a broker's first scrape.
        expr: |
          increase(vltava_broker_segment_repairs_total[1h]) > 0
          or (vltava_broker_segment_repairs_total > 0 unless vltava_broker_segment_repairs_total offset 1h)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Broker {{ $labels.namespace }}/{{ $labels.pod }} has repaired damaged segments.'
          runbook_url: docs/guides/operate/alerts.md#vltavadamagerepaired
      - alert: VltavaSlowDisk
        expr: vltava_broker_problems{cause="slow_disk"} > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: 'Broker {{ $labels.namespace }}/{{ $labels.pod }} takes too long to flush to its disk.'
          runbook_url: docs/guides/operate/alerts.md#vltavaslowdisk
      # The leaders report it, and `broker` is the follower.
      - alert: VltavaSlowFollower
        expr: |
          max by (namespace, vltava_cluster, broker) (vltava_broker_problems{cause="slow_follower"}) > 0
          unless on (namespace, vltava_cluster, broker) (
            vltava_broker_problems{cause=~"slow_disk|disk_full|logs_offline"} > 0
            or (vltava_broker_fenced == 1 and ignoring (broker) vltava_broker_has_controller == 1)
          )
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: 'Broker {{ $labels.broker }} of Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} replicates slowly.'
          runbook_url: docs/guides/operate/alerts.md#vltavaslowfollower
      - alert: VltavaUnderReplicatedPartitions
        expr: |
          sum by (namespace, vltava_cluster) (vltava_broker_under_replicated_partitions) > 0
          unless on (namespace, vltava_cluster) ALERTS{alertstate="firing", alertname=~"Vltava(NoActiveController|BrokerDown|LogsOffline|DiskAlmostFull|SlowDisk|SlowFollower|UnderMinIsrPartitions)"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} has {{ $value }} partitions with a replica that is not in sync.'
          runbook_url: docs/guides/operate/alerts.md#vltavaunderreplicatedpartitions
      - alert: VltavaCompactionFails
        expr: |
          vltava_broker_uncompacted_partitions > 0
          unless on (namespace, instance) ALERTS{alertstate="firing", alertname="VltavaDiskAlmostFull"}
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'Broker {{ $labels.namespace }}/{{ $labels.pod }} cannot compact {{ $value }} partitions.'
          runbook_url: docs/guides/operate/alerts.md#vltavacompactionfails
      - alert: VltavaArchiveFailing
        expr: group by (namespace, vltava_cluster) (vltava_broker_problems{cause="archive_failing"} > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} cannot use its archive.'
          runbook_url: docs/guides/operate/alerts.md#vltavaarchivefailing
      - alert: VltavaArchiveDamaged
        expr: group by (namespace, vltava_cluster) (vltava_broker_problems{cause="archive_damaged"} > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} has a restore point or a backup that cannot be restored.'
          runbook_url: docs/guides/operate/alerts.md#vltavaarchivedamaged
      - alert: VltavaRetentionSuspended
        expr: group by (namespace, vltava_cluster) (vltava_broker_problems{cause="retention_suspended"} > 0)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} has restored topics whose retention is suspended.'
          runbook_url: docs/guides/operate/alerts.md#vltavaretentionsuspended
      - alert: VltavaClockSkew
        expr: vltava_broker_problems{cause="clock_skew"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The clock of broker {{ $labels.namespace }}/{{ $labels.pod }} differs from those of the other nodes.'
          runbook_url: docs/guides/operate/alerts.md#vltavaclockskew
      - alert: VltavaRestorePointOld
        expr: |
          group by (namespace, vltava_cluster) (vltava_broker_problems{cause="restore_point_old"} > 0)
          unless on (namespace, vltava_cluster) ALERTS{alertstate="firing", alertname=~"Vltava(ArchiveFailing|NoActiveController|OfflinePartitions)"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} has no recent complete restore point.'
          runbook_url: docs/guides/operate/alerts.md#vltavarestorepointold
      - alert: VltavaStandbyFailing
        expr: group by (namespace, vltava_cluster) (vltava_broker_problems{cause="standby_failing"} > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} cannot follow or check the archive of its peer.'
          runbook_url: docs/guides/operate/alerts.md#vltavastandbyfailing
      # Both regions report it, so it also fires if the whole standby is down.
      - alert: VltavaStandbyBehind
        expr: |
          group by (namespace, vltava_cluster) (vltava_broker_problems{cause="standby_behind"} > 0)
          unless on (namespace, vltava_cluster) ALERTS{alertstate="firing", alertname=~"Vltava(StandbyFailing|RestorePointOld|ArchiveFailing|NoActiveController|OfflinePartitions)"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The standby region of Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} has no recent complete restore point.'
          runbook_url: docs/guides/operate/alerts.md#vltavastandbybehind
      - alert: VltavaHotPartition
        expr: vltava_broker_problems{cause="hot_partition"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A partition on broker {{ $labels.namespace }}/{{ $labels.pod }} receives most of the records of its topic.'
          runbook_url: docs/guides/operate/alerts.md#vltavahotpartition
      - alert: VltavaClientThrottled
        expr: vltava_broker_problems{cause="throttled_client"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A quota on broker {{ $labels.namespace }}/{{ $labels.pod }} delays a client for at least half of the time.'
          runbook_url: docs/guides/operate/alerts.md#vltavaclientthrottled
      - alert: VltavaLoginsFail
        expr: sum by (namespace, vltava_cluster, listener) (rate(vltava_broker_logins_total{result="failure"}[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'SASL logins to listener {{ $labels.listener }} of Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} keep failing.'
          runbook_url: docs/guides/operate/alerts.md#vltavaloginsfail
      - alert: VltavaAccessDenied
        expr: sum by (namespace, vltava_cluster) (rate(vltava_broker_authorization_denials_total[5m])) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'Clients of Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} keep being denied.'
          runbook_url: docs/guides/operate/alerts.md#vltavaaccessdenied
      # The series ends when the consumer commits again. A single offset can be a transaction marker.
      - alert: VltavaConsumerGroupLostRecords
        expr: max by (namespace, vltava_cluster, group, topic) (max_over_time(vltava_broker_group_lost_records{group!~"console-consumer-.*", topic!~".*-repartition"}[5m])) > 1
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: 'Records of topic {{ $labels.topic }} in Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} were deleted before group {{ $labels.group }} read them.'
          runbook_url: docs/guides/operate/alerts.md#vltavaconsumergrouplostrecords
      # The series of stalled seconds ends when a hung or crashed member leaves its group. Sink connectors
      # can hold back commits on purpose, so their workers' alerts apply while those are scraped and in the group.
      - alert: VltavaConsumerGroupStalled
        expr: |
          max by (namespace, vltava_cluster, group, topic) (
            vltava_broker_group_stalled_seconds{group!~"console-consumer-.*|spark-kafka-.*"} > 45
            or (vltava_broker_group_lag_seconds{group!~"console-consumer-.*|spark-kafka-.*"} > 45
              and on (namespace, vltava_cluster, group, topic, partition) last_over_time(vltava_broker_group_stalled_seconds[1h])
              unless on (namespace, vltava_cluster, group, topic, partition) vltava_broker_group_stalled_seconds)
          )
          unless on (namespace, vltava_cluster) (ALERTS{alertstate="firing", alertname="VltavaNoActiveController"} and on (namespace, vltava_cluster) vltava_broker_has_controller)
          unless on (namespace, group) ALERTS{alertstate="firing", alertname=~"Vltava(ConnectorFailed|ConnectorStalled|StreamsFailing|StreamsStalled)"}
          unless on (namespace, group) (
            label_replace(vltava_connect_stalled_tasks, "group", "connect-$1", "connector", "(.*)")
            and on (namespace, group) vltava_broker_group_stalled_seconds
          )
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Group {{ $labels.group }} of Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} has stopped advancing on topic {{ $labels.topic }}.'
          runbook_url: docs/guides/operate/alerts.md#vltavaconsumergroupstalled
      - alert: VltavaConsumerGroupLagging
        expr: |
          max by (namespace, vltava_cluster, group, topic) (vltava_broker_group_lag_seconds{group!~"console-consumer-.*|spark-kafka-.*"}) > 900
          unless on (namespace, vltava_cluster) (ALERTS{alertstate="firing", alertname="VltavaNoActiveController"} and on (namespace, vltava_cluster) vltava_broker_has_controller)
          unless on (namespace, vltava_cluster, group, topic) ALERTS{alertstate="firing", alertname=~"Vltava(ConsumerGroupStalled|ConsumerGroupLostRecords)"}
          unless on (namespace, group) ALERTS{alertstate="firing", alertname=~"Vltava(ConnectorFailed|ConnectorStalled|StreamsFailing|StreamsStalled)"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'Group {{ $labels.group }} of Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} is {{ $value | humanizeDuration }} behind on topic {{ $labels.topic }}.'
          runbook_url: docs/guides/operate/alerts.md#vltavaconsumergrouplagging
      - alert: VltavaConsumerLagUnknown
        expr: sum by (namespace, vltava_cluster) (vltava_broker_group_lag_omitted_partitions) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} does not export the lag of {{ $value }} pairs of group and partition.'
          runbook_url: docs/guides/operate/alerts.md#vltavaconsumerlagunknown
      - alert: VltavaShareGroupSkippedRecords
        expr: sum by (namespace, vltava_cluster, group) (increase(vltava_broker_share_discarded_records_total[15m]) + increase(vltava_broker_share_lost_records_total[15m])) > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: 'Share group {{ $labels.group }} of Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} has skipped records without dead letters.'
          runbook_url: docs/guides/operate/alerts.md#vltavasharegroupskippedrecords
      - alert: VltavaShareGroupDeadLettersFailing
        expr: sum by (namespace, vltava_cluster, group) (increase(vltava_broker_share_dead_letter_errors_total[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Share group {{ $labels.group }} of Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} cannot write its dead letters.'
          runbook_url: docs/guides/operate/alerts.md#vltavasharegroupdeadlettersfailing
      - alert: VltavaShareGroupBlocked
        expr: |
          sum by (namespace, vltava_cluster, group) (increase(vltava_broker_share_state_errors_total[2m])) > 0
          unless on (namespace, vltava_cluster) ALERTS{alertstate="firing", alertname=~"Vltava(NoActiveController|OfflinePartitions)"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Share group {{ $labels.group }} of Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} cannot read or write its delivery state.'
          runbook_url: docs/guides/operate/alerts.md#vltavasharegroupblocked
      - alert: VltavaShareGroupFailingRecords
        expr: |
          sum by (namespace, vltava_cluster, group) (increase(vltava_broker_share_rejected_records_total[5m]))
            > sum by (namespace, vltava_cluster, group) (increase(vltava_broker_share_accepted_records_total[5m]))
          or sum by (namespace, vltava_cluster, group) (increase(vltava_broker_share_dead_letters_total[5m]))
            > sum by (namespace, vltava_cluster, group) (increase(vltava_broker_share_accepted_records_total[5m]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Share group {{ $labels.group }} of Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} fails most of its records.'
          runbook_url: docs/guides/operate/alerts.md#vltavasharegroupfailingrecords
      - alert: VltavaShareGroupLocksExpiring
        expr: |
          sum by (namespace, vltava_cluster, group) (increase(vltava_broker_share_lock_timeouts_total[5m]))
            > sum by (namespace, vltava_cluster, group) (increase(vltava_broker_share_accepted_records_total[5m]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Share group {{ $labels.group }} of Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} repeats most of its records, because their locks expire.'
          runbook_url: docs/guides/operate/alerts.md#vltavasharegrouplocksexpiring
  - name: vltava-canary
    rules:
      # A standby rejects the canary's topic and its records.
      - alert: VltavaCanaryFailing
        expr: |
          group by (namespace, vltava_cluster, broker) (
            vltava_canary_ready == 0
            or (sum by (namespace, vltava_cluster, broker) (rate(vltava_canary_probes_total{result!="success"}[2m]))
              / sum by (namespace, vltava_cluster, broker) (rate(vltava_canary_probes_total[2m])) > 0.5
              and on (namespace, vltava_cluster, broker) vltava_canary_probed == 1)
          )
          unless on (namespace, vltava_cluster) (vltava_standby_role{role="standby"} == 1 and ignoring (role) vltava_broker_has_controller == 1)
          unless on (namespace, vltava_cluster, broker) (vltava_broker_fenced == 1 and ignoring (broker) vltava_broker_has_controller == 1)
          unless on (namespace, vltava_cluster) (ALERTS{alertstate="firing", alertname="VltavaNoActiveController"} and on (namespace, vltava_cluster) vltava_broker_has_controller)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'The canary cannot write and read through {{ with $labels.broker }}broker {{ . }} of {{ end }}Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }}.'
          runbook_url: docs/guides/operate/alerts.md#vltavacanaryfailing
      - alert: VltavaCanarySlow
        expr: |
          histogram_quantile(0.9, sum by (namespace, vltava_cluster, broker, le) (rate(vltava_canary_end_to_end_latency_seconds_bucket[2m]))) > 1
          unless on (namespace, vltava_cluster) ALERTS{alertstate="firing", alertname=~"Vltava(NoActiveController|BrokerDown|LogsOffline|DiskAlmostFull|SlowDisk|SlowFollower|CanaryFailing)"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'Records take {{ $value | humanizeDuration }} to pass through broker {{ $labels.broker }} of Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }}.'
          runbook_url: docs/guides/operate/alerts.md#vltavacanaryslow
      - alert: VltavaCanaryDown
        expr: up{vltava_canary!=""} == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The canary of Cluster {{ $labels.namespace }}/{{ $labels.vltava_cluster }} is not responding, so availability is unknown.'
          runbook_url: docs/guides/operate/alerts.md#vltavacanarydown
  # The label `group` links a sink or an app to the alerts of its consumer group.
  - name: vltava-workers
    rules:
      # The NetworkPolicy of a Connect with Secrets blocks Prometheus, so a Connect must have responded before.
      - alert: VltavaWorkerDown
        expr: |
          (
            up{vltava_app!=""} == 0 or up{vltava_registry!=""} == 0
            or (up{vltava_connect!=""} == 0 and on (namespace, vltava_connect) max_over_time(up{vltava_connect!=""}[1d]) == 1)
          )
          unless on (namespace) (ALERTS{alertstate="firing", alertname="VltavaNoActiveController"} and on (namespace, vltava_cluster) vltava_broker_has_controller)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Worker {{ $labels.namespace }}/{{ $labels.pod }} is not responding.'
          runbook_url: docs/guides/operate/alerts.md#vltavaworkerdown
      - alert: VltavaConnectorFailed
        expr: sum by (namespace, vltava_connect, connector) (vltava_connect_tasks{state="FAILED"}) > 0
        for: 3m
        labels: {severity: warning, group: 'connect-{{ $labels.connector }}'}
        annotations:
          summary: 'Connector {{ $labels.namespace }}/{{ $labels.connector }} has failed tasks.'
          runbook_url: docs/guides/operate/alerts.md#vltavaconnectorfailed
      - alert: VltavaConnectorStalled
        expr: |
          sum by (namespace, vltava_connect, connector) (vltava_connect_stalled_tasks) > 0
          unless on (namespace) (ALERTS{alertstate="firing", alertname="VltavaNoActiveController"} and on (namespace, vltava_cluster) vltava_broker_has_controller)
        for: 3m
        labels: {severity: warning, group: 'connect-{{ $labels.connector }}'}
        annotations:
          summary: 'Connector {{ $labels.namespace }}/{{ $labels.connector }} has work but makes no progress.'
          runbook_url: docs/guides/operate/alerts.md#vltavaconnectorstalled
      - alert: VltavaConnectorFailingRecords
        expr: sum by (namespace, vltava_connect, connector) (vltava_connect_failing_tasks) > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: 'Connector {{ $labels.namespace }}/{{ $labels.connector }} fails most of its records.'
          runbook_url: docs/guides/operate/alerts.md#vltavaconnectorfailingrecords
      - alert: VltavaDataProblem
        expr: |
          max by (namespace, vltava_connect, connector, reason) (vltava_connect_data_problems) > 0
          or max by (namespace, vltava_app, app, reason) (vltava_streams_data_problems) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.connector }}{{ $labels.app }} reports lost, skipped or altered records: {{ $labels.reason }}.'
          runbook_url: docs/guides/operate/alerts.md#vltavadataproblem
      - alert: VltavaStreamsFailing
        expr: |
          (
            sum by (namespace, vltava_app, app) (increase(vltava_streams_restarts_total[15m])) > 3
            or sum by (namespace, vltava_app, app) (vltava_streams_state{state="ERROR"}) > 0
          )
          unless on (namespace) (ALERTS{alertstate="firing", alertname="VltavaNoActiveController"} and on (namespace, vltava_cluster) vltava_broker_has_controller)
        for: 3m
        labels: {severity: warning, group: '{{ $labels.app }}'}
        annotations:
          summary: 'StreamsApp {{ $labels.namespace }}/{{ $labels.vltava_app }} keeps failing.'
          runbook_url: docs/guides/operate/alerts.md#vltavastreamsfailing
      - alert: VltavaStreamsFailingRecords
        expr: sum by (namespace, vltava_app, app) (vltava_streams_failing) > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: 'StreamsApp {{ $labels.namespace }}/{{ $labels.vltava_app }} fails most of its records.'
          runbook_url: docs/guides/operate/alerts.md#vltavastreamsfailingrecords
      # The brokers detect a single blocked task. The worker's metrics also cover an external cluster.
      - alert: VltavaStreamsStalled
        expr: |
          group by (namespace, vltava_app, app) (
            (vltava_streams_tasks and on (namespace, app) label_replace(vltava_broker_group_stalled_seconds > 45, "app", "$1", "group", "(.*)"))
            or (vltava_streams_lag_records > 0 and increase(vltava_streams_processed_records_total[2m]) == 0)
          )
          unless on (namespace, vltava_app) vltava_streams_tasks_restoring > 0
          unless on (namespace, vltava_app) ALERTS{alertstate="firing", alertname="VltavaStreamsFailing"}
          unless on (namespace) (ALERTS{alertstate="firing", alertname="VltavaNoActiveController"} and on (namespace, vltava_cluster) vltava_broker_has_controller)
        for: 4m
        labels: {severity: warning, group: '{{ $labels.app }}'}
        annotations:
          summary: 'StreamsApp {{ $labels.namespace }}/{{ $labels.vltava_app }} has input but makes no progress.'
          runbook_url: docs/guides/operate/alerts.md#vltavastreamsstalled
      - alert: VltavaStreamsLagGrows
        expr: |
          sum by (namespace, vltava_app) (vltava_streams_lag_records) > 10000
          and sum by (namespace, vltava_app) (deriv(vltava_streams_lag_records[15m])) > 0
          unless on (namespace, vltava_app) ALERTS{alertstate="firing", alertname=~"Vltava(StreamsFailing|StreamsStalled)"}
          unless on (namespace) (ALERTS{alertstate="firing", alertname="VltavaNoActiveController"} and on (namespace, vltava_cluster) vltava_broker_has_controller)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'StreamsApp {{ $labels.namespace }}/{{ $labels.vltava_app }} is {{ $value | humanize }} records behind, and falls further behind.'
          runbook_url: docs/guides/operate/alerts.md#vltavastreamslaggrows
      - alert: VltavaSchemasLost
        expr: schema_registry_topic_lost{vltava_registry!=""} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'The topic of schema registry {{ $labels.namespace }}/{{ $labels.pod }} has lost records.'
          runbook_url: docs/guides/operate/alerts.md#vltavaschemaslost
  - name: vltava-operator
    rules:
      - alert: VltavaOperatorNotLeading
        expr: absent(vltava_operator_leading == 1)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'No Vltava operator is the leader.'
          runbook_url: docs/guides/operate/alerts.md#vltavaoperatornotleading
      - alert: VltavaObjectsStalled
        expr: max by (kind) (vltava_operator_objects{state="stalled"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} objects of kind {{ $labels.kind }} are stalled and need manual intervention.'
          runbook_url: docs/guides/operate/alerts.md#vltavaobjectsstalled
      - alert: VltavaClusterNotReady
        expr: max(vltava_operator_objects{kind="Cluster",state="working"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} Clusters are not ready.'
          runbook_url: docs/guides/operate/alerts.md#vltavaclusternotready
      - alert: VltavaReconcilesFail
        expr: sum by (kind) (rate(vltava_operator_reconciles_total{result="error"}[10m])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: 'The operator repeatedly fails to reconcile objects of kind {{ $labels.kind }}.'
          runbook_url: docs/guides/operate/alerts.md#vltavareconcilesfail
      # The operator knows the certificates that it issues, and the brokers those that they serve.
      - alert: VltavaCertificateExpiring
        expr: |
          min by (namespace, cluster, certificate) (vltava_operator_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
          or on (namespace, cluster) label_replace(
            min by (namespace, vltava_cluster) (
              vltava_broker_certificate_expiry_timestamp_seconds
              and on (namespace, instance) vltava_broker_problems{cause="certificate_expiring"}
            ) - time(),
            "cluster", "$1", "vltava_cluster", "(.*)"
          )
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'The {{ or $labels.certificate "listener" }} certificate of Cluster {{ $labels.namespace }}/{{ $labels.cluster }} expires in {{ $value | humanizeDuration }}.'
          runbook_url: docs/guides/operate/alerts.md#vltavacertificateexpiring
