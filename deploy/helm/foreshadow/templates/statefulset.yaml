{{- if ne .Values.mode "embedded" }}
{{- $name := include "foreshadow.name" . }}
{{- $sidecar := eq .Values.mode "sidecar" }}
{{- if and $sidecar (include "foreshadow.several" .) }}
{{- fail "mode=sidecar has one agent, beside one PostgreSQL for trying out: replicas and cluster.peers need mode=standalone" }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "foreshadow.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-agents
  podManagementPolicy: Parallel # a new cluster starts only when all its agents are running
  persistentVolumeClaimRetentionPolicy: {whenDeleted: {{ .Values.persistence.whenDeleted }}, whenScaled: Retain}
  selector:
    matchLabels: {{- include "foreshadow.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "foreshadow.selectorLabels" . | nindent 8 }}
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        {{- if not $sidecar }}{{/* The supervisor applies new settings without restarting PostgreSQL. */}}
        # New settings restart the agents, one after the other.
        checksum/settings: {{ include "foreshadow.settings" . | sha256sum }}
        {{- end }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      serviceAccountName: {{ include "foreshadow.serviceAccount" . }}
      automountServiceAccountToken: {{ or (eq .Values.instances.backend "kubernetes") (ne (dig "successor" "cloudnativepg" "" .Values.settings) "") }}
      enableServiceLinks: false
      terminationGracePeriodSeconds: 120
      {{- range $field := list "imagePullSecrets" "priorityClassName" "nodeSelector" "tolerations" "affinity" }}
      {{- with get $.Values $field }}{{ dict $field . | toYaml | nindent 6 }}{{ end }}
      {{- end }}
      {{- if .Values.userNamespace }}
      hostUsers: false
      {{- end }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {{ include "foreshadow.selectorLabels" . | fromYaml | toJson }}}
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532
        # PostgreSQL rejects a data directory with wider permissions, which Always would set.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      {{- $first := include "foreshadow.prepare" . | trim }}
      {{- if or $first $sidecar }}
      initContainers:
        {{- with $first }}{{ . | nindent 8 }}{{ end }}
        {{- if $sidecar }}{{ include "foreshadow.sidecar" . | nindent 8 }}{{ end }}
      {{- end }}
      containers:
        {{- if $sidecar }}
        {{- include "foreshadow.postgresql" . | nindent 8 }}
        {{- else }}
        - {{ include "foreshadow.container" . | nindent 10 | trim }}
          # These two need neither the primary nor a leader, so losing either does not restart an agent.
          startupProbe:
            httpGet: {path: /startupz, port: admin}
            periodSeconds: 5
            failureThreshold: 120 # a damaged database file is rebuilt first
          livenessProbe:
            httpGet: {path: /livez, port: admin}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: admin}
            periodSeconds: 5
        {{- end }}
      volumes:
        {{- include "foreshadow.volumes" . | nindent 8 }}
        {{- if $sidecar }}
        - {name: postgresql-run, emptyDir: {}}
        - {name: postgresql-init, configMap: {name: {{ $name }}-postgresql}}
        {{- end }}
  volumeClaimTemplates:
    {{- include "foreshadow.claim" (list "foreshadow-data" .Values.persistence.size .Values.persistence.storageClass) | nindent 4 }}
    {{- if $sidecar }}
    {{- include "foreshadow.claim" (list "postgresql-data" .Values.postgresql.size .Values.persistence.storageClass) | nindent 4 }}
    {{- end }}
{{- end }}

{{- define "foreshadow.claim" -}}
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: {name: {{ index . 0 }}}
  spec:
    accessModes: [ReadWriteOnce]
    {{- with index . 2 }}
    storageClassName: {{ . }}
    {{- end }}
    resources: {requests: {storage: {{ index . 1 }}}}
{{- end }}
