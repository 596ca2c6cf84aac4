#!/bin/sh
# Usage: postgres.sh IP PORT FOLDER. Starts an empty database that trusts the user `suite`.
set -eu
if [ "$(id -u)" = 0 ]; then
  # PostgreSQL refuses to run as root.
  exec unshare --map-user=1000 --map-group=1000 sh "$0" "$@"
fi
for programs in /usr/lib/postgresql/*/bin; do :; done
"$programs/initdb" --no-sync --username=suite --auth=trust "$3/data"
echo 'host all suite all trust' > "$3/data/pg_hba.conf"
exec "$programs/postgres" -D "$3/data" -h "$1" -p "$2" -k '' -F
