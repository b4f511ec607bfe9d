# Zalando's postgres-operator.
# The Secret shop-foreshadow has `users`, as `foreshadow passwd` writes it, and `password`, that of the role foreshadow.
apiVersion: acid.zalan.do/v1
kind: postgresql
metadata: {name: acid-shop}
spec:
  teamId: acid
  numberOfInstances: 1
  volume: {size: 10Gi}
  databases: {shop: shop}
  users: {shop: []}
  postgresql:
    version: "17"
    parameters: {wal_level: logical, max_slot_wal_keep_size: 5GB}
  patroni: # without a permanent slot Patroni drops the agent's slot
    slots: {foreshadow: {type: logical, plugin: pgoutput, database: shop}}
  spiloFSGroup: 103 # otherwise the agent cannot write to its volume
  initContainers:
    - name: foreshadow
      restartPolicy: Always # a native sidecar: it starts before PostgreSQL and receives its final WAL
      image: foreshadow:0.6.0 # replace with the image that you pushed
      args: [supervise] # add no probes: PostgreSQL leaves its Service while this container is down
      env:
        - {name: FORESHADOW_SOURCE_DSN, value: host=127.0.0.1 user=foreshadow dbname=shop sslmode=require}
        - {name: FORESHADOW_SOURCE_PASSWORD_FILE, value: /etc/foreshadow/password}
        - {name: FORESHADOW_SOURCE_FAILOVER, value: "false"} # Patroni copies only ordinary slots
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
  additionalVolumes: # targetContainers keeps them out of PostgreSQL's container
    - name: foreshadow
      mountPath: /var/lib/foreshadow
      targetContainers: [foreshadow]
      volumeSource: {persistentVolumeClaim: {claimName: shop-foreshadow}}
    - name: foreshadow-secret
      mountPath: /etc/foreshadow
      targetContainers: [foreshadow]
      volumeSource: {secret: {secretName: shop-foreshadow, defaultMode: 0440, optional: true}}
    - name: foreshadow-tmp
      mountPath: /tmp
      targetContainers: [foreshadow]
      volumeSource: {emptyDir: {}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: shop-foreshadow}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 50Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: shop-foreshadow}
spec:
  selector: {application: spilo, cluster-name: acid-shop}
  ports: [{name: clients, port: 6543, targetPort: 6543}]
