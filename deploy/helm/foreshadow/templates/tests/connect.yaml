{{- if ne .Values.mode "embedded" }}
# `helm test` checks that the agent's Service accepts connections.
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "foreshadow.name" . }}-test
  labels: {{- include "foreshadow.labels" . | replace "app.kubernetes.io/name: foreshadow" "app.kubernetes.io/name: foreshadow-test" | nindent 4 }}
  annotations: {helm.sh/hook: test, helm.sh/hook-delete-policy: "before-hook-creation,hook-succeeded"}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  {{- with .Values.imagePullSecrets }}
  imagePullSecrets: {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: connect
      image: {{ include "foreshadow.image" . }}
      # Debian's pg_isready in PATH is a Perl wrapper, and the image has no Perl.
      command: [timeout, "240", sh, -c]
      args: ["until /usr/lib/postgresql/*/bin/pg_isready -h {{ include "foreshadow.name" . }} -p 6543; do sleep 1; done"]
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      resources: {requests: {cpu: 10m, memory: 32Mi}, limits: {memory: 64Mi}}
      securityContext: {{- include "foreshadow.restricted" . | nindent 8 }}
{{- end }}
