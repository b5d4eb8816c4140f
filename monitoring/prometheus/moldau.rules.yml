# Alerts for Moldau. Each needs somebody to act; its runbook_url says how.
#
# A Prometheus job is one cluster, and its name begins with "moldau". The pages are in docs/ of Moldau's sources: replace
# https://moldau.example/docs by where your team reads them.
groups:
  - name: moldau
    rules:
      # ---- at once, also at night: clients fail

      - alert: MoldauDown
        expr: sum by (job) (up{job=~"moldau.*"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No node of {{ $labels.job }} answers
          runbook_url: https://moldau.example/docs/bad-days/README.md

      - alert: MoldauNoController
        expr: sum by (job) (moldau_active_controller) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no active controller: no leader is elected, and no topic created"
          runbook_url: https://moldau.example/docs/bad-days/no-controller.md

      - alert: MoldauNoLeader
        expr: max by (job) (moldau_offline_partitions) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Partitions of {{ $labels.job }} without a leader: {{ $value }}. Nobody can read or write them"
          runbook_url: https://moldau.example/docs/bad-days/no-leader.md

      - alert: MoldauProducersRefused
        expr: sum by (job) (moldau_under_min_isr_partitions) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Partitions of {{ $labels.job }} that refuse acks=all: {{ $value }}. Too few replicas are in sync"
          runbook_url: https://moldau.example/docs/bad-days/producers-refused.md

      - alert: MoldauDiskAlmostFull
        expr: |
          moldau_log_directory_free_bytes / moldau_log_directory_size_bytes < 0.1
          and predict_linear(moldau_log_directory_free_bytes[1h], 4 * 3600) < 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.directory }} of {{ $labels.instance }} will be full within four hours"
          runbook_url: https://moldau.example/docs/bad-days/disk.md

      # ---- today: clients go on, but something was lost that protects them

      - alert: MoldauBrokerDown
        expr: max by (job) (moldau_fenced_brokers) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Brokers of {{ $labels.job }} that do not serve: {{ $value }}. Another loss may stop clients"
          runbook_url: https://moldau.example/docs/bad-days/README.md

      - alert: MoldauVoterMissing
        expr: max by (job) (moldau_missing_voters) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Missing voters in the metadata quorum of {{ $labels.job }}: {{ $value }}. Another loss may stop the cluster"
          runbook_url: https://moldau.example/docs/bad-days/node-down.md

      - alert: MoldauReplicasBehind
        expr: |
          sum by (job) (moldau_under_replicated_partitions) > 0
          unless on (job) max by (job) (moldau_fenced_brokers) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Partitions of {{ $labels.job }} that lack a replica, although all brokers serve: {{ $value }}"
          runbook_url: https://moldau.example/docs/bad-days/replicas-behind.md

      - alert: MoldauDiskFailed
        expr: moldau_offline_log_directories > 0
        labels: {severity: warning}
        annotations:
          summary: "Log directories of {{ $labels.instance }} that have failed: {{ $value }}"
          runbook_url: https://moldau.example/docs/bad-days/disk.md#the-disk-has-failed

      - alert: MoldauRecordsDamaged
        expr: moldau_damaged_replicas > 0 or moldau_quarantined_partitions > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Partitions of {{ $labels.instance }} with damaged records that no replica could mend: {{ $value }}"
          runbook_url: https://moldau.example/docs/operations.md#records-are-damaged

      - alert: MoldauCompactionStopped
        expr: moldau_cleaner_uncleanable_partitions > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Compacted partitions of {{ $labels.instance }} that grow without end: {{ $value }}"
          runbook_url: https://moldau.example/docs/operations.md#a-compacted-log-grows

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
          summary: "The clock of {{ $labels.instance }} has jumped ahead, so nothing is deleted by age"
          runbook_url: https://moldau.example/docs/operations.md#the-clock-has-jumped

      - alert: MoldauGroupBehind
        expr: max by (job, group, topic) (moldau_group_lag_seconds) > 600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} has left records of {{ $labels.topic }} unread for {{ $value | humanizeDuration }}"
          runbook_url: https://moldau.example/docs/bad-days/group-behind.md

      - alert: MoldauCertificateExpires
        expr: moldau_certificate_expiry_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of listener {{ $labels.listener }} of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook_url: https://moldau.example/docs/security.md#tls
