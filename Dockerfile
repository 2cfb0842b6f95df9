# SPDX-License-Identifier: Apache-2.0
# Four stages: build the jar, link a Java runtime of only the modules it needs, serve some load to learn which classes matter (JEP 514: a
# faster start), put all of it on a plain Debian.
#
#   docker build -t keptlog .
#   docker run --read-only --tmpfs /tmp -v keptlog:/data -p 127.0.0.1:3000:3000 keptlog
#
# Runs as user 10001 on a read-only root; everything that is kept lies in the volume /data. SIGTERM reaches the JVM directly (exec)
# and the stop takes at most 8 s, below the 10 s that container engines wait.

FROM docker.io/library/maven:3.10-eclipse-temurin-25 AS build
WORKDIR /build
COPY pom.xml ./
COPY src/main src/main
COPY clients/keptlog-client/src/main clients/keptlog-client/src/main
COPY src/packaging src/packaging
# With a list of its parts (CycloneDX). Unpacked: starts faster than the one jar, and libraries become a layer of their own.
RUN --mount=type=cache,target=/root/.m2 \
    mvn -B -ntp -q -Psbom -DskipTests package \
 && java -Djarmode=tools -jar target/keptlog.jar extract --destination /app

FROM docker.io/library/eclipse-temurin:25-jdk AS runtime
RUN jlink --output /opt/jre --no-header-files --no-man-pages --compress=zip-6 \
    --add-modules java.base,java.compiler,java.desktop,java.instrument,java.logging,java.management,java.management.rmi,java.naming,java.net.http,java.prefs,java.rmi,java.scripting,java.security.jgss,java.security.sasl,java.sql,java.transaction.xa,java.xml,jdk.crypto.ec,jdk.httpserver,jdk.jcmd,jdk.jfr,jdk.management,jdk.management.jfr,jdk.net,jdk.unsupported,jdk.zipfs

FROM runtime AS trained
COPY --from=build /app /app
COPY src/packaging/jvm.options /app/
# The library would unpack its native part into /tmp, which Docker mounts noexec when it is a tmpfs.
RUN cd /tmp && native="linux/$(uname -m | sed s/x86_64/amd64/)" \
 && jar xf /app/lib/zstd-jni-*.jar "$native" && install -m 0644 "$native"/*.so /app/lib/libzstd-jni.so
# The JVM loads every class of its cache, so a single node starts sooner and needs less memory without those of a cluster.
# The caches get no machine code, because the JVM would run it without checking that the processor has its instructions (JDK-8388703).
RUN portable='-XX:+UnlockDiagnosticVMOptions -XX:-AOTAdapterCaching -XX:-AOTStubCaching' \
 && /opt/jre/bin/java @/app/jvm.options -Xlog:aot=error $portable -XX:AOTCacheOutput=/app/keptlog.aot -cp /app/keptlog.jar io.keptlog.training.TrainingRun 10 single \
 && /opt/jre/bin/java @/app/jvm.options -Xlog:aot=error $portable -XX:AOTCacheOutput=/app/cluster-keptlog.aot -cp /app/keptlog.jar io.keptlog.training.TrainingRun

FROM docker.io/library/debian:13-slim
LABEL org.opencontainers.image.title="Keptlog" \
      org.opencontainers.image.description="A message log over HTTP whose every acknowledgement says what it has survived" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY --from=runtime /opt/jre /opt/jre
COPY --from=trained /app/lib /app/lib
COPY --from=trained /app/keptlog.jar /app/keptlog.jar
COPY --from=trained /app/*.aot /app/jvm.options /app/
COPY LICENSE NOTICE /app/
# The volume takes over the owner of this directory.
RUN install -d -o 10001 -g 10001 -m 0750 /data
# For `docker exec NAME keptlog …`.
RUN printf '#!/bin/sh\nexec /opt/jre/bin/java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -DZstdNativePath=/app/lib/libzstd-jni.so -jar /app/keptlog.jar "$@"\n' > /usr/local/bin/keptlog \
 && chmod 0755 /usr/local/bin/keptlog
USER 10001:10001
WORKDIR /app
VOLUME /data
EXPOSE 3000
ENV SERVER_ADDRESS=0.0.0.0 \
    SERVER_PORT=3000 \
    KEPTLOG_DATA_DIR=/data
HEALTHCHECK --interval=15s --timeout=5s --start-period=60s --retries=3 \
    CMD ["/opt/jre/bin/java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx32m", "-jar", "/app/keptlog.jar", "health"]
# The heap gets half of the container's memory. The JVM takes about 170 MB besides, the health check some; the rest is for pages of
# segments, which the kernel counts to the container as well.
# Without the cache, or with one that does not fit, it starts as well.
ENTRYPOINT ["/bin/bash", "-c", "exec /opt/jre/bin/java -XX:AOTCache=/app/${KEPTLOG_CLUSTER_METADATA_URI:+cluster-}${KEPTLOG_CLUSTER_NODES:+cluster-}keptlog.aot \"$@\"", "java", "@/app/jvm.options", "-XX:MaxRAMPercentage=50", "-XX:+ExitOnOutOfMemoryError", "-XX:ErrorFile=/data/hs_err.log", "-DZstdNativePath=/app/lib/libzstd-jni.so", "-jar", "/app/keptlog.jar"]
