#!/bin/sh
# Records the stored data and the public names of a released commit, with that commit's own programs. See README.md.
set -eu
commit=${1:?usage: perf/tests/e2e/released/record.sh COMMIT}
cd "$(dirname "$0")/../../../.."
checkout=$PWD/target/released/$commit
if [ ! -d "$checkout" ]; then
    mkdir -p "$checkout.new"
    git archive "$commit" | tar -x -C "$checkout.new"
    mv "$checkout.new" "$checkout"
fi
(cd "$checkout" && cargo build --locked --target-dir target -p operator -p shard-proxy -p operator-cli)
cargo build --locked --workspace --bins
# One after the other, because the names are recorded from the new data.
for test in the_data the_names; do
    SHARDWAY_RECORD=$checkout SHARDWAY_BIN_DIR=$PWD/target/debug \
        cargo test --locked --workspace --test e2e -- "released::commit_$commit::$test"
done
