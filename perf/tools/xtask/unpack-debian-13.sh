#!/bin/sh
# Unpacks packages of Debian 13, with all their libraries, into the current folder. Needs no root, and changes nothing outside the folder.
# The arguments are NAME=VERSION. For each, bin/NAME starts usr/sbin/NAME or usr/bin/NAME with the loader of Debian 13.
set -eu
mirror=$(apt-get update --print-uris | sed -n "s|^'\(.*/debian\)/dists/.*|\1|p" | head -n 1)
# Ubuntu has no mirror of Debian in its sources, but python-apt names one.
known=/usr/share/python-apt/templates/Debian.info
[ -n "$mirror" ] || [ ! -f "$known" ] || mirror=$(sed -n 's|^BaseURI: \(.*/debian\)/*$|\1|p' "$known" | head -n 1)
keyring=/usr/share/keyrings/debian-archive-keyring.gpg
if [ -z "$mirror" ] || [ ! -f "$keyring" ]; then
    echo "this needs a mirror of Debian in the sources of apt, and the package debian-archive-keyring" >&2
    exit 1
fi
mkdir -p apt/lists/partial apt/archives/partial apt/none
echo "deb [signed-by=$keyring] $mirror trixie main" > apt/sources.list
: > apt/status
get() {
    apt-get -qq -o "Dir::Etc::SourceList=$PWD/apt/sources.list" -o "Dir::Etc::SourceParts=$PWD/apt/none" \
        -o "Dir::State::Lists=$PWD/apt/lists" -o "Dir::State::status=$PWD/apt/status" -o "Dir::Cache=$PWD/apt" \
        -o "Dir::State::extended_states=$PWD/apt/states" -o Debug::NoLocking=true -o APT::Sandbox::User=root "$@"
}
get update
get install --download-only --no-install-recommends "$@"
for package in apt/archives/*.deb; do dpkg-deb --extract "$package" .; done
rm -r apt

# Last, because this folder says that all is complete.
mkdir -p bin.new
for package in "$@"; do
    cat > "bin.new/${package%%=*}" <<'END'
#!/bin/sh
usr=$(dirname "$0")/../usr
libraries=$(echo "$usr"/lib/*-linux-gnu)
program=$usr/sbin/${0##*/}
[ -e "$program" ] || program=$usr/bin/${0##*/}
exec "$libraries"/ld-linux-*.so.* --library-path "$libraries" "$program" "$@"
END
done
chmod +x bin.new/*
rm -rf bin
mv bin.new bin
