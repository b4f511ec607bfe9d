source: {host: db1, database: shop, secret: shop-foreshadow}
usersSecret: shop-users
instances:
  backend: kubernetes
  namespace: instances
  storageClass: fast
  priorityClass: low
  quota: {requests.storage: 500Gi, pods: "10"}
  nodeSelector: {pool: tests}
  tolerations: [{key: pool, value: tests, effect: NoSchedule}, {key: spot, operator: Exists}]
  antiAffinity: {cnpg.io/cluster: shop}
