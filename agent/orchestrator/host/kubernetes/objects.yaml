{{/* The objects of an instance, each named after its resource. The data is the type objects. json quotes a value. */}}

{{define "metadata"}}
metadata:
  name: {{json .Name}}
  namespace: {{json .Namespace}}
  labels: {{json .Labels}}
  {{with .Owners}}ownerReferences: {{json .}}{{end}}
  annotations:
    foreshadow/instance: {{json .Instance}}
    {{if .Operated}}
    foreshadow/operator: cloudnativepg
    cnpg.io/skipWalArchiving: enabled
    {{end}}
{{end}}

{{define "resources" -}}
{requests: {cpu: "{{with .CPURequest}}{{.}}m{{else}}{{.CPU}}{{end}}", memory: "{{.Memory}}"},
  {{- " "}}limits: {cpu: "{{.CPU}}", memory: "{{or .MemoryLimit .Memory}}"}}
{{- end}}

{{/* The data is the labels of the pods to avoid, which may be in any namespace. The rule is a preference, because
the scheduler enforces a required rule in both directions: an instance would keep a restarting primary off its node. */}}
{{define "antiAffinity" -}}
{preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname,
  {{- " "}}namespaceSelector: {}, labelSelector: {matchLabels: {{json .}}}}}]}
{{- end}}

{{/* The policy admits only the agent and denies egress. Under the operator, it also admits the operator's status
requests and allows egress to the API server. */}}
{{define "networkpolicies"}}
kind: NetworkPolicy
{{template "metadata" .}}
spec:
  podSelector:
    matchLabels:
      {{if .Operated}}cnpg.io/cluster{{else}}foreshadow/instance{{end}}: {{json .Name}}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{protocol: TCP, port: 5432}]
      {{with .Peers}}from: {{json .}}{{end}}
    {{if .Operated}}
    - ports: [{protocol: TCP, port: 8000}] # the operator's instance manager
      from: [{namespaceSelector: {}, podSelector: {matchLabels: {app.kubernetes.io/name: cloudnative-pg}}}]
    {{end}}
  egress: [{{if .Operated}}{{json .Egress}}{{end}}]
{{end}}

{{define "restricted" -}}
{allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end}}

{{/* The timer; see expiry.go. Its pod is never created, but has to pass admission. */}}
{{define "jobs"}}
kind: Job
{{template "metadata" .}}
spec:
  parallelism: 0
  completions: 1
  activeDeadlineSeconds: {{.DeadlineSeconds}}
  ttlSecondsAfterFinished: 0
  template:
    spec:
      restartPolicy: Never
      securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
      containers: [{name: unused, image: {{json .Image}}, securityContext: {{template "restricted"}}}]
{{end}}

{{define "secrets"}}
kind: Secret
{{template "metadata" .}}
type: Opaque
immutable: true
data: {{json .Keys}}
{{end}}

{{define "persistentvolumeclaims"}}
kind: PersistentVolumeClaim
{{template "metadata" .}}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: "{{.Volume}}"}}
  {{with .StorageClass}}storageClassName: {{json .}}{{end}}
{{end}}

