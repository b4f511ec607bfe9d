apiVersion: apps/v1
kind: StatefulSet
metadata:
    name: shop-foreshadow
spec:
    persistentVolumeClaimRetentionPolicy:
        whenDeleted: Retain
        whenScaled: Retain
    podManagementPolicy: Parallel
    replicas: 1
    selector:
        matchLabels:
            app.kubernetes.io/instance: shop
            app.kubernetes.io/name: foreshadow
    serviceName: shop-foreshadow-agents
    template:
        metadata:
            annotations: null
            labels:
                app.kubernetes.io/instance: shop
                app.kubernetes.io/name: foreshadow
        spec:
            automountServiceAccountToken: false
            containers:
                - args:
                    - -c
                    - wal_level=logical
                    - -c
                    - shared_preload_libraries=pg_stat_statements
                    - -c
                    - max_slot_wal_keep_size=5GB
                  env:
                    - name: PGDATA
                      value: /var/lib/postgresql/data/pgdata
                    - name: POSTGRES_DB
                      value: shop
                    - name: POSTGRES_PASSWORD_FILE
                      value: /run/logins/postgres
                  image: postgres:17
                  name: postgresql
                  ports:
                    - containerPort: 5432
                      name: postgresql
                  readinessProbe:
                    exec:
                        command:
                            - pg_isready
                            - -h
                            - 127.0.0.1
                            - -t
                            - "10"
                    timeoutSeconds: 10
                  resources:
                    limits:
                        memory: 512Mi
                    requests:
                        cpu: 500m
                        memory: 512Mi
                  securityContext:
                    allowPrivilegeEscalation: false
                    capabilities:
                        drop:
                            - ALL
                    readOnlyRootFilesystem: true
                    runAsGroup: 999
                    runAsNonRoot: true
                    runAsUser: 999
                    seccompProfile:
                        type: RuntimeDefault
                  startupProbe:
                    exec:
                        command:
                            - pg_isready
                            - -h
                            - 127.0.0.1
                    failureThreshold: 150
                    periodSeconds: 2
                    timeoutSeconds: 10
                  volumeMounts:
                    - mountPath: /var/lib/postgresql/data
                      name: postgresql-data
                    - mountPath: /var/run/postgresql
                      name: postgresql-run
                    - mountPath: /docker-entrypoint-initdb.d
                      name: postgresql-init
                    - mountPath: /tmp
                      name: foreshadow-tmp
                    - mountPath: /run/logins
                      name: foreshadow-logins
            enableServiceLinks: false
            initContainers:
                - args:
                    - |
                      cd /run/foreshadow
                      foreshadow passwd --account data_owner alice < /logins/alice
                      foreshadow passwd --account platform_owner bob < /logins/bob
                      foreshadow passwd analyst < /logins/analyst
                  command:
                    - sh
                    - -ec
                  image: foreshadow:0.6.0
                  imagePullPolicy: IfNotPresent
                  name: logins
                  resources:
                    limits:
                        memory: 256Mi
                    requests:
                        cpu: 10m
                        memory: 64Mi
                  securityContext:
                    allowPrivilegeEscalation: false
                    capabilities:
                        drop:
                            - ALL
                    readOnlyRootFilesystem: true
                    runAsGroup: 65532
                    runAsNonRoot: true
                    runAsUser: 65532
                    seccompProfile:
                        type: RuntimeDefault
                  volumeMounts:
                    - mountPath: /run/foreshadow
                      name: foreshadow-run
                    - mountPath: /logins
                      name: foreshadow-logins
                - args:
                    - supervise
                    - --config
                    - /etc/foreshadow/settings/foreshadow.yaml
                  env:
                    - name: POD_NAME
                      valueFrom:
                        fieldRef:
                            fieldPath: metadata.name
                    - name: POD_INDEX
                      valueFrom:
                        fieldRef:
                            fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
                    - name: FORESHADOW_CLUSTER_ID
                      value: $(POD_NAME)
                    - name: FORESHADOW_SOURCE_SLOT
                      value: shop_foreshadow_$(POD_INDEX)
                  image: foreshadow:0.6.0
                  imagePullPolicy: IfNotPresent
                  name: foreshadow
                  ports:
                    - containerPort: 6543
                      name: clients
                    - containerPort: 6544
                      name: admin
                    - containerPort: 6545
                      name: agents
                  resources:
                    limits:
                        memory: 4Gi
                    requests:
                        cpu: 500m
                        memory: 4Gi
                  restartPolicy: Always
                  securityContext:
                    allowPrivilegeEscalation: false
                    capabilities:
                        drop:
                            - ALL
                    readOnlyRootFilesystem: true
                    runAsGroup: 65532
                    runAsNonRoot: true
                    runAsUser: 65532
                    seccompProfile:
                        type: RuntimeDefault
                  volumeMounts:
                    - mountPath: /var/lib/foreshadow
                      name: foreshadow-data
                      subPath: foreshadow
                    - mountPath: /tmp
                      name: foreshadow-tmp
                    - mountPath: /dev/shm
                      name: foreshadow-shm
                    - mountPath: /run/foreshadow
                      name: foreshadow-run
                    - mountPath: /etc/foreshadow/settings
                      name: foreshadow-settings
                    - mountPath: /etc/foreshadow/primary
                      name: foreshadow-primary
            securityContext:
                fsGroup: 65532
                fsGroupChangePolicy: OnRootMismatch
                runAsNonRoot: true
                seccompProfile:
                    type: RuntimeDefault
            serviceAccountName: shop-foreshadow
            terminationGracePeriodSeconds: 120
            topologySpreadConstraints:
                - labelSelector:
                    matchLabels:
                        app.kubernetes.io/instance: shop
                        app.kubernetes.io/name: foreshadow
                  maxSkew: 1
                  topologyKey: kubernetes.io/hostname
                  whenUnsatisfiable: ScheduleAnyway
            volumes:
                - emptyDir: {}
                  name: foreshadow-tmp
                - emptyDir:
                    medium: Memory
                    sizeLimit: 256Mi
                  name: foreshadow-shm
                - emptyDir: {}
                  name: foreshadow-run
                - configMap:
                    name: shop-foreshadow
                    optional: true
                  name: foreshadow-settings
                - name: foreshadow-primary
                  projected:
                    defaultMode: 288
                    sources:
                        - secret:
                            items:
                                - key: password
                                  path: password
                            name: shop-foreshadow-logins
                            optional: true
                - name: foreshadow-logins
                  secret:
                    defaultMode: 288
                    secretName: shop-foreshadow-logins
                - emptyDir: {}
                  name: postgresql-run
                - configMap:
                    name: shop-foreshadow-postgresql
                  name: postgresql-init
    volumeClaimTemplates:
        - apiVersion: v1
          kind: PersistentVolumeClaim
          metadata:
            name: foreshadow-data
          spec:
            accessModes:
                - ReadWriteOnce
            resources:
                requests:
                    storage: 50Gi
        - apiVersion: v1
          kind: PersistentVolumeClaim
          metadata:
            name: postgresql-data
          spec:
            accessModes:
                - ReadWriteOnce
            resources:
                requests:
                    storage: 10Gi
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
    name: shop-foreshadow
