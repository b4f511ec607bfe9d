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
# LOCPATH hides the image's locale archive, so one missing locale means that all are compiled.
missing() { printf %s "$LOCALES" | while read -r name rest; do env LC_ALL="$name" locale charmap 2>&1 >/dev/null; done; }
if [ -n "$(missing)" ] && [ -d /usr/share/i18n/locales ]; then
  export LOCPATH="$PGDATA.locales"
  mkdir -p "$LOCPATH"
  [ -z "$(missing)" ] || printf %s "$LOCALES" | while read -r name source charmap; do
    localedef -i "$source" -f "$charmap" "$LOCPATH/$name" || true # the instance's report names a missing locale
  done
fi
postgres "$@" &
trap 'kill -INT $!' TERM INT # a fast shutdown
wait $! || wait $!
