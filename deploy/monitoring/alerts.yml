# Prometheus alert rules for Odradek. They assume one scrape job per cluster.
# On a node with several workers, every series has a worker label. Worker K uses the subdirectory workerK of
# each log directory, which the disk alerts remove from the path so that they fire once per disk.
groups:
  - name: odradek
    rules:
      - alert: OdradekNodeDown
        expr: up == 0 and on (job, instance) max_over_time(odradek_raft_current_epoch[24h])
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} does not respond to scrapes.'
      # Excludes a worker that responds during the node's startup, because log recovery can take minutes.
      - alert: OdradekWorkerDown
        expr: |
          odradek_worker_up == 0
          unless (odradek_worker_restarts_total == 0 and on (job, instance, worker) odradek_build_info)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} worker {{ $labels.worker }} is down. The log of the node gives the cause.'
      - alert: OdradekWorkerRestarting
        expr: increase(odradek_worker_restarts_total[15m]) >= 3
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} worker {{ $labels.worker }} keeps restarting. The log of the node gives the cause.'
      - alert: OdradekBrokerFenced
        expr: max by (job) (odradek_fenced_broker_count) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} registered brokers are not running. Restart or decommission them.'
      - alert: OdradekQuorumLost
        expr: max by (job) (odradek_raft_has_leader) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The cluster has no active controller. Restart a majority of the controllers.'
      - alert: OdradekNodeWithoutQuorumLeader
        expr: odradek_raft_has_leader == 0 and on (job) max by (job) (odradek_raft_has_leader) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }}{{ with $labels.worker }} worker {{ . }}{{ end }} cannot reach the active controller. Its /readyz gives the cause.'
      - alert: OdradekOfflinePartitions
        expr: max by (job) (odradek_offline_partitions_count) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value }} partitions have no leader. Run odradek topics describe --unavailable.'
      - alert: OdradekElectionAwaitsReplicas
        expr: max by (job) (odradek_unclean_recovery_partitions_count) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value }} partitions wait for a replica that may have more records. Run odradek cluster health.'
      - alert: OdradekUnderMinIsr
        expr: sum by (job) (odradek_under_min_isr_partition_count) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value }} partitions reject writes with acks=all.'
      - alert: OdradekUnderReplicatedPartitions
        expr: sum by (job) (odradek_under_replicated_partitions) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} partitions have an out-of-sync replica. Run odradek cluster health.'
      - alert: OdradekUncleanLeaderElection
        expr: max by (job) (increase(odradek_unclean_leader_elections_total[10m])) > 0
        labels: { severity: critical }
        annotations:
          summary: 'An out-of-sync replica became leader, so records may be lost.'
      - alert: OdradekOfflineLogDirectory
        expr: max without (worker) (odradek_offline_log_directories) > 0
        labels: { severity: critical }
        annotations:
          summary: 'A log directory of {{ $labels.instance }} has failed. Replace the disk and restart the node.'
      - alert: OdradekOfflineReplicas
        expr: odradek_offline_replica_count > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }}{{ with $labels.worker }} worker {{ . }}{{ end }} has {{ $value }} offline replicas. Its log gives the cause.'
      - alert: OdradekCorruptReplicas
        expr: increase(odradek_corrupt_replicas_total[30m]) > 0 or odradek_corrupt_replicas > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }}{{ with $labels.worker }} worker {{ . }}{{ end }} found corrupt batches. Check its disks.'
      - alert: OdradekUnrepairableReplicas
        expr: odradek_unrepairable_replicas > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }}{{ with $labels.worker }} worker {{ . }}{{ end }} has lost records that no in-sync replica can supply.'
      - alert: OdradekLowDiskSpace
        expr: |
          min without (worker) (
            odradek_log_directory_free_bytes{worker=~"|0"} / odradek_log_directory_capacity_bytes
            or label_replace(
              odradek_log_directory_free_bytes{worker!~"|0"} / odradek_log_directory_capacity_bytes,
              "path", "$1", "path", "(.*)/worker[0-9]+"
            )
          ) < 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.path }} on {{ $labels.instance }} has {{ $value | humanizePercentage }} free.'
      - alert: OdradekLogDirectoryFull
        expr: |
          max without (worker) (
            odradek_log_directory_full{worker=~"|0"}
            or label_replace(
              odradek_log_directory_full{worker!~"|0"},
              "path", "$1", "path", "(.*)/worker[0-9]+"
            )
          ) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.path }} on {{ $labels.instance }} is full and rejects produce requests.'
      - alert: OdradekMemoryShareFilling
        expr: odradek_memory_used_bytes{component=~"groups|producers|transactions|sessions|connections"} / odradek_memory_limit_bytes > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }}{{ with $labels.worker }} worker {{ . }}{{ end }} uses {{ $value | humanizePercentage }} of its memory for {{ $labels.component }}.'
      - alert: OdradekDiskStalled
        expr: |
          max without (worker) (
            max_over_time(odradek_log_directory_stalled_seconds{worker=~"|0"}[5m])
            or label_replace(
              max_over_time(odradek_log_directory_stalled_seconds{worker!~"|0"}[5m]),
              "path", "$1", "path", "(.*)/worker[0-9]+"
            )
          ) > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.path }} on {{ $labels.instance }} did not respond for {{ $value }} seconds.'
      - alert: OdradekUncleanablePartitions
        expr: odradek_log_cleaner_uncleanable_partitions > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }}{{ with $labels.worker }} worker {{ . }}{{ end }} cannot compact {{ $value }} partitions. See its cleaner.uncleanable events.'
      - alert: OdradekQuarantinedLogTasks
        expr: odradek_log_quarantined_tasks > odradek_log_cleaner_uncleanable_partitions
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }}{{ with $labels.worker }} worker {{ . }}{{ end }} has stopped {{ $value }} log tasks. See its log.task_failed events.'
      - alert: OdradekRemoteStorageFailing
        expr: odradek_remote_failing_replicas{reason!="missing"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Tiered storage fails for {{ $value }} replicas on {{ $labels.instance }}{{ with $labels.worker }} worker {{ . }}{{ end }} ({{ $labels.reason }}). Run odradek cluster health.'
      - alert: OdradekRemoteSegmentsMissing
        expr: odradek_remote_failing_replicas{reason="missing"} > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value }} replicas on {{ $labels.instance }}{{ with $labels.worker }} worker {{ . }}{{ end }} have offsets that are neither local nor remote. Run odradek cluster health.'
      - alert: OdradekRemoteUploadsOverdue
        expr: max without (topic) (odradek_remote_upload_overdue_seconds) > 900
        labels: { severity: warning }
        annotations:
          summary: 'Uploads from {{ $labels.instance }}{{ with $labels.worker }} worker {{ . }}{{ end }} are {{ $value | humanizeDuration }} overdue, so its local logs grow.'
      - alert: OdradekMirrorStopped
        expr: sum by (job, mirror) (odradek_mirror_partitions{state="stopped"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Mirror {{ $labels.mirror }} has stopped {{ $value }} partitions until you decide how to continue. Run odradek mirror status.'
      # A failing partition is starting again after each leader change.
      - alert: OdradekMirrorFailing
        expr: sum by (job, mirror) (odradek_mirror_partitions{state=~"retrying|starting"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Mirror {{ $labels.mirror }} cannot copy {{ $value }} partitions. Run odradek mirror status.'
      # Set the threshold to the data loss that you can accept in a failover.
      - alert: OdradekMirrorLagging
        expr: max by (job, mirror) (odradek_mirror_lag_seconds) > 900
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'Mirror {{ $labels.mirror }} has not caught up for {{ $value | humanizeDuration }}.'
      - alert: OdradekMirrorBlocked
        expr: max by (job, mirror) (odradek_mirror_problems{severity="blocker"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Mirror {{ $labels.mirror }} cannot copy some topics, configs, group offsets or ACLs. Run odradek mirror status.'
      - alert: OdradekMirrorGroupOffsetsStale
        expr: min by (job, mirror) (odradek_mirror_group_sync_age_seconds) > 900
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'Mirror {{ $labels.mirror }} last copied all group offsets {{ $value | humanizeDuration }} ago.'
      - alert: OdradekBackupOverdue
        expr: odradek_backup_age_seconds > 3 * odradek_backup_interval_seconds + 900
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }}{{ with $labels.worker }} worker {{ . }}{{ end }} has completed no backup for {{ $value | humanizeDuration }}. Run odradek cluster health.'
      - alert: OdradekBackupKept
        expr: odradek_backup_kept_versions > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }}{{ with $labels.worker }} worker {{ . }}{{ end }} leads partitions that may have lost records which their backup still has. Run odradek cluster health.'
      - alert: OdradekLongMaintenance
        expr: max by (job) (odradek_maintenance_broker_count) > 0
        for: 2h
        labels: { severity: warning }
        annotations:
          summary: 'A node is still in maintenance, which blocks balancing and other restarts. Run odradek cluster maintenance status.'
      - alert: OdradekHangingTransaction
        expr: odradek_partitions_with_late_transactions_count > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'A transaction blocks read_committed consumers. Run odradek transactions find-hanging.'
      - alert: OdradekCertificateExpiresSoon
        expr: (min without (worker) (odradek_certificate_expiry_timestamp_seconds) - time()) / 86400 < 14
        labels: { severity: warning }
        annotations:
          summary: 'The {{ $labels.listener }} certificate of {{ $labels.instance }} expires in {{ $value | humanize }} days.'
      - alert: OdradekAuthenticationFailures
        expr: sum by (job, listener) (rate(odradek_authentication_failures_total[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Clients keep failing to authenticate on {{ $labels.listener }}. See the sasl.authentication_failed events.'
      - alert: OdradekEventLoopSaturated
        expr: rate(odradek_event_loop_busy_seconds_total[5m]) > 0.9
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'The main thread of {{ $labels.instance }}{{ with $labels.worker }} worker {{ . }}{{ end }} is saturated. Add workers or nodes, or rebalance.'
      - alert: OdradekHeapNearlyFull
        expr: odradek_heap_used_bytes / odradek_heap_limit_bytes > 0.85
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }}{{ with $labels.worker }} worker {{ . }}{{ end }} is close to its heap limit. Raise --max-old-space-size.'
      # A transaction marker at the end of a partition can leave a consumer with a permanent lag of 1.
      - alert: OdradekConsumerStalled
        expr: |
          max by (job, consumergroup, topic) (odradek_consumer_group_max_lag_records) > 1
          and
          max by (job, consumergroup, topic) (changes(odradek_consumer_group_committed_offsets[5m])) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Group {{ $labels.consumergroup }} has stopped consuming {{ $labels.topic }}.'
      - alert: OdradekConsumerFallingBehind
        expr: max by (job, consumergroup, topic) (odradek_consumer_group_backlog_seconds) > 900
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Group {{ $labels.consumergroup }} is {{ $value | humanizeDuration }} behind on {{ $labels.topic }}.'
      - alert: OdradekConsumerLagUnknown
        expr: sum by (job) (odradek_consumer_group_unknown_lag_partitions) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'The lag of {{ $value }} partitions is unknown. Check their leaders and the ACLs of the brokers.'
