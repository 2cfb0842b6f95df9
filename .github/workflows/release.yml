# SPDX-License-Identifier: Apache-2.0
name: Release

on:
  push:
    tags: ['v*']
  # Builds and tries everything, and publishes nothing.
  workflow_dispatch:

permissions: {}

jobs:
  ci:
    uses: ./.github/workflows/ci.yml
    permissions:
      contents: read

  long:
    uses: ./.github/workflows/long.yml
    permissions:
      contents: read

  # Each on its own kind of processor, because the packages contain a Java runtime and caches that it has trained.
  build:
    strategy:
      matrix:
        include:
          - {arch: amd64, runner: ubuntu-24.04, old-processor: Nehalem}
          - {arch: arm64, runner: ubuntu-24.04-arm, old-processor: cortex-a53}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    permissions:
      contents: read
    env:
      ARCH: ${{ matrix.arch }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/tools
      - name: Check that the owner has named the image
        if: github.event_name == 'push'
        run: src/packaging/owner image | grep / || { echo "Fill in owner.image in clients/pom.xml."; exit 1; }
      - name: Name the repository in the npm package
        # npm accepts a package from a workflow only if the package names the workflow's repository.
        working-directory: clients/typescript
        run: npm pkg set "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git" repository.directory=clients/typescript
      - name: Build the files
        run: src/packaging/release
      - name: Check that the tag is the version
        if: github.event_name == 'push'
        run: test -f "target/packages/keptlog-${GITHUB_REF_NAME#v}.jar"
      - name: Build the image
        run: docker build --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" -t "keptlog:$ARCH" .
      - name: Run the jar
        run: checks/package.sh jar target/packages/keptlog-[0-9]*.jar
      - name: Run the tar.gz
        run: checks/package.sh tarball target/packages/*.tar.gz
      - name: Run the Debian package
        run: sudo checks/package.sh deb target/packages/*.deb
      - name: Run the image
        run: checks/package.sh image "keptlog:$ARCH"
      - name: Run the tar.gz on an older processor
        env:
          PROCESSOR: ${{ matrix.old-processor }}
        run: |
          sudo apt-get update -qq
          sudo apt-get install -y -qq --no-install-recommends qemu-user
          checks/package.sh tarball target/packages/*.tar.gz "$PROCESSOR"
      - name: Save the image
        run: docker save --output target/packages/image.tar "keptlog:$ARCH"
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.arch }}
          path: target/packages
          if-no-files-found: error
          retention-days: 7

  # Publishes the very files and images that have run.
  publish:
    if: github.event_name == 'push'
    needs: [ci, long, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          pattern: a??64
      - name: Collect the files
        # Jars, POMs, the wheel and the npm package are for all processors.
        run: |
          (cd amd64 && sha256sum --check SHA256SUMS)
          (cd arm64 && sha256sum --check SHA256SUMS)
          mkdir files
          mv amd64/keptlog* arm64/*.tar.gz arm64/*.deb files
          cd files
          sha256sum -- keptlog* > SHA256SUMS
      - name: Publish the image and the files
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          version=${GITHUB_REF_NAME#v}
          image="$(src/packaging/owner image):$version"
          src/packaging/notes "$version" > notes.md
          printf '\nThe image is %s, for amd64 and arm64.\n' "$image" >> notes.md
          docker login "${image%%/*}" --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          for arch in amd64 arm64; do
            docker load --input "$arch/image.tar"
            docker tag "keptlog:$arch" "$image-$arch"
            docker push "$image-$arch"
          done
          docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"
          gh release create "$GITHUB_REF_NAME" files/* --verify-tag --title "Keptlog $version" --notes-file notes.md

  # Each library has its own job, so that you can repeat one that has failed. The variable PUBLISH_TO lists the
  # registries that have credentials, as CONTRIBUTING.md describes.
  central:
    if: contains(vars.PUBLISH_TO, 'central')
    needs: publish
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    environment: libraries
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/tools
      - name: Sign and publish the Java client and the starter
        env:
          CENTRAL_USERNAME: ${{ secrets.CENTRAL_USERNAME }}
          CENTRAL_PASSWORD: ${{ secrets.CENTRAL_PASSWORD }}
          MAVEN_GPG_KEY: ${{ secrets.MAVEN_GPG_KEY }}
          MAVEN_GPG_PASSPHRASE: ${{ secrets.MAVEN_GPG_PASSPHRASE }}
        run: mvn -B -ntp -f clients -Ppublish,central -DskipTests -Dgpg.signer=bc deploy

  pypi:
    if: contains(vars.PUBLISH_TO, 'pypi')
    needs: publish
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: libraries
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: amd64
          path: packages
      - run: mkdir dist && mv packages/*.whl dist
      - uses: pypa/gh-action-pypi-publish@release/v1

  npm:
    if: contains(vars.PUBLISH_TO, 'npm')
    needs: publish
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: libraries
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/tools
      - uses: actions/download-artifact@v8
        with:
          name: amd64
          path: packages
      - run: npm publish "./packages/keptlog-${GITHUB_REF_NAME#v}.tgz"
