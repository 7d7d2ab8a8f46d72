# Alert rules for a job "queztl" that scrapes every node (docs/use/observability.md).
groups:
  - name: queztl
    rules:
      - alert: QueztlDaemonDown
        expr: up{job="queztl"} == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The daemon of {{ $labels.instance }} does not answer, and takes no backups."
      - alert: QueztlQuorumLost
        expr: queztl_cluster_quorum == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no quorum; see 'queztl cluster status'."
      - alert: QueztlCheckpointOld
        expr: max by (vm) (queztl_vm_checkpoint_age_seconds) > 300 or max by (vm) (queztl_vm_checkpoint_copies) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.vm }} has had no failover checkpoint for over 5 minutes; see 'queztl inspect'."
      - alert: QueztlBackupFailed
        expr: max by (vm) (queztl_backup_failed) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The backups of {{ $labels.vm }} fail; 'queztl backup schedule' says why."
      - alert: QueztlBackupOld
        expr: max by (vm) (queztl_backup_age_seconds > 2 * queztl_backup_interval_seconds)
        for: 1h
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.vm }} has missed its scheduled backups."
      - alert: QueztlBackupMissing
        expr: min by (vm) (queztl_backup_newest_age_seconds) > 7 * 86400 unless on (vm) queztl_backup_interval_seconds
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.vm }} has no schedule and no recent backup; add one, or label it queztl.backup=off."
      - alert: QueztlDiskFull
        expr: queztl_data_disk_free_bytes / queztl_data_disk_bytes < 0.1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The data disk of {{ $labels.instance }} is over 90 % full; see 'queztl df'."
