# Alerts for Prometheus. Name this file in rule_files; docs/operate/monitoring.md says how to scrape the agents, as
# the job foreshadow. docs/alerts.md has what to do for each.
groups:
  - name: foreshadow
    rules:
      - alert: ForeshadowDown
        expr: up{job=~".*foreshadow.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The agent {{ $labels.instance }} does not answer
          description: Nobody can query it. The primary retains WAL for it, limited only by max_slot_wal_keep_size.
          runbook_url: docs/alerts.md#foreshadowdown

      - alert: ForeshadowCaptureStopped
        expr: foreshadow_capture_state{state=~"starting|paused|retrying|stopped"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The agent {{ $labels.instance }} receives no changes ({{ $labels.state }})
          description: Answers get older, and the primary retains WAL for the agent.
          runbook_url: docs/alerts.md#foreshadowcapturestopped

      - alert: ForeshadowNoOwner
        expr: foreshadow_group_owner_missing_bool == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: No agent in the group of {{ $labels.instance }} is known to capture the primary
          description: The history cannot be queried, and the primary retains WAL for the group.
          runbook_url: docs/alerts.md#foreshadownoowner

      - alert: ForeshadowBehind
        expr: time() - foreshadow_capture_reached_timestamp_seconds > 300 and foreshadow_capture_streaming_bool == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The agent {{ $labels.instance }} is {{ $value | humanizeDuration }} behind the primary
          description: Changes arrive more slowly than the primary makes them.
          runbook_url: docs/alerts.md#foreshadowbehind

      - alert: ForeshadowLogKept
        expr: foreshadow_capture_retained_warning_bool == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The primary retains a lot of WAL for the agent {{ $labels.instance }}
          description: More than half of what it may keep is used. At the bound the agent gives up its slot and copies every table again.
          runbook_url: docs/alerts.md#foreshadowlogkept

      - alert: ForeshadowGap
        expr: time() - foreshadow_capture_last_gap_timestamp_seconds < 86400
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The agent {{ $labels.instance }} has missed changes of the primary
          description: It copies every table again. Times in the gap cannot be queried.
          runbook_url: docs/alerts.md#foreshadowgap

      - alert: ForeshadowCommitsLost
        expr: time() - foreshadow_capture_last_loss_timestamp_seconds < 86400
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The primary of the agent {{ $labels.instance }} has lost commits
          description: A failover or restore dropped commits that the agent had captured. They are still in its change log.
          runbook_url: docs/alerts.md#foreshadowcommitslost

      - alert: ForeshadowDiskNearlyFull
        expr: foreshadow_shadow_free_bytes / on (job, instance) group_left () foreshadow_shadow_free_limit_bytes < 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The disk of the agent {{ $labels.instance }} is nearly full
          description: Capture pauses once less than shadow.min-free is left.
          runbook_url: docs/alerts.md#foreshadowdisknearlyfull

      - alert: ForeshadowRowsDiffer
        expr: foreshadow_verify_differing_rows > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The agent {{ $labels.instance }} has {{ $value }} rows that differ from the primary
          description: Answers from these tables can be wrong.
          runbook_url: docs/alerts.md#foreshadowrowsdiffer

      - alert: ForeshadowLimitNear
        expr: foreshadow_predict_limit_timestamp_seconds{date="early"} - time() < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: A limit of the primary ({{ $labels.kind }}) may be reached in {{ $value | humanizeDuration }}
          description: There is one chance in ten that it comes sooner. The agent {{ $labels.instance }} knows the object.
          runbook_url: docs/alerts.md#foreshadowlimitnear

      - alert: ForeshadowForecastsOld
        expr: time() - foreshadow_predict_last_run_timestamp_seconds > 2 * 3600
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The forecasts of the agent {{ $labels.instance }} are {{ $value | humanizeDuration }} old
          description: Limits that come nearer are not noticed, and policies do not act.
          runbook_url: docs/alerts.md#foreshadowforecastsold

      - alert: ForeshadowUndecided
        expr: foreshadow_cluster_leader_known_bool == 0 or foreshadow_cluster_disk_full_bool == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The agent {{ $labels.instance }} cannot decide anything
          description: Requests, approvals and new passwords fail. Queries are answered.
          runbook_url: docs/alerts.md#foreshadowundecided

      - alert: ForeshadowCertificateEnds
        expr: foreshadow_cluster_certificate_left_seconds < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: A certificate of the agent {{ $labels.instance }} ends in {{ $value | humanizeDuration }}
          description: Clients or the other agents will refuse it then.
          runbook_url: docs/alerts.md#foreshadowcertificateends

      - alert: ForeshadowNoCopy
        expr: foreshadow_offsite_failing_bool == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The agent {{ $labels.instance }} cannot copy the history to the object storage
          description: A lost host would cost what was sealed since the last copy.
          runbook_url: docs/alerts.md#foreshadownocopy

      - alert: ForeshadowNobodyTold
        expr: foreshadow_notice_dead_deliveries > 0 or foreshadow_audit_behind_entries > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A receiver does not take what the agent {{ $labels.instance }} sends
          description: Notices of policies and successors, or the audit log, do not arrive.
          runbook_url: docs/alerts.md#foreshadownobodytold

      - alert: ForeshadowNearlyNoConnections
        expr: foreshadow_pgwire_connections / foreshadow_pgwire_max_connections > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The agent {{ $labels.instance }} has nearly as many clients as it takes
          description: Further ones are refused.
          runbook_url: docs/alerts.md#foreshadownearlynoconnections

      - alert: ForeshadowPolicyIdle
        expr: foreshadow_policy_unjudged_policies > 0
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: A policy of the agent {{ $labels.instance }} cannot act
          description: What it should do in time, such as build a larger server, is not done.
          runbook_url: docs/alerts.md#foreshadowpolicyidle

      - alert: ForeshadowSuccessorNotReady
        expr: foreshadow_successor_ready_bool == 0 and max_over_time(foreshadow_successor_ready_bool[7d]) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The agent {{ $labels.instance }} has no successor of the primary any more that is ready
          description: A switch would be refused.
          runbook_url: docs/alerts.md#foreshadowsuccessornotready
