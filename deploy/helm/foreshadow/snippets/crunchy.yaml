# Crunchy Data's postgres-operator (PGO), with the feature gate InstanceSidecars.
# The Secret shop-foreshadow has `users`, as `foreshadow passwd` writes it, and `password`, that of the role foreshadow.
apiVersion: postgres-operator.crunchydata.com/v1beta1
kind: PostgresCluster
metadata: {name: shop}
spec:
  postgresVersion: 17
  patroni:
    dynamicConfiguration: # without a permanent slot Patroni drops the agent's slot
      postgresql: {use_slots: true}
      slots: {foreshadow: {type: logical, plugin: pgoutput, database: shop}}
  users: [{name: shop, databases: [shop]}]
  config:
    parameters: {wal_level: logical, max_slot_wal_keep_size: 5GB}
    files: [{secret: {name: shop-foreshadow, optional: true}}] # the only way to bring a Secret into the pod: PostgreSQL's container has it too
  instances:
    - name: instance1
      replicas: 1
      dataVolumeClaimSpec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
      volumes:
        additional: [{name: foreshadow, claimName: shop-foreshadow, containers: [foreshadow]}] # at /volumes/foreshadow
      containers:
        - name: foreshadow
          image: foreshadow:0.6.0 # replace with the image that you pushed
          args: [supervise] # add no probes: PostgreSQL leaves its Service while this container is down
          env:
            - {name: FORESHADOW_SOURCE_DSN, value: host=127.0.0.1 user=foreshadow dbname=shop sslmode=require}
            - {name: FORESHADOW_SOURCE_PASSWORD_FILE, value: /etc/foreshadow/password}
            - {name: FORESHADOW_SOURCE_FAILOVER, value: "false"} # Patroni copies only ordinary slots
            - {name: FORESHADOW_USERS_FILE, value: /etc/foreshadow/users}
            - {name: FORESHADOW_DATA_DIR, value: /volumes/foreshadow/data}
            # The operator mounts /tmp in every container. It holds 16Mi, and an overflow evicts the primary's pod.
            - {name: TMPDIR, value: /volumes/foreshadow}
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
            - {name: postgres-config, mountPath: /etc/foreshadow, readOnly: true}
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
  selector: {postgres-operator.crunchydata.com/cluster: shop, postgres-operator.crunchydata.com/data: postgres}
  ports: [{name: clients, port: 6543, targetPort: 6543}]
