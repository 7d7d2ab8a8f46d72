#!/bin/sh
# Rebuilds the web console's copy of noVNC: its unchanged modules in one file, and their licences.
set -eu
version=1.7.0
target=$(cd "$(dirname "$0")/.." && pwd)/frontends/daemon/src/main/resources/io/queztl/daemon/web/novnc
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-save --prefix . "@novnc/novnc@$version" esbuild@0.25.0
source=node_modules/@novnc/novnc
node_modules/.bin/esbuild $source/core/rfb.js --bundle --format=esm --minify --log-level=warning \
    "--banner:js=// noVNC $version, MPL 2.0; see LICENSE. Source: the npm package @novnc/novnc." \
    "--outfile=$target/rfb.mjs"
{
    cat $source/LICENSE.txt $source/AUTHORS $source/docs/LICENSE.MPL-2.0 $source/vendor/pako/LICENSE
    # The notices of its DES code are in the first comment of that file.
    sed '/\*\//q' $source/core/crypto/des.js
} >"$target/LICENSE"
