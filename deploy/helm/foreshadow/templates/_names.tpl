{{- define "foreshadow.name" -}}
{{- ternary .Release.Name (printf "%s-foreshadow" .Release.Name) (contains "foreshadow" .Release.Name) | trunc 40 | trimSuffix "-" }}
{{- end }}

{{- define "foreshadow.selectorLabels" -}}
app.kubernetes.io/name: foreshadow
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "foreshadow.labels" -}}
{{ include "foreshadow.selectorLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | replace "+" "-" | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version | replace "+" "_" }}
{{- end }}

{{- define "foreshadow.image" -}}
{{- with .Values.image }}{{ .repository }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ .tag | default ($.Chart.AppVersion | replace "+" "-") }}{{ end }}{{ end }}
{{- end }}

{{- define "foreshadow.serviceAccount" -}}
{{- .Values.serviceAccount.name | default (include "foreshadow.name" .) }}
{{- end }}

{{- /* Secrets that the chart creates unless others are configured. */ -}}
{{- define "foreshadow.authority" -}}
{{- .Values.cluster.authoritySecret | default (printf "%s-authority" (include "foreshadow.name" .)) }}
{{- end }}
{{- define "foreshadow.logins" -}}{{ include "foreshadow.name" . }}-logins{{- end }}

{{- /* Quotes a value for a connection string. */ -}}
{{- define "foreshadow.quoted" -}}
{{- if regexMatch "^[A-Za-z0-9_.-]+$" . }}{{ . }}{{ else }}'{{ . | replace "\\" "\\\\" | replace "'" "\\'" }}'{{ end }}
{{- end }}

{{- /* "true" if the cluster has several agents, otherwise empty. */ -}}
{{- define "foreshadow.several" -}}
{{- if or .Values.cluster.peers (gt (int .Values.replicas) 1) }}true{{ end }}
{{- end }}

{{- /* A Secret that must already exist. */ -}}
{{- define "foreshadow.users" -}}
{{- required "usersSecret is missing: foreshadow passwd writes a users file, kubectl create secret generic NAME --from-file=users makes the Secret" .Values.usersSecret }}
{{- end }}
{{- define "foreshadow.password" -}}
{{- required "source.secret is missing: the Secret with the password of the agent's role on the primary" .Values.source.secret }}
{{- end }}
