version: "2"
run:
  timeout: 15m
  concurrency: 2
  build-tags: [clientbuilds, clients, data, generators, kubernetes, long, migrationtools, monitoring, mutants, outages,
    partitions, patroni, regress, upgrades]
linters:
  default: none
  enable:
    - errcheck
    - errorlint
    - funlen
    - gochecksumtype
    - govet
    - ineffassign
    - misspell
    - staticcheck
    - unconvert
    - unused
    - wastedassign
  settings:
    funlen:
      lines: 80
      statements: -1
      ignore-comments: true
    errcheck:
      exclude-functions:
        - (io.Closer).Close
        - (net.Conn).Close
        - (*os.File).Close
        - (*github.com/jackc/pgx/v5.Conn).Close
        - (*github.com/jackc/pgx/v5/pgconn.PgConn).Close
        - (foreshadow/sql/result.Rows).Close
        - (*foreshadow/agent/shadow/duckdb.Rows).Close
        - (*foreshadow/agent/shadow.rows).Close
        - os.Remove
        - os.RemoveAll
        - fmt.Fprintf
        - fmt.Fprintln
        - fmt.Fprint
    staticcheck:
      checks: ["all", "-ST1000", "-QF*"]
  exclusions:
    rules:
      - path: _test\.go
        linters: [errcheck, funlen]
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
