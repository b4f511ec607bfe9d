{{- define "foreshadow.settings" -}}
{{- $name := include "foreshadow.name" . }}
{{- $source := .Values.source }}
{{- $dsn := "host=127.0.0.1 port=5432 user=foreshadow dbname=shop sslmode=disable" }}
{{- if ne .Values.mode "sidecar" }}
{{- $host := required "source.host is missing: the primary's; or try it out with --set mode=sidecar" $source.host }}
{{- $database := required "source.database is missing: the database to follow" $source.database }}
{{- $tls := ternary "sslmode=verify-full sslrootcert=/etc/foreshadow/primary/ca.crt" "sslmode=require" (not (empty $source.caSecret)) }}
{{- $dsn = printf "host=%s port=%v user=%s dbname=%s %s %s" $host $source.port (include "foreshadow.quoted" $source.user) (include "foreshadow.quoted" $database) $tls $source.options | trim }}
{{- end }}
{{- $own := dict
  "source" (dict "password-file" "/etc/foreshadow/primary/password" "dsn" $dsn)
  "listen" ":6543" "admin-listen" ":6544"
  "users-file" (ternary "/run/foreshadow/users" "/etc/foreshadow/users/users" (eq .Values.mode "sidecar"))
  "log" (dict "format" "json") }}
{{- $local := $source.local }}
{{- if $source.group }}
{{- $embedded := eq .Values.mode "embedded" }}
{{- if not (ternary .Values.cluster.peers (include "foreshadow.several" .) $embedded) }}
{{- fail "source.group needs several agents: list them in cluster.peers or, with mode=standalone, set replicas" }}
{{- end }}
{{- $_ := set $own.source "group" $source.group }}
{{- if and $embedded (not $local) }}{{ $local = printf "host=127.0.0.1%s" (ternary " sslmode=verify-ca" "" (not (empty $source.caSecret))) }}{{ end }}
{{- end }}
{{- with $local }}{{ $_ := set $own.source "local" (printf "%s target_session_attrs=any %s" $dsn .) }}{{ end }}
{{- if .Values.tlsSecret }}
{{- $_ := set $own "tls-cert-file" "/etc/foreshadow/tls/tls.crt" }}
{{- $_ := set $own "tls-key-file" "/etc/foreshadow/tls/tls.key" }}
{{- end }}
{{- if .Values.service.console }}{{ $_ := set $own "console-listen" ":6547" }}{{ end }}
{{- if include "foreshadow.several" . }}
{{- $peers := .Values.cluster.peers }}
{{- if not $peers }}
{{- range $i := until (int .Values.replicas) }}
{{- $peers = append $peers (printf "%s-%d=%s-%d.%s-agents.%s.svc:6545" $name $i $name $i $name $.Release.Namespace) }}
{{- end }}
{{- end }}
{{- $_ := set $own "cluster" (dict "name" .Values.cluster.name "listen" ":6545" "peers" $peers) }}
{{- end }}
{{- if eq .Values.instances.backend "kubernetes" }}
{{- $instances := dict "backend" "kubernetes" }}
{{- with .Values.instances.image }}{{ $_ := set $instances "image" . }}{{ end }}
{{- with .Values.instances.namespace }}{{ $_ := set $instances "namespace" . }}{{ end }}
{{- with .Values.instances.storageClass }}{{ $_ := set $instances "storage-class" . }}{{ end }}
{{- with .Values.instances.priorityClass }}{{ $_ := set $instances "priority-class" . }}{{ end }}
{{- if ne .Values.instances.operator "none" }}{{ $_ := set $instances "operator" .Values.instances.operator }}{{ end }}
{{- range $key, $labels := dict "node-selector" .Values.instances.nodeSelector "anti-affinity" .Values.instances.antiAffinity }}
{{- range $label, $value := $labels }}
{{- $_ := set $instances $key (append (get $instances $key | default list) (printf "%s=%s" $label $value)) }}
{{- end }}
{{- end }}
{{- range .Values.instances.tolerations }}
{{- $taint := .key | default "*" }}
{{- if ne (.operator | default "Equal") "Exists" }}{{ $taint = printf "%s=%v" $taint (.value | default "") }}{{ end }}
{{- with .effect }}{{ $taint = printf "%s:%s" $taint . }}{{ end }}
{{- $_ := set $instances "tolerations" (append ($instances.tolerations | default list) $taint) }}
{{- end }}
{{- $_ := set $own "instances" $instances }}
{{- end }}
{{- toYaml (mustMergeOverwrite $own (deepCopy .Values.settings)) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "foreshadow.name" . }}
  labels: {{- include "foreshadow.labels" . | nindent 4 }}
data:
  foreshadow.yaml: |
    {{- include "foreshadow.settings" . | nindent 4 }}
