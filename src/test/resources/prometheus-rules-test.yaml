# SPDX-License-Identifier: Apache-2.0
# Unit tests of docs/monitoring/prometheus-rules.yaml. AlertRulesTest runs them; by hand: promtool test rules src/test/resources/prometheus-rules-test.yaml
# In each test, all is well for 20 minutes, and the alert must not fire; then something breaks, and no other alert fires.
rule_files: [../../../docs/monitoring/prometheus-rules.yaml]
tests:
  - name: KeptlogDown
    interval: 1m
    input_series:
      - {series: 'up{job="keptlog", instance="broker-1"}', values: '1x20 0x40'}
      - {series: 'up{job="keptlog", instance="broker-2"}', values: '1x20 0x40'}
      - {series: 'up{job="other"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogDown", job="keptlog"}', value: 1}]
  - name: KeptlogDown
    interval: 1m
    input_series:
      - {series: 'keptlog_faults{job="queues", instance="pod-1"}', values: '0x20 stale'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogDown", job="queues"}', value: 1}]
  - name: KeptlogInstanceDown
    interval: 1m
    input_series:
      - {series: 'up{job="keptlog", instance="broker-1"}', values: '1x20 0x40'}
      - {series: 'up{job="keptlog", instance="broker-2"}', values: '1x60'}
      - {series: 'keptlog_faults{job="keptlog", instance="broker-2"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogInstanceDown", instance="broker-1"}', value: 1}]
  - name: KeptlogBrokerWithoutSession
    interval: 1m
    input_series:
      - {series: 'keptlog_faults{job="keptlog", instance="broker-1"}', values: '0x20 1x40'}
      - {series: 'keptlog_cluster_session{job="keptlog", instance="broker-1"}', values: '1x20 0x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogBrokerWithoutSession", instance="broker-1"}', value: 1}]
  - name: KeptlogFault
    interval: 1m
    input_series:
      - {series: 'keptlog_faults{job="keptlog", instance="broker-1"}', values: '0x20 1x40'}
      - {series: 'keptlog_faults{job="keptlog", instance="broker-2"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogFault", instance="broker-1"}', value: 1}]
  - name: KeptlogSegmentDamaged
    interval: 1m
    input_series:
      - {series: 'keptlog_scrub_damaged_total{job="keptlog", instance="broker-1"}', values: '0x20 1x40'}
      - {series: 'keptlog_scrub_damaged_total{job="keptlog", instance="broker-2"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogSegmentDamaged", instance="broker-1"}', value: 1}]
  - name: KeptlogArchiveFailing
    interval: 1m
    input_series:
      - {series: 'keptlog_archive_failing{job="keptlog", instance="broker-1"}', values: '0x20 1x40'}
      - {series: 'keptlog_archive_failing{job="keptlog", instance="broker-2"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogArchiveFailing", instance="broker-1"}', value: 1}]
  - name: KeptlogArchiveBehind
    interval: 1m
    input_series:
      - {series: 'keptlog_archive_behind_seconds{job="keptlog", instance="broker-1"}', values: '4x20 900x40'}
      - {series: 'keptlog_archive_behind_seconds{job="keptlog", instance="broker-2"}', values: '4x60'}
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="archive_behind"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogArchiveBehind", instance="broker-1"}', value: 1}]
  - name: KeptlogArchiveDoesNotProtect
    interval: 1m
    input_series:
      - {series: 'keptlog_archive_protects{job="keptlog", instance="broker-1"}', values: '1x20 0x40'}
      - {series: 'keptlog_archive_protects{job="keptlog", instance="broker-2"}', values: '1x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogArchiveDoesNotProtect", instance="broker-1"}', value: 1}]
  - name: KeptlogStandbyBehind
    interval: 1m
    input_series:
      - {series: 'keptlog_standby_behind_seconds{job="keptlog-standby", instance="standby-1"}', values: '1x20 60+60x40'}
      - {series: 'keptlog_standby_behind_seconds{job="keptlog-standby", instance="standby-2"}', values: '1x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogStandbyBehind", instance="standby-1"}', value: 1}]
  - name: KeptlogArchiveHasHoles
    interval: 1m
    input_series:
      - {series: 'keptlog_archive_holes{job="keptlog", instance="broker-1"}', values: '0x20 1x40'}
      - {series: 'keptlog_archive_holes{job="keptlog", instance="broker-2"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogArchiveHasHoles", instance="broker-1"}', value: 1}]
  - name: KeptlogArchiveDamaged
    interval: 1m
    input_series:
      - {series: 'keptlog_archive_damaged_objects{job="keptlog", instance="broker-1"}', values: '0x20 2x40'}
      - {series: 'keptlog_archive_damaged_objects{job="keptlog", instance="broker-2"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogArchiveDamaged", instance="broker-1"}', value: 1}]
  - name: KeptlogArchiveNotVerified
    interval: 1m
    input_series:
      # Time begins at 0, so the first was verified 14 days earlier.
      - {series: 'keptlog_archive_verified_timestamp_seconds{job="keptlog", instance="broker-1"}', values: '-1209600x1500'}
      - {series: 'keptlog_archive_verified_timestamp_seconds{job="keptlog", instance="broker-2"}', values: '-604800x1500'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 1490m
        exp_samples: [{labels: '{alertname="KeptlogArchiveNotVerified", instance="broker-1"}', value: 1}]
  - name: KeptlogNoSpace
    interval: 1m
    input_series:
      - {series: 'keptlog_no_space_total{job="keptlog", instance="broker-1"}', values: '0x20 0+5x40'}
      - {series: 'keptlog_no_space_total{job="keptlog", instance="broker-2"}', values: '7x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogNoSpace", instance="broker-1"}', value: 1}]
  - name: KeptlogDiskStalled
    interval: 1m
    input_series:
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="disk_stalled"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogDiskStalled", instance="broker-1"}', value: 1}]
  - name: KeptlogThreadStalled
    interval: 1m
    input_series:
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="thread_stalled"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogThreadStalled", instance="broker-1"}', value: 1}]
  - name: KeptlogLogBlocked
    interval: 1m
    input_series:
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="log_blocked"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogLogBlocked", instance="broker-1"}', value: 1}]
  - name: KeptlogDiskNearlyFull
    interval: 1m
    input_series:
      - {series: 'keptlog_disk_free_bytes{job="keptlog", instance="broker-1"}', values: '16x20 14x40'}
      - {series: 'keptlog_disk_size_bytes{job="keptlog", instance="broker-1"}', values: '100x60'}
      - {series: 'keptlog_disk_free_bytes{job="keptlog", instance="broker-2"}', values: '50x60'}
      - {series: 'keptlog_disk_size_bytes{job="keptlog", instance="broker-2"}', values: '100x60'}
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="disk_nearly_full"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogDiskNearlyFull", instance="broker-1"}', value: 1}]
  - name: KeptlogLagGrowing
    interval: 1m
    input_series:
      - {series: 'keptlog_consumer_lag_messages{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing"}', values: '5x20 5+100x40'}
      - {series: 'keptlog_consumer_lag_seconds{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing"}', values: '1x20 1+60x40'}
      - {series: 'keptlog_consumer_lag_messages{job="keptlog", instance="broker-2", stream="shop", topic="orders", group="billing"}', values: '0x60'}
      - {series: 'keptlog_consumer_lag_seconds{job="keptlog", instance="broker-2", stream="shop", topic="orders", group="billing"}', values: '0x60'}
      - {series: 'keptlog_consumer_lag_messages{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="catching-up"}', values: '9000-100x60'}
      - {series: 'keptlog_consumer_lag_seconds{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="catching-up"}', values: '900x60'}
      - {series: 'keptlog_consumer_lag_messages{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="busier"}', values: '0+1x60'}
      - {series: 'keptlog_consumer_lag_seconds{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="busier"}', values: '1x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogLagGrowing", group="billing"}', value: 1}]
  - name: KeptlogGroupWithoutWorker
    interval: 1m
    input_series:
      - {series: 'keptlog_group_ready_messages{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing"}', values: '50x60'}
      - {series: 'keptlog_group_due_retries{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing"}', values: '0x60'}
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing", reason="no_worker"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogGroupWithoutWorker", group="billing"}', value: 1}]
  - name: KeptlogGroupBehind
    interval: 1m
    input_series:
      - {series: 'keptlog_group_ready_messages{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing"}', values: '50x60'}
      - {series: 'keptlog_group_due_retries{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing"}', values: '0x60'}
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing", reason="behind"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogGroupBehind", group="billing"}', value: 1}]
  - name: KeptlogGroupPaused
    interval: 1m
    input_series:
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="paused", stream="shop", topic="orders", group="billing"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogGroupPaused", group="billing"}', value: 1}]
  - name: KeptlogGroupBlocked
    interval: 1m
    input_series:
      - {series: 'keptlog_group_blocked_messages{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing"}', values: '0x10 1x2 0x6 2x40'}
      - {series: 'keptlog_group_blocked_messages{job="keptlog", instance="broker-2", stream="shop", topic="orders", group="billing"}', values: '0x60'}
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="blocked", stream="shop", topic="orders", group="billing"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogGroupBlocked", group="billing"}', value: 1}]
  - name: KeptlogGroupHasDeadLetters
    interval: 1m
    input_series:
      - {series: 'keptlog_group_dead_messages{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing"}', values: '0x20 52x40'}
      - {series: 'keptlog_group_blocked_messages{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing"}', values: '0x20 52x40'}
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="dead_letters", stream="shop", topic="orders", group="billing"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogGroupHasDeadLetters", group="billing"}', value: 1}]
  - name: KeptlogGroupLostMessages
    interval: 1m
    input_series:
      - {series: 'keptlog_group_lost_messages{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing"}', values: '0x20 3x40'}
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="lost", stream="shop", topic="orders", group="billing"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogGroupLostMessages", group="billing"}', value: 1}]
  - name: KeptlogGroupLostResults
    interval: 1m
    input_series:
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="results_lost", stream="shop", topic="orders", group="billing"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogGroupLostResults", group="billing"}', value: 1}]
  - name: KeptlogGroupHindered
    interval: 1m
    input_series:
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="hindered", stream="shop", topic="orders", group="billing"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogGroupHindered", group="billing"}', value: 1}]
  - name: KeptlogTaskFailing
    interval: 1m
    input_series:
      - {series: 'keptlog_task_done_jobs_total{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing", task="ocr"}', values: '0+10x20 200x40'}
      - {series: 'keptlog_task_failed_tries_total{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing", task="ocr"}', values: '0+1x20 30+10x40'}
      # This task fails on one broker only, and the next one has too few tries.
      - {series: 'keptlog_task_done_jobs_total{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing", task="mail"}', values: '0x60'}
      - {series: 'keptlog_task_failed_tries_total{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing", task="mail"}', values: '0+1x60'}
      - {series: 'keptlog_task_done_jobs_total{job="keptlog", instance="broker-2", stream="shop", topic="orders", group="billing", task="mail"}', values: '0+100x60'}
      - {series: 'keptlog_task_failed_tries_total{job="keptlog", instance="broker-2", stream="shop", topic="orders", group="billing", task="mail"}', values: '0x60'}
      - {series: 'keptlog_task_done_jobs_total{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing", task="report"}', values: '0x60'}
      - {series: 'keptlog_task_failed_tries_total{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing", task="report"}', values: '0x40 2x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, task) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogTaskFailing", task="ocr"}', value: 1}]
  - name: KeptlogTaskSlower
    interval: 1m
    input_series:
      - {series: 'keptlog_task_run_seconds_count{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing", task="ocr"}', values: '0+10x60'}
      - {series: 'keptlog_task_run_seconds_sum{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing", task="ocr"}', values: '0+20x20 600+200x40'}
      # This task is slower too, but still quick, and the next one has always been slow.
      - {series: 'keptlog_task_run_seconds_count{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing", task="mail"}', values: '0+100x60'}
      - {series: 'keptlog_task_run_seconds_sum{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing", task="mail"}', values: '0+1x20 30+10x40'}
      - {series: 'keptlog_task_run_seconds_count{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing", task="report"}', values: '0+1x60'}
      - {series: 'keptlog_task_run_seconds_sum{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing", task="report"}', values: '0+600x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, task) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogTaskSlower", task="ocr"}', value: 1}]
  - name: KeptlogConsumerHoldsBackRetention
    interval: 1m
    input_series:
      - {series: 'keptlog_consumer_held_offset{job="keptlog", instance="broker-1", stream="shop", topic="orders", consumer="audit"}', values: '-1x20 0x40'}
      - {series: 'keptlog_consumer_held_offset{job="keptlog", instance="broker-1", stream="shop", topic="orders", group="billing"}', values: '-1x60'}
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="holds_back_retention", stream="shop", topic="orders", consumer="audit"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, consumer) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogConsumerHoldsBackRetention", consumer="audit"}', value: 1}]
  - name: KeptlogDiskHeldByConsumer
    interval: 1m
    input_series:
      - {series: 'keptlog_consumer_held_offset{job="keptlog", instance="node", stream="shop", topic="orders", group="billing"}', values: '-1x45 1234567x15'}
      - {series: 'keptlog_disk_free_bytes{job="keptlog", instance="node"}', values: '50x45 5x15'}
      - {series: 'keptlog_disk_size_bytes{job="keptlog", instance="node"}', values: '100x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogDiskHeldByConsumer", group="billing"}', value: 1}]
  - name: KeptlogCertificateExpires
    interval: 1m
    input_series:
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="certificate_expires"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogCertificateExpires"}', value: 1}]
  - name: KeptlogCertificateInvalid
    interval: 1m
    input_series:
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="certificate_invalid"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogCertificateInvalid"}', value: 1}]
  - name: KeptlogCredentialExpires
    interval: 1m
    input_series:
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="credential_expires"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogCredentialExpires"}', value: 1}]
  - name: KeptlogIssuerUnreachable
    interval: 1m
    input_series:
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="issuer_unreachable"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogIssuerUnreachable"}', value: 1}]
  - name: KeptlogAtRiskForLong
    interval: 1m
    input_series:
      - {series: 'keptlog_at_risk_age_seconds{job="keptlog", instance="broker-1"}', values: '9x20 11x40'}
      - {series: 'keptlog_at_risk_age_seconds{job="keptlog", instance="broker-2"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogAtRiskForLong", instance="broker-1"}', value: 1}]
  - name: KeptlogSlowSync
    interval: 1m
    input_series:
      - {series: 'keptlog_sync_seconds_bucket{job="keptlog", instance="broker-1", le="0.5"}', values: '0+100x20 2000+50x40'}
      - {series: 'keptlog_sync_seconds_bucket{job="keptlog", instance="broker-1", le="1"}', values: '0+100x60'}
      - {series: 'keptlog_sync_seconds_bucket{job="keptlog", instance="broker-1", le="+Inf"}', values: '0+100x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogSlowSync", instance="broker-1"}', value: 1}]
  - name: KeptlogSlowAcknowledgement
    interval: 1m
    input_series:
      - {series: 'keptlog_publish_latency_seconds_bucket{job="keptlog", instance="broker-1", durability="persisted", le="1"}', values: '0+100x20 2000+50x40'}
      - {series: 'keptlog_publish_latency_seconds_bucket{job="keptlog", instance="broker-1", durability="persisted", le="5"}', values: '0+100x60'}
      - {series: 'keptlog_publish_latency_seconds_bucket{job="keptlog", instance="broker-1", durability="persisted", le="+Inf"}', values: '0+100x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, durability) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogSlowAcknowledgement", durability="persisted"}', value: 1}]
  - name: KeptlogDiskDoubtful
    interval: 1m
    input_series:
      - {series: 'keptlog_disk_doubts{job="keptlog", instance="broker-1"}', values: '0x20 1x40'}
      - {series: 'keptlog_disk_doubts{job="keptlog", instance="broker-2"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogDiskDoubtful", instance="broker-1"}', value: 1}]
  - name: KeptlogReportOpen
    interval: 1m
    input_series:
      - {series: 'keptlog_recovery_open_reports{job="keptlog", instance="broker-1"}', values: '0x20 1x40'}
      - {series: 'keptlog_recovery_open_reports{job="keptlog", instance="broker-2"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogReportOpen", instance="broker-1"}', value: 1}]
  - name: KeptlogServerErrors
    interval: 1m
    input_series:
      - {series: 'http_server_requests_seconds_count{job="keptlog", instance="broker-1", status="503"}', values: '0+50x20 1000+100x40'}
      - {series: 'http_server_requests_seconds_count{job="keptlog", instance="broker-1", status="200"}', values: '0+9000x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogServerErrors", instance="broker-1"}', value: 1}]
  - name: KeptlogTooFewBookies
    interval: 1m
    input_series:
      - {series: 'keptlog_stream_missing_bookies{job="keptlog", instance="broker-1", stream="7"}', values: '0x20 2x40'}
      - {series: 'keptlog_stream_missing_bookies{job="keptlog", instance="broker-2", stream="7"}', values: '0x20 2x40'}
      - {series: 'keptlog_stream_missing_bookies{job="keptlog", instance="broker-1", stream="8"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogTooFewBookies", stream="7"}', value: 1}]
  - name: KeptlogNoSpareBookie
    interval: 1m
    input_series:
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="no_spare_bookie"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogNoSpareBookie"}', value: 1}]
  - name: KeptlogMetadataLarge
    interval: 1m
    input_series:
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="metadata_large"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogMetadataLarge"}', value: 1}]
  - name: KeptlogSubscriptionBroken
    interval: 1m
    input_series:
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="subscription_broken"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogSubscriptionBroken"}', value: 1}]
  - name: KeptlogScheduleFailing
    interval: 1m
    input_series:
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="schedule_failing"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogScheduleFailing"}', value: 1}]
  - name: KeptlogPublishFailing
    interval: 1m
    input_series:
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="publish_failing"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogPublishFailing"}', value: 1}]
  - name: KeptlogNotRedundant
    interval: 1m
    input_series:
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="not_redundant"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogNotRedundant"}', value: 1}]
  - name: KeptlogZooKeeperServerDown
    interval: 1m
    input_series:
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="zookeeper_down"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogZooKeeperServerDown"}', value: 1}]
  - name: KeptlogUnderReplicatedLedgers
    interval: 1m
    input_series:
      - {series: 'keptlog_under_replicated_ledgers{job="keptlog", instance="broker-1"}', values: '0x20 4x40'}
      - {series: 'keptlog_under_replicated_ledgers{job="keptlog", instance="broker-2"}', values: '0x20 4x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogUnderReplicatedLedgers", job="keptlog"}', value: 1}]
  - name: KeptlogBelowWriteQuorum
    interval: 1m
    input_series:
      - {series: 'keptlog_stream_below_write_quorum_messages{job="keptlog", instance="broker-1", stream="7"}', values: '0x20 9x40'}
      - {series: 'keptlog_stream_below_write_quorum_messages{job="keptlog", instance="broker-2", stream="7"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogBelowWriteQuorum", stream="7"}', value: 1}]
  - name: KeptlogBelowAckQuorum
    interval: 1m
    input_series:
      - {series: 'keptlog_stream_below_ack_quorum_messages{job="keptlog", instance="broker-1", stream="7"}', values: '0x20 9x40'}
      - {series: 'keptlog_stream_below_ack_quorum_messages{job="keptlog", instance="broker-2", stream="7"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogBelowAckQuorum", stream="7"}', value: 1}]
  - name: KeptlogMessagesLost
    interval: 1m
    input_series:
      - {series: 'keptlog_stream_lost_messages{job="keptlog", instance="broker-1", stream="7"}', values: '0x20 9x40'}
      - {series: 'keptlog_stream_lost_messages{job="keptlog", instance="broker-2", stream="7"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogMessagesLost", stream="7"}', value: 1}]
  - name: KeptlogBookieDown
    interval: 1m
    input_series:
      - {series: 'keptlog_bookie_status{job="keptlog", instance="broker-1", bookie="b1"}', values: '1x20 -1x40'}
      - {series: 'keptlog_bookie_status{job="keptlog", instance="broker-2", bookie="b1"}', values: '1x20 -1x40'}
      - {series: 'keptlog_bookie_answers{job="keptlog", instance="broker-1", bookie="b1"}', values: '1x20 0x40'}
      - {series: 'keptlog_bookie_answers{job="keptlog", instance="broker-2", bookie="b1"}', values: '1x20 0x40'}
      - {series: 'keptlog_bookie_status{job="keptlog", instance="broker-1", bookie="b2"}', values: '1x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, bookie) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogBookieDown", bookie="b1"}', value: 1}]
  - name: KeptlogBookieSilent
    interval: 1m
    input_series:
      - {series: 'keptlog_bookie_status{job="keptlog", instance="broker-1", bookie="b1"}', values: '1x20 _x40'}
      - {series: 'keptlog_bookie_status{job="keptlog", instance="broker-2", bookie="b1"}', values: '1x60'}
      - {series: 'keptlog_bookie_answers{job="keptlog", instance="broker-1", bookie="b1"}', values: '1x20 0x40'}
      - {series: 'keptlog_bookie_answers{job="keptlog", instance="broker-2", bookie="b1"}', values: '1x60'}
      - {series: 'keptlog_bookie_answers{job="keptlog", instance="broker-1", bookie="b2"}', values: '1x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, bookie) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogBookieSilent", bookie="b1"}', value: 1}]
  - name: KeptlogBookieReadOnly
    interval: 1m
    input_series:
      - {series: 'keptlog_bookie_status{job="keptlog", instance="broker-1", bookie="b1"}', values: '1x20 0x40'}
      - {series: 'keptlog_bookie_status{job="keptlog", instance="broker-2", bookie="b1"}', values: '1x20 0x40'}
      - {series: 'keptlog_bookie_status{job="keptlog", instance="broker-1", bookie="b2"}', values: '1x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, bookie) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogBookieReadOnly", bookie="b1"}', value: 1}]
  - name: KeptlogBookieNearlyFull
    interval: 1m
    input_series:
      - {series: 'keptlog_bookie_disk_used_ratio{job="keptlog", instance="broker-1", bookie="b1"}', values: '0.84x20 0.86x40'}
      - {series: 'keptlog_bookie_disk_used_ratio{job="keptlog", instance="broker-2", bookie="b1"}', values: '0.84x20 0.86x40'}
      - {series: 'keptlog_bookie_disk_used_ratio{job="keptlog", instance="broker-1", bookie="b2"}', values: '0.1x60'}
      - {series: 'keptlog_attention{job="keptlog", instance="broker-1", reason="bookie_nearly_full", bookie="b1"}', values: '_x21 1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, bookie) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogBookieNearlyFull", bookie="b1"}', value: 1}]
  - name: KeptlogBookieSlow
    interval: 1m
    input_series:
      - {series: 'keptlog_bookie_journal_sync_seconds{job="keptlog", instance="broker-1", bookie="b1", quantile="0.99"}', values: '0.4x20 0.6x40'}
      - {series: 'keptlog_bookie_journal_sync_seconds{job="keptlog", instance="broker-2", bookie="b1", quantile="0.99"}', values: '0.4x20 0.6x40'}
      - {series: 'keptlog_bookie_add_seconds{job="keptlog", instance="broker-1", bookie="b2"}', values: '0.4x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, bookie) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogBookieSlow", bookie="b1"}', value: 1}]
  - name: KeptlogBookieSlow
    interval: 1m
    input_series:
      - {series: 'keptlog_bookie_journal_sync_seconds{job="keptlog", instance="broker-1", bookie="b1", quantile="0.99"}', values: '0.4x60'}
      - {series: 'keptlog_bookie_journal_sync_seconds{job="keptlog", instance="broker-2", bookie="b1", quantile="0.99"}', values: '0.4x60'}
      - {series: 'keptlog_bookie_add_seconds{job="keptlog", instance="broker-1", bookie="b2"}', values: '0.4x20 0.6x40'}
      - {series: 'keptlog_bookie_add_seconds{job="keptlog", instance="broker-2", bookie="b2"}', values: '0.1x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, bookie) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogBookieSlow", bookie="b2"}', value: 1}]
  - name: KeptlogBookieOneDisk
    interval: 1m
    input_series:
      - {series: 'keptlog_bookie_journal_shares_disk{job="keptlog", instance="broker-1", bookie="b1"}', values: '0x20 1x40'}
      - {series: 'keptlog_bookie_journal_shares_disk{job="keptlog", instance="broker-2", bookie="b1"}', values: '0x20 1x40'}
      - {series: 'keptlog_bookie_journal_shares_disk{job="keptlog", instance="broker-1", bookie="b2"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, bookie) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogBookieOneDisk", bookie="b1"}', value: 1}]
  - name: KeptlogBrokerWithoutSession
    interval: 1m
    input_series:
      - {series: 'keptlog_cluster_session{job="keptlog", instance="broker-1"}', values: '1x20 0x40'}
      - {series: 'keptlog_cluster_session{job="keptlog", instance="broker-2"}', values: '1x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogBrokerWithoutSession", instance="broker-1"}', value: 1}]
  - name: KeptlogPartitionsWithoutOwner
    interval: 1m
    input_series:
      - {series: 'keptlog_cluster_partitions{job="keptlog", instance="broker-1"}', values: '12x60'}
      - {series: 'keptlog_cluster_partitions{job="keptlog", instance="broker-2"}', values: '12x60'}
      - {series: 'keptlog_partitions{job="keptlog", instance="broker-1"}', values: '6x20 5x40'}
      - {series: 'keptlog_partitions{job="keptlog", instance="broker-2"}', values: '6x60'}
      - {series: 'keptlog_cluster_session{job="keptlog", instance="broker-1"}', values: '1x60'}
      - {series: 'keptlog_cluster_session{job="keptlog", instance="broker-2"}', values: '1x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogPartitionsWithoutOwner", job="keptlog"}', value: 1}]
  - name: KeptlogPendingBytesNearLimit
    interval: 1m
    input_series:
      - {series: 'keptlog_cluster_pending_bytes{job="keptlog", instance="broker-1"}', values: '10x20 23x40'}
      - {series: 'keptlog_cluster_pending_bytes{job="keptlog", instance="broker-2"}', values: '0x60'}
      - {series: 'keptlog_cluster_pending_limit_bytes{job="keptlog", instance="broker-1"}', values: '64x60'}
      - {series: 'keptlog_cluster_pending_limit_bytes{job="keptlog", instance="broker-2"}', values: '64x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="KeptlogPendingBytesNearLimit", instance="broker-1"}', value: 1}]
