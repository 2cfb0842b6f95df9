# SPDX-License-Identifier: Apache-2.0
name: Install Maven
description: Puts the Maven that the build requires on the path, because the runners and Debian have an older one.
runs:
  using: composite
  steps:
    - shell: bash
      env:
        VERSION: 3.10.3
      run: |
        curl -fsSL "https://archive.apache.org/dist/maven/maven-3/$VERSION/binaries/apache-maven-$VERSION-bin.tar.gz" | tar -xz -C "$RUNNER_TEMP"
        echo "$RUNNER_TEMP/apache-maven-$VERSION/bin" >> "$GITHUB_PATH"
