# SPDX-License-Identifier: Apache-2.0
# Nothing here needs to be changed to start. What people may set is documented in docs/reference/settings.md.
spring:
  application:
    name: keptlog
  autoconfigure:
    # Nothing uses these, and each costs time at the start.
    exclude:
      - org.springframework.boot.actuate.autoconfigure.endpoint.jackson.Jackson2EndpointAutoConfiguration
      - org.springframework.boot.autoconfigure.aop.AopAutoConfiguration
      - org.springframework.boot.autoconfigure.context.MessageSourceAutoConfiguration
      - org.springframework.boot.autoconfigure.task.TaskSchedulingAutoConfiguration
      - org.springframework.boot.micrometer.metrics.autoconfigure.task.TaskExecutorMetricsAutoConfiguration
      - org.springframework.boot.micrometer.observation.autoconfigure.ScheduledTasksObservationAutoConfiguration
  main:
    banner-mode: "off"
  threads:
    virtual:
      enabled: true
  lifecycle:
    # What running requests get of the 8 s of a graceful stop; the rest is for the final syncs.
    timeout-per-shutdown-phase: 4s
  servlet:
    multipart:
      enabled: false
    # Bodies are read as bytes, and every codec knows its own character set.
    encoding:
      enabled: false
  web:
    # All texts are English. Otherwise the API's document and the validator's messages are made anew for each language that is asked for.
    locale: en
    locale-resolver: fixed
    error:
      whitelabel:
        enabled: false
  mvc:
    publish-request-handled-events: false
    # Bodies are JSON, bytes or lines; a form is refused with 415.
    formcontent:
      filter:
        enabled: false
    # Errors are answered by the error advice, in the contract's own shape.
    problemdetails:
      enabled: false
    log-resolved-exception: false
  jackson:
    property-naming-strategy: SNAKE_CASE
    # Domain limits JSON_DEPTH_MAX and JSON_NUMBER_MAX_CHARS; a test keeps them equal.
    factory:
      constraints:
        read:
          max-nesting-depth: 32
          max-number-length: 64

server:
  address: 127.0.0.1
  port: 3000
  shutdown: graceful
  # X-Forwarded headers are believed only from keptlog.trusted-proxies. Spring's default believes anybody's on Kubernetes.
  forward-headers-strategy: none
  # Two names of 255 bytes, percent-encoded, and a token fit several times.
  max-http-request-header-size: 16KB
  tomcat:
    # A client that stops sending is let go after this. The whole head of a request must arrive within the same time.
    connection-timeout: 20s
    # Longer than a load balancer's idle timeout, which in turn must be longer than a poll can wait (docs/proxy.md).
    keep-alive-timeout: 130s
    # A connection is kept as long as its client uses it; the default closes it after 100 requests.
    max-keep-alive-requests: -1
    # Rest of a refused body that is read and thrown away, so that the client sees the answer and not a reset. Its time is limited as well.
    max-swallow-size: 128MB
    max-parameter-count: 100

management:
  endpoints:
    access:
      default: read-only
    web:
      exposure:
        include: health,info,prometheus
      discovery:
        enabled: false
  endpoint:
    health:
      show-details: when-authorized
      show-components: when-authorized
      probes:
        enabled: true
      group:
        liveness:
          include: livenessState
        readiness:
          include: readinessState,writable
        # For load balancers: a server that cannot write still serves its readers.
        serving:
          include: readinessState,connected
        # For monitors: any one node of the cluster could be lost.
        redundant:
          include: redundancy
          status:
            order: AT_RISK,UP
            http-mapping:
              at-risk: 503
  metrics:
    observations:
      # http_server_requests_active. Produce and poll are not observed, so it costs them nothing.
      include-active-long-task-timer: true
  health:
    diskspace:
      enabled: false
  info:
    build:
      enabled: true
    # The process id, for whoever wants to send it a signal.
    process:
      enabled: true

springdoc:
  api-docs:
    path: /v3/api-docs
    version: openapi_3_1
  model-converters:
    java-nullable-property-customizer:
      enabled: true
  swagger-ui:
    path: /swagger-ui.html
    # Relative to the page, so that it works below a proxy's prefix.
    config-url: ../v3/api-docs/swagger-config
    url: ../v3/api-docs
    operations-sorter: alpha
    filter: true
    try-it-out-enabled: true
    display-request-duration: true
  writer-with-order-by-keys: true
  writer-with-default-pretty-printer: true
  default-produces-media-type: application/json
  show-actuator: false

logging:
  pattern:
    dateformat: "yyyy-MM-dd'T'HH:mm:ss.SSSXXX,UTC"
    # BookKeeper and Pulsar name the bookie or the ledger in a line's context (MDC), not in its message.
    correlation: '%replace([%X] ){"^\[\] $", ""}'
  level:
    # A start that fails is reported once, in one line, by the main class.
    org.springframework.boot.SpringApplication: "off"
    org.springframework.boot.tomcat.servlet.DeferredServletContainerInitializers: "off"
    org.springframework.boot.diagnostics.LoggingFailureAnalysisReporter: "off"
    org.springframework.boot.autoconfigure.logging.ConditionEvaluationReportLogger: "off"
    org.springframework.boot.web.server.servlet.context.AnnotationConfigServletWebServerApplicationContext: error
    # It warns of threads that outlive a failed start, which matters only to servers with several applications.
    org.apache.catalina.loader.WebappClassLoaderBase: error
    org.apache.catalina: warn
    org.apache.coyote: warn
    org.springframework.boot.tomcat.TomcatWebServer: warn
    org.springframework.boot.web.server.servlet.context.ServletWebServerApplicationContext: warn
    org.springframework.boot.actuate.endpoint.web.EndpointLinksResolver: warn
    org.springframework.web.servlet.DispatcherServlet: warn
    org.springdoc: warn
    # It warns at every start that the documentation is served, which is meant.
    org.springdoc.core.events.SpringDocAppInitializer: error
    org.hibernate.validator: warn
    # The cluster's libraries tell of every connection and ledger.
    org.apache.zookeeper: warn
    org.apache.bookkeeper: warn
    org.apache.pulsar: warn
    # A node's ZooKeeper server warns of every step of an election. The node itself says when it has no quorum, and why.
    org.apache.zookeeper.server.quorum: error
    org.apache.zookeeper.server.NIOServerCnxn: error
    org.apache.zookeeper.server.ServerCnxnFactory: error
