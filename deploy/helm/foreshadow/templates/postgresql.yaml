{{- /* A trial primary, with the agent as its sidecar. */ -}}
{{- define "foreshadow.postgresql" -}}
- name: postgresql
  image: {{ .Values.postgresql.image }}
  args: [-c, wal_level=logical, -c, shared_preload_libraries=pg_stat_statements, -c, max_slot_wal_keep_size=5GB]
  env:
    - {name: PGDATA, value: /var/lib/postgresql/data/pgdata}
    - {name: POSTGRES_DB, value: shop}
    - {name: POSTGRES_PASSWORD_FILE, value: /run/logins/postgres}
  ports:
    - {name: postgresql, containerPort: 5432}
  startupProbe:
    exec: {command: [pg_isready, -h, 127.0.0.1]}
    periodSeconds: 2
    timeoutSeconds: 10
    failureThreshold: 150
  readinessProbe:
    exec: {command: [pg_isready, -h, 127.0.0.1, -t, "10"]}
    timeoutSeconds: 10 # with the default of one second, a busy node removes PostgreSQL from its Service
  resources: {{- toYaml .Values.postgresql.resources | nindent 4 }}
  securityContext:
    {{- include "foreshadow.restricted" . | replace "65532" "999" | nindent 4 }}
  volumeMounts:
    - {name: postgresql-data, mountPath: /var/lib/postgresql/data}
    - {name: postgresql-run, mountPath: /var/run/postgresql}
    - {name: postgresql-init, mountPath: /docker-entrypoint-initdb.d}
    - {name: foreshadow-tmp, mountPath: /tmp}
    - {name: foreshadow-logins, mountPath: /run/logins}
{{- end }}
{{- if eq .Values.mode "sidecar" }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "foreshadow.name" . }}-postgresql
  labels: {{- include "foreshadow.labels" . | nindent 4 }}
data:
  # Run once, in alphabetical order.
  0-data.sql: |
    {{- .Files.Get "files/trial.sql" | nindent 4 }}
  1-role.sh: |
    psql -v ON_ERROR_STOP=1 -U postgres -d "$POSTGRES_DB" -v password="'$(cat /run/logins/password)'" <<'END'
    {{- .Files.Get "files/role.sql" | nindent 4 }}
    CREATE EXTENSION pg_stat_statements SCHEMA public;
    GRANT postgres TO foreshadow; -- what postgres owns, so that the agent can publish its tables; not its rights
    ALTER ROLE foreshadow BYPASSRLS;
    END
  2-publication-trigger.sql: |
    {{- .Files.Get "files/publication_trigger.sql" | nindent 4 }}
{{- end }}
