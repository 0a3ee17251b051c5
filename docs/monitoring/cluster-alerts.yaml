# Alert rules for Prometheus, for Cluster; those for Node are in ../alerts.yaml. They take one `job` for one cluster: else add the labels
# that tell your clusters apart to every `by` and `on`.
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
          summary: "No member of {{ $labels.job }} hears who decides."
          description: >-
            Nobody leads and nothing is written. Start the missing members, etcd or PostgreSQL. If they are gone for good, run recover.

      - alert: ClusterMemberCutOff
        expr: |
          clusterkit_has_majority == 0 and on (job) max by (job) (clusterkit_has_majority) == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} does not hear who decides, while others do."
          description: >-
            It leads nothing. Its /cluster/health says whom it waits for.

      - alert: ClusterPartitionsWithoutLeader
        expr: |
          min by (job) (clusterkit_partitions_without_leader and clusterkit_has_majority == 1) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have no leader."
          description: >-
            Their keys cannot be read or written. Start a member that holds them; the page shows which.

      - alert: ClusterPartitionLost
        expr: |
          max by (job) (increase(clusterkit_partitions_lost_total[15m])) > 0
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: "Partitions of {{ $labels.job }} went on without a whole copy."
          description: >-
            Confirmed writes may be gone. The events on the page name the partitions.

      - alert: ClusterUnderReplicated
        expr: |
          max by (job) (clusterkit_partitions_under_replicated and clusterkit_has_majority == 1) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have too few copies."
          description: >-
            One more failure may stop their writes. Look for members that are down, full disks and hooks that fail.

      - alert: ClusterMemberDown
        expr: |
          max by (job) (clusterkit_members_down and clusterkit_has_majority == 1) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} members of {{ $labels.job }} are silent."
          description: >-
            Start them, or remove those that are gone for good.

      - alert: ClusterMemberFlapping
        expr: |
          max by (job, node_id) (increase(clusterkit_health_check_failures_total[15m])) > 3
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.node_id }} falls silent again and again."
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
          summary: "{{ $value }} partitions of {{ $labels.job }} are moving, and none arrives."
          description: >-
            A hook hangs, or the limits of provide are too low. The page shows the progress.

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