{{/* A change of the annotation foreshadow/start replaces the pod. */}}
{{define "statefulsets"}}
kind: StatefulSet
{{template "metadata" .}}
spec:
  replicas: 1
  serviceName: {{json .Name}}
  selector: {matchLabels: {foreshadow/instance: {{json .Name}}}}
  template:
    metadata:
      labels: {{json .Labels}}
      annotations: {foreshadow/instance: {{json .Instance}}, foreshadow/start: {{json .Start}}}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      {{with .PullSecrets}}imagePullSecrets: {{json .}}{{end}}
      {{with .PriorityClass}}priorityClassName: {{json .}}{{end}}
      {{with .Scheduling.NodeSelector}}nodeSelector: {{json .}}{{end}}
      {{with .Scheduling.Tolerations}}tolerations: {{json .}}{{end}}
      {{with .Scheduling.AntiAffinity}}affinity: {podAntiAffinity: {{template "antiAffinity" .}}}{{end}}
      securityContext:
        runAsNonRoot: true
        runAsUser: {{.User}}
        runAsGroup: {{.User}}
        fsGroup: {{.User}}
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      {{if .InstallsHost}}
      initContainers:
        - name: install
          image: {{json .AgentImage}}
          command: [sh, -c, {{script "install.sh" | json}}]
          resources: {{template "resources" .}}
          securityContext: {{template "restricted"}}
          volumeMounts: [{name: program, mountPath: /foreshadow}]
      {{end}}
      containers:
        - name: postgres
          image: {{json .Image}}
          {{if .Hosted}}
          command: [sh, -c, {{script "host.sh" | json}}, sh]
          {{if .InstallsHost}}
          args: [/foreshadow/ld.so, --library-path, /foreshadow, /foreshadow/foreshadow, host,
            --clock-library=/foreshadow/datefudge.so,
          {{else}}
          args: [foreshadow, host,
          {{end}}
            /var/lib/postgresql/data, /etc/foreshadow-instance, $(POD_IP)]
          env:
          {{else}}
          command: [sh, -c, {{script "start.sh" | json}}, postgres]
          args: {{json .Arguments}}
          env:
            - {name: PGDATA, value: /var/lib/postgresql/data/instance}
            - {name: MAJOR, value: "{{.Major}}"}
            - {name: LOCALES, value: {{json .Locales}}}
          {{end}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
          ports: [{name: postgresql, containerPort: 5432, protocol: TCP}]
          readinessProbe: {tcpSocket: {port: 5432}, periodSeconds: 2}
          resources: {{template "resources" .}}
          securityContext: {{template "restricted"}}
          volumeMounts:
            - {name: data, mountPath: /var/lib/postgresql/data}
            - {name: secret, mountPath: /etc/foreshadow-instance, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            - {name: shm, mountPath: /dev/shm}
            {{if .InstallsHost}}- {name: program, mountPath: /foreshadow, readOnly: true}{{end}}
      volumes:
        {{if .InstallsHost}}- {name: program, emptyDir: {}}{{end}}
        - {name: data, persistentVolumeClaim: {claimName: {{json .Name}}}}
        - name: secret
          secret:
            secretName: {{json .Name}}
            defaultMode: 0o440
            items: # not the agent's key
              - {key: server.crt, path: server.crt}
              - {key: server.key, path: server.key}
              - {key: agent.crt, path: agent.crt}
              - {key: pg_hba.conf, path: pg_hba.conf}
        - {name: tmp, emptyDir: {}}
        - {name: shm, emptyDir: {medium: Memory}} # the default of 64 MB is too small for parallel queries
{{end}}

{{/* The operator restarts PostgreSQL when a setting requires it. It always creates a role and a database. */}}
{{define "clusters"}}
kind: Cluster
{{template "metadata" .}}
spec:
  instances: 1
  imageName: {{json .Image}}
  resources: {{template "resources" .}}
  {{with .PullSecrets}}imagePullSecrets: {{json .}}{{end}}
  {{with .PriorityClass}}priorityClassName: {{json .}}{{end}}
  {{with .Scheduling}}
  {{if or .NodeSelector .Tolerations .AntiAffinity}}affinity:{{end}}
    {{with .NodeSelector}}nodeSelector: {{json .}}{{end}}
    {{with .Tolerations}}tolerations: {{json .}}{{end}}
    {{with .AntiAffinity}}additionalPodAntiAffinity: {{template "antiAffinity" .}}{{end}}
  {{end}}
  storage:
    size: "{{.Volume}}"
    {{with .StorageClass}}storageClass: {{json .}}{{end}}
  enableSuperuserAccess: false
  enablePDB: false
  smartShutdownTimeout: 1
  bootstrap:
    initdb:
      database: foreshadow_unused
      owner: foreshadow_unused
      encoding: UTF8
      localeCollate: C.UTF-8
      localeCType: C.UTF-8
  certificates:
    serverCASecret: {{json .Name}}
    serverTLSSecret: {{json .Name}}
    clientCASecret: {{json .Name}}
    replicationTLSSecret: {{json .Name}}
  postgresql:
    parameters: {{json .Parameters}}
    pg_hba: [{{json hba}}, host all all all reject]
{{end}}
