# Tests the alerts with synthetic metrics; make monitoring runs it with promtool.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: an agent that is well
    interval: 1m
    input_series:
      - {series: 'up{job="foreshadow", instance="a"}', values: '1x200'}
      - {series: 'foreshadow_capture_state{job="foreshadow", instance="a", state="streaming"}', values: '1x200'}
      - {series: 'foreshadow_capture_state{job="foreshadow", instance="a", state="retrying"}', values: '0x200'}
      - {series: 'foreshadow_capture_streaming_bool{job="foreshadow", instance="a"}', values: '1x200'}
      - {series: 'foreshadow_capture_reached_timestamp_seconds{job="foreshadow", instance="a"}', values: '0+60x200'}
      - {series: 'foreshadow_shadow_free_bytes{job="foreshadow", instance="a"}', values: '50e9x200'}
      - {series: 'foreshadow_shadow_free_limit_bytes{job="foreshadow", instance="a"}', values: '1e9x200'}
      - {series: 'foreshadow_successor_ready_bool{job="foreshadow", instance="a"}', values: '0x200'}
      - {series: 'foreshadow_predict_limit_timestamp_seconds{job="foreshadow", instance="a", kind="disk", date="early"}', values: '9e6x200'}
    alert_rule_test:
      - {eval_time: 3h, alertname: ForeshadowDown, exp_alerts: []}
      - {eval_time: 3h, alertname: ForeshadowCaptureStopped, exp_alerts: []}
      - {eval_time: 3h, alertname: ForeshadowBehind, exp_alerts: []}
      - {eval_time: 3h, alertname: ForeshadowDiskNearlyFull, exp_alerts: []}
      - {eval_time: 3h, alertname: ForeshadowLimitNear, exp_alerts: []}
      - {eval_time: 3h, alertname: ForeshadowSuccessorNotReady, exp_alerts: []}

  - name: an agent that has lost its primary, and nearly its disk
    interval: 1m
    input_series:
      - {series: 'foreshadow_capture_state{job="foreshadow", instance="a", database="shop", state="retrying"}', values: '1x200'}
      - {series: 'foreshadow_capture_streaming_bool{job="foreshadow", instance="a", database="shop"}', values: '0x200'}
      - {series: 'foreshadow_capture_reached_timestamp_seconds{job="foreshadow", instance="a", database="shop"}', values: '0x200'}
      - {series: 'foreshadow_shadow_free_bytes{job="foreshadow", instance="a", database="shop"}', values: '15e8x200'}
      - {series: 'foreshadow_shadow_free_limit_bytes{job="foreshadow", instance="a"}', values: '1e9x200'}
      - {series: 'foreshadow_successor_ready_bool{job="foreshadow", instance="a"}', values: '1x60 0x140'}
    alert_rule_test:
      - eval_time: 1h
        alertname: ForeshadowCaptureStopped
        exp_alerts:
          - exp_labels: {severity: warning, job: foreshadow, instance: a, database: shop, state: retrying}
            exp_annotations:
              summary: The agent a receives no changes (retrying)
              description: Answers get older, and the primary retains WAL for the agent.
              runbook_url: docs/alerts.md#foreshadowcapturestopped
      - {eval_time: 1h, alertname: ForeshadowBehind, exp_alerts: []}
      - eval_time: 1h
        alertname: ForeshadowDiskNearlyFull
        exp_alerts:
          - exp_labels: {severity: warning, job: foreshadow, instance: a, database: shop}
            exp_annotations:
              summary: The disk of the agent a is nearly full
              description: Capture pauses once less than shadow.min-free is left.
              runbook_url: docs/alerts.md#foreshadowdisknearlyfull
      - eval_time: 3h
        alertname: ForeshadowSuccessorNotReady
        exp_alerts:
          - exp_labels: {severity: warning, job: foreshadow, instance: a}
            exp_annotations:
              summary: The agent a has no successor of the primary any more that is ready
              description: A switch would be refused.
              runbook_url: docs/alerts.md#foreshadowsuccessornotready

  - name: an agent that sees a limit coming
    interval: 1m
    input_series:
      - {series: 'foreshadow_predict_limit_timestamp_seconds{job="foreshadow", instance="a", kind="disk", date="early"}', values: '871200x200'}
    alert_rule_test:
      - eval_time: 2h
        alertname: ForeshadowLimitNear
        exp_alerts:
          - exp_labels: {severity: warning, job: foreshadow, instance: a, kind: disk, date: early}
            exp_annotations:
              summary: A limit of the primary (disk) may be reached in 10d 0h 0m 0s
              description: There is one chance in ten that it comes sooner. The agent a knows the object.
              runbook_url: docs/alerts.md#foreshadowlimitnear

  - name: an agent whose object storage fails
    interval: 1m
    input_series:
      - {series: 'foreshadow_offsite_failing_bool{job="foreshadow", instance="a"}', values: '0x30 1x170'}
    alert_rule_test:
      - {eval_time: 1h, alertname: ForeshadowNoCopy, exp_alerts: []}
      - eval_time: 2h
        alertname: ForeshadowNoCopy
        exp_alerts:
          - exp_labels: {severity: warning, job: foreshadow, instance: a}
            exp_annotations:
              summary: The agent a cannot copy the history to the object storage
              description: A lost host would cost what was sealed since the last copy.
              runbook_url: docs/alerts.md#foreshadownocopy

  - name: an agent that has missed changes
    interval: 1m
    input_series:
      - {series: 'foreshadow_capture_last_gap_timestamp_seconds{job="foreshadow", instance="a", database="shop"}', values: '_x60 3600x1600'}
      - {series: 'foreshadow_capture_last_loss_timestamp_seconds{job="foreshadow", instance="a", database="shop"}', values: '_x60 3600x1600'}
    alert_rule_test:
      - {eval_time: 30m, alertname: ForeshadowGap, exp_alerts: []}
      - {eval_time: 30m, alertname: ForeshadowCommitsLost, exp_alerts: []}
      - eval_time: 2h
        alertname: ForeshadowCommitsLost
        exp_alerts:
          - exp_labels: {severity: critical, job: foreshadow, instance: a, database: shop}
            exp_annotations:
              summary: The primary of the agent a has lost commits
              description: A failover or restore dropped commits that the agent had captured. They are still in its change log.
              runbook_url: docs/alerts.md#foreshadowcommitslost
      - eval_time: 2h
        alertname: ForeshadowGap
        exp_alerts:
          - exp_labels: {severity: warning, job: foreshadow, instance: a, database: shop}
            exp_annotations:
              summary: The agent a has missed changes of the primary
              description: It copies every table again. Times in the gap cannot be queried.
              runbook_url: docs/alerts.md#foreshadowgap
      - {eval_time: 26h, alertname: ForeshadowGap, exp_alerts: []}

  - name: an observer whose group loses its owner
    interval: 1m
    input_series:
      - {series: 'foreshadow_group_owner_missing_bool{job="foreshadow", instance="a"}', values: '0x30 1x30'}
    alert_rule_test:
      - {eval_time: 35m, alertname: ForeshadowNoOwner, exp_alerts: []}
      - eval_time: 45m
        alertname: ForeshadowNoOwner
        exp_alerts:
          - exp_labels: {severity: warning, job: foreshadow, instance: a}
            exp_annotations:
              summary: No agent in the group of a is known to capture the primary
              description: The history cannot be queried, and the primary retains WAL for the group.
              runbook_url: docs/alerts.md#foreshadownoowner
