#!/usr/bin/env bash
# Usage: install.sh BROWSER DOTNET_FOLDER. Installs the servers and clients for `cargo xtask suites applications` in the current folder. Needs no root.
set -euo pipefail
source=$(dirname "$0")

# Node looks for packages next to its scripts, so the scripts run from a copy.
rm -rf servers clients
cp -r "$source"/{servers,clients,package.json,package-lock.json,pom.xml,requirements.txt} .
printf %s "$1" > clients/browser-path

if ! cmp -s requirements.txt python/installed.txt; then
  /usr/bin/python3 -m venv --clear python
  python/bin/pip install --quiet --no-deps --only-binary=:all: --requirement requirements.txt
  cp requirements.txt python/installed.txt
fi

if ! cmp -s package-lock.json node_modules/installed-lock.json; then
  npm ci --ignore-scripts --no-audit --no-fund --loglevel=error
  cp package-lock.json node_modules/installed-lock.json
fi

if ! cmp -s pom.xml jars/installed.xml; then
  rm -rf jars
  mvn --quiet --batch-mode org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies -DoutputDirectory=jars
  cp pom.xml jars/installed.xml
fi

node_modules/.bin/esbuild clients/page.js --bundle --format=esm --outfile=servers/page.bundle.js --log-level=error
javac -Xlint:all -Werror -d classes clients/JavaClient.java
javac -Xlint:all,-path -Werror -cp 'jars/*' -d classes servers/GrpcJava.java

# `dotnet build` would need packages from NuGet, so this calls the compiler with the installed libraries.
ln -sfn "$2" dotnet
if ! cmp -s servers/Kestrel.cs kestrel/installed.cs; then
  mkdir -p kestrel
  libraries=(dotnet/shared/*/*/{System,Microsoft}.*.dll)
  DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1 dotnet/dotnet dotnet/sdk/*/Roslyn/bincore/csc.dll -nologo -warnaserror -nullable:enable \
    -out:kestrel/Kestrel.dll "${libraries[@]/#/-reference:}" servers/Kestrel.cs
  echo '{"runtimeOptions": {"framework": {"name": "Microsoft.AspNetCore.App", "version": "8.0.0"},
    "configProperties": {"System.Globalization.Invariant": true}}}' > kestrel/Kestrel.runtimeconfig.json
  cp servers/Kestrel.cs kestrel/installed.cs
fi
