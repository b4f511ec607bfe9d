# The steps that scripts/dist-check runs in a root: start a primary, start an agent as its service would, and query it.
# shellcheck shell=bash
data=/var/lib/postgresql/shop

PATH=$(echo /usr/lib/postgresql/*/bin):$PATH

# as_postgres runs a command as PostgreSQL's OS user; query queries the agent.
as_postgres() { su postgres -s /bin/bash -c "cd /; $(printf '%q ' "$@")"; }
query() { PGPASSFILE=/root/pgpass psql "host=127.0.0.1 port=6543 dbname=shop user=analyst sslmode=require" -AtqX "$@"; }

# primary starts a server, and makes the database shop the first time.
primary() {
  local new=
  install -d -o postgres /run/postgresql
  [ -e $data ] || new=yes
  [ -z "$new" ] || as_postgres initdb --auth-local=peer --auth-host=scram-sha-256 -D $data >/dev/null
  as_postgres pg_ctl -s -D $data -l $data.log -o "-c wal_level=logical -c unix_socket_directories=/run/postgresql" start
  [ -z "$new" ] || as_postgres psql -q -c "CREATE DATABASE shop" -c '\c shop' \
    -c "CREATE TABLE orders (id int PRIMARY KEY, total numeric)" \
    -c "INSERT INTO orders SELECT i, i * 1.5 FROM generate_series(1, 1000) i" -c "CREATE ROLE analyst; GRANT pg_read_all_data TO analyst"
}

# prepared runs foreshadow setup instead of the manual steps role and settings.
prepared() {
  foreshadow setup --source "host=/run/postgresql dbname=shop" --reader analyst --yes >/root/setup.log
  grep :analyst: /root/setup.log >/root/pgpass
  chmod 600 /root/pgpass
}

# role prepares the primary with the scripts in a directory.
role() {
  as_postgres psql -qd shop -v password="'of the agent'" -f - <"$1/role.sql"
  as_postgres psql -qd shop -f - <"$1/publication.sql"
}

# settings adapts the example settings for a single agent with a self-signed certificate.
settings() {
  sed -e '/^cluster:/,/^$/d' -e '/^tls-/d' "$1" >/etc/foreshadow/foreshadow.yaml
  echo 'of the agent' >/etc/foreshadow/primary-password
  echo secret | foreshadow passwd --file /etc/foreshadow/users --account data_owner alice
  echo secret | foreshadow passwd --file /etc/foreshadow/users --account platform_owner bob
  echo secret | foreshadow passwd --file /etc/foreshadow/users analyst
  chown foreshadow /etc/foreshadow/*
  echo '*:*:*:analyst:secret' >/root/pgpass
  chmod 600 /etc/foreshadow/* /root/pgpass
}

# agent runs the service's command as its unprivileged user.
agent() {
  local unit=/etc/systemd/system/foreshadow.service start
  [ -e $unit ] || unit=/usr/lib/systemd/system/foreshadow.service
  read -ra start <<<"$(sed -n 's/^ExecStart=//p' $unit)"
  setpriv --reuid foreshadow --regid foreshadow --init-groups --no-new-privs --bounding-set=-all "${start[@]}" &>/root/agent.log &
}

# contained runs an image's command as its user, with only the image's environment.
contained() {
  local user=$1
  shift
  setpriv --reuid "${user%:*}" --regid "${user#*:}" --clear-groups --no-new-privs --bounding-set=-all env -i "$@" &>/root/agent.log &
}

# answers waits until a query has the expected answer.
answers() {
  local got last=$((SECONDS + 600))
  while [ $SECONDS -lt $last ]; do
    got=$(query -c "$1" 2>&1) && [ "$got" = "$2" ] && return
    kill -0 $! || break
    sleep 0.5
  done
  printf 'expected %s of %s, got: %s\n' "$2" "$1" "$got" >&2
  tail -n 20 /root/agent.log >&2
  return 1
}

# history queries a change made while the agent ran, and the state before it. remembered repeats that later.
history() {
  answers "SELECT count(*) FROM orders" 1000
  as_postgres psql -Atqd shop -c "SELECT now()" >/root/then
  as_postgres psql -qd shop -c "DELETE FROM orders WHERE id <= 10"
  answers "SELECT count(*) FROM orders" 990
  remembered
}

remembered() {
  answers "SELECT count(*) FROM orders" 990
  answers "SET foreshadow.as_of = '$(cat /root/then)'; SELECT count(*) FROM orders" 1000
}

# stop stops the agent as systemd would, and then the primary.
stop() {
  kill $!
  wait $!
  as_postgres pg_ctl -s -D $data stop
}
