# Tests of alerts.yaml, for promtool test rules. Each check lists all alerts that fire, so a double alert fails it.
rule_files: [alerts.yaml]
tests:
  - name: a finding fires once it lasts, and a note never
    interval: 1m
    input_series:
      - {series: 'lockstep_finding{name="shop", code="no-primary", severity="error", where="a:1"}', values: 1x10}
      - {series: 'lockstep_finding{name="shop", code="replica-down", severity="warn", where="a:1"}', values: 1x10}
      - {series: 'lockstep_finding{name="shop", code="one-host", severity="note", where="a:1"}', values: 1x10}
    promql_expr_test:
      - expr: &firing count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 0m
        exp_samples: []
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="LockstepError"}', value: 1}
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="LockstepError"}', value: 1}
          - {labels: '{alertname="LockstepWarning"}', value: 1}

  - name: lost data and a lagging replica are one alert each, and an accepted finding is none
    interval: 1m
    input_series:
      - {series: 'lockstep_finding{name="shop", code="data-lost", severity="error", where="slots 0-5460"}', values: _x2 1x10}
      - {series: 'lockstep_data_losses_total{name="shop"}', values: 0 0 1x10}
      - {series: 'lockstep_keys{name="shop", shard="a", label="slots 0-5460"}', values: 10000 10000 0x10}
      - {series: 'lockstep_finding{name="shop", code="replica-lagging", severity="warn", where="a:1"}', values: 1x10}
      - {series: 'lockstep_replica_lag_seconds{name="shop", shard="a", server="a:1"}', values: 110x10}
      - {series: 'lockstep_finding_accepted{name="shop", code="empty-restart", severity="error", where="a:2"}', values: 1x10}
    promql_expr_test:
      - expr: count by (alertname, code) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="LockstepError", code="data-lost"}', value: 1}
          - {labels: '{alertname="LockstepWarning", code="replica-lagging"}', value: 1}

  - name: a failover that watch and two instances count is one alert
    interval: 1m
    input_series:
      - {series: 'lockstep_health{job="w", instance="w", name="shop"}', values: 0x30}
      - {series: 'lockstep_failovers_total{job="w", instance="w", name="shop"}', values: 0x4 1x30}
      - {series: 'lockstep_failovers_total{job="app", instance="a"}', values: 0x3 1x30}
      - {series: 'lockstep_failovers_total{job="app", instance="b"}', values: 0x5 1x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="LockstepFailover"}', value: 1}
      - expr: *firing
        eval_time: 15m
        exp_samples: []

  - name: without watch the application tells of a failover and its loss
    interval: 1m
    input_series:
      - {series: 'lockstep_failovers_total{job="app", instance="a"}', values: 0x4 1x30}
      - {series: 'lockstep_failovers_total{job="app", instance="b"}', values: 0x4 1x30}
      - {series: 'lockstep_writes_lost_total{job="app", instance="a"}', values: 0x4 1x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="LockstepFailover"}', value: 1}
          - {labels: '{alertname="LockstepDataLost"}', value: 1}

  - name: a rollback counts only with a failover
    interval: 1m
    input_series:
      - {series: 'lockstep_rollbacks_total{job="app", instance="a"}', values: 0x4 1x30}
      - {series: 'lockstep_failovers_total{job="app", instance="a"}', values: 0x7 1x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 6m
        exp_samples: []
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="LockstepDataLost"}', value: 1}

  - name: a failed alarm, then watch ends; other targets are not ours
    interval: 1m
    input_series:
      - {series: 'lockstep_alarms_failed_total{job="w", instance="w"}', values: 0 1 1 stale}
      - {series: 'lockstep_health{job="w", instance="w", name="shop"}', values: 0 0 0 stale}
      - {series: 'up{job="w", instance="w"}', values: 1 1 1 0x30}
      - {series: 'up{job="app", instance="a"}', values: 0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="LockstepAlarmsFail"}', value: 1}
      - expr: *firing
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="LockstepDown"}', value: 1}

  - name: a receiver that stays away is one alert until it is back
    interval: 1m
    input_series:
      - {series: 'lockstep_alarms_failed_total{job="w", instance="w"}', values: 0 0 1x50}
      - {series: 'lockstep_alarms_waiting{job="w", instance="w", receiver="slack a"}', values: 0 0 1x38 0x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: &failing
          - {labels: '{alertname="LockstepAlarmsFail"}', value: 1}
      - expr: *firing
        eval_time: 35m
        exp_samples: *failing
      - expr: *firing
        eval_time: 43m
        exp_samples: []

  - name: the pod of a watch is gone until another has its name, whatever else the job has
    interval: 1m
    input_series:
      - {series: 'up{job="pods", instance="old"}', values: 1x4 stale}
      - {series: 'lockstep_health{job="pods", instance="old", name="shop"}', values: 0x4 stale}
      - {series: 'lockstep_health{job="pods", instance="old", name="retired"}', values: 0x4 stale}
      - {series: 'up{job="pods", instance="other"}', values: 1x40}
      - {series: 'lockstep_health{job="pods", instance="other", name="sessions"}', values: 0x40}
      - {series: 'up{job="pods", instance="new"}', values: _x10 0x9 1x20}
      - {series: 'lockstep_health{job="pods", instance="new", name="shop"}', values: _x20 0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 8m
        exp_samples: []
      - expr: *firing
        eval_time: 18m
        exp_samples:
          - {labels: '{alertname="LockstepGone"}', value: 1}
      - expr: *firing
        eval_time: 30m
        exp_samples: []

  - name: the pod of a sync is gone, replaced, and then down
    interval: 1m
    input_series:
      - {series: 'up{job="s", instance="old"}', values: 1x4 stale}
      - {series: 'lockstep_sync_hindered{job="s", instance="old"}', values: 0x4 stale}
      - {series: 'up{job="s", instance="new"}', values: _x20 1x9 0x20}
      - {series: 'lockstep_sync_hindered{job="s", instance="new"}', values: _x20 0x9 stale}
    promql_expr_test:
      - expr: *firing
        eval_time: 18m
        exp_samples:
          - {labels: '{alertname="LockstepGone"}', value: 1}
      - expr: *firing
        eval_time: 28m
        exp_samples: []
      - expr: *firing
        eval_time: 45m
        exp_samples:
          - {labels: '{alertname="LockstepDown"}', value: 1}

  - name: the pod of one member is gone, replaced, and then down
    interval: 1m
    input_series:
      - {series: 'up{job="m", instance="a"}', values: 1x50}
      - {series: 'lockstep_sync_hindered{job="m", instance="a"}', values: 0x50}
      - {series: 'lockstep_sync_members{job="m", instance="a", member="0"}', values: 2x50}
      - {series: 'up{job="m", instance="old"}', values: 1x4 stale}
      - {series: 'lockstep_sync_hindered{job="m", instance="old"}', values: 0x4 stale}
      - {series: 'lockstep_sync_members{job="m", instance="old", member="1"}', values: 2x4 stale}
      - {series: 'up{job="m", instance="new"}', values: _x20 1x9 0x20}
      - {series: 'lockstep_sync_hindered{job="m", instance="new"}', values: _x20 0x9 stale}
      - {series: 'lockstep_sync_members{job="m", instance="new", member="1"}', values: _x20 2x9 stale}
    promql_expr_test:
      - expr: *firing
        eval_time: 18m
        exp_samples:
          - {labels: '{alertname="LockstepMemberMissing"}', value: 1}
      - expr: *firing
        eval_time: 28m
        exp_samples: []
      - expr: *firing
        eval_time: 45m
        exp_samples:
          - {labels: '{alertname="LockstepDown"}', value: 1}

  - name: a hindered copy is not also behind
    interval: 1m
    input_series:
      - {series: 'lockstep_sync_hindered{job="s", instance="s"}', values: 1x10 0x10}
      - {series: 'lockstep_sync_lag_seconds{job="s", instance="s"}', values: 60x21}
    promql_expr_test:
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="LockstepCopyHindered"}', value: 1}
      - expr: *firing
        eval_time: 18m
        exp_samples:
          - {labels: '{alertname="LockstepCopyBehind"}', value: 1}

  - name: a slow link that times out now and then
    interval: 1m
    input_series:
      - {series: 'lockstep_sync_hindered{job="s", instance="s"}', values: 0 0 1 0 0 1 0 0 1 0}
      - {series: 'lockstep_sync_lag_seconds{job="s", instance="s"}', values: 20x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="LockstepCopyBehind"}', value: 1}

  - name: a copy that does not catch up, and differs
    interval: 1m
    input_series:
      - {series: 'lockstep_sync_hindered{job="s", instance="s"}', values: 0x10}
      - {series: 'lockstep_sync_shards{job="s", instance="s", phase="full_copy"}', values: 1x10}
      - {series: 'lockstep_verify_different{job="s", instance="s"}', values: 3x10}
      - {series: 'lockstep_verify_age_seconds{job="s", instance="s"}', values: 5x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="LockstepCopyBehind"}', value: 1}
          - {labels: '{alertname="LockstepCopyDiffers"}', value: 1}

  - name: a comparison is overdue
    interval: 1m
    input_series:
      - {series: 'lockstep_verify_age_seconds{job="s", instance="s"}', values: 172700+60x5}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples: []
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="LockstepCopyUnverified"}', value: 1}

  - name: the metrics that watch repeats of a copy raise nothing
    interval: 1m
    input_series:
      - {series: 'lockstep_sync_lag_seconds{job="w", instance="w", name="shop"}', values: 60x10}
      - {series: 'lockstep_verify_different{job="w", instance="w", name="shop"}', values: 3x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 8m
        exp_samples: []

  - name: a short wait raises nothing, and a lasting one is one alert
    interval: 1m
    input_series:
      - {series: 'lockstep_calls_held_total{job="app", instance="a"}', values: 0 9x9 10+10x10}
      - {series: 'lockstep_cache_bypassed_total{job="app", instance="a"}', values: 0x10 10+10x10}
      - {series: 'lockstep_readthrough_unfilled_total{job="app", instance="a", cache="c"}', values: 0x10 10+10x10}
      - {series: 'lockstep_readthrough_loads_total{job="app", instance="a", cache="c"}', values: 0x10 10+10x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="LockstepRedisUnavailable"}', value: 1}

  - name: replicas answer no more, and a cache keeps little
    interval: 1m
    input_series:
      - {series: 'lockstep_reads_total{job="app", instance="a", copy="replica"}', values: 5x10}
      - {series: 'lockstep_reads_total{job="app", instance="a", copy="primary"}', values: 0+10x10}
      - {series: 'lockstep_readthrough_unfilled_total{job="app", instance="a", cache="c"}', values: 0+6x10}
      - {series: 'lockstep_readthrough_loads_total{job="app", instance="a", cache="c"}', values: 0+10x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 3m
        exp_samples: []
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="LockstepReplicasUnused"}', value: 1}
          - {labels: '{alertname="LockstepCacheUnfilled"}', value: 1}

  - name: a followed cache fires when no process has a proof within the bound
    interval: 1m
    input_series:
      - {series: 'lockstep_readthrough_follow_proof_age_seconds{job="app", instance="a", cache="c"}', values: 1x4 60+60x6}
      - {series: 'lockstep_readthrough_follow_bound_seconds{job="app", instance="a", cache="c"}', values: 10x11}
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="LockstepCacheUnfollowed"}', value: 1}

  - name: a proxy fires without a primary, but not in a failover
    interval: 1m
    input_series:
      - {series: 'lockstep_proxy_primary_available{job="proxy", instance="a"}', values: 1 0 0 1 0x4}
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples: []
      - expr: *firing
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="LockstepProxyWithoutPrimary"}', value: 1}

  - name: a proxy fires for a lasting risk, but not while a password is rotated
    interval: 1m
    input_series:
      - {series: 'lockstep_proxy_risk{job="proxy", instance="a", cause="login"}', values: 0 1 1 0 1x4}
      - {series: 'lockstep_proxy_risk{job="proxy", instance="a", cause="sentinels"}', values: 0x8}
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples: []
      - expr: *firing
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="LockstepProxyAtRisk"}', value: 1}
