#!/bin/sh
# Unpacks the Debian packages in its arguments, and their missing dependencies, into the current folder. Needs no root.
set -eu
get() {
    apt-get -qq -o "Dir::State::Lists=$PWD/apt/lists" -o "Dir::Cache=$PWD/apt" \
        -o "Dir::State::extended_states=$PWD/apt/states" -o Debug::NoLocking=true "$@"
}
mkdir -p apt/lists/partial apt/archives/partial
get update
get install --download-only --reinstall --no-install-recommends "$@"
for package in apt/archives/*.deb; do dpkg-deb --extract "$package" .; done
rm -r apt

# Last, because this file says that the folder is complete.
cat > protoc.new <<'END'
#!/bin/sh
usr=$(dirname "$0")/usr
LD_LIBRARY_PATH=$(echo "$usr"/lib/*-linux-*) exec "$usr/bin/protoc" "$@"
END
chmod +x protoc.new
mv protoc.new protoc
