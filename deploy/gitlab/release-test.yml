# Tests a merge request's migrations and queries on a predictive instance, and creates and drops the merge request's copy.
# The program foreshadow must be in PATH. Variables:
#
#   AGENT_PGHOST, ...       the agent and the login, as in PGHOST, PGPORT, PGDATABASE, PGUSER and PGPASSWORD
#   FORESHADOW_INSTANCE     name of the predictive instance
#   RELEASE_TEST_ARGUMENTS  further arguments of foreshadow test, one --flag=value on each line, without shell quoting
#   RELEASE_TEST_COMMAND    shell command of a migration tool to test
#   RELEASE_TEST_QUERIES    SQL file with the statements of the new version, as from foreshadow record
#   MERGE_REQUEST_COPY      "on" to keep a copy until the merge request is closed or the copy expires

# Define this job again to give all jobs an image, tags or a before_script.
.foreshadow:
  stage: test
  needs: []

# Only the client gets AGENT_PGHOST as PGHOST, and so on, because jobs may have their own PG* variables.
.foreshadow-client:
  script:
    - &client |
      run_foreshadow() (
        set +x
        for name in PGHOST PGPORT PGDATABASE PGUSER PGPASSWORD PGPASSFILE PGSSLMODE PGSSLROOTCERT; do
          eval "[ -z \"\${AGENT_$name:-}\" ] || export $name=\"\$AGENT_$name\""
          unset "AGENT_$name"
        done
        exec foreshadow "$@"
      )

foreshadow-test:
  extends: .foreshadow
  rules:
    - if: $CI_MERGE_REQUEST_IID
  script:
    - *client
    - |
      set --
      while read -r argument; do
        [ -z "$argument" ] || set -- "$@" "$argument"
      done <<END
      ${RELEASE_TEST_ARGUMENTS:-}
      END
      [ -z "${RELEASE_TEST_QUERIES:-}" ] || set -- "$@" "--queries=$RELEASE_TEST_QUERIES"
      [ -z "${RELEASE_TEST_COMMAND:-}" ] || set -- "$@" -- sh -ec "$RELEASE_TEST_COMMAND"

      rm -f foreshadow-summary.md foreshadow-junit.xml
      echo "**unknown**: the test did not run; see the log" >foreshadow-summary.md
      run_foreshadow test --markdown-file=foreshadow-summary.md --junit-file=foreshadow-junit.xml "$@"
  artifacts:
    when: always
    expose_as: Foreshadow verdict
    paths: [foreshadow-summary.md]
    reports:
      junit: foreshadow-junit.xml

# A stop job needs the same rules and resource group as the job that starts the environment.
.foreshadow-environment:
  extends: .foreshadow
  rules:
    - if: $CI_MERGE_REQUEST_IID && $MERGE_REQUEST_COPY == "on"
  resource_group: foreshadow-$CI_MERGE_REQUEST_IID
  environment:
    name: foreshadow/$CI_MERGE_REQUEST_IID

foreshadow-copy:
  extends: .foreshadow-environment
  script:
    - *client
    - |
      run_foreshadow copy --name="mr-$CI_PROJECT_ID-$CI_MERGE_REQUEST_IID" --reset >/dev/null
  environment:
    on_stop: foreshadow-drop

foreshadow-drop:
  extends: .foreshadow-environment
  when: manual
  allow_failure: true
  script:
    - *client
    - |
      run_foreshadow copy --name="mr-$CI_PROJECT_ID-$CI_MERGE_REQUEST_IID" --drop
  environment:
    action: stop

# A job that uses the copy asks the agent for the URL, because a dotenv artifact would publish its password.
.foreshadow-url:
  script:
    - *client
    - |
      set +x
      DATABASE_URL=$(run_foreshadow copy --name="mr-$CI_PROJECT_ID-$CI_MERGE_REQUEST_IID") || exit
      export DATABASE_URL
