{{- $name := include "foreshadow.name" . }}
{{- if eq .Values.mode "sidecar" }}
{{- $secret := include "foreshadow.logins" . }}
{{- $kept := (lookup "v1" "Secret" .Release.Namespace $secret).data | default dict }}
# Trial passwords. Existing ones are kept. `helm template` cannot see them, and generates new ones each time.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $secret }}
  labels: {{- include "foreshadow.labels" . | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep} # kept like the volumes, whose databases store them
type: Opaque
immutable: true # tools that apply the output of `helm template` fail instead of changing passwords
data:
  # `password` is that of the agent's role on the primary.
  {{- range list "password" "postgres" "alice" "bob" "analyst" }}
  {{ . }}: {{ get $kept . | default (randAlphaNum 24 | b64enc) }}
  {{- end }}
{{- end }}
{{- if and (include "foreshadow.several" .) (eq .Values.cluster.authority "helm") }}
{{- $secret := include "foreshadow.authority" . }}
{{- $data := (lookup "v1" "Secret" .Release.Namespace $secret).data }}
{{- if not $data }}
{{- $new := genCAWithKey (printf "Foreshadow cluster %s" .Values.cluster.name) 3650 (genPrivateKey "ecdsa") }}
{{- $data = dict "tls.crt" (b64enc $new.Cert) "tls.key" (b64enc $new.Key) }}
{{- end }}
---
# The CA of the agents' certificates; its key allows impersonating an agent. An existing CA is kept. `helm template`
# generates a new one each time, so with tools that apply its output, set cluster.authority to cert-manager or secret.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $secret }}
  labels: {{- include "foreshadow.labels" . | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
type: kubernetes.io/tls
immutable: true # such a tool fails instead of splitting the cluster
data:
  tls.crt: {{ get $data "tls.crt" }}
  tls.key: {{ get $data "tls.key" }}
{{- end }}
{{- if and (include "foreshadow.several" .) (eq .Values.cluster.authority "cert-manager") }}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-authority
  labels: {{- include "foreshadow.labels" . | nindent 4 }}
spec: {selfSigned: {}}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-authority
  labels: {{- include "foreshadow.labels" . | nindent 4 }}
spec:
  secretName: {{ include "foreshadow.authority" . }}
  issuerRef: {name: {{ $name }}-authority, kind: Issuer, group: cert-manager.io}
  isCA: true
  commonName: Foreshadow cluster {{ .Values.cluster.name }}
  duration: 87600h # agents with different CAs do not trust each other
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never}
{{- end }}
