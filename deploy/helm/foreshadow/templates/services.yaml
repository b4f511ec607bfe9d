{{- if ne .Values.mode "embedded" }}
{{- $name := include "foreshadow.name" . }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "foreshadow.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- if and (include "foreshadow.several" .) (ne .Values.service.type "LoadBalancer") }}
  sessionAffinity: ClientIP # cancel requests and instance connections must reach the client's own agent
  {{- end }}
  selector: {{- include "foreshadow.selectorLabels" . | nindent 4 }}
  ports:
    - {name: clients, port: 6543, targetPort: 6543}
    {{- if .Values.service.console }}
    - {name: console, port: 6547, targetPort: 6547}
    {{- end }}
    {{- if eq .Values.mode "sidecar" }}
    - {name: postgresql, port: 5432, targetPort: 5432}
    {{- end }}
---
# Gives each agent a DNS name before it is ready, because the agents must connect to each other first.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-agents
  labels: {{- include "foreshadow.labels" . | nindent 4 }}
    app.kubernetes.io/component: agents
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "foreshadow.selectorLabels" . | nindent 4 }}
  ports:
    - {name: agents, port: 6545, targetPort: 6545}
    - {name: admin, port: 6544, targetPort: 6544}
{{- end }}
