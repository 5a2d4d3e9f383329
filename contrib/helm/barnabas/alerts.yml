# Rules for Prometheus. What to do about each is in docs/operate/alerts.md, under the
# alert's name. Clusters are told apart by the target labels job, namespace and
# cluster; give each cluster its own value of at least one of them.
groups:
  - name: barnabas
    rules:
      - alert: KafkaNodeNotReady
        expr: barnabas_ready == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not ready: it is starting, recovering or has failed"
      - alert: KafkaLogDirectoryOffline
        expr: kafka_log_logmanager_offlinelogdirectorycount > 0
        labels: {severity: critical}
        annotations:
          summary: "a log directory of {{ $labels.instance }} has failed"
      - alert: KafkaLogDirectoryHung
        expr: barnabas_log_directory_hung > 0
        labels: {severity: critical}
        annotations:
          summary: "writes to {{ $labels.logDirectory }} on {{ $labels.instance }} hang"
      - alert: KafkaPartitionsWithoutLeader
        expr: kafka_controller_kafkacontroller_offlinepartitionscount > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have no leader"
      - alert: KafkaNoController
        expr: sum by (job, namespace, cluster) (kafka_controller_kafkacontroller_activecontrollercount) != 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} active controllers instead of one"
      - alert: KafkaUnderMinIsr
        expr: kafka_server_replicamanager_underminisrpartitioncount > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions reject acks=all writes"
      - alert: KafkaNodeDown
        expr: up == 0 and on (job, instance) last_over_time(barnabas_build_info[1d])
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"
      # Service discovery drops dead targets, and then there is no "up" series to be 0.
      - alert: KafkaNodeDown
        expr: group by (job, namespace, cluster) (last_over_time(barnabas_build_info[1d])) unless group by (job, namespace, cluster) (barnabas_build_info) or absent(last_over_time(barnabas_build_info[1d]))
        for: 2m
        labels: {severity: critical, scope: cluster}
        annotations:
          summary: "no node of the cluster reports metrics"
      - alert: KafkaUnderReplicated
        expr: kafka_server_replicamanager_underreplicatedpartitions > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions led by {{ $labels.instance }} have a replica outside the ISR"
      - alert: KafkaIsrFlapping
        expr: increase(kafka_server_replicamanager_isrshrinks_total[10m]) > 0 and increase(kafka_server_replicamanager_isrexpands_total[10m]) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "followers of {{ $labels.instance }} keep leaving and rejoining the ISR"
      - alert: KafkaFollowerFailed
        expr: kafka_server_replicafetchermanager_failedpartitionscount > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot replicate {{ $value }} partitions"
      - alert: KafkaBrokerFenced
        expr: kafka_controller_kafkacontroller_fencedbrokercount > 0 and on (job, instance) kafka_controller_kafkacontroller_activecontrollercount == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} registered brokers are fenced"
      - alert: KafkaBrokerChangedRack
        expr: barnabas_broker_rack_info and on (job, namespace, cluster, broker) (last_over_time(barnabas_broker_rack_info[1d]) unless on (job, namespace, cluster, broker, rack) barnabas_broker_rack_info)
        labels: {severity: warning}
        annotations:
          summary: "broker {{ $labels.broker }} has moved to rack {{ $labels.rack }}; replicas of a partition may share a rack"
      - alert: KafkaUncleanElection
        expr: increase(kafka_controller_controllerstats_uncleanleaderelections_total[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "a replica that was not in sync became leader; records may be lost"
      - alert: KafkaControllerUnstable
        expr: sum by (job, namespace, cluster) (increase(barnabas_controller_activations_total[15m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "the active controller changed {{ $value }} times in 15 minutes"
      - alert: KafkaDiskFillsUp
        expr: predict_linear(node_filesystem_avail_bytes{mountpoint="/var/lib/barnabas"}[6h], 86400) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "the disk of {{ $labels.instance }} will be full within a day (needs node_exporter and your mount point)"
      - alert: KafkaSlowSyncs
        expr: histogram_quantile(0.99, sum by (le, instance) (rate(kafka_log_logflushstats_logflush_seconds_bucket[10m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the 99th percentile of log syncs is {{ $value }} s"
      - alert: KafkaSlowProduce
        expr: histogram_quantile(0.99, sum by (le, instance) (rate(kafka_network_requestmetrics_totaltime_seconds_bucket{request="Produce"}[10m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the 99th percentile of Produce requests is {{ $value }} s"
      - alert: KafkaRequestsWaitForMemory
        expr: barnabas_network_memory_waiting > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} connections wait for memory of pool {{ $labels.pool }}"
      - alert: KafkaConnectionsRejected
        expr: rate(barnabas_network_connections_rejected_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "connections are closed because a limit is reached"
      - alert: KafkaServerErrors
        expr: sum by (request, error, instance) (rate(kafka_network_requestmetrics_errors_total{error=~"UNKNOWN_SERVER_ERROR|KAFKA_STORAGE_ERROR|CORRUPT_MESSAGE"}[5m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.request }} fails with {{ $labels.error }}"
      - alert: KafkaDamagedPartitions
        expr: barnabas_log_damaged_partitions > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} replicas have damaged records and no healthy copy was found"
      - alert: KafkaRecordsLost
        expr: barnabas_log_lost_offsets > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.topic }}-{{ $labels.partition }} has lost at least the committed offsets {{ $labels.first_offset }} to {{ $labels.last_offset }}"
      - alert: KafkaCommittedRecordsTruncated
        expr: barnabas_log_truncated_committed_bytes > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} truncated committed records of {{ $labels.topic }}-{{ $labels.partition }}; they are kept in {{ $labels.dir }} for up to 7 days"
      - alert: KafkaAcknowledgedRecordsTruncated
        expr: increase(barnabas_replica_acknowledged_records_lost_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} truncated records that it had acknowledged with acks=1; its log names them and the files that keep them for a day"
      - alert: KafkaStrayReplica
        expr: barnabas_log_stray_bytes >= 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a stray directory of {{ $labels.topic }}-{{ $labels.partition }} in {{ $labels.dir }}; it can be the only copy of its records"
      - alert: KafkaFilesRepaired
        expr: increase(barnabas_log_repairs_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "damaged files ({{ $labels.kind }}) were repaired; check the disk"
      - alert: KafkaCompactionSetAside
        expr: kafka_log_logcleanermanager_uncleanable_partitions_count > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "compaction cannot read {{ $value }} partitions"
      - alert: KafkaGroupStuck
        expr: max by (group, topic, partition, instance) (barnabas_group_stuck) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "group {{ $labels.group }} is stuck in {{ $labels.topic }}-{{ $labels.partition }}"
      - alert: KafkaDeliveryLimitReached
        # A series begins above 0, which increase() does not see.
        expr: increase(barnabas_share_group_records_exhausted_total[1h]) > 0 or (barnabas_share_group_records_exhausted_total unless barnabas_share_group_records_exhausted_total offset 1h)
        labels: {severity: warning}
        annotations:
          summary: "share group {{ $labels.group }} has archived records of {{ $labels.topic }}-{{ $labels.partition }} at the delivery limit"
      - alert: KafkaDeadLettersDropped
        expr: increase(barnabas_share_dead_letters_dropped_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has archived records of a share group without their dead letters"
      - alert: KafkaDeadLettersFailing
        expr: rate(barnabas_share_dead_letter_failures_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps failing to write dead letters; their share groups can stop"
      - alert: KafkaTransactionHoldsUpConsumers
        expr: barnabas_replica_held_up_partitions{older_than="15m"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "an open transaction has blocked read_committed consumers of {{ $value }} partitions for more than 15 minutes"
      - alert: KafkaMetadataLags
        expr: barnabas_metadata_lag > 1000
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} records behind the metadata log"
      - alert: KafkaMetadataDamaged
        expr: barnabas_metadata_damaged_files > 0 or barnabas_quorum_recovering > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has damaged or lost metadata that it cannot repair; see its log"
      - alert: KafkaMetadataRepaired
        expr: barnabas_metadata_repairs_total > 0 unless barnabas_metadata_repairs_total offset 1h == barnabas_metadata_repairs_total
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has repaired a damaged file of kind {{ $labels.kind }}; check its disk"
      # 28 days is after the usual automatic renewal, which comes 30 days before the end.
      - alert: KafkaCertificateExpiresSoon
        expr: min without (listener) (barnabas_tls_certificate_expiry_timestamp_seconds{store="keystore"}) - time() < 28 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "a certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
      - alert: KafkaCertificateExpiring
        expr: min without (listener) (barnabas_tls_certificate_expiry_timestamp_seconds{store="keystore"}) - time() < 7 * 86400
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "a certificate of {{ $labels.instance }} expires within a week, or has expired"
      - alert: KafkaAuthorityExpiresSoon
        expr: min without (listener) (barnabas_tls_certificate_expiry_timestamp_seconds{store="truststore"}) - time() < 90 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "an authority that {{ $labels.instance }} trusts expires in {{ $value | humanizeDuration }}"
      - alert: KafkaAuditLogIncomplete
        expr: barnabas_audit_write_failing > 0 or increase(barnabas_audit_dropped_events_total[15m]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write its audit log, or has left events out of it"
      - alert: KafkaRemoteUploadsLag
        expr: barnabas_remote_upload_lag_seconds > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "a segment on {{ $labels.instance }} has waited {{ $value | humanizeDuration }} for its upload"
      - alert: KafkaRemoteStorageFailing
        expr: barnabas_remote_failing_partitions > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "uploads or deletions of {{ $value }} partitions fail on {{ $labels.instance }}; its disks can fill"
      - alert: KafkaRemoteReadsFailing
        expr: rate(barnabas_remote_read_errors_total[5m]) > 0 or barnabas_remote_catalog_unready_partitions > 0 or barnabas_remote_unreadable_segments > 0 or barnabas_remote_waiting_leaders > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot read old records of tiered topics"
      # These need the /metrics of the Connect workers.
      - alert: KafkaConnectTaskStalled
        expr: kafka_connect_task_stalled > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "connector {{ $labels.connector }} makes no progress on {{ $labels.instance }}; its status says why"
          description: '{{ with printf "kafka_connect_task_stall_info{connector=%q,task=%q}" $labels.connector $labels.task | query }}{{ . | first | label "error" }}{{ end }}'
      - alert: KafkaConnectTaskFailed
        expr: kafka_connect_task_status{status="failed"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "task {{ $labels.task }} of connector {{ $labels.connector }} has failed and needs a restart"
      # A task that skips records before its first scrape has a counter that never rises, so a new series counts too.
      - alert: KafkaConnectRecordsSkipped
        expr: increase(kafka_connect_task_records_skipped_total[15m]) > 0 or (kafka_connect_task_records_skipped_total > 0 unless kafka_connect_task_records_skipped_total offset 15m)
        labels: {severity: warning}
        annotations:
          summary: "connector {{ $labels.connector }} has skipped or dropped records; its status names the last"
      - alert: KafkaConnectRecordsAltered
        expr: kafka_connect_task_records_altered_total > 0 unless kafka_connect_task_records_altered_total offset 15m > 0
        labels: {severity: warning}
        annotations:
          summary: "connector {{ $labels.connector }} has begun to round, replace or leave out values; its status says which"
  # These need the /metrics of barnabas backup, and are explained in docs/operate/backup-monitoring.md.
  - name: barnabas-backup
    rules:
      - alert: KafkaBackupDown
        expr: group by (job, namespace, cluster) (last_over_time(barnabas_backup_standby[1d])) unless group by (job, namespace, cluster) (barnabas_backup_standby)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "the backup reports no metrics; new records may not be protected"
      - alert: KafkaBackupBehind
        expr: barnabas_backup_complete_round_age_seconds > 60 + 2 * barnabas_backup_interval_seconds and barnabas_backup_standby == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has written no complete restore point for {{ $value | humanizeDuration }}"
      - alert: KafkaBackupLostRecords
        expr: increase(barnabas_backup_lost_offsets_total[1h]) > 0 or (barnabas_backup_lost_offsets_total > 0 and time() - process_start_time_seconds < 3600)
        labels: {severity: critical}
        annotations:
          summary: "records were deleted before {{ $labels.instance }} could copy them"
      - alert: KafkaBackupOpenTransaction
        expr: barnabas_backup_open_transaction_age_seconds > 900 and barnabas_backup_standby == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "a transaction has been open for {{ $value | humanizeDuration }}, and restore points leave it out"
      - alert: KafkaBackupUpkeepFailing
        expr: barnabas_backup_upkeep_failing > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot merge or delete old objects, so the backup grows"
      - alert: KafkaBackupDamaged
        expr: barnabas_backup_damaged_objects > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} missing or damaged objects that it could not copy again"
      - alert: KafkaBackupStandby
        expr: barnabas_backup_standby > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} stands by, because another instance writes to its store"
  # This needs the /metrics of barnabas standby, and is explained in docs/operate/backup-monitoring.md.
  - name: barnabas-standby
    rules:
      # The range keeps the lag known while the follower is down or keeps restarting. A waiting instance
      # or a promotion silences the alert, unless another instance of the cluster follows.
      - alert: KafkaStandbyBehind
        expr: time() - max by (job, namespace, cluster) (max_over_time(barnabas_standby_complete_timestamp_seconds[1d])) > 120 unless (group by (job, namespace, cluster) (barnabas_standby_phase{phase="waiting"} == 1 or last_over_time(barnabas_standby_phase{phase="promoted"}[1d]) == 1) unless group by (job, namespace, cluster) (barnabas_standby_phase{phase=~"starting|following"} == 1))
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "the standby is more than two minutes behind its source; its follower or the backup is down, failing or still loading"
      - alert: KafkaStandbySourceStillWritten
        expr: barnabas_standby_source_only_records > 0
        labels: {severity: critical}
        annotations:
          summary: "the old cluster has {{ $value }} records that the promoted topics lack; stop its producers and run barnabas cluster lost-records, or stop {{ $labels.instance }} if its promotion was a drill"
