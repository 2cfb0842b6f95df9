# SPDX-License-Identifier: Apache-2.0
name: Install the tools
description: Puts the Java, Maven, Python and Node.js that the build requires on the path, and verifies each download. It needs bzip2, curl and gpg.
runs:
  using: composite
  steps:
    - uses: actions/setup-java@v6
      with:
        distribution: temurin
        java-version: '25'
        verify-signature: true
        # The action would neither verify nor update a JDK that the runner already has.
        force-download: true
        # The Maven settings only name these variables. The job that publishes the Java libraries sets them.
        server-id: keptlog
        server-username-env-var: CENTRAL_USERNAME
        server-password-env-var: CENTRAL_PASSWORD
    - shell: bash
      run: .github/actions/tools/install "$RUNNER_TEMP/tools" >> "$GITHUB_PATH"
