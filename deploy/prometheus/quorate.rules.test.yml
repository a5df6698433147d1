# promtool test rules deploy/prometheus/quorate.rules.test.yml
rule_files: [quorate.rules.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'quorate_certificate_start_timestamp_seconds{instance="a", side="peer", certificate="server"}', values: '0x120'}
      - {series: 'quorate_certificate_expiry_timestamp_seconds{instance="a", side="peer", certificate="server"}', values: '6000x120'}
      - {series: 'quorate_certificate_start_timestamp_seconds{instance="a", side="peer", certificate="ca"}', values: '-300000000x120'}
      - {series: 'quorate_certificate_expiry_timestamp_seconds{instance="a", side="peer", certificate="ca"}', values: '2000000x120'}
      - {series: 'quorate_audit_log_failing{instance="a"}', values: '0x10 1x110'}
      - {series: 'quorate_audit_events_dropped_total{instance="a"}', values: '0x10 3x110'}
    alert_rule_test:
      - {eval_time: 70m, alertname: QuorateCertificateExpiresSoon}
      - eval_time: 90m
        alertname: QuorateCertificateExpiresSoon
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, side: peer, certificate: server}
            exp_annotations:
              summary: the server certificate on the peer side of a expires in 10m 0s
              description: Replace the file. The member loads it without a restart.
      - {eval_time: 90m, alertname: QuorateCertificateExpired}
      - {eval_time: 110m, alertname: QuorateCertificateExpiresSoon}
      - eval_time: 110m
        alertname: QuorateCertificateExpired
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, side: peer, certificate: server}
            exp_annotations:
              summary: the server certificate on the peer side of a has expired
              description: New connections fail. Replace the file. The member loads it without a restart.
      - {eval_time: 9m, alertname: QuorateAuditLogFails}
      - eval_time: 12m
        alertname: QuorateAuditLogFails
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: a cannot write its audit log
              description: It refuses audited changes. Free space, or repair the destination.
      - {eval_time: 9m, alertname: QuorateAuditEventsDropped}
      - eval_time: 12m
        alertname: QuorateAuditEventsDropped
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: events are missing from the audit log of a
              description: Its destination fails or is too slow, or clients cause thousands of different refusals.
  - interval: 1m
    input_series:
      - {series: 'up{job="quorate", instance="a"}', values: '1x20'}
      - {series: 'up{job="quorate", instance="b"}', values: '1x4 0x15'}
      - {series: 'up{job="quorate", instance="c"}', values: '1x9 0x10'}
      - {series: 'etcd_server_has_leader{job="quorate", instance="a"}', values: '1x9 0x10'}
    alert_rule_test:
      - {eval_time: 4m, alertname: QuorateMemberDown}
      - eval_time: 11m
        alertname: QuorateMemberDown
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate, instance: b}
            exp_annotations:
              summary: b is down
              description: The other members keep serving. The cluster tolerates fewer failures until this member is back.
      - {eval_time: 9m, alertname: QuorateMembersDown}
      - eval_time: 12m
        alertname: QuorateMembersDown
        exp_alerts:
          - exp_labels: {severity: critical, job: quorate}
            exp_annotations:
              summary: "2 members of quorate are down: quorum is lost"
              description: Start them with their data directories. If they are lost for good, run quorate recover against the survivors or the standby region. Restore a backup only if no member survives.
      - eval_time: 12m
        alertname: QuorateNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: quorate, instance: a}
            exp_annotations:
              summary: a has no leader
              description: Writes and linearizable reads through this member fail. Check that a quorum of members is running, and that they can reach each other.
  - interval: 1m
    input_series:
      - {series: 'quorate_stream_group_lag{job="quorate", instance="a", keyspace="kafka", group="billing", topic="orders"}', values: '0+100x60'}
      - {series: 'quorate_stream_group_lag{job="quorate", instance="a", keyspace="kafka", group="mailer", topic="orders"}', values: '5000x60'}
    alert_rule_test:
      - {eval_time: 20m, alertname: QuorateGroupFallsBehind}
      - eval_time: 40m
        alertname: QuorateGroupFallsBehind
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate, keyspace: kafka, group: billing, topic: orders}
            exp_annotations:
              summary: the lag of consumer group billing on orders is growing
  - interval: 1m
    input_series:
      - {series: 'quorate_requests_total{job="quorate", instance="a", door="etcd", call="Put", outcome="ok"}', values: '0+1000x20'}
      - {series: 'quorate_requests_total{job="quorate", instance="a", door="etcd", call="Put", outcome="unavailable"}', values: '0+20x20'}
      - {series: 'quorate_requests_total{job="quorate", instance="a", door="redis", call="GET", outcome="ok"}', values: '0+1000x20'}
      - {series: 'quorate_requests_total{job="quorate", instance="a", door="redis", call="GET", outcome="refused"}', values: '0+1000x20'}
    alert_rule_test:
      - eval_time: 15m
        alertname: QuorateRequestsFail
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate, instance: a, door: etcd}
            exp_annotations:
              summary: more than 1% of the etcd requests to a fail
  - interval: 1m
    input_series:
      - {series: 'quorate_clock_offset_seconds{job="quorate", instance="right"}', values: '0.2x10'}
      - {series: 'quorate_clock_offset_seconds{job="quorate", instance="behind"}', values: '-90x10'}
    alert_rule_test:
      - {eval_time: 4m, alertname: QuorateClockOffset}
      - eval_time: 6m
        alertname: QuorateClockOffset
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate, instance: behind}
            exp_annotations:
              summary: the clock of behind is 1m 30s off
              description: The cluster follows the other clocks only while they are the majority. Check the time service of that host.
  # After 10 minutes, a manual and a scheduled backup find no moment.
  - interval: 1m
    input_series:
      - {series: 'quorate_backup_inconsistent_total{job="manual", instance="a"}', values: '0x9 1x80'}
      - {series: 'quorate_backup_interval_seconds{job="scheduled", instance="a"}', values: '86400x90'}
      - {series: 'quorate_backup_last_success_inconsistent{job="scheduled", instance="a"}', values: '0x9 1x80'}
    alert_rule_test:
      - {eval_time: 9m, alertname: QuorateBackupInconsistent}
      - eval_time: 15m
        alertname: QuorateBackupInconsistent
        exp_alerts:
          - exp_labels: {severity: warning, job: manual}
            exp_annotations:
              summary: a backup of manual is not as of one moment, and may have half a transaction
              description: quorate backup list prints the reason. Remove the cause, and take another backup.
          - exp_labels: {severity: warning, job: scheduled}
            exp_annotations:
              summary: a backup of scheduled is not as of one moment, and may have half a transaction
              description: quorate backup list prints the reason. Remove the cause, and take another backup.
      - eval_time: 80m
        alertname: QuorateBackupInconsistent
        exp_alerts:
          - exp_labels: {severity: warning, job: scheduled}
            exp_annotations:
              summary: a backup of scheduled is not as of one moment, and may have half a transaction
              description: quorate backup list prints the reason. Remove the cause, and take another backup.
  # The backups of "good" succeed every hour, those of "never" never do, and "none" has no schedule.
  - interval: 1m
    input_series:
      - {series: 'quorate_backup_interval_seconds{job="good", instance="a"}', values: '3600x180'}
      - {series: 'quorate_backup_age_seconds{job="good", instance="a"}', values: '0+60x59 0+60x59 0+60x60'}
      - {series: 'quorate_backup_consecutive_failures{job="good", instance="a"}', values: '0x59 1x5 0x115'}
      - {series: 'quorate_backup_interval_seconds{job="good", instance="cut-off"}', values: '3600x180'}
      - {series: 'quorate_backup_age_seconds{job="good", instance="cut-off"}', values: '0+60x180'}
      - {series: 'quorate_backup_consecutive_failures{job="good", instance="cut-off"}', values: '1x180'}
      - {series: 'quorate_backup_interval_seconds{job="never", instance="a"}', values: '3600x180'}
      - {series: 'quorate_backup_age_seconds{job="never", instance="a"}', values: '0+60x180'}
      - {series: 'quorate_backup_consecutive_failures{job="never", instance="a"}', values: '7x180'}
      - {series: 'quorate_backup_interval_seconds{job="never", instance="joining"}', values: '0x180'}
      - {series: 'quorate_backup_age_seconds{job="never", instance="joining"}', values: '0x180'}
      - {series: 'quorate_backup_consecutive_failures{job="never", instance="joining"}', values: '0x180'}
      - {series: 'quorate_backup_interval_seconds{job="none", instance="a"}', values: '0x180'}
      - {series: 'quorate_backup_age_seconds{job="none", instance="a"}', values: '0x180'}
      - {series: 'quorate_backup_consecutive_failures{job="none", instance="a"}', values: '0x180'}
    alert_rule_test:
      - {eval_time: 120m, alertname: QuorateBackupTooOld}
      - eval_time: 150m
        alertname: QuorateBackupTooOld
        exp_alerts:
          - exp_labels: {severity: critical, job: never}
            exp_annotations:
              summary: never has had no good backup for 2h 30m 0s
              description: quorate backup schedule describe prints the last failure.
      - {eval_time: 29m, alertname: QuorateBackupFails}
      - eval_time: 64m
        alertname: QuorateBackupFails
        exp_alerts:
          - exp_labels: {severity: warning, job: never}
            exp_annotations:
              summary: the last 7 scheduled backups of never have failed
              description: quorate backup schedule describe prints the last failure.
  - interval: 1m
    input_series:
      - {series: 'quorate_shards_without_majority{job="quorate", instance="a"}', values: '0x19 2x10'}
      - {series: 'quorate_shards_without_majority{job="quorate", instance="b"}', values: '0x19 2x10'}
      - {series: 'quorate_shards_without_majority{job="quorate", instance="cut-off"}', values: '9x30'}
      - {series: 'quorate_shards_under_replicated{job="quorate", instance="a"}', values: '0x4 5x25'}
      - {series: 'quorate_shards_under_replicated{job="quorate", instance="b"}', values: '0x4 5x25'}
      - {series: 'quorate_shards_under_replicated{job="quorate", instance="cut-off"}', values: '9x30'}
    alert_rule_test:
      - {eval_time: 19m, alertname: QuorateShardsWithoutMajority}
      - eval_time: 22m
        alertname: QuorateShardsWithoutMajority
        exp_alerts:
          - exp_labels: {severity: critical, job: quorate}
            exp_annotations:
              summary: 2 shards of quorate have lost quorum and are unavailable
              description: quorate cluster status lists the shards and their members. Start those members with their data directories. If they are lost for good, run quorate recover, which can also make the standby region take over.
      - {eval_time: 18m, alertname: QuorateShardsUnderReplicated}
      - eval_time: 21m
        alertname: QuorateShardsUnderReplicated
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate}
            exp_annotations:
              summary: 5 shards of quorate are under-replicated
              description: quorate cluster status shows the moves in progress, and quorate cluster plan the next ones. Restart the unreachable members, or replace them.
  - interval: 1m
    input_series:
      - {series: 'quorate_health_check_failing{job="quorate", instance="a", check="disk_sync"}', values: '0x4 1x5'}
      - {series: 'quorate_health_check_failing{job="quorate", instance="b", check="background_tasks"}', values: '0x4 1x5'}
      - {series: 'quorate_health_check_failing{job="quorate", instance="b", check="quota", keyspace="carts"}', values: '1x9'}
    alert_rule_test:
      - {eval_time: 4m, alertname: QuorateDiskStalled}
      - {eval_time: 4m, alertname: QuorateBackgroundTaskFails}
      - eval_time: 7m
        alertname: QuorateDiskStalled
        exp_alerts:
          - exp_labels: {severity: critical, job: quorate, instance: a, check: disk_sync}
            exp_annotations:
              summary: an fsync of a does not return
              description: The member does not count for a quorum. Repair its disk, or replace the member.
      - eval_time: 7m
        alertname: QuorateBackgroundTaskFails
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate, instance: b, check: background_tasks}
            exp_annotations:
              summary: a background task of b keeps failing
              description: Search its log for task-failed and loop-stalled.
      - eval_time: 7m
        alertname: QuorateKeyspaceRefusesWrites
        exp_alerts:
          - exp_labels: {severity: critical, job: quorate, keyspace: carts, check: quota}
            exp_annotations:
              summary: the keyspace carts refuses writes (quota)
              description: Delete data or raise the quota. For an etcd keyspace, disarm the alarm afterwards.
  - interval: 1m
    input_series:
      - series: 'quorate_dynamodb_site_lag_seconds{job="quorate", instance="a", keyspace="carts", site="3", peer="4"}'
        values: '0+60x10'
    alert_rule_test:
      - {eval_time: 6m, alertname: QuorateSiteLagging}
      - eval_time: 8m
        alertname: QuorateSiteLagging
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate, keyspace: carts, peer: "4"}
            exp_annotations:
              summary: site 4 of the keyspace carts is not replicating to all others
              description: Tombstones pile up meanwhile. Reconnect the site, or run quorate site replace if it is lost.
  - interval: 1m
    input_series:
      - {series: 'quorate_s3_damaged_files_total{job="quorate", instance="a"}', values: '0x10 4x10'}
      - {series: 'quorate_member_replica_faults_total{job="quorate", instance="a"}', values: '0x10 1x10'}
      - {series: 'quorate_member_write_pressure{job="quorate", instance="a"}', values: '0x10 0.7x10'}
    alert_rule_test:
      - {eval_time: 9m, alertname: QuorateChunksDamaged}
      - {eval_time: 9m, alertname: QuorateMembersDiffer}
      - {eval_time: 9m, alertname: QuorateWritesSlowed}
      - eval_time: 20m
        alertname: QuorateChunksDamaged
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate, instance: a}
            exp_annotations:
              summary: a has found missing or corrupt chunk files
              description: They are repaired from other members if possible; run quorate s3 check. Replace a disk that corrupts data.
      - eval_time: 20m
        alertname: QuorateMembersDiffer
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate, instance: a}
            exp_annotations:
              summary: a has a replica that diverged from the others or has damaged files
              description: The replica is rebuilt automatically if a quorum of replicas agrees. Replace a disk that corrupts data.
      - eval_time: 20m
        alertname: QuorateWritesSlowed
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate, instance: a}
            exp_annotations:
              summary: a throttles writes because its LSM compactions are behind
  - interval: 1m
    input_series:
      - {series: 'quorate_s3_chunks_degraded{job="quorate", instance="a", keyspace="s3"}', values: '7x40'}
      - {series: 'quorate_s3_chunks_unavailable{job="quorate", instance="a", keyspace="s3"}', values: '0x40'}
      - {series: 'quorate_s3_chunks_lost{job="quorate", instance="a", keyspace="s3"}', values: '0x30 2x9'}
    alert_rule_test:
      - {eval_time: 29m, alertname: QuorateChunksDegraded}
      - {eval_time: 29m, alertname: QuorateChunksUnreadable}
      - eval_time: 35m
        alertname: QuorateChunksDegraded
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate, keyspace: s3}
            exp_annotations:
              summary: 7 chunks of the keyspace s3 lack redundancy
              description: quorate s3 status shows the members that lack chunks. Start or replace them, or free disk space.
      - eval_time: 35m
        alertname: QuorateChunksUnreadable
        exp_alerts:
          - exp_labels: {severity: critical, job: quorate, keyspace: s3}
            exp_annotations:
              summary: 2 chunks of the keyspace s3 cannot be read
              description: Start the unreachable members. quorate s3 check lists the affected objects.
  - interval: 1m
    input_series:
      - {series: 'quorate_s3_events_oldest_seconds{job="quorate", instance="a", keyspace="s3"}', values: '0+60x20'}
      - {series: 'quorate_s3_events_dropped_total{job="quorate", instance="a"}', values: '0x10 3x10'}
    alert_rule_test:
      - {eval_time: 6m, alertname: QuorateEventsBlocked}
      - {eval_time: 10m, alertname: QuorateEventsDropped}
      - eval_time: 8m
        alertname: QuorateEventsBlocked
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate, keyspace: s3}
            exp_annotations:
              summary: event notifications of the keyspace s3 do not reach their destination
              description: The leader logs s3-events-blocked with the reason. Events are dropped after four days.
      - eval_time: 12m
        alertname: QuorateEventsDropped
        exp_alerts:
          - exp_labels: {severity: critical, job: quorate, instance: a}
            exp_annotations:
              summary: a has dropped S3 event notifications
              description: Their destination refused them for four days. The log event s3-events-dropped names it.
  - interval: 1m
    input_series:
      - {series: 'quorate_transaction_overdue_parts{job="quorate", instance="a", keyspace="bank"}', values: '0 2 0 2x20'}
      - {series: 'quorate_transaction_closed_gates{job="quorate", instance="a", keyspace="bank"}', values: '1x20'}
      - {series: 'quorate_transaction_mismatches_total{job="quorate", instance="a"}', values: '0x10 1x10'}
    alert_rule_test:
      - {eval_time: 3m, alertname: QuorateTransactionLocksOld}
      - {eval_time: 10m, alertname: QuorateTransactionGateClosed}
      - {eval_time: 10m, alertname: QuorateTransactionResultsDiffer}
      - eval_time: 5m
        alertname: QuorateTransactionLocksOld
        exp_alerts:
          - exp_labels: {severity: critical, job: quorate, keyspace: bank}
            exp_annotations:
              summary: 2 transactions have locked keys of the keyspace bank for more than 10 s
              description: quorate transaction list shows their coordinators. Restore their quorum, or settle by hand.
      - eval_time: 16m
        alertname: QuorateTransactionGateClosed
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate, keyspace: bank}
            exp_annotations:
              summary: the keyspace bank refuses transactions
              description: quorate transaction list shows why. After an interrupted deletion, run quorate transaction reopen.
      - eval_time: 16m
        alertname: QuorateTransactionResultsDiffer
        exp_alerts:
          - exp_labels: {severity: critical, job: quorate, instance: a}
            exp_annotations:
              summary: a transaction on a had other results than its client received
              description: This is a bug. Report it with the log line transaction-results-differ.
  - interval: 1m
    input_series:
      - series: 'quorate_keyspace_throttled_total{job="quorate", instance="a", keyspace="carts", resource="bytes"}'
        values: '0+60x20'
      - series: 'quorate_keyspace_throttled_total{job="quorate", instance="a", keyspace="burst", resource="bytes"}'
        values: '0 60+0x19'
    alert_rule_test:
      - {eval_time: 10m, alertname: QuorateKeyspaceThrottled}
      - eval_time: 18m
        alertname: QuorateKeyspaceThrottled
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate, keyspace: carts, resource: bytes}
            exp_annotations:
              summary: the keyspace carts stays at its limit of bytes
              description: Reduce the load of its clients, or raise the limit with quorate keyspace update.
  - interval: 1m
    input_series:
      - series: 'quorate_standby_lag_seconds{job="quorate", instance="d"}'
        values: '45x10'
      - series: 'quorate_standby_lag_seconds{job="quorate", instance="e"}'
        values: '1x10'
      - series: 'quorate_s3_standby_lag_seconds{job="quorate", instance="e"}'
        values: '40x10'
      - series: 'quorate_standby_lag_seconds{job="quorate", instance="f"}'
        values: '1x10'
    alert_rule_test:
      - {eval_time: 4m, alertname: QuorateStandbyLags}
      - eval_time: 6m
        alertname: QuorateStandbyLags
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate, instance: d}
            exp_annotations:
              summary: the standby member d is 45s behind
              description: The loss of the first region would lose that much. Check the link and the member's disk.
          - exp_labels: {severity: warning, job: quorate, instance: e}
            exp_annotations:
              summary: the standby member e is 40s behind
              description: The loss of the first region would lose that much. Check the link and the member's disk.
  # The standby members e and f are down, and d is cut off. The full member a serves.
  - interval: 1m
    input_series:
      - {series: 'up{job="quorate", instance="a"}', values: '1x20'}
      - {series: 'up{job="quorate", instance="d"}', values: '1x20'}
      - {series: 'up{job="quorate", instance="e"}', values: '0x20'}
      - {series: 'up{job="quorate", instance="f"}', values: '0x20'}
      - {series: 'quorate_cluster_has_leader{job="quorate", instance="a"}', values: '1x20'}
      - {series: 'quorate_cluster_has_leader{job="quorate", instance="d"}', values: '0x20'}
      - {series: 'etcd_server_has_leader{job="quorate", instance="d"}', values: '0x20'}
      - {series: 'quorate_standby_lag_seconds{job="quorate", instance="d"}', values: '0+60x20'}
      - {series: 'quorate_shards_without_majority{job="quorate", instance="a"}', values: '0x20'}
      - {series: 'quorate_shards_without_majority{job="quorate", instance="d"}', values: '4x20'}
      - {series: 'quorate_safety_level{job="quorate", instance="a", check="standby"}', values: '2x20'}
      - {series: 'quorate_safety_level{job="quorate", instance="a", check="space"}', values: '1x20'}
      - {series: 'quorate_safety_level{job="quorate", instance="a", check="replicas"}', values: '0x20'}
      - {series: 'quorate_safety_level{job="quorate", instance="d", check="replicas"}', values: '3x20'}
    alert_rule_test:
      - {eval_time: 10m, alertname: QuorateMembersDown}
      - {eval_time: 10m, alertname: QuorateNoLeader}
      - {eval_time: 10m, alertname: QuorateShardsWithoutMajority}
      - {eval_time: 10m, alertname: QuorateDataNotSafe}
      - eval_time: 16m
        alertname: QuorateDataNotSafe
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate, check: standby}
            exp_annotations:
              summary: "data of quorate lacks redundancy (standby)"
              description: quorate cluster status says what is missing, and which members must keep running.
      - eval_time: 16m
        alertname: QuorateSafetyWarning
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate, check: space}
            exp_annotations:
              summary: "quorate needs attention (space)"
              description: quorate cluster status prints the warning and its remedy.
  # The only full member is down, and most members are up.
  - interval: 1m
    input_series:
      - {series: 'up{job="quorate", instance="a"}', values: '0x5'}
      - {series: 'up{job="quorate", instance="d"}', values: '1x5'}
      - {series: 'up{job="quorate", instance="e"}', values: '1x5'}
      - {series: 'quorate_cluster_has_leader{job="quorate", instance="d"}', values: '0x5'}
    alert_rule_test:
      - eval_time: 3m
        alertname: QuorateMembersDown
        exp_alerts:
          - exp_labels: {severity: critical, job: quorate}
            exp_annotations:
              summary: "1 members of quorate are down: quorum is lost"
              description: Start them with their data directories. If they are lost for good, run quorate recover against the survivors or the standby region. Restore a backup only if no member survives.
  - interval: 1m
    input_series:
      - {series: 'etcd_server_is_leader{job="quorate", instance="a"}', values: '1x10'}
      - {series: 'etcd_server_is_leader{job="quorate", instance="d"}', values: '0x4 1x5'}
    alert_rule_test:
      - {eval_time: 4m, alertname: QuorateTwoLeaders}
      - eval_time: 7m
        alertname: QuorateTwoLeaders
        exp_alerts:
          - exp_labels: {severity: critical, job: quorate}
            exp_annotations:
              summary: "quorate has 2 leaders, which accept different writes"
              description: A region that was only cut off still serves after a takeover. Stop the members that quorate recover has given up.
  # The queue retry has many dead letters, which leave it in time.
  - interval: 1m
    input_series:
      - {series: 'quorate_queue_ready_age_seconds{job="quorate", instance="a", keyspace="amqp", vhost="/", queue="jobs"}', values: '1200x10'}
      - {series: 'quorate_queue_messages_ready{job="quorate", instance="a", keyspace="amqp", vhost="/", queue="jobs"}', values: '5x10'}
      - {series: 'quorate_queue_dead_letters{job="quorate", instance="a", keyspace="amqp", vhost="/", queue="jobs"}', values: '0x10'}
      - {series: 'quorate_queue_ready_age_seconds{job="quorate", instance="a", keyspace="amqp", vhost="/", queue="dead"}', values: '1200x10'}
      - {series: 'quorate_queue_messages_ready{job="quorate", instance="a", keyspace="amqp", vhost="/", queue="dead"}', values: '3x10'}
      - {series: 'quorate_queue_dead_letters{job="quorate", instance="a", keyspace="amqp", vhost="/", queue="dead"}', values: '3x10'}
      - {series: 'quorate_queue_ready_age_seconds{job="quorate", instance="a", keyspace="amqp", vhost="/", queue="retry"}', values: '30x10'}
      - {series: 'quorate_queue_messages_ready{job="quorate", instance="a", keyspace="amqp", vhost="/", queue="retry"}', values: '900x10'}
      - {series: 'quorate_queue_dead_letters{job="quorate", instance="a", keyspace="amqp", vhost="/", queue="retry"}', values: '800x10'}
      # The leader changes after three minutes.
      - {series: 'quorate_queue_unacknowledged_age_seconds{job="quorate", instance="a", keyspace="amqp", vhost="/", queue="jobs"}', values: '1200x2 stale'}
      - {series: 'quorate_queue_unacknowledged_age_seconds{job="quorate", instance="b", keyspace="amqp", vhost="/", queue="jobs"}', values: '_x3 1200x7'}
      - {series: 'quorate_queue_unacknowledged_age_seconds{job="quorate", instance="a", keyspace="amqp", vhost="/", queue="retry"}', values: '60x10'}
    alert_rule_test:
      - {eval_time: 4m, alertname: QuorateQueueBacklog}
      - eval_time: 6m
        alertname: QuorateQueueBacklog
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate, keyspace: amqp, vhost: /, queue: jobs}
            exp_annotations:
              summary: a message has waited 20m 0s in jobs of the keyspace amqp
              description: Its consumers are missing, stuck or too slow. quorate queue describe lists them.
      - {eval_time: 4m, alertname: QuorateQueueDeadLetters}
      - eval_time: 6m
        alertname: QuorateQueueDeadLetters
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate, keyspace: amqp, vhost: /, queue: dead}
            exp_annotations:
              summary: 3 dead letters wait in dead of the keyspace amqp
              description: quorate queue peek shows why they failed. Remove the cause, and run quorate queue redrive.
      - {eval_time: 4m, alertname: QuorateQueueConsumerStuck}
      - eval_time: 6m
        alertname: QuorateQueueConsumerStuck
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate, keyspace: amqp, vhost: /, queue: jobs}
            exp_annotations:
              summary: a consumer has held a message for 20m 0s in jobs of the keyspace amqp
              description: quorate queue describe names the consumer. Its messages return when it disconnects.
  # The dead letters of the topic mail are redriven in time.
  - interval: 1m
    input_series:
      - {series: 'quorate_stream_dead_letters{job="quorate", instance="a", keyspace="kafka", topic="sales.dead-letters"}', values: '2x25'}
      - {series: 'quorate_stream_dead_letters{job="quorate", instance="a", keyspace="kafka", topic="mail.dead-letters"}', values: '7x10 0x14'}
    alert_rule_test:
      - {eval_time: 19m, alertname: QuorateTopicDeadLetters}
      - eval_time: 21m
        alertname: QuorateTopicDeadLetters
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate, keyspace: kafka, topic: sales.dead-letters}
            exp_annotations:
              summary: 2 dead letters wait in sales.dead-letters of the keyspace kafka
              description: Their header dead-letter-reason shows why they failed. Remove the cause, and run quorate stream redrive.
  # A locked cluster names no queues.
  - interval: 1m
    input_series:
      - {series: 'quorate_queue_dead_letters_pending{job="quorate", instance="a", keyspace="amqp"}', values: '9 0 2x25'}
      - {series: 'quorate_queue_routes_paused{job="quorate", instance="a", keyspace="amqp"}', values: '0 0 3x25'}
    alert_rule_test:
      - {eval_time: 2m, alertname: QuorateQueueRoutesPaused}
      - eval_time: 4m
        alertname: QuorateQueueRoutesPaused
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate, keyspace: amqp}
            exp_annotations:
              summary: 3 routes of the keyspace amqp carry no messages
              description: Publishes that need them fail, and at an SNS topic for all subscribers. Run quorate queue list as an administrator to see each route, the right that its author has lost, and the remedy.
      - {eval_time: 21m, alertname: QuorateQueueDeadLettersBlocked}
      - eval_time: 23m
        alertname: QuorateQueueDeadLettersBlocked
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate, keyspace: amqp}
            exp_annotations:
              summary: 2 dead letters cannot leave a queue of the keyspace amqp
              description: Create or bind its dead-letter queue, or make room there.
