# SPDX-License-Identifier: Apache-2.0
name: Release

on:
  push:
    tags: ['v*']

permissions: {}

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: '25'
      - name: Build the files
        run: src/packaging/release
      - name: Check that the tag is the version
        run: test -f "target/packages/keptlog-${GITHUB_REF_NAME#v}.jar"
      - name: Build the image
        run: docker build --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" -t keptlog .
      - name: Publish the image and the files
        env:
          GH_TOKEN: ${{ github.token }}
          REGISTRY: ${{ vars.IMAGE_REGISTRY }}
        run: |
          image="${REGISTRY:?Set the repository variable IMAGE_REGISTRY}/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}"
          docker login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          docker tag keptlog "$image"
          docker push "$image"
          gh release create "$GITHUB_REF_NAME" target/packages/* --verify-tag --title "Keptlog ${GITHUB_REF_NAME#v}" \
            --notes "The image is $image. Read docs/upgrading.md before you upgrade."
