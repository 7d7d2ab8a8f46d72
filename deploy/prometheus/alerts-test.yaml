# promtool test rules alerts-test.yaml. Each fault begins after an hour; what comes before must not alert.
rule_files: [alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - series: up{job="queztl",instance="a"}
        values: 1+0x60 0+0x60
    alert_rule_test:
      - {eval_time: 60m, alertname: QueztlDaemonDown}
      - eval_time: 100m
        alertname: QueztlDaemonDown
        exp_alerts:
          - exp_labels: {severity: critical, job: queztl, instance: a}
            exp_annotations:
              summary: "The daemon of a does not answer, and takes no backups."
  - interval: 1m
    input_series:
      - series: queztl_cluster_quorum{instance="a"}
        values: 1+0x59 0 1 0+0x60
    alert_rule_test:
      - {eval_time: 60m, alertname: QueztlQuorumLost}
      - eval_time: 100m
        alertname: QueztlQuorumLost
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "a has no quorum; see 'queztl cluster status'."
  - interval: 1m
    input_series:
      - series: queztl_vm_checkpoint_age_seconds{vm="db",instance="a"}
        values: 15+0x60 15+60x60
      - series: queztl_vm_checkpoint_age_seconds{vm="db",instance="b"}
        values: 15+0x60 15+60x60
      - series: queztl_vm_checkpoint_copies{vm="db"}
        values: 0+0x3 2+0x120
    alert_rule_test:
      - {eval_time: 60m, alertname: QueztlCheckpointOld}
      - eval_time: 100m
        alertname: QueztlCheckpointOld
        exp_alerts:
          - exp_labels: {severity: warning, vm: db}
            exp_annotations:
              summary: "db has had no failover checkpoint for over 5 minutes; see 'queztl inspect'."
  - interval: 1m
    input_series:
      - series: queztl_backup_failed{vm="db"}
        values: 0+0x55 1+0x5 0+0x5 1+0x60
    alert_rule_test:
      - {eval_time: 60m, alertname: QueztlBackupFailed}
      - eval_time: 100m
        alertname: QueztlBackupFailed
        exp_alerts:
          - exp_labels: {severity: warning, vm: db}
            exp_annotations:
              summary: "The backups of db fail; 'queztl backup schedule' says why."
  - interval: 1m
    input_series:
      - series: queztl_backup_age_seconds{vm="db"}
        values: 0+60x120
      - series: queztl_backup_interval_seconds{vm="db"}
        values: 600+0x120
    alert_rule_test:
      - {eval_time: 60m, alertname: QueztlBackupOld}
      - eval_time: 100m
        alertname: QueztlBackupOld
        exp_alerts:
          - exp_labels: {severity: critical, vm: db}
            exp_annotations:
              summary: "db has missed its scheduled backups."
  - interval: 1m
    input_series:
      - series: queztl_backup_newest_age_seconds{vm="forgotten"}
        values: 700000+60x420
      - series: queztl_backup_newest_age_seconds{vm="by-hand"}
        values: 0+60x420
      - series: queztl_backup_newest_age_seconds{vm="monthly"}
        values: 700000+60x420
      - series: queztl_backup_interval_seconds{vm="monthly"}
        values: 2592000+0x420
    alert_rule_test:
      - {eval_time: 5h, alertname: QueztlBackupMissing}
      - eval_time: 7h
        alertname: QueztlBackupMissing
        exp_alerts:
          - exp_labels: {severity: warning, vm: forgotten}
            exp_annotations:
              summary: "forgotten has no schedule and no recent backup; add one, or label it queztl.backup=off."
  - interval: 1m
    input_series:
      - series: queztl_data_disk_free_bytes{instance="a"}
        values: 11+0x60 9+0x60
      - series: queztl_data_disk_bytes{instance="a"}
        values: 100+0x120
    alert_rule_test:
      - {eval_time: 60m, alertname: QueztlDiskFull}
      - eval_time: 100m
        alertname: QueztlDiskFull
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "The data disk of a is over 90 % full; see 'queztl df'."
