#!/usr/bin/env bash
# Keeps a table in PostgreSQL up to date with a cluster. Each row arrives once, whatever crashes.
#   postgres.sh fills|orders|transfers|admin --to a:7001,b:7001,c:7001
# Options go to `rialto export`. PGHOST, PGUSER and PGDATABASE name the database, as for psql.
# A table `orders` that lacks the columns of protective orders gets them. They are empty in the rows that it has.
set -uo pipefail

table=${1:-}
case $table in
  fills) columns='symbol text, price numeric, quantity numeric, value numeric, base_asset text, quote_asset text,
    taker_side text, maker_order text, maker_account numeric, maker_fee numeric, maker_fee_asset text,
    taker_order text, taker_account numeric, taker_fee numeric, taker_fee_asset text' ;;
  orders) columns='id text, first_id text, client_id text, account numeric, symbol text, side text, type text, tif text,
    price numeric, stop numeric, quantity numeric, display numeric, quote_amount numeric, expires timestamptz,
    post_only boolean, stp text, placed timestamptz, triggered timestamptz, filled numeric, status text, reason text' ;;
  transfers) columns='entry text, id text, type text, from_account numeric, to_account numeric, asset text,
    amount numeric, status text, reason text' ;;
  admin) columns='entry text, author text, author_fingerprint text, via text, via_fingerprint text, action text,
    account numeric, to_account numeric, symbol text, asset text, amount numeric, id text, terms text, status text,
    reason text' ;;
  *) echo 'usage: postgres.sh fills|orders|transfers|admin [options of rialto export]' >&2 && exit 2 ;;
esac

# Commits need not wait for the disk: rows that a crash loses are the last ones, and are exported again.
sql() {
  PGCLIENTENCODING=UTF8 psql --no-psqlrc --quiet --no-align --tuples-only --set ON_ERROR_STOP=1 \
    --command 'SET synchronous_commit = off; SET standard_conforming_strings = on' \
    --command 'SET client_min_messages = warning' "$@"
}

# One INSERT for each line. Quotes are doubled, and NUL, which PostgreSQL's text cannot hold, becomes U+FFFD.
inserts() {
  LC_ALL=C stdbuf -oL sed -E -e ':nul' -e 's/([^\\](\\\\)*\\u)0000/\1fffd/; t nul' -e "s/'/''/g" \
    -e "s/^/INSERT INTO $table SELECT * FROM json_populate_record(NULL::$table, '/; s/\$/');/"
}

# Exports until a connection to the database fails. An idle psql does not notice a crash, which may have lost rows, so a
# second one keeps asking.
follow() {
  exec 3< <(exec rialto export "$@" --format jsonl --follow)
  local exporter=$!
  while kill -0 "$exporter" 2>/dev/null && echo 'SELECT;'; do sleep 1; done 3<&- | execute "$exporter" 3<&- &
  inserts <&3 | execute "$exporter"
  exec 3<&-
  wait
}

# Runs the statements on stdin, and then ends the given process.
execute() {
  sql --file - >/dev/null
  kill "$1" 2>/dev/null
}

columns="number bigint PRIMARY KEY, cursor text, time timestamptz, $columns"
schema="CREATE TABLE IF NOT EXISTS $table ($columns)"
if [[ $table == orders ]]; then
  for column in 'take_profit boolean' 'trail_bps integer' 'tracking timestamptz' 'held boolean' 'list text' \
    'list_kind text' 'list_role text' 'list_client_id text'; do
    schema+="; ALTER TABLE orders ADD COLUMN IF NOT EXISTS $column"
  done
fi
while true; do
  sql --command "$schema" &&
    cursor=$(sql --command "SELECT cursor FROM $table ORDER BY number DESC LIMIT 1") &&
    follow "$@" --after "${cursor:-0}"
  sleep 2
done
