# The variables and secrets are described in docs/inside/releases.md.
name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  test:
    uses: ./.github/workflows/ci.yml
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    container:
      # The packages carry this release's kernel.
      image: debian:12
      # The image and the appliance are built in user namespaces.
      options: --privileged --init
    steps:
      - run: apt-get update -q && apt-get install -y -q --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          # Upgrade tests build earlier commits, and the version depends on tags.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: apt-get install -y -q --no-install-recommends gpg gpg-agent mkdocs mmdebstrap openssl uidmap
      - name: Build all artifacts
        shell: bash
        env:
          QUEZTL_PROJECT_URL: ${{ github.server_url }}/${{ github.repository }}
          QUEZTL_MAINTAINER: ${{ vars.MAINTAINER }}
          SIGNING_KEY: ${{ secrets.SIGNING_KEY }}
          APPLIANCE_KEY: ${{ secrets.APPLIANCE_KEY }}
        run: |
          if [ "$GITHUB_REF_NAME" != "v$(scripts/version.sh --release)" ]; then
            echo "::error::The tag is not the revision in pom.xml."
            exit 1
          fi
          if [ -n "$SIGNING_KEY" ]; then
            gpg --batch --import <<<"$SIGNING_KEY"
            QUEZTL_SIGNING_KEY=$(gpg --list-secret-keys --with-colons | awk -F : '$1 == "fpr" { print $10; exit }')
            export QUEZTL_SIGNING_KEY
          fi
          parts=(maven package image chart)
          if [ -n "$APPLIANCE_KEY" ]; then
            export QUEZTL_APPLIANCE_KEY=$RUNNER_TEMP/appliance-key.pem
            (umask 077 && cat >"$QUEZTL_APPLIANCE_KEY" <<<"$APPLIANCE_KEY")
            parts+=(appliance)
          else
            echo "::warning::Without the secret APPLIANCE_KEY, the release has no appliance."
          fi
          unset SIGNING_KEY APPLIANCE_KEY
          ./dev release "${parts[@]}"
          awk -v section="## ${GITHUB_REF_NAME#v}" '/^## / { on = $0 == section; next } on' CHANGELOG.md >target/release/notes.md
      - uses: actions/upload-artifact@v4
        with:
          name: release
          compression-level: 0
          path: |
            target/release/queztl*
            target/release/SHA256SUMS*
            target/release/notes.md
  draft:
    needs: [test, build]
    runs-on: ubuntu-latest
    timeout-minutes: 30
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
      - env:
          GH_TOKEN: ${{ github.token }}
        run: >-
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --verify-tag
          --title "Queztl ${GITHUB_REF_NAME#v}" --notes-file notes.md queztl* SHA256SUMS*
