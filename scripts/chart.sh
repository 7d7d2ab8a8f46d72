#!/bin/sh
# chart.sh FOLDER VERSION: copies the Helm chart to FOLDER/queztl, and gives it that version.
set -eu
mkdir -p "$1"
cp -R "$(dirname "$0")/../deploy/helm/queztl" "$1/"
sed -i -e '/^# /d' -e "s/^version: .*/version: $2\nappVersion: \"$2\"/" "$1/queztl/Chart.yaml"
