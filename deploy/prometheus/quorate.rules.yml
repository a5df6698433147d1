# Alerting rules. Job names are those of prometheus.yml; docs/operations/metrics.md says what each series means.
groups:
  - name: quorate
    rules:
      # Only standby members report a standby lag. The cluster serves without them, so their view pages nobody.
      - alert: QuorateNoLeader
        expr: etcd_server_has_leader{job=~".*quorate.*"} == 0 unless on (job, instance) quorate_standby_lag_seconds
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no leader"
          description: Writes and linearizable reads through this member fail. Check that a quorum of members is running, and that they can reach each other.
      # Not every member votes, so the others say whether a quorum is left. Earlier releases have only etcd's series.
      - alert: QuorateMembersDown
        expr: count by (job) (up{job=~".*quorate.*"} == 0) unless on (job) (quorate_cluster_has_leader or etcd_server_has_leader) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} members of {{ $labels.job }} are down: quorum is lost"
          description: Start them with their data directories. If they are lost for good, run quorate recover against the survivors or the standby region. Restore a backup only if no member survives.
      - alert: QuorateTwoLeaders
        expr: count by (job) (etcd_server_is_leader{job=~".*quorate.*"} == 1) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has {{ $value }} leaders, which accept different writes"
          description: A region that was only cut off still serves after a takeover. Stop the members that quorate recover has given up.
      # These two cover all that quorate cluster status reports. A member that is cut off knows less, so the best view counts.
      - alert: QuorateDataNotSafe
        expr: min by (job, check) (quorate_safety_level) >= 2
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "data of {{ $labels.job }} lacks redundancy ({{ $labels.check }})"
          description: quorate cluster status says what is missing, and which members must keep running.
      - alert: QuorateSafetyWarning
        expr: min by (job, check) (quorate_safety_level) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} needs attention ({{ $labels.check }})"
          description: quorate cluster status prints the warning and its remedy.
      - alert: QuorateMemberDown
        expr: up{job=~".*quorate.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is down"
          description: The other members keep serving. The cluster tolerates fewer failures until this member is back.
      # Every member reports on the whole cluster, and a partitioned member sees all others as down, so use the median.
      - alert: QuorateShardsWithoutMajority
        expr: ceil(quantile by (job) (0.5, quorate_shards_without_majority unless on (job, instance) quorate_standby_lag_seconds)) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} shards of {{ $labels.job }} have lost quorum and are unavailable"
          description: quorate cluster status lists the shards and their members. Start those members with their data directories. If they are lost for good, run quorate recover, which can also make the standby region take over.
      - alert: QuorateShardsUnderReplicated
        expr: ceil(quantile by (job) (0.5, quorate_shards_under_replicated unless on (job, instance) quorate_standby_lag_seconds)) > 0
        for: 15m # Longer than --replace-after, 10 minutes by default: replicas are rebuilt only after that.
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} shards of {{ $labels.job }} are under-replicated"
          description: quorate cluster status shows the moves in progress, and quorate cluster plan the next ones. Restart the unreachable members, or replace them.
      - alert: QuorateDiskNearlyFull
        expr: quorate_disk_nearly_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes because its disk is nearly full"
          description: Compact history, delete keys, or add disk space.
      # The next three rules, and the one before, fire for what quorate health and /health report.
      - alert: QuorateDiskStalled
        expr: quorate_health_check_failing{check="disk_sync"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "an fsync of {{ $labels.instance }} does not return"
          description: The member does not count for a quorum. Repair its disk, or replace the member.
      - alert: QuorateBackgroundTaskFails
        expr: quorate_health_check_failing{check="background_tasks"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "a background task of {{ $labels.instance }} keeps failing"
          description: Search its log for task-failed and loop-stalled.
      - alert: QuorateKeyspaceRefusesWrites
        expr: max by (job, keyspace, check) (quorate_health_check_failing{check=~"quota|alarm"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "the keyspace {{ $labels.keyspace }} refuses writes ({{ $labels.check }})"
          description: Delete data or raise the quota. For an etcd keyspace, disarm the alarm afterwards.
      - alert: QuorateKeyspaceThrottled
        expr: sum by (job, keyspace, resource) (rate(quorate_keyspace_throttled_total[5m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "the keyspace {{ $labels.keyspace }} stays at its limit of {{ $labels.resource }}"
          description: Reduce the load of its clients, or raise the limit with quorate keyspace update.
      - alert: QuorateDiskFillsUp
        expr: predict_linear(quorate_disk_free_bytes[6h], 24 * 3600) < 0 or predict_linear(quorate_disk_free_inodes[6h], 24 * 3600) < 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "the disk of {{ $labels.instance }} will be full within a day at the current rate"
      - alert: QuorateSlowDisk
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*quorate.*"}[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the p99 fsync latency of {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: Each write waits for an fsync on a quorum of members. Check whether another process uses the disk.
      - alert: QuorateWritesSlowed
        expr: quorate_member_write_pressure >= 0.5 or quorate_write_pressure >= 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} throttles writes because its LSM compactions are behind"
      - alert: QuorateLeaderChanges
        expr: increase(etcd_server_leader_changes_seen_total{job=~".*quorate.*"}[15m]) >= 4 or on (job, instance) max by (job, instance) (increase(quorate_keyspace_leader_changes_total[15m]) / (quorate_keyspace_replicas > 0)) >= 4
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} saw {{ $value | humanize }} leader changes in 15 minutes"
          description: Slow disks, busy processors or network problems delay the heartbeats of the leader. Check the fsync latency and the peer round-trip time.
      - alert: QuorateRequestsFail
        expr: sum by (job, instance, door) (rate(quorate_requests_total{outcome=~"unavailable|failed"}[5m])) > 0.01 * sum by (job, instance, door) (rate(quorate_requests_total[5m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "more than 1% of the {{ $labels.door }} requests to {{ $labels.instance }} fail"
      - alert: QuorateGroupFallsBehind
        expr: sum by (job, keyspace, group, topic) (quorate_stream_group_lag) > 1000 and sum by (job, keyspace, group, topic) (quorate_stream_group_lag) > 1.1 * sum by (job, keyspace, group, topic) (quorate_stream_group_lag offset 10m)
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: "the lag of consumer group {{ $labels.group }} on {{ $labels.topic }} is growing"
      - alert: QuorateMembersDiffer
        expr: increase(quorate_member_replica_faults_total[1d]) > 0 or increase(quorate_replica_repairs_total[1d]) > 0 or increase(quorate_replica_check_undecided_total[1d]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a replica that diverged from the others or has damaged files"
          description: The replica is rebuilt automatically if a quorum of replicas agrees. Replace a disk that corrupts data.
      - alert: QuorateChunksDamaged
        expr: increase(quorate_s3_damaged_files_total[1d]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found missing or corrupt chunk files"
          description: They are repaired from other members if possible; run quorate s3 check. Replace a disk that corrupts data.
      - alert: QuorateChunksDegraded
        expr: sum by (job, keyspace) (quorate_s3_chunks_degraded) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} chunks of the keyspace {{ $labels.keyspace }} lack redundancy"
          description: quorate s3 status shows the members that lack chunks. Start or replace them, or free disk space.
      - alert: QuorateChunksUnreadable
        expr: sum by (job, keyspace) (quorate_s3_chunks_unavailable + quorate_s3_chunks_lost) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} chunks of the keyspace {{ $labels.keyspace }} cannot be read"
          description: Start the unreachable members. quorate s3 check lists the affected objects.
      - alert: QuorateEventsBlocked
        expr: max by (job, keyspace) (quorate_s3_events_oldest_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "event notifications of the keyspace {{ $labels.keyspace }} do not reach their destination"
          description: The leader logs s3-events-blocked with the reason. Events are dropped after four days.
      - alert: QuorateEventsDropped
        expr: increase(quorate_s3_events_dropped_total[1d]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has dropped S3 event notifications"
          description: Their destination refused them for four days. The log event s3-events-dropped names it.
      - alert: QuorateSiteLagging
        expr: max by (job, keyspace, peer) (quorate_dynamodb_site_lag_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "site {{ $labels.peer }} of the keyspace {{ $labels.keyspace }} is not replicating to all others"
          description: Tombstones pile up meanwhile. Reconnect the site, or run quorate site replace if it is lost.
      - alert: QuorateTransactionLocksOld
        expr: sum by (job, keyspace) (quorate_transaction_overdue_parts) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} transactions have locked keys of the keyspace {{ $labels.keyspace }} for more than 10 s"
          description: quorate transaction list shows their coordinators. Restore their quorum, or settle by hand.
      - alert: QuorateTransactionGateClosed
        expr: sum by (job, keyspace) (quorate_transaction_closed_gates) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "the keyspace {{ $labels.keyspace }} refuses transactions"
          description: quorate transaction list shows why. After an interrupted deletion, run quorate transaction reopen.
      - alert: QuorateTransactionResultsDiffer
        expr: increase(quorate_transaction_mismatches_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "a transaction on {{ $labels.instance }} had other results than its client received"
          description: This is a bug. Report it with the log line transaction-results-differ.
      - alert: QuorateCertificateExpiresSoon
        expr: (quorate_certificate_expiry_timestamp_seconds - time() > 0 < 14 * 86400) < (quorate_certificate_expiry_timestamp_seconds - quorate_certificate_start_timestamp_seconds) / 5
        labels: {severity: warning}
        annotations:
          summary: "the {{ $labels.certificate }} certificate on the {{ $labels.side }} side of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: Replace the file. The member loads it without a restart.
      - alert: QuorateCertificateExpired
        expr: quorate_certificate_expiry_timestamp_seconds <= time()
        labels: {severity: critical}
        annotations:
          summary: "the {{ $labels.certificate }} certificate on the {{ $labels.side }} side of {{ $labels.instance }} has expired"
          description: New connections fail. Replace the file. The member loads it without a restart.
      - alert: QuorateClockOffset
        expr: abs(quorate_clock_offset_seconds) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off"
          description: The cluster follows the other clocks only while they are the majority. Check the time service of that host.
      - alert: QuorateAuditLogFails
        expr: quorate_audit_log_failing > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write its audit log"
          description: It refuses audited changes. Free space, or repair the destination.
      - alert: QuorateAuditEventsDropped
        expr: increase(quorate_audit_events_dropped_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "events are missing from the audit log of {{ $labels.instance }}"
          description: Its destination fails or is too slow, or clients cause thousands of different refusals.
      - alert: QuorateStandbyLags
        expr: (quorate_standby_lag_seconds > 30 or quorate_s3_standby_lag_seconds > 30) unless on (job, instance) quorate_safety_level{check="standby"} < 2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the standby member {{ $labels.instance }} is {{ $value | humanizeDuration }} behind"
          description: The loss of the first region would lose that much. Check the link and the member's disk.
      # Both rules use the member with the newest state. The age counts from the schedule's start until a backup succeeds.
      - alert: QuorateBackupTooOld
        expr: min by (job) (quorate_backup_age_seconds and quorate_backup_interval_seconds > 0) > 2 * max by (job) (quorate_backup_interval_seconds)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has had no good backup for {{ $value | humanizeDuration }}"
          description: quorate backup schedule describe prints the last failure.
      - alert: QuorateBackupFails
        expr: min by (job) (quorate_backup_consecutive_failures and quorate_backup_interval_seconds > 0) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "the last {{ $value }} scheduled backups of {{ $labels.job }} have failed"
          description: quorate backup schedule describe prints the last failure.
      # The gauge covers the schedule. The counter also covers manual backups, and a cluster that is being upgraded.
      - alert: QuorateBackupInconsistent
        expr: min by (job) (quorate_backup_last_success_inconsistent and quorate_backup_interval_seconds > 0) > 0 or sum by (job) (increase(quorate_backup_inconsistent_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "a backup of {{ $labels.job }} is not as of one moment, and may have half a transaction"
          description: quorate backup list prints the reason. Remove the cause, and take another backup.
      # Only the leader reports a queue, so these rules drop the instance. Dead letters in a retry queue stay young.
      - alert: QuorateQueueBacklog
        expr: max by (job, keyspace, vhost, queue) (quorate_queue_ready_age_seconds > 900 and quorate_queue_messages_ready > quorate_queue_dead_letters)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'a message has waited {{ $value | humanizeDuration }} in {{ or $labels.queue "a queue" }} of the keyspace {{ $labels.keyspace }}'
          description: Its consumers are missing, stuck or too slow. quorate queue describe lists them.
      - alert: QuorateQueueDeadLetters
        expr: max by (job, keyspace, vhost, queue) (quorate_queue_dead_letters > 0 and quorate_queue_ready_age_seconds > 900)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} dead letters wait in {{ or $labels.queue "a queue" }} of the keyspace {{ $labels.keyspace }}'
          description: quorate queue peek shows why they failed. Remove the cause, and run quorate queue redrive.
      - alert: QuorateTopicDeadLetters
        expr: sum by (job, keyspace, topic) (quorate_stream_dead_letters) > 0
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} dead letters wait in {{ or $labels.topic "a topic" }} of the keyspace {{ $labels.keyspace }}'
          description: Their header dead-letter-reason shows why they failed. Remove the cause, and run quorate stream redrive.
      - alert: QuorateQueueDeadLettersBlocked
        expr: max by (job, keyspace, vhost, queue) (quorate_queue_dead_letters_pending > 0)
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} dead letters cannot leave {{ or $labels.queue "a queue" }} of the keyspace {{ $labels.keyspace }}'
          description: Create or bind its dead-letter queue, or make room there.
      - alert: QuorateQueueRoutesPaused
        expr: max by (job, keyspace) (quorate_queue_routes_paused > 0)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} routes of the keyspace {{ $labels.keyspace }} carry no messages'
          description: Publishes that need them fail, and at an SNS topic for all subscribers. Run quorate queue list as an administrator to see each route, the right that its author has lost, and the remedy.
      - alert: QuorateQueueConsumerStuck
        expr: max by (job, keyspace, vhost, queue) (quorate_queue_unacknowledged_age_seconds > 900)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'a consumer has held a message for {{ $value | humanizeDuration }} in {{ or $labels.queue "a queue" }} of the keyspace {{ $labels.keyspace }}'
          description: quorate queue describe names the consumer. Its messages return when it disconnects.
      - alert: QuorateFileDescriptors
        expr: process_open_fds{job=~".*quorate.*"} / process_max_fds{job=~".*quorate.*"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its open file limit"