spec:
    egress:
        - ports:
            - port: 53
              protocol: UDP
            - port: 53
              protocol: TCP
            - port: 5353
              protocol: UDP
            - port: 5353
              protocol: TCP
        - ports:
            - port: 6545
    ingress:
        - from:
            - podSelector: {}
          ports:
            - port: 6543
            - port: 5432
        - from:
            - namespaceSelector: {}
              podSelector:
                matchLabels:
                    app.kubernetes.io/name: foreshadow
          ports:
            - port: 6545
    podSelector:
        matchLabels:
            app.kubernetes.io/instance: shop
            app.kubernetes.io/name: foreshadow
    policyTypes:
        - Ingress
        - Egress
---
apiVersion: v1
automountServiceAccountToken: false
kind: ServiceAccount
metadata:
    name: shop-foreshadow
---
apiVersion: v1
data:
    0-data.sql: '...'
    1-role.sh: |
        psql -v ON_ERROR_STOP=1 -U postgres -d "$POSTGRES_DB" -v password="'$(cat /run/logins/password)'" <<'END'
        -- Creates the agent's role on the primary, or grants it what it lacks. Run in psql as a superuser, or as the
        -- administrator of a managed service, in the source database; it can be run again at any time:
        --   psql -d shop -v password="'...'" -f role.sql
        -- The role is not a superuser. It needs REPLICATION, pg_monitor for statistics, and pg_read_all_data for the initial
        -- copy.
        -- Amazon's services have the role rds_replication instead of the attribute REPLICATION.
        SELECT 'SET search_path = pg_catalog, pg_temp' \gexec
        SELECT format('CREATE ROLE foreshadow LOGIN%s PASSWORD %L',
            CASE WHEN to_regrole('rds_replication') IS NULL THEN ' REPLICATION' END, :password)
          WHERE to_regrole('foreshadow') IS NULL \gexec
        SELECT 'ALTER ROLE foreshadow REPLICATION' FROM pg_roles
          WHERE rolname = 'foreshadow' AND NOT rolreplication AND NOT rolsuper AND to_regrole('rds_replication') IS NULL \gexec
        -- A switchover runs a checkpoint first, so that clients wait less. Only a superuser can always grant that privilege,
        -- and managed services have no successors.
        SELECT format('GRANT %I TO foreshadow', granted)
          FROM unnest(ARRAY['pg_monitor', 'pg_read_all_data', 'rds_replication', 'pg_checkpoint']) granted
          WHERE to_regrole(granted) IS NOT NULL
            AND NOT coalesce(pg_has_role(to_regrole('foreshadow'), to_regrole(granted), 'MEMBER'), false)
            AND (granted <> 'pg_read_all_data' OR to_regrole('neon_superuser') IS NULL
              OR pg_has_role('pg_read_all_data', 'MEMBER WITH ADMIN OPTION'))
            AND (granted <> 'pg_checkpoint' OR (SELECT rolsuper FROM pg_roles WHERE rolname = current_user)) \gexec
        -- An administrator who may not grant pg_read_all_data, as on Neon, grants access by schema. Default privileges cover
        -- what the present owners create later.
        WITH owned AS (
          SELECT relnamespace::regnamespace AS schema, relowner AS owner,
            has_table_privilege(to_regrole('foreshadow'), oid, 'SELECT')
              AND has_schema_privilege(to_regrole('foreshadow'), relnamespace, 'USAGE') AS readable
          FROM pg_class WHERE relkind IN ('r', 'p', 'm', 'S') AND relpersistence <> 't' AND pg_has_role(relowner, 'USAGE')),
        grants (statement) AS (
          SELECT format('GRANT %s SCHEMA %s TO foreshadow', what, schema)
            FROM owned, unnest(ARRAY['USAGE ON', 'SELECT ON ALL TABLES IN', 'SELECT ON ALL SEQUENCES IN']) what
            WHERE readable IS NOT TRUE
          UNION
          SELECT format('ALTER DEFAULT PRIVILEGES FOR ROLE %I GRANT %s TO foreshadow', rolname, what)
            FROM pg_roles r, unnest(ARRAY['USAGE ON SCHEMAS', 'SELECT ON TABLES', 'SELECT ON SEQUENCES']) what
            WHERE (rolname = current_user OR r.oid IN (SELECT owner FROM owned)) AND NOT EXISTS (
              SELECT FROM pg_default_acl, aclexplode(defaclacl) WHERE defaclrole = r.oid AND grantee = to_regrole('foreshadow')))
        SELECT statement FROM grants
          WHERE NOT pg_has_role('pg_read_all_data', 'MEMBER WITH ADMIN OPTION')
            AND (current_setting('server_version_num')::int >= 160000 OR to_regrole('neon_superuser') IS NOT NULL)
            AND NOT coalesce(pg_has_role(to_regrole('foreshadow'), 'pg_read_all_data', 'USAGE'), false)
          ORDER BY 1 \gexec
        SELECT format('GRANT CONNECT, CREATE ON DATABASE %I TO foreshadow', current_database())
          WHERE NOT coalesce(has_database_privilege(to_regrole('foreshadow'), current_database(), 'CREATE'), false) \gexec
        -- This lets the agent check the size of the statement texts before it reads them.
        SELECT 'GRANT EXECUTE ON FUNCTION pg_stat_file(text, boolean) TO foreshadow'
          WHERE (SELECT rolsuper FROM pg_roles WHERE rolname = current_user)
            AND NOT coalesce(has_function_privilege(to_regrole('foreshadow'), 'pg_stat_file(text, boolean)', 'EXECUTE'), false) \gexec
        -- A successor also gets the settings of extensions and applications, which pg_settings hides.
        SELECT 'GRANT EXECUTE ON FUNCTION pg_show_all_file_settings() TO foreshadow'
          WHERE (SELECT rolsuper FROM pg_roles WHERE rolname = current_user)
            AND NOT coalesce(has_function_privilege(to_regrole('foreshadow'), 'pg_show_all_file_settings()', 'EXECUTE'), false) \gexec
        -- An administrator who is not a superuser needs the role's privileges, so that the event triggers of
        -- publication_trigger.sql can change its publications.
        SELECT format('GRANT foreshadow TO %I', current_user)
          WHERE NOT coalesce(pg_has_role(to_regrole('foreshadow'), 'USAGE'), false)
            AND NOT (SELECT rolsuper FROM pg_roles WHERE rolname = current_user) \gexec

        CREATE EXTENSION pg_stat_statements SCHEMA public;
        GRANT postgres TO foreshadow; -- what postgres owns, so that the agent can publish its tables; not its rights
        ALTER ROLE foreshadow BYPASSRLS;
        END
    2-publication-trigger.sql: '...'
