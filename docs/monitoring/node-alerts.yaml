# Alert rules for Prometheus. They group by `job` and `cluster_name`: add the labels that tell your installations apart (`cluster`,
# `namespace`) to every `by` and `on`. What the metrics mean: ../reference/node-metrics.md.
groups:
  - name: cluster-membership
    rules:
      - alert: ClusterNotConverging
        expr: |
          max by (job, cluster_name) (sum without (state) (cluster_node_peers))
            - min by (job, cluster_name) (sum without (state) (cluster_node_peers)) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Nodes of {{ $labels.cluster_name }} count different numbers of peers.
          description: >-
            The largest and the smallest view of the cluster have differed by {{ $value }} peers for 10 minutes. Look for nodes that
            cannot reach each other in both directions.

      - alert: ClusterViewsDiffer
        expr: |
          count by (job, cluster_name) (
            count_values by (job, cluster_name) ("view", cluster_view_hash)
          ) > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Nodes of {{ $labels.cluster_name }} see different clusters.
          description: >-
            There have been {{ $value }} different views for 10 minutes. This also shows a split into parts of equal size, and peers whose
            state or address is outdated somewhere.

      - alert: ClusterNodeCountMismatch
        expr: |
          sum without (state) (cluster_node_peers)
            != on (job, cluster_name) group_left ()
          count by (job, cluster_name) (cluster_node_info)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} counts {{ $value }} peers, which is not how many nodes are scraped."
          description: >-
            Either some nodes are not scraped, or the cluster has split: every part then counts fewer peers than there are nodes.

      - alert: ClusterNodeUnhealthy
        expr: cluster_node_gossip_health_score > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has had poor local health for 10 minutes (score {{ $value }})."
          description: >-
            Its probes go unanswered or it had to refute suspicions. Compare cluster_event_loop_lag_seconds: a blocked event loop is
            the usual cause, a bad network to this node the other.

      - alert: ClusterNodeNameConflict
        expr: |
          sum by (job, cluster_name) (
            rate(cluster_node_gossip_received_events_total{event="node_conflict"}[5m])
          ) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Two live nodes of {{ $labels.cluster_name }} use one name.
          description: >-
            A node claims the name of another that is alive at another address. cluster_node_name_info shows which instances share a name.

      - alert: ClusterNodeStuckTerminating
        expr: max by (job, cluster_name) (cluster_node_peers{state="terminating"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Up to {{ $value }} nodes of {{ $labels.cluster_name }} have been terminating for 10 minutes.
          description: >-
            A node that terminates takes no new work but keeps what it has for reads. It hangs while leaving, or went away without being
            noticed.

  - name: cluster-causes
    rules:
      - alert: ClusterForeignTraffic
        expr: |
          sum by (job, cluster_name, instance) (
            rate(cluster_gossip_refused_total{reason="label"}[5m])
          ) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} gets the gossip of another cluster."
          description: >-
            Its address was probably another cluster's before, or discovery of the other cluster finds it. Nothing of it was accepted.

      - alert: ClusterEventLoopBlocked
        expr: |
          histogram_quantile(
            0.99,
            sum by (job, cluster_name, instance, le) (rate(cluster_event_loop_lag_seconds_bucket[5m]))
          ) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} blocks its event loop: 1 % of the samples are later than {{ $value }} s."
          description: >-
            While the event loop is blocked, the node answers no probe, and its peers begin to suspect it. Move heavy work to a worker.
