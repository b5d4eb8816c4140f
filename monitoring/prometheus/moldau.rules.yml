# Alerts for Moldau. Every alert is actionable; its runbook_url explains what to do.
#
# Each cluster is one Prometheus job whose name starts with "moldau". The runbooks are in docs/ in Moldau's source tree:
# replace https://moldau.example/docs with the URL where your team hosts them.
groups:
  - name: moldau
    rules:
      # ---- page immediately: clients are failing

      - alert: MoldauDown
        expr: sum by (job) (up{job=~"moldau.*"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: All nodes of {{ $labels.job }} are unreachable
          runbook_url: https://moldau.example/docs/runbooks/README.md

      - alert: MoldauNoController
        expr: sum by (job) (moldau_active_controller) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no active controller: leader elections and topic creation are blocked"
          runbook_url: https://moldau.example/docs/runbooks/no-controller.md

      - alert: MoldauNoLeader
        expr: max by (job) (moldau_offline_partitions) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Offline partitions in {{ $labels.job }}: {{ $value }}. They have no leader and cannot be read or written"
          runbook_url: https://moldau.example/docs/runbooks/no-leader.md

      - alert: MoldauProducersRefused
        expr: sum by (job) (moldau_under_min_isr_partitions) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Partitions under min ISR in {{ $labels.job }}: {{ $value }}. Writes with acks=all fail with NOT_ENOUGH_REPLICAS"
          runbook_url: https://moldau.example/docs/runbooks/under-min-isr.md

      - alert: MoldauDiskAlmostFull
        expr: |
          moldau_log_directory_free_bytes / moldau_log_directory_size_bytes < 0.1
          and predict_linear(moldau_log_directory_free_bytes[1h], 4 * 3600) < 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.directory }} on {{ $labels.instance }} will be full within four hours"
          runbook_url: https://moldau.example/docs/runbooks/disk.md

      # Only leaders report upload lag, but the disks of their followers fill up too.
      - alert: MoldauDiskFillsWithoutUploads
        expr: |
          predict_linear(moldau_log_directory_free_bytes[1h], 12 * 3600) < 0
          and on (job) max by (job) (moldau_remote_upload_lag_seconds) > 900
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Uploads have stopped, and {{ $labels.directory }} on {{ $labels.instance }} will be full within twelve hours"
          runbook_url: https://moldau.example/docs/operations.md#uploads-lag-or-fail

      # ---- handle the same day: clients still work, but with less redundancy or headroom

      - alert: MoldauBrokerDown
        expr: max by (job) (moldau_fenced_brokers) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Fenced brokers in {{ $labels.job }}: {{ $value }}. Another failure may block clients"
          runbook_url: https://moldau.example/docs/runbooks/README.md

      - alert: MoldauVoterMissing
        expr: max by (job) (moldau_missing_voters) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Missing voters in the metadata quorum of {{ $labels.job }}: {{ $value }}. Another failure may make the cluster unavailable"
          runbook_url: https://moldau.example/docs/runbooks/node-down.md

      - alert: MoldauReplicasBehind
        expr: |
          sum by (job) (moldau_under_replicated_partitions) > 0
          unless on (job) max by (job) (moldau_fenced_brokers) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Under-replicated partitions in {{ $labels.job }} while all brokers are up: {{ $value }}"
          runbook_url: https://moldau.example/docs/runbooks/under-replicated.md

      - alert: MoldauDiskFailed
        expr: moldau_offline_log_directories > 0
        labels: {severity: warning}
        annotations:
          summary: "Offline log directories on {{ $labels.instance }}: {{ $value }}"
          runbook_url: https://moldau.example/docs/runbooks/disk.md#the-disk-has-failed

      - alert: MoldauRecordsDamaged
        expr: moldau_damaged_replicas > 0 or moldau_quarantined_partitions > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Partitions on {{ $labels.instance }} with corrupt records that could not be repaired from another replica: {{ $value }}"
          runbook_url: https://moldau.example/docs/operations.md#records-are-corrupt

      - alert: MoldauRecordsLost
        expr: moldau_log_directory_lost_records > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.directory }} on {{ $labels.instance }} has lost records that no other replica has"
          runbook_url: https://moldau.example/docs/operations.md#records-are-lost

      - alert: MoldauCompactionStopped
        expr: moldau_cleaner_uncleanable_partitions > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Uncleanable partitions on {{ $labels.instance }}: {{ $value }}. Their logs grow without bound"
          runbook_url: https://moldau.example/docs/operations.md#a-compacted-log-grows

      - alert: MoldauUploadsStopped
        expr: max by (job, instance) (moldau_remote_upload_lag_seconds) > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A segment on {{ $labels.instance }} has waited {{ $value | humanizeDuration }} for its upload. Local segments are kept until they are uploaded"
          runbook_url: https://moldau.example/docs/operations.md#uploads-lag-or-fail

      - alert: MoldauUploadsBehind
        expr: |
          sum by (job, instance) (moldau_remote_upload_lag_bytes) > 5 * 2^30
          and sum by (job, instance) (deriv(moldau_remote_upload_lag_bytes[30m])) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The upload lag on {{ $labels.instance }} has been growing for an hour, to {{ $value | humanize1024 }}B"
          runbook_url: https://moldau.example/docs/operations.md#uploads-lag-or-fail

      - alert: MoldauBackupOutdated
        expr: max by (job) (moldau_remote_backup_age_seconds) > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No complete restore point was made for {{ $value | humanizeDuration }}"
          runbook_url: https://moldau.example/docs/operations.md#the-backup-is-outdated

      - alert: MoldauMirrorFailed
        expr: sum by (job, mirror) (moldau_mirror_partitions{state="FAILED"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Mirror {{ $labels.mirror }} has FAILED partitions: {{ $value }}"
          runbook_url: https://moldau.example/docs/mirroring.md#states

      - alert: MoldauMirrorBehind
        expr: max by (job, mirror) (moldau_mirror_lag_seconds) > 120
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} is {{ $value | humanizeDuration }} behind its source"
          runbook_url: https://moldau.example/docs/mirroring.md#states

      - alert: MoldauMirrorNotSyncing
        expr: max by (job, mirror) (moldau_mirror_sync_failing_seconds) > 300
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} cannot sync topics, ACLs or group offsets"
          runbook_url: https://moldau.example/docs/mirroring.md#states

      - alert: MoldauStoreErrors
        expr: moldau_remote_problems > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Errors of tiered storage on {{ $labels.instance }}: {{ $value }}. Its /health describes them"
          runbook_url: https://moldau.example/docs/operations.md#uploads-lag-or-fail

      - alert: MoldauMemoryLow
        expr: moldau_memory_alarm > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is low on memory and rejects new producers, group members and offsets"
          runbook_url: https://moldau.example/docs/operations.md#memory-is-low

      - alert: MoldauClockJumped
        expr: moldau_clock_ahead_seconds > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock on {{ $labels.instance }} has jumped ahead, so time-based retention is ignoring the jump"
          runbook_url: https://moldau.example/docs/operations.md#the-clock-has-jumped

      - alert: MoldauRecordsRejected
        expr: increase(moldau_rejected_batches_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has rejected produced records, which their producers may have dropped"
          runbook_url: https://moldau.example/docs/doctor.md

      - alert: MoldauTransactionOpen
        expr: moldau_transactions_oldest_open_seconds > 600
        labels: {severity: warning}
        annotations:
          summary: "A transaction has been open for {{ $value | humanizeDuration }}, and holds up read_committed consumers"
          runbook_url: https://moldau.example/docs/doctor.md

      - alert: MoldauGroupBehind
        expr: max by (job, group, topic) (moldau_group_lag_seconds) > 600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} is lagging on topic {{ $labels.topic }} by {{ $value | humanizeDuration }}"
          runbook_url: https://moldau.example/docs/runbooks/consumer-lag.md

      - alert: MoldauCertificateExpires
        expr: moldau_certificate_expiry_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of listener {{ $labels.listener }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook_url: https://moldau.example/docs/security.md#tls
