# Runs PostgreSQL with the settings that are given as arguments. The first time nothing is flushed, so each later start
# does that before all else.
set -e
PATH="$PATH:/usr/lib/postgresql/$MAJOR/bin"
if [ -d "$PGDATA" ]; then
  initdb --sync-only
else
  rm -rf "$PGDATA.new" # of a start that was cut off
  initdb -D "$PGDATA.new" -U foreshadow_instance_owner -A reject -E UTF8 --locale=C.UTF-8 --no-instructions --no-sync
  mv "$PGDATA.new" "$PGDATA"
fi
postgres "$@" &
trap 'kill -INT $!' TERM INT # a fast shutdown
wait $! || wait $!
