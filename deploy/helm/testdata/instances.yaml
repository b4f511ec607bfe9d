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
            annotations:
                checksum/settings: ec93ef68144469a9efb3818ca415713a804443eb0a18b5a7498b140bc9bc8b38
            labels:
                app.kubernetes.io/instance: shop
                app.kubernetes.io/name: foreshadow
        spec:
            automountServiceAccountToken: true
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
                      value: shop_foreshadow_$(POD_INDEX)
                  image: foreshadow:0.6.0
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
            enableServiceLinks: false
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
            - port: 5432
        - ports:
            - port: 6545
        - ports:
            - port: 443
            - port: 6443
            - port: 5432
    ingress:
        - from:
            - podSelector: {}
          ports:
            - port: 6543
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
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
    name: shop-foreshadow-instances
    namespace: databases
rules:
    - apiGroups:
        - ""
      resources:
        - pods
      verbs:
        - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
    name: shop-foreshadow-instances
    namespace: instances
rules:
    - apiGroups:
        - ""
      resources:
        - pods
      verbs:
        - get
    - apiGroups:
        - ""
      resources:
        - secrets
        - persistentvolumeclaims
      verbs:
        - get
        - create
        - patch
        - delete
    - apiGroups:
        - ""
      resources:
        - events
      verbs:
        - list
    - apiGroups:
        - apps
      resources:
        - statefulsets
      verbs:
        - get
        - create
        - patch
        - delete
    - apiGroups:
        - batch
      resources:
        - jobs
      verbs:
        - get
        - create
        - patch
        - delete
    - apiGroups:
        - networking.k8s.io
      resources:
        - networkpolicies
      verbs:
        - get
        - list
        - create
        - patch
        - delete
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
    name: shop-foreshadow-instances
    namespace: databases
roleRef:
    apiGroup: rbac.authorization.k8s.io
    kind: Role
    name: shop-foreshadow-instances
subjects:
    - kind: ServiceAccount
      name: shop-foreshadow
      namespace: databases
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
    name: shop-foreshadow-instances
    namespace: instances
roleRef:
    apiGroup: rbac.authorization.k8s.io
    kind: Role
    name: shop-foreshadow-instances
subjects:
    - kind: ServiceAccount
      name: shop-foreshadow
      namespace: databases
---
apiVersion: v1
automountServiceAccountToken: false
kind: ServiceAccount
metadata:
    name: shop-foreshadow
---
apiVersion: v1
data:
    foreshadow.yaml: |
        admin-listen: :6544
        instances:
          anti-affinity:
          - cnpg.io/cluster=shop
          backend: kubernetes
          namespace: instances
          node-selector:
          - pool=tests
          priority-class: low
          storage-class: fast
          tolerations:
          - pool=tests:NoSchedule
          - spot
        listen: :6543
        log:
          format: json
        source:
          dsn: host=db1 port=5432 user=foreshadow dbname=shop sslmode=require
          password-file: /etc/foreshadow/primary/password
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
kind: ResourceQuota
metadata:
    name: shop-foreshadow-instances
    namespace: instances
spec:
    hard:
        pods: "10"
        requests.storage: 500Gi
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
