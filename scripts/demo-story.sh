# The story that `make demo` tells. Sourced by scripts/demo, after demo-steps.sh.
# shellcheck shell=bash disable=SC2154

# run_shown STATUS COMMAND prints a shell command and all of its output, and aborts the demo on another exit status.
run_shown() {
  local status=0
  printf '\n  \033[36m$ %s\033[0m\n' "$2"
  (cd "$dir" && eval "$2") 2>&1 | while IFS= read -r line; do explain "$line"; done || status=$?
  [ "$status" -eq "$1" ] || fail "$2" "exit status $status, want $1"
}

tell_story() {
  until_true 180 "the initial copy ends" grep -qx ready "$dir/out"
  port=$(agent_port)
  export PATH="$PWD/bin:$bin:$PATH" PGHOST=127.0.0.1 PGPORT=$port PGDATABASE=shop PGPASSFILE=$dir/pgpass PSQLRC=/dev/null

  headline "1. What breaks first, and when?"
  until_true 120 "the key of events has a date" has_dated_finding
  run_shown 0 "psql -U analyst -c \"SELECT finding FROM foreshadow.findings WHERE kind = 'integer_key'\""

  headline "2. Two people approve a server with next quarter's data"
  run_shown 0 "foreshadow approve -U alice \"CREATE PREDICTIVE INSTANCE next_quarter AT HORIZON '90 days'\"" <<<yes
  run_shown 0 "foreshadow approve -U bob 1" <<<yes

  headline "3. The instance is a real PostgreSQL server, 90 days ahead"
  run_shown 0 "psql -U analyst -d next_quarter -c 'SELECT count(*) AS events, max(created_at)::date AS latest FROM events'"

  headline "4. The obvious migration blocks the application"
  local test="foreshadow test -U alice --instance next_quarter --with max_block=250ms"
  run_shown 0 "echo 'ALTER TABLE events ALTER COLUMN id TYPE bigint' >bigint.sql"
  run_shown 1 "$test --migration bigint.sql >fail.txt"
  run_shown 0 "head -n 4 fail.txt"

  headline "5. The fix that comes with the finding passes"
  run_shown 0 "$test --fix public.events.id >pass.txt"
  run_shown 0 "head -n 1 pass.txt"
  echo
  explain "The full reports are in $dir; fail.txt includes the SQL of the fix."
}

has_dated_finding() {
  [ "$(value analyst shop "SELECT count(p50) FROM foreshadow.findings WHERE object = 'public.events.id'" 2>/dev/null)" = 1 ]
}

# check_story runs the story on servers of its own, and checks its size without the color codes.
check_story() {
  local start lines columns
  start=$(date +%s%N)
  scripts/demo --exit 2>&1 | sed -u 's/\x1b\[[0-9]*m//g' | tee "$dir/story"
  read -r lines columns < <(LC_ALL=C.UTF-8 wc -lL <"$dir/story")
  check "the story has at most 120 lines ($lines)" "$lines" -le 120
  check "the story has at most 120 columns ($columns)" "$columns" -le 120
  measure "the story of make demo" "$(seconds "$start") s"
}