kind: ConfigMap
metadata:
    name: shop-foreshadow-postgresql
---
apiVersion: v1
data:
    alice: '...'
    analyst: '...'
    bob: '...'
    password: '...'
    postgres: '...'
immutable: true
kind: Secret
metadata:
    annotations:
        helm.sh/resource-policy: keep
    name: shop-foreshadow-logins
type: Opaque
---
apiVersion: v1
data:
    foreshadow.yaml: |
        admin-listen: :6544
        listen: :6543
        log:
          format: json
        source:
          dsn: host=127.0.0.1 port=5432 user=foreshadow dbname=shop sslmode=disable
          password-file: /etc/foreshadow/primary/password
        users-file: /run/foreshadow/users
kind: ConfigMap
metadata:
    name: shop-foreshadow
---
apiVersion: v1
kind: Pod
metadata:
    annotations:
        helm.sh/hook: test
        helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    name: shop-foreshadow-test
spec:
    automountServiceAccountToken: false
    containers:
        - args:
            - until /usr/lib/postgresql/*/bin/pg_isready -h shop-foreshadow -p 6543; do sleep 1; done
          command:
            - timeout
            - "240"
            - sh
            - -c
          image: foreshadow:0.6.0
          imagePullPolicy: IfNotPresent
          name: connect
          resources:
            limits:
                memory: 64Mi
            requests:
                cpu: 10m
                memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
                drop:
                    - ALL
            readOnlyRootFilesystem: true
            runAsGroup: 65532
            runAsNonRoot: true
            runAsUser: 65532
            seccompProfile:
                type: RuntimeDefault
    restartPolicy: Never
---
apiVersion: v1
kind: Service
metadata:
    name: shop-foreshadow
spec:
    ports:
        - name: clients
          port: 6543
          targetPort: 6543
        - name: postgresql
          port: 5432
          targetPort: 5432
    selector:
        app.kubernetes.io/instance: shop
        app.kubernetes.io/name: foreshadow
    type: ClusterIP
---
apiVersion: v1
kind: Service
metadata:
    name: shop-foreshadow-agents
spec:
    clusterIP: None
    ports:
        - name: agents
          port: 6545
          targetPort: 6545
        - name: admin
          port: 6544
          targetPort: 6544
    publishNotReadyAddresses: true
    selector:
        app.kubernetes.io/instance: shop
        app.kubernetes.io/name: foreshadow
