# Values of Bitnami's chart postgresql, for a release named shop.
# PostgreSQL's major version must be that of the agent's image.
# The Secret shop-foreshadow has `users`, as `foreshadow passwd` writes it, and `password`, that of the role foreshadow.
primary:
  extendedConfiguration: |
    wal_level = logical
    max_slot_wal_keep_size = 5GB
    shared_preload_libraries = 'pg_stat_statements'
  podSecurityContext: {fsGroupChangePolicy: OnRootMismatch} # otherwise each start makes the agent's files group-accessible
  networkPolicy: {extraIngress: [{ports: [{port: 6543}]}]}
  initContainers:
    - name: foreshadow
      restartPolicy: Always # a native sidecar: it starts before PostgreSQL and receives its final WAL
      image: foreshadow:0.6.0 # replace with the image that you pushed
      args: [supervise] # add no probes: PostgreSQL leaves its Service while this container is down
      env:
        - {name: FORESHADOW_SOURCE_DSN, value: host=127.0.0.1 user=foreshadow dbname=shop sslmode=prefer}
        - {name: FORESHADOW_SOURCE_PASSWORD_FILE, value: /etc/foreshadow/password}
        - {name: FORESHADOW_USERS_FILE, value: /etc/foreshadow/users}
        - {name: FORESHADOW_LISTEN, value: ":6543"}
        - {name: FORESHADOW_ADMIN_LISTEN, value: ":6544"}
      ports: [{name: foreshadow, containerPort: 6543}]
      resources: {requests: {cpu: 500m, memory: 4Gi}, limits: {memory: 4Gi}}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
        seccompProfile: {type: RuntimeDefault}
      volumeMounts:
        - {name: foreshadow, mountPath: /var/lib/foreshadow, subPath: foreshadow}
        - {name: foreshadow-secret, mountPath: /etc/foreshadow, readOnly: true}
        - {name: foreshadow-tmp, mountPath: /tmp}
  extraVolumes:
    - {name: foreshadow, persistentVolumeClaim: {claimName: shop-foreshadow}}
    - {name: foreshadow-secret, secret: {secretName: shop-foreshadow, defaultMode: 0440, optional: true}}
    - {name: foreshadow-tmp, emptyDir: {}}
extraDeploy:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: shop-foreshadow}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 50Gi}}}
  - apiVersion: v1
    kind: Service
    metadata: {name: shop-foreshadow}
    spec:
      selector: {app.kubernetes.io/name: postgresql, app.kubernetes.io/instance: shop, app.kubernetes.io/component: primary}
      ports: [{name: clients, port: 6543, targetPort: 6543}]
