# Prometheus alert rules for what etcd's rules cannot see. docs/operating/monitoring.md explains them.
# The chart narrows each selector to its release, and puts its runbookUrl in place of the folder of the documents.
groups:
  - name: metastore
    rules:
      - alert: MetaStoreMemoryNearlyFull
        expr: metastore_memory_store_bytes{job!=""} / metastore_memory_store_limit_bytes{job!=""} > 0.8
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The store of {{ $labels.instance }} takes more than 80% of the memory that it may take."
          runbook_url: docs/operating/incidents.md#memory-is-nearly-full
      - alert: MetaStoreMemoryFull
        expr: metastore_memory_full{job!=""} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes for lack of memory."
          runbook_url: docs/operating/incidents.md#the-store-is-full
      - alert: MetaStorePrefixNearlyFull
        expr: metastore_prefix_quota_used_ratio{job!=""} >= 0.8
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A prefix on {{ $labels.instance }} has reached 80% of the quota in rule {{ $labels.rule }}."
          runbook_url: docs/operating/incidents.md#a-prefix-is-nearly-full
      - alert: MetaStoreArchiveLagging
        expr: metastore_archive_lag_seconds{job!=""} > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The archive of {{ $labels.instance }} is more than a minute behind."
          runbook_url: docs/operating/incidents.md#the-archive-lags-or-fails
      - alert: MetaStoreArchiveFailing
        expr: metastore_archive_failing{job!=""} == 1 or metastore_archive_name_in_use{job!=""} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write its archive, or another process writes under its name."
          runbook_url: docs/operating/incidents.md#the-archive-lags-or-fails
      - alert: MetaStoreArchiveGap
        # A start counts the gap of a crash before the first scrape, so increase() alone may not see it.
        expr: >-
          increase(metastore_archive_gaps_total{job!=""}[1h]) > 0
          or (metastore_archive_gaps_total{job!=""} > 0 and time() - process_start_time_seconds{job!=""} < 3600)
        labels: {severity: warning}
        annotations:
          summary: "The archive of {{ $labels.instance }} has a new gap."
          runbook_url: docs/operating/incidents.md#the-archive-has-a-gap
      - alert: MetaStoreReplacementStuck
        # The range bridges a restart of the waiting process.
        expr: max without (stage) (max_over_time(metastore_replacement{job!=""}[2m])) == 1
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has waited 15 minutes for the replacement of a member."
          runbook_url: docs/operating/incidents.md#a-replacement-is-stuck
      - alert: MetaStoreScrubFailed
        expr: metastore_scrub_failed{job!=""} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has a damaged or unreadable file, and may not start again."
          runbook_url: docs/operating/incidents.md#the-scrub-has-failed
      - alert: MetaStoreDataDiffers
        expr: metastore_data_differs{job!=""} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} serves no keys, because its data differs from that of its peers."
          runbook_url: docs/operating/incidents.md#members-have-different-data
      - alert: MetaStoreLoopNearCeiling
        expr: rate(metastore_loop_busy_seconds_total{job!=""}[5m]) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The event loop of {{ $labels.instance }} is busy more than 80% of the time."
          runbook_url: docs/operating/incidents.md#the-loop-is-near-its-ceiling
      - alert: MetaStoreCertificateExpiring
        expr: metastore_certificate_expiry_timestamp_seconds{job!=""} - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: >-
            The {{ $labels.kind }} certificate of {{ $labels.instance }} for {{ $labels.use }} traffic has less than
            14 days left.
          runbook_url: docs/operating/incidents.md#a-certificate-expires
      - alert: MetaStoreAuthenticationOff
        expr: metastore_root_password_unused{job!=""} == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} was given a root password, but authentication is off."
          runbook_url: docs/operating/incidents.md#authentication-is-off
      - alert: MetaStoreSickMember
        expr: >-
          max without (action) (metastore_sends_clients_away{job!=""}
          or increase(metastore_health_actions_total{job!=""}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has sent its clients away or given up leadership. Check its disk and links."
          runbook_url: docs/operating/incidents.md#a-member-is-sick
      - alert: MetaStoreGuaranteeViolated
        expr: metastore_checker_violations_total{job!=""} > 0
        labels: {severity: critical}
        annotations:
          summary: "The checker on {{ $labels.instance }} has found a violation of {{ $labels.oracle }}."
          runbook_url: docs/operating/incidents.md#a-guarantee-was-violated
      - alert: MetaStoreCheckerStopped
        expr: >-
          time() - metastore_checker_updated_timestamp_seconds{job!=""} > 300
          or time() - metastore_checker_covered_timestamp_seconds{job!=""} > 600
          or metastore_checker_lag_seconds{job!=""} > 600
          or rate(metastore_checker_skipped_seconds_total{job!=""}[10m]) > 0.5
          or metastore_checker_checked_timestamp_seconds{job!=""} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The checker on {{ $labels.instance }} checks little or nothing of what its member does."
          runbook_url: docs/operating/incidents.md#the-checker-has-stopped
