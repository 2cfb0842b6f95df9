# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# For the checks that need any running server. They source this file in the top directory, and get the server's Java in $java.

java=${JAVA_HOME:+$JAVA_HOME/bin/}java
for jdk in "${JAVA_HOME:-}" /usr/lib/jvm/*25*; do
    if grep -qsE '^JAVA_VERSION="(2[5-9]|[3-9][0-9])' "$jdk/release"; then
        java=$jdk/bin/java
        break
    fi
done

# start_server PASSWORD LOG: starts target/keptlog.jar with the user root, and sets $url. The server and its data go when the script ends.
start_server() {
    local log=$2 home=$PWD/target/system-tests/package-1 program=("$java" -jar target/keptlog.jar)
    # The cache that the system tests have trained for this jar makes the start several times as fast.
    if [ "$home.done" -nt target/keptlog.jar ]; then
        program=("$home/runtime/bin/java" -XX:+UseSerialGC "@$home/jvm.options" "-XX:AOTCache=$home/server.aot" -jar "$home/app/keptlog.jar")
    fi
    server_data=$(mktemp -d)
    : > "$log"
    KEPTLOG_ROOT_USERNAME=root KEPTLOG_ROOT_PASSWORD=$1 "${program[0]}" -Xmx512m -XX:TieredStopAtLevel=1 -Dio.keptlog.test.password-iterations=10 \
        "${program[@]:1}" --server.port=0 --keptlog.data-dir="$server_data/data" --keptlog.allow-volatile-disk=true --keptlog.write-timeout=30s \
        --logging.level.org.springframework.boot.tomcat.TomcatWebServer=info > "$log" 2>&1 &
    server_pid=$!
    trap 'kill "$server_pid" 2> /dev/null || true; wait "$server_pid" 2> /dev/null || true; rm -rf "$server_data"' EXIT
    for _ in $(seq 1 1200); do
        url=$(sed -n 's|.*Tomcat started on port \([0-9]*\).*|http://127.0.0.1:\1|p' "$log")
        if [ -n "$url" ] && grep -q Ready: "$log"; then return 0; fi
        kill -0 "$server_pid" || break
        sleep 0.2
    done
    echo "The server did not start:"
    cat "$log"
    exit 1
}
