name: Prepare a Debian container
description: Installs a JDK, micromamba and the basic tools. The project's scripts install the rest.
runs:
  using: composite
  steps:
    - shell: bash
      run: apt-get install -y -q --no-install-recommends bzip2 curl procps sudo unzip xz-utils zstd
    - shell: bash
      run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
    - uses: actions/setup-java@v4
      with:
        distribution: temurin
        java-version: "25"
        cache: maven
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
