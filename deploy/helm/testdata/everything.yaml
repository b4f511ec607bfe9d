apiVersion: apps/v1
kind: StatefulSet
metadata:
    name: shop-foreshadow
spec:
    persistentVolumeClaimRetentionPolicy:
        whenDeleted: Delete
        whenScaled: Retain
    podManagementPolicy: Parallel
    replicas: 3
    selector:
        matchLabels:
            app.kubernetes.io/instance: shop
            app.kubernetes.io/name: foreshadow
    serviceName: shop-foreshadow-agents
    template:
        metadata:
            annotations:
                checksum/settings: fbfd8c04b8fceafe66df1141990dfc744ac5c28b9e4d0e97be9b43ab4ece0b85
                example.com/scrape: "false"
            labels:
                app.kubernetes.io/instance: shop
                app.kubernetes.io/name: foreshadow
                team: databases
        spec:
            affinity:
                podAntiAffinity:
                    requiredDuringSchedulingIgnoredDuringExecution:
                        - labelSelector:
                            matchLabels:
                                app.kubernetes.io/name: foreshadow
                          topologyKey: kubernetes.io/hostname
            automountServiceAccountToken: false
            containers:
                - args:
                    - run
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
                      value: shop_$(POD_INDEX)
                    - name: FORESHADOW_CLUSTER_CA_FILE
                      value: /run/foreshadow/$(POD_NAME)/ca.crt
                    - name: FORESHADOW_CLUSTER_CERT_FILE
                      value: /run/foreshadow/$(POD_NAME)/agent.crt
                    - name: FORESHADOW_CLUSTER_KEY_FILE
                      value: /run/foreshadow/$(POD_NAME)/agent.key
                    - name: GOGC
                      value: "40"
                  image: foreshadow@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
                  imagePullPolicy: IfNotPresent
                  livenessProbe:
                    failureThreshold: 6
                    httpGet:
                        path: /livez
                        port: admin
                    periodSeconds: 10
                    timeoutSeconds: 5
                  name: foreshadow
                  ports:
                    - containerPort: 6543
                      name: clients
                    - containerPort: 6544
                      name: admin
                    - containerPort: 6545
                      name: agents
                    - containerPort: 6547
                      name: console
                  readinessProbe:
                    httpGet:
                        path: /readyz
                        port: admin
                    periodSeconds: 5
                  resources:
                    limits:
                        memory: 4Gi
                    requests:
                        cpu: 500m
                        memory: 4Gi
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
                  startupProbe:
                    failureThreshold: 120
                    httpGet:
                        path: /startupz
                        port: admin
                    periodSeconds: 5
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
                    - mountPath: /etc/foreshadow/users
                      name: foreshadow-users
                    - mountPath: /etc/foreshadow/tls
                      name: foreshadow-tls
                    - mountPath: /etc/foreshadow/events
                      name: events
            enableServiceLinks: false
            hostUsers: false
            imagePullSecrets:
                - name: registry
            initContainers:
                - args:
                    - init
                    - --cluster
                    - foreshadow
                    - --ca
                    - /authority
                    - --out
                    - /run/foreshadow
                    - --renew
                    - $(POD_NAME)=$(POD_NAME)
                  env:
                    - name: POD_NAME
                      valueFrom:
                        fieldRef:
                            fieldPath: metadata.name
                  image: foreshadow@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
                  imagePullPolicy: IfNotPresent
                  name: certificate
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
                    - mountPath: /authority
                      name: foreshadow-authority
            nodeSelector:
                kubernetes.io/os: linux
            priorityClassName: system-cluster-critical
            securityContext:
                fsGroup: 65532
                fsGroupChangePolicy: OnRootMismatch
                runAsNonRoot: true
                seccompProfile:
                    type: RuntimeDefault
            serviceAccountName: shop-foreshadow
            terminationGracePeriodSeconds: 120
            tolerations:
                - key: databases
                  operator: Exists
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
                    optional: false
                  name: foreshadow-settings
                - name: foreshadow-primary
                  projected:
                    defaultMode: 288
                    sources:
                        - secret:
                            items:
                                - key: password
                                  path: password
                            name: shop-foreshadow
                            optional: false
                - name: foreshadow-users
                  secret:
                    defaultMode: 288
                    optional: false
                    secretName: shop-users
                - name: foreshadow-tls
                  secret:
                    defaultMode: 288
                    optional: false
                    secretName: shop-tls
                - name: foreshadow-authority
                  secret:
                    defaultMode: 288
                    items:
                        - key: tls.crt
                          path: ca.crt
                        - key: tls.key
                          path: ca.key
                    optional: false
                    secretName: agents
                - configMap:
                    name: events
                    optional: true
                  name: events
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
                    storage: 100Gi
            storageClassName: fast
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
            - port: 5433
        - ports:
            - port: 6545
        - ports:
            - port: 443
    ingress:
        - from:
            - podSelector: {}
          ports:
            - port: 6543
            - port: 6547
        - from:
            - namespaceSelector:
                matchLabels:
                    kubernetes.io/metadata.name: monitoring
          ports:
            - port: 6544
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
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
    name: shop-foreshadow
spec:
    maxUnavailable: 1
    selector:
        matchLabels:
            app.kubernetes.io/instance: shop
            app.kubernetes.io/name: foreshadow
---
apiVersion: v1
automountServiceAccountToken: false
kind: ServiceAccount
metadata:
    annotations:
        example.com/role: foreshadow
    name: shop-foreshadow
---
apiVersion: v1
data:
    foreshadow.yaml: |
        admin-listen: :6544
        cluster:
          listen: :6545
          name: foreshadow
          peers:
          - release-name-foreshadow-0=a.example:6545
          - billing-0=b.example:6545
          - stock-0=c.example:6545
        console-listen: :6547
        listen: :6543
        log:
          format: json
          level: warn
        shadow:
          keep: 720h
          memory: 2GB
        source:
          dsn: host=a,b port=5433 user=foreshadow dbname='the owner\'s shop' sslmode=require
            target_session_attrs=read-write
          password-file: /etc/foreshadow/primary/password
        tls-cert-file: /etc/foreshadow/tls/tls.crt
        tls-key-file: /etc/foreshadow/tls/tls.key
        users-file: /etc/foreshadow/users/users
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
          image: foreshadow@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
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
    imagePullSecrets:
        - name: registry
    restartPolicy: Never
---
apiVersion: v1
kind: Service
metadata:
    annotations:
        example.com/internal: "true"
    name: shop-foreshadow
spec:
    ports:
        - name: clients
          port: 6543
          targetPort: 6543
        - name: console
          port: 6547
          targetPort: 6547
    selector:
        app.kubernetes.io/instance: shop
        app.kubernetes.io/name: foreshadow
    type: LoadBalancer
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
