# Percona Operator for PostgreSQL.
# The Secret shop-foreshadow has `users`, as `foreshadow passwd` writes it, and `password`, that of the role foreshadow.
apiVersion: pgv2.percona.com/v2
kind: PerconaPGCluster
metadata: {name: shop}
spec:
  crVersion: 2.9.0
  postgresVersion: 17
  users: [{name: shop, databases: [shop]}]
  patroni:
    dynamicConfiguration:
      postgresql: {use_slots: true, parameters: {wal_level: logical, max_slot_wal_keep_size: 5GB}}
      slots: {foreshadow: {type: logical, plugin: pgoutput, database: shop}} # otherwise Patroni drops the agent's slot
  instances:
    - name: instance1
      replicas: 1
      dataVolumeClaimSpec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
      sidecars:
        - name: foreshadow
          image: foreshadow:0.6.0 # replace with the image that you pushed
          args: [supervise] # add no probes: PostgreSQL leaves its Service while this container is down
          env:
            - {name: FORESHADOW_SOURCE_DSN, value: host=127.0.0.1 user=foreshadow dbname=shop sslmode=require}
            - {name: FORESHADOW_SOURCE_PASSWORD_FILE, value: /etc/foreshadow/password}
            - {name: FORESHADOW_SOURCE_FAILOVER, value: "false"} # Patroni copies only ordinary slots
            - {name: FORESHADOW_USERS_FILE, value: /etc/foreshadow/users}
            # The operator mounts /tmp in every container, with a limit whose overflow evicts the primary's pod.
            - {name: TMPDIR, value: /var/tmp}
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
            - {name: foreshadow-tmp, mountPath: /var/tmp}
      sidecarVolumes:
        - {name: foreshadow, persistentVolumeClaim: {claimName: shop-foreshadow}}
        - {name: foreshadow-secret, secret: {secretName: shop-foreshadow, defaultMode: 0440, optional: true}}
        - {name: foreshadow-tmp, emptyDir: {}}
  backups: {pgbackrest: {repos: [{name: repo1, volume: {volumeClaimSpec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}}}]}}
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
