# promtool test rules monitoring/prometheus/moldau.rules.test.yml
rule_files: [moldau.rules.yml]
evaluation_interval: 1m

tests:
  - name: a healthy cluster fires no alerts, even during a node restart
    interval: 1m
    input_series:
      - {series: 'up{job="moldau", instance="a"}', values: '1x30'}
      - {series: 'up{job="moldau", instance="b"}', values: '1x10 0 0 1x20'}
      - {series: 'moldau_active_controller{job="moldau", instance="a"}', values: '0x10 1x22'}
      - {series: 'moldau_active_controller{job="moldau", instance="b"}', values: '1x10 _ _ 0x20'}
      - {series: 'moldau_fenced_brokers{job="moldau", instance="a"}', values: '0x10 1 1 0x20'}
      - {series: 'moldau_offline_partitions{job="moldau", instance="a"}', values: '0x32'}
      - {series: 'moldau_under_replicated_partitions{job="moldau", instance="a"}', values: '0x10 3 3 0x20'}
      - {series: 'moldau_under_min_isr_partitions{job="moldau", instance="a"}', values: '0x32'}
      - {series: 'moldau_group_lag_seconds{job="moldau", group="g", topic="t", partition="0"}', values: '0x10 700x5 0x17'}
      - {series: 'moldau_log_directory_free_bytes{job="moldau", directory="/d"}', values: '9x32'}
      - {series: 'moldau_log_directory_size_bytes{job="moldau", directory="/d"}', values: '100x32'}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"}) or vector(0)
        eval_time: 12m
        exp_samples: [{labels: '{}', value: 0}]
      - expr: count(ALERTS{alertstate="firing"}) or vector(0)
        eval_time: 30m
        exp_samples: [{labels: '{}', value: 0}]

  - name: a broker is permanently lost
    interval: 1m
    input_series:
      - {series: 'up{job="moldau", instance="a"}', values: '1x30'}
      - {series: 'up{job="moldau", instance="b"}', values: '0x30'}
      - {series: 'moldau_fenced_brokers{job="moldau", instance="a"}', values: '1x30'}
      - {series: 'moldau_under_replicated_partitions{job="moldau", instance="a"}', values: '3x30'}
    alert_rule_test:
      - alertname: MoldauBrokerDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: moldau, severity: warning}
            exp_annotations:
              summary: "Fenced brokers in moldau: 1. Another failure may block clients"
              runbook_url: https://moldau.example/docs/runbooks/README.md
      - {alertname: MoldauDown, eval_time: 30m, exp_alerts: []}
      - {alertname: MoldauReplicasBehind, eval_time: 30m, exp_alerts: []}  # redundant with MoldauBrokerDown

  - name: a lost node is unregistered as a broker, but is still a voter
    interval: 1m
    input_series:
      - {series: 'moldau_fenced_brokers{job="moldau", instance="a"}', values: '0x10'}
      - {series: 'moldau_missing_voters{job="moldau", instance="a"}', values: '1x10'}
      - {series: 'moldau_missing_voters{job="moldau", instance="b"}', values: '0x10'}
    alert_rule_test:
      - {alertname: MoldauVoterMissing, eval_time: 3m, exp_alerts: []}
      - alertname: MoldauVoterMissing
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: moldau, severity: warning}
            exp_annotations:
              summary: "Missing voters in the metadata quorum of moldau: 1. Another failure may make the cluster unavailable"
              runbook_url: https://moldau.example/docs/runbooks/node-down.md

  - name: a majority of the controllers is lost
    interval: 1m
    input_series:
      - {series: 'moldau_active_controller{job="moldau", instance="a"}', values: '0x10'}
    alert_rule_test:
      - alertname: MoldauNoController
        eval_time: 2m
        exp_alerts:
          - exp_labels: {job: moldau, severity: critical}
            exp_annotations:
              summary: "moldau has no active controller: leader elections and topic creation are blocked"
              runbook_url: https://moldau.example/docs/runbooks/no-controller.md

  - name: a consumer has stopped
    interval: 1m
    input_series:
      - {series: 'moldau_group_lag_seconds{job="moldau", group="billing", topic="orders", partition="0"}', values: '0+60x40'}
      - {series: 'moldau_group_lag_seconds{job="moldau", group="billing", topic="orders", partition="1"}', values: '0x40'}
    alert_rule_test:
      - {alertname: MoldauGroupBehind, eval_time: 15m, exp_alerts: []}
      - alertname: MoldauGroupBehind
        eval_time: 22m
        exp_alerts:
          - exp_labels: {job: moldau, group: billing, topic: orders, severity: warning}
            exp_annotations:
              summary: "Group billing is lagging on topic orders by 22m 0s"
              runbook_url: https://moldau.example/docs/runbooks/consumer-lag.md

  - name: one rejected batch alerts, and so does a transaction that stays open
    interval: 1m
    input_series:
      - {series: 'moldau_rejected_batches_total{job="moldau", instance="a"}', values: '0x5 1x30'}
      - {series: 'moldau_transactions_oldest_open_seconds{job="moldau", instance="a"}', values: '0+60x30'}
    alert_rule_test:
      - {alertname: MoldauRecordsRejected, eval_time: 4m, exp_alerts: []}
      - alertname: MoldauRecordsRejected
        eval_time: 8m
        exp_alerts:
          - exp_labels: {job: moldau, instance: a, severity: warning}
            exp_annotations:
              summary: "a has rejected produced records, which their producers may have dropped"
              runbook_url: https://moldau.example/docs/doctor.md
      - {alertname: MoldauTransactionOpen, eval_time: 9m, exp_alerts: []}
      - alertname: MoldauTransactionOpen
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: moldau, instance: a, severity: warning}
            exp_annotations:
              summary: "A transaction has been open for 11m 0s, and holds up read_committed consumers"
              runbook_url: https://moldau.example/docs/doctor.md

  - name: lost records alert at once, and until their report is deleted
    interval: 1m
    input_series:
      - {series: 'moldau_log_directory_lost_records{job="moldau", instance="a", directory="/d"}', values: '0x4 1x20 0x5'}
      - {series: 'moldau_log_directory_lost_records{job="moldau", instance="a", directory="/e"}', values: '0x31'}
    alert_rule_test:
      - {alertname: MoldauRecordsLost, eval_time: 4m, exp_alerts: []}
      - alertname: MoldauRecordsLost
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: moldau, instance: a, directory: /d, severity: warning}
            exp_annotations:
              summary: "/d on a has lost records that no other replica has"
              runbook_url: https://moldau.example/docs/operations.md#records-are-lost
      - {alertname: MoldauRecordsLost, eval_time: 26m, exp_alerts: []}

  - name: a disk that is filling up alerts, but a nearly full disk with stable usage does not
    interval: 1m
    input_series:
      - {series: 'moldau_log_directory_free_bytes{job="moldau", directory="/fills"}', values: '120-1x60'}
      - {series: 'moldau_log_directory_size_bytes{job="moldau", directory="/fills"}', values: '1000x60'}
      - {series: 'moldau_log_directory_free_bytes{job="moldau", directory="/full"}', values: '90x60'}
      - {series: 'moldau_log_directory_size_bytes{job="moldau", directory="/full"}', values: '1000x60'}
    promql_expr_test:
      - expr: ALERTS{alertname="MoldauDiskAlmostFull", alertstate="firing"}
        eval_time: 40m
        exp_samples:
          - labels: ALERTS{alertname="MoldauDiskAlmostFull", alertstate="firing", directory="/fills", job="moldau", severity="critical"}
            value: 1

  - name: busy uploads and a brief error of the store fire no alerts
    interval: 1m
    input_series:
      - {series: 'moldau_remote_upload_lag_seconds{job="moldau", instance="a", topic="t", partition="0"}', values: '20x10 60+60x4 20x120'}
      - {series: 'moldau_remote_upload_lag_bytes{job="moldau", instance="a", topic="t", partition="0"}', values: '1000000000x136'}
      - {series: 'moldau_remote_upload_lag_bytes{job="moldau", instance="b", topic="t", partition="1"}', values: '200000000000-1000000000x136'}
      - {series: 'moldau_remote_problems{job="moldau", instance="a"}', values: '0x10 1x4 0x120'}
      - {series: 'moldau_log_directory_free_bytes{job="moldau", instance="a", directory="/d"}', values: '1000-1x136'}
    promql_expr_test:
      - expr: count(max_over_time(ALERTS{alertstate="firing"}[3h])) or vector(0)
        eval_time: 130m
        exp_samples: [{labels: '{}', value: 0}]

  - name: the store is down, which is critical only where the disks will fill up soon
    interval: 1m
    input_series:
      - {series: 'moldau_remote_upload_lag_seconds{job="moldau", instance="a", topic="t", partition="0"}', values: '0+60x60'}
      - {series: 'moldau_remote_problems{job="moldau", instance="a"}', values: '1x60'}
      - {series: 'moldau_remote_problems{job="moldau", instance="b"}', values: '0x60'}
      - {series: 'moldau_log_directory_free_bytes{job="moldau", instance="a", directory="/d"}', values: '9000-1x60'}
      - {series: 'moldau_log_directory_free_bytes{job="moldau", instance="b", directory="/d"}', values: '600-1x60'}
    alert_rule_test:
      - {alertname: MoldauUploadsStopped, eval_time: 15m, exp_alerts: []}
      - alertname: MoldauUploadsStopped
        eval_time: 30m
        exp_alerts:
          - exp_labels: {job: moldau, instance: a, severity: warning}
            exp_annotations:
              summary: "A segment on a has waited 30m 0s for its upload. Local segments are kept until they are uploaded"
              runbook_url: https://moldau.example/docs/operations.md#uploads-lag-or-fail
      - alertname: MoldauStoreErrors
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: moldau, instance: a, severity: warning}
            exp_annotations:
              summary: "Errors of tiered storage on a: 1. Its /health describes them"
              runbook_url: https://moldau.example/docs/operations.md#uploads-lag-or-fail
      - alertname: MoldauDiskFillsWithoutUploads
        eval_time: 30m
        exp_alerts:  # b is only a follower, but cannot delete its segments either
          - exp_labels: {job: moldau, instance: b, directory: /d, severity: critical}
            exp_annotations:
              summary: "Uploads have stopped, and /d on b will be full within twelve hours"
              runbook_url: https://moldau.example/docs/operations.md#uploads-lag-or-fail

  - name: restore points stop, and a restart of one broker does not hide it
    interval: 1m
    input_series:
      - {series: 'moldau_remote_backup_age_seconds{job="moldau", instance="a"}', values: '30x9 60+60x60'}
      - {series: 'moldau_remote_backup_age_seconds{job="moldau", instance="b"}', values: '30x9 60+60x19 0+60x40'}
    alert_rule_test:
      - {alertname: MoldauBackupOutdated, eval_time: 20m, exp_alerts: []}
      - alertname: MoldauBackupOutdated
        eval_time: 39m
        exp_alerts:
          - exp_labels: {job: moldau, severity: warning}
            exp_annotations:
              summary: "No complete restore point was made for 30m 0s"
              runbook_url: https://moldau.example/docs/operations.md#the-backup-is-outdated

  - name: a mirror loses its source, and a partition fails later
    interval: 1m
    input_series:
      - {series: 'moldau_mirror_lag_seconds{job="moldau", instance="a", mirror="m"}', values: '0x9 60+60x30'}
      - {series: 'moldau_mirror_sync_failing_seconds{job="moldau", instance="a", mirror="m"}', values: '0x9 60+60x30'}
      - {series: 'moldau_mirror_partitions{job="moldau", instance="a", mirror="m", state="FAILED"}', values: '0x24 2x15'}
      - {series: 'moldau_mirror_partitions{job="moldau", instance="a", mirror="m", state="MIRRORING"}', values: '5x40'}
    alert_rule_test:
      - {alertname: MoldauMirrorBehind, eval_time: 13m, exp_alerts: []}
      - {alertname: MoldauMirrorNotSyncing, eval_time: 13m, exp_alerts: []}
      - {alertname: MoldauMirrorFailed, eval_time: 19m, exp_alerts: []}
      - alertname: MoldauMirrorBehind
        eval_time: 19m
        exp_alerts:
          - exp_labels: {job: moldau, mirror: m, severity: warning}
            exp_annotations:
              summary: "Mirror m is 10m 0s behind its source"
              runbook_url: https://moldau.example/docs/mirroring.md#states
      - alertname: MoldauMirrorNotSyncing
        eval_time: 19m
        exp_alerts:
          - exp_labels: {job: moldau, mirror: m, severity: warning}
            exp_annotations:
              summary: "Mirror m cannot sync topics, ACLs or group offsets"
              runbook_url: https://moldau.example/docs/mirroring.md#states
      - alertname: MoldauMirrorFailed
        eval_time: 30m
        exp_alerts:
          - exp_labels: {job: moldau, mirror: m, severity: critical}
            exp_annotations:
              summary: "Mirror m has FAILED partitions: 2"
              runbook_url: https://moldau.example/docs/mirroring.md#states

  - name: uploads work, but are slower than the producers
    interval: 1m
    input_series:
      - {series: 'moldau_remote_upload_lag_bytes{job="moldau", instance="a", topic="t", partition="0"}', values: '0+1073741824x120'}
    alert_rule_test:
      - {alertname: MoldauUploadsBehind, eval_time: 50m, exp_alerts: []}
      - alertname: MoldauUploadsBehind
        eval_time: 100m
        exp_alerts:
          - exp_labels: {job: moldau, instance: a, severity: warning}
            exp_annotations:
              summary: "The upload lag on a has been growing for an hour, to 100GiB"
              runbook_url: https://moldau.example/docs/operations.md#uploads-lag-or-fail
