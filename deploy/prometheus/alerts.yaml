# Alert rules for the metrics of Lockstep. They need no particular job name, and a scrape interval of a minute or less.
# Scrape a copy either through watch (--copy) or directly. With both, each of its problems raises two alerts.
groups:
  - name: lockstep-watch
    rules:
      # Findings cover lost data, lag, servers, sentinels, copies and backups, so the other metrics of watch need no rule.
      # An accepted finding is not among them.
      - alert: LockstepError
        expr: lockstep_finding{severity="error"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.name }}: {{ $labels.code }} at {{ $labels.where }}. See the Lockstep watch dashboard for the fix.'
      - alert: LockstepWarning
        expr: lockstep_finding{severity="warn"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.name }}: {{ $labels.code }} at {{ $labels.where }}. See the Lockstep watch dashboard for the fix.'
      # Watch and every application count the same failover. The count of the applications matters only if watch has none.
      - alert: LockstepFailover
        expr: |
          max by (name) (increase(lockstep_failovers_total[10m]) > 0 and lockstep_health)
          or on () max by (job) (increase(lockstep_failovers_total[10m]) > 0)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.name $labels.job }}: a primary has changed. Investigate if this failover was not planned.'
      # An alarm counts as failed once. The second part holds for as long as watch keeps trying.
      - alert: LockstepAlarmsFail
        expr: |
          increase(lockstep_alarms_failed_total[15m]) > 0
          or max without (receiver) (min_over_time(lockstep_alarms_waiting[5m]) > 0 and lockstep_alarms_waiting offset 5m)
        labels: {severity: warning}
        annotations:
          summary: 'Lockstep watch at {{ $labels.instance }} could not deliver an alarm. Check its log.'
      # The second part picks the targets that were a watch or a sync within the last day.
      - alert: LockstepDown
        expr: |
          up == 0 and on (job, instance)
          (last_over_time(lockstep_alarms_failed_total[1d]) or last_over_time(lockstep_sync_hindered[1d]))
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'Lockstep watch or sync at {{ $labels.instance }} is not responding. Check its log and restart it.'
      # Prometheus drops the target of a pod that is gone, so up is not 0 but absent. A new pod is another instance: a watch counts as
      # replaced if a target has one of its names, and a sync if its job has one. The alert ends after a day; silence a planned end.
      - alert: LockstepGone
        expr: |
          group by (job) (
            last_over_time(lockstep_health[1d]) unless on (job, instance) (
              last_over_time(lockstep_health[1d]) and on (name)
              (lockstep_health or last_over_time(lockstep_health[1d]) and on (job, instance) up == 0)
            )
            or last_over_time(lockstep_sync_hindered[1d]) unless on (job)
            (lockstep_sync_hindered or last_over_time(lockstep_sync_hindered[1d]) and on (job, instance) up)
          )
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'A Lockstep watch or sync process of job {{ $labels.job }} has disappeared and was not replaced. Check why it does not start.'

  # Watch repeats some metrics of a copy, but not lockstep_sync_hindered and lockstep_verify_age_seconds. So these rules leave its
  # copies to the findings. They also report only the cause: a hindered copy is not reported as behind, too.
  - name: lockstep-sync
    rules:
      - alert: LockstepCopyHindered
        expr: lockstep_sync_hindered > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Lockstep sync at {{ $labels.instance }} is making no progress. Check its log.'
      - alert: LockstepCopyBehind
        expr: |
          min_over_time(lockstep_sync_hindered[2m]) == 0 and
          (lockstep_sync_lag_seconds > 10 or sum without (phase) (lockstep_sync_shards{phase!="live"}) > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Lockstep sync at {{ $labels.instance }} is lagging by more than 10 s, or has not caught up yet.'
      # LockstepGone is content with one member. This needs a job for each copy. A member that is down is left to LockstepDown.
      - alert: LockstepMemberMissing
        expr: |
          max by (job) (lockstep_sync_members) - count by (job) (group by (job, member) (
            lockstep_sync_members or last_over_time(lockstep_sync_members[1d]) and on (job, instance) up == 0
          )) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'Lockstep sync job {{ $labels.job }} is missing {{ $value }} of its processes (members). Check why they do not start.'
      - alert: LockstepCopyDiffers
        expr: lockstep_verify_different > 0 and lockstep_verify_age_seconds
        labels: {severity: critical}
        annotations:
          summary: 'Lockstep sync at {{ $labels.instance }} found keys that differ between source and target. Run lockstep verify to list them.'
      # Two days. Raise that if --verify-every is longer than a day.
      - alert: LockstepCopyUnverified
        expr: lockstep_verify_age_seconds > 2 * 86400
        labels: {severity: warning}
        annotations:
          summary: 'Lockstep sync at {{ $labels.instance }} has not completed a comparison of source and target for two days. Check its log.'

  - name: lockstep-proxy
    rules:
      - alert: LockstepProxyWithoutPrimary
        expr: lockstep_proxy_primary_available == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }}: the proxy cannot reach a primary. Check its log.'
      - alert: LockstepProxyAtRisk
        expr: lockstep_proxy_risk == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }}: the proxy may fail at the next failover ({{ $labels.cause }}). Check its log.'

  # One alert for each job, however many instances the application has.
  - name: lockstep-client
    rules:
      # A rollback without a failover may come from a forged session token, which must not wake anybody.
      - alert: LockstepDataLost
        expr: |
          sum by (job) (increase(lockstep_writes_lost_total[10m])) > 0
          or sum by (job) (increase(lockstep_rollbacks_total[10m]) and increase(lockstep_failovers_total[10m]) > 0) > 0
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.job }}: a failover lost data that the application had written or read.'
      # One short outage stays in the window for two minutes, so only a lasting one reaches three.
      - alert: LockstepRedisUnavailable
        expr: |
          sum by (job) (rate(lockstep_calls_held_total[2m])) > 0
          or sum by (job) (rate(lockstep_cache_bypassed_total[2m])) > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.job }}: calls keep waiting for a primary, or cache reads go to the database.'
      - alert: LockstepReplicasUnused
        expr: |
          sum by (job) (rate(lockstep_reads_total{copy="replica"}[2m])) == 0
          and sum by (job) (rate(lockstep_reads_total{copy="primary"}[2m])) > 0
          and sum by (job) (lockstep_reads_total{copy="replica"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.job }}: replicas no longer serve reads. They may be down or lagging.'
      - alert: LockstepCacheUnfilled
        expr: |
          sum by (job, cache) (rate(lockstep_readthrough_unfilled_total[2m]))
          > sum by (job, cache) (rate(lockstep_readthrough_loads_total[2m])) / 2
          unless on (job) rate(lockstep_cache_bypassed_total[2m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.job }}: the cache {{ $labels.cache }} stores less than half of the values it loads.'
      - alert: LockstepCacheUnfollowed
        expr: |
          min by (job, cache) (lockstep_readthrough_follow_proof_age_seconds)
          > max by (job, cache) (lockstep_readthrough_follow_bound_seconds)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.job }}: no change log follower is keeping up for the cache {{ $labels.cache }}, so its values expire after the staleness bound.'
