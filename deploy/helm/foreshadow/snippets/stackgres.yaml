# StackGres. Its sidecars get no persistent volumes, so the history is lost with the pod. To keep it, run the chart
# beside the cluster.
# The Secret shop-foreshadow has `users`, as `foreshadow passwd` writes it, and `password`, that of the role foreshadow.
apiVersion: stackgres.io/v1
kind: SGPostgresConfig
metadata: {name: shop}
spec: {postgresVersion: "17", postgresql.conf: {max_slot_wal_keep_size: 5GB}}
---
apiVersion: stackgres.io/v1
kind: SGCluster
metadata: {name: shop}
spec:
  instances: 1
  postgres: {version: "17"}
  configurations:
    sgPostgresConfig: shop
    patroni:
      dynamicConfig: # without a permanent slot Patroni drops the agent's slot
        slots: {foreshadow: {type: logical, plugin: pgoutput, database: shop}}
  pods:
    persistentVolume: {size: 10Gi}
    customContainers: # StackGres puts c- before the names of volumes
      - name: foreshadow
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
          - {name: c-foreshadow, mountPath: /var/lib/foreshadow, subPath: foreshadow}
          - {name: c-foreshadow-secret, mountPath: /etc/foreshadow, readOnly: true}
          - {name: c-foreshadow-tmp, mountPath: /tmp}
    customVolumes:
      - {name: foreshadow, emptyDir: {}}
      - {name: foreshadow-secret, secret: {secretName: shop-foreshadow, defaultMode: 0440, optional: true}}
      - {name: foreshadow-tmp, emptyDir: {}}
---
apiVersion: v1
kind: Service
metadata: {name: shop-foreshadow}
spec:
  selector: {app: StackGresCluster, stackgres.io/cluster-name: shop}
  ports: [{name: clients, port: 6543, targetPort: 6543}]
