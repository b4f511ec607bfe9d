# Sets every value that the other files leave at its default.
replicas: 3
image: {digest: "sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"}
imagePullSecrets: [{name: registry}]
source: {host: "a,b", port: 5433, database: "the owner's shop", secret: shop-foreshadow, options: target_session_attrs=read-write, slot: shop}
usersSecret: shop-users
tlsSecret: shop-tls
settings:
  shadow: {memory: 2GB, keep: 720h}
  log: {level: warn}
cluster:
  authority: secret
  authoritySecret: agents
  peers: [release-name-foreshadow-0=a.example:6545, billing-0=b.example:6545, stock-0=c.example:6545]
persistence: {size: 100Gi, storageClass: fast, whenDeleted: Delete}
service: {type: LoadBalancer, console: true, annotations: {example.com/internal: "true"}}
networkPolicy:
  monitoring: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]
  egress: [{ports: [{port: 443}]}]
serviceAccount: {annotations: {example.com/role: foreshadow}}
podAnnotations: {example.com/scrape: "false"}
podLabels: {team: databases}
priorityClassName: system-cluster-critical
nodeSelector: {kubernetes.io/os: linux}
tolerations: [{key: databases, operator: Exists}]
affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app.kubernetes.io/name: foreshadow}}}]}}
userNamespace: true
env: [{name: GOGC, value: "40"}]
volumes: [{name: events, configMap: {name: events, optional: true}}]
volumeMounts: [{name: events, mountPath: /etc/foreshadow/events}]
