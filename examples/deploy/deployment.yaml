# Members without disks: data lives while one of its replicas does.
apiVersion: apps/v1
kind: Deployment
metadata: { name: shop }
spec:
  strategy:
    rollingUpdate: {
      maxSurge: 1,
      maxUnavailable: 0,
    } # a new pod has its share before an old one ends
  replicas: 3
  minReadySeconds: 60 # a release that crashes within this time stops no old pod
  selector: { matchLabels: { app: shop } }
  template:
    metadata: { labels: { app: shop } }
    spec:
      serviceAccountName: shop
      terminationGracePeriodSeconds: 40 # 5 s of preStop, 25 s of drainTimeoutMs, and a reserve
      # Needs three nodes: the loss of a node with two of three members would stop the cluster.
      # To try this on fewer nodes, delete this constraint.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          minDomains: 3
          whenUnsatisfiable: DoNotSchedule
          matchLabelKeys: [
            pod-template-hash,
          ] # in a rollout, a new pod may share the node of an old one
          labelSelector: { matchLabels: { app: shop } }
      containers:
        - name: shop
          image: shop # yours, which runs server.ts
          ports:
            - { name: members, containerPort: 7946 }
            - { name: http, containerPort: 8080 }
            - { name: operations, containerPort: 8081 }
          startupProbe:
            httpGet: { path: /cluster/health, port: operations }
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /cluster/health, port: operations }
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /ready, port: http }
            periodSeconds: 2
          lifecycle:
            preStop: { sleep: { seconds: 5 } } # load balancers drop the pod meanwhile
          env:
            - { name: CK_MEMBER, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: CK_SECRET, valueFrom: { secretKeyRef: { name: shop, key: secret } } }
            - { name: CK_MIN_CLUSTER_SIZE, value: "3" }
            - { name: SERVICE, value: shop-members }
            - { name: CK_DIR, value: "false" } # data is only in memory
