# Settings of `foreshadow run --config foreshadow.yaml`. Every key is also a flag (--source-dsn) and a variable
# (FORESHADOW_SOURCE_DSN); a flag wins over the environment, the environment over this file. A misspelt key is an error.

source:
  dsn: host=127.0.0.1 port=5432 user=foreshadow dbname=shop   # no password here
  password-file: /etc/foreshadow/primary-password
  slot: foreshadow
  publication: foreshadow
  wal-budget: 16GB                # most log the primary keeps for a slow or stopped agent; then the slot is given up
  failover: true                  # standbys keep a copy of the slot (17); name them all in dsn: host=a,b target_session_attrs=read-write
  triggers: true                  # event triggers that let the application's schema changes succeed, where the role is a superuser
  renew: 10s                      # how often tables without a replica identity, materialized views and unlogged tables are looked at; 0: never
  copies: 0                       # sessions that copy tables at the same time; 0: one for each core, at most 4

listen: 0.0.0.0:6543              # clients: psql -h this-host -p 6543 -U analyst shop
admin-listen: 127.0.0.1:6544      # /metrics, /startupz, /livez, /readyz
console-listen: 127.0.0.1:6547    # the web console; HTTPS on any other address
data-dir: /var/lib/foreshadow
tls-cert-file: /etc/foreshadow/server.crt
tls-key-file: /etc/foreshadow/server.key
users-file: /etc/foreshadow/users # read at the first start; made with `foreshadow passwd`

shadow:
  memory: auto
  threads: 0                      # 0: one for each core
  queries: 0                      # 0: statements of clients that compute at the same time, two for each core
  seal: 10s                       # how often the history goes into segments; what is not sealed yet the primary keeps
  min-free: 1GB                   # capture pauses while less of the disk is free
# budget: 50GB                    # disk space for the whole history; beyond it, the oldest is deleted
  keep: all                       # how much history each table keeps: an age (720h), a size (10GB), both (720h+10GB), or all
# keep-table: [public.events=168h, public.ledger=all]   # overrides keep for single tables; older history is deleted permanently within about a day

# storage:                        # a copy of the history in S3 or a compatible storage
#   url: s3://backups/foreshadow
#   credentials-file: /etc/foreshadow/storage-key

verify:                           # the shadow is compared with the primary by checksums
  interval: 24h                   # 0: never by itself; VERIFY SHADOW and foreshadow verify always work
  budget: 30m                     # per day on the primary; a large database takes several days
  snapshot: 2m                    # how long the primary may have to keep a snapshot for it

forecast:
  sample-interval: 10s
  interval: 15m

cluster:                          # one agent decides alone; three survive the loss of one
  id: shop-1
  listen: 0.0.0.0:6545
  peers: [shop-1=shop-1.internal:6545, billing-1=billing-1.internal:6545, stock-1=stock-1.internal:6545]
  ca-file: /etc/foreshadow/agents-ca.crt
  cert-file: /etc/foreshadow/agent.crt
  key-file: /etc/foreshadow/agent.key

instances:
  max-size: auto                  # any size for which the disk has room
  ttl: 168h

log:
  level: info
  format: json
