# shellcheck shell=sh
# Sourced by scripts that download Debian 13's packages on any release; $here is the checkout.

# Runs apt-get for an empty system of architecture $1, in the current folder.
private_apt() {
    architecture=$1
    shift
    mkdir -p lists/partial archives/partial
    : >status
    timeout 1200 apt-get -q -o "Dir::State=$PWD" -o "Dir::State::status=$PWD/status" -o "Dir::Cache=$PWD" \
        -o "Dir::Etc::sourcelist=${here:?}/testing/e2e/src/test/debian-13.sources" -o Dir::Etc::sourceparts=- \
        -o "APT::Architecture=$architecture" -o "APT::Architectures=$architecture" \
        -o Debug::NoLocking=1 -o APT::Sandbox::User=root -o Acquire::Languages=none "$@" >&2
}
