# What deployment.yaml and statefulset.yaml both need.
apiVersion: v1
kind: ServiceAccount
metadata: { name: shop }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: shop-discovery }
rules: [{ apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch] }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: shop-discovery }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: shop-discovery }
subjects: [{ kind: ServiceAccount, name: shop }]
---
apiVersion: v1
kind: Service
metadata: { name: shop-members }
spec:
  clusterIP: None
  publishNotReadyAddresses: true # for DNS: members meet before they are ready
  selector: { app: shop }
  ports: [{ name: members, port: 7946, appProtocol: tcp }, { name: operations, port: 8081 }]
---
apiVersion: v1
kind: Service
metadata: { name: shop }
spec:
  selector: { app: shop }
  ports: [{ name: http, port: 80, targetPort: http }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: shop }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: shop } }
