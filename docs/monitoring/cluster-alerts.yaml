# Alert rules for Prometheus, for Cluster; those for Node are in node-alerts.yaml. They take one `job` for one cluster: else add the labels
# that tell your clusters apart to every `by` and `on`. Each alert has an entry in ../operating/runbook.md.
groups:
  - name: cluster-partitions
    rules:
      - alert: ClusterNoMajority
        expr: |
          max by (job) (clusterkit_has_majority) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "No member of {{ $labels.job }} reaches the quorum."
          description: >-
            No partition has a leader. Start the missing members, etcd or PostgreSQL. If they are permanently gone, run recover.

      - alert: ClusterMemberCutOff
        expr: |
          clusterkit_has_majority == 0 and on (job) max by (job) (clusterkit_has_majority) == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} does not reach the quorum, while others do."
          description: >-
            It leads nothing. Its /cluster/health/detailed says whom it waits for.

      - alert: ClusterPartitionsWithoutLeader
        expr: |
          min by (job) (clusterkit_partitions_without_leader and clusterkit_has_majority == 1) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have no leader."
          description: >-
            Their keys cannot be read or written. Start a member that has their replicas; the dashboard shows which.

      - alert: ClusterPartitionLost
        expr: |
          max by (job) (
            # increase() misses a loss that a new member counts before its first scrape.
            (clusterkit_partitions_lost_total unless last_over_time(clusterkit_partitions_lost_total[1d] offset 15m))
            or increase(clusterkit_partitions_lost_total[15m])
          ) > 0
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: "Partitions of {{ $labels.job }} lost all their in-sync replicas."
          description: >-
            Acknowledged writes may be gone. The members' logs name the partitions.

      - alert: ClusterUnderReplicated
        expr: |
          max by (job) (clusterkit_partitions_under_replicated and clusterkit_has_majority == 1) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} are under-replicated."
          description: >-
            One more failure may stop their writes. Look for members that are down, full disks and hooks that fail.

      - alert: ClusterMemberDown
        expr: |
          max by (job) (clusterkit_members_down and clusterkit_has_majority == 1) > 0
          or max by (job) (clusterkit_members_missing and clusterkit_has_majority == 1) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} members of {{ $labels.job }} are unreachable or evicted."
          description: >-
            Start or replace them, or remove those that are permanently gone.

      - alert: ClusterMemberFlapping
        expr: |
          max by (job, node_id) (increase(clusterkit_health_check_failures_total[15m])) > 3
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.node_id }} keeps losing its lease."
          description: >-
            It crashes, or blocks its event loop for longer than leaseMs. Each time its keys wait for a new leader.

      - alert: ClusterSplit
        expr: |
          count by (job) (clusterkit_ready == 1) > max by (job) (clusterkit_nodes_total and clusterkit_has_majority == 1)
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }} has more ready processes than any of them counts members."
          description: >-
            There are two clusters, each with leaders of its own. Stop the members of one, and give all the same seeds.

      - alert: ClusterMovesStuck
        expr: |
          max by (job) (clusterkit_partitions_moving and clusterkit_has_majority == 1) > 0
            unless max by (job) (increase(clusterkit_partition_migrations_total[15m])) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} are moving, and no transfer completes."
          description: >-
            A hook hangs, or the limits of provide are too low. The dashboard shows the progress.

      - alert: ClusterHookFailing
        expr: |
          increase(clusterkit_hook_errors_total[5m]) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The hook {{ $labels.hook }} keeps failing on {{ $labels.instance }}."
          description: >-
            It is called again until it succeeds. The log has the error and the partition.

  - name: cluster-data
    rules:
      - alert: ClusterStoreFailing
        expr: |
          sum by (job, store, collection, reason) (rate(clusterkit_store_failures_total[2m])) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Calls to the {{ or $labels.collection \"store\" }} {{ $labels.store }} keep failing with {{ $labels.reason }}."
          description: >-
            The reason names the cause, and /cluster/health/detailed the remedy.

      - alert: ClusterStoreSlow
        expr: |
          histogram_quantile(0.99, sum by (job, store, collection, op, le) (rate(clusterkit_store_call_duration_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "One {{ $labels.op }} in 100 of the {{ or $labels.collection \"store\" }} {{ $labels.store }} takes over 250 ms."
          description: >-
            Look for a member with a blocked event loop, a slow disk or a slow link.

      - alert: ClusterStoreNearlyFull
        expr: |
          clusterkit_store_bytes / clusterkit_store_limit_bytes > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanizePercentage }} of the maxBytes of the {{ or $labels.collection \"store\" }} {{ $labels.store }} is in use on {{ $labels.instance }}."
          description: >-
            At the limit, writes that add data fail. Delete data, set ttlMs or raise maxBytes.

      - alert: ClusterMemoryNearlyFull
        expr: |
          clusterkit_data_pinned_bytes / clusterkit_data_budget_bytes > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Data takes {{ $value | humanizePercentage }} of the memory budget of {{ $labels.instance }}."
          description: >-
            At the limit writes that add data fail. Delete data, add members or raise maxDataBytes.

      - alert: ClusterClockSkew
        expr: |
          abs(clusterkit_clock_skew_seconds) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from most members' by {{ $value | humanizeDuration }}."
          description: >-
            Its jobs and alarms run early or late. Synchronize the clock of its machine.

      - alert: ClusterJobFailing
        expr: |
          increase(max by (job, name, outcome) (clusterkit_job_runs_total{outcome=~"failed|lost"})[15m:1m]) > 0
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "A run of the job {{ $labels.name }} has ended as {{ $labels.outcome }}."
          description: >-
            The command jobs shows its last runs and their errors.

      - alert: ClusterJobMissed
        expr: |
          increase(max by (job, name) (clusterkit_job_runs_total{outcome="missed"})[15m:1m]) > 0
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "Runs of the job {{ $labels.name }} were missed."
          description: >-
            No member could start them in time. Check whether their work must be made up for.

      - alert: ClusterJobOverdue
        expr: |
          max by (job, name) (clusterkit_job_overdue_seconds) > 300
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "A run of the job {{ $labels.name }} has been due for {{ $value | humanizeDuration }}."
          description: >-
            The previous run has not ended. Find what hangs, and set timeoutMs.

      - alert: ClusterJobUndeclared
        expr: |
          max by (job, name) (max_over_time(clusterkit_job_overdue_seconds[1h]))
            unless max by (job, name) (clusterkit_job_overdue_seconds)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "No running member declares the job {{ $labels.name }} any more."
          description: >-
            It does not run. Start the members that declare it, unless you removed it on purpose.

      - alert: ClusterLockWaitLong
        expr: |
          clusterkit_lock_longest_wait_seconds > 300
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "A call on {{ $labels.instance }} has waited {{ $value | humanizeDuration }} for a lock."
          description: >-
            The command locks shows the holder. Look for work that hangs, or for nested locks.

      - alert: ClusterQueueTasksFailed
        expr: |
          sum by (job, queue) (clusterkit_queue_tasks{state="failed"}) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} tasks of the queue {{ $labels.queue }} have used up their attempts."
          description: >-
            The command queues failed shows their errors. Fix the cause, then retry or remove them.

      - alert: ClusterQueueWithoutWorkers
        expr: |
          max by (job, queue) (clusterkit_queue_oldest_ready_age_seconds) > 0
            unless sum by (job, queue) (clusterkit_queue_workers) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Tasks of the queue {{ $labels.queue }} are ready, but no member works on it."
          description: >-
            Start the members that call work(), or check the queue's name where tasks are added.

      - alert: ClusterBullmqWithoutWorkers
        expr: |
          sum by (job, queue) (clusterkit_bullmq_jobs{state=~"waiting|prioritized"}) > 0
            unless sum by (job, queue) (clusterkit_bullmq_workers + clusterkit_bullmq_paused) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} jobs of the BullMQ queue {{ $labels.queue }} are ready, but it has no worker."
          description: >-
            Start the workers, and check that they use this cluster, and the queue's name and prefix.

      - alert: ClusterObjectCallsFailing
        expr: |
          sum by (job, reason) (rate(clusterkit_objects_failed_total[2m])) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Calls to objects keep failing with {{ $labels.reason }}."
          description: >-
            They get no response from their objects. /cluster/health/detailed names missing kinds and members.

      - alert: ClusterObjectWritesRefused
        expr: |
          sum by (job) (rate(clusterkit_objects_refused_writes_total[2m])) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Objects of {{ $labels.job }} cannot store their changes."
          description: >-
            Check the memory budget, and whether enough replicas are in sync.

      - alert: ClusterPersistenceIncomplete
        expr: |
          max by (job) (
            clusterkit_persist_unsafe_partitions + clusterkit_persist_repairing_partitions + clusterkit_persist_loading_partitions
          ) > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "Partitions of {{ $labels.job }} have no complete copy in PostgreSQL, or are still loading."
          description: >-
            Do not restart all members. /cluster/health/detailed names the cause.

      - alert: ClusterPersistenceSlow
        expr: |
          sum by (job) (rate(clusterkit_persist_commit_duration_seconds_sum[5m]))
            / sum by (job) (rate(clusterkit_persist_commit_duration_seconds_count[5m])) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Commits of {{ $labels.job }} to PostgreSQL take {{ $value | humanizeDuration }} on average."
          description: >-
            Every persisted write waits that long. Check the database's load, locks and disk.
