# SPDX-License-Identifier: Apache-2.0
# Alerts for Prometheus. The descriptions say what to do. src/test/resources/prometheus-rules-test.yaml tests each of them.
# Where a rule names keptlog_attention, the server decides, as it does for the console. The part before "and" only supplies the number in the summary.
groups:
  - name: keptlog
    rules:
      # Every server has keptlog_faults. The last line finds a job with another name, or whose targets are gone, for a day.
      - alert: KeptlogDown
        expr: >-
          max by (job) (up{job=~".*keptlog.*"}) == 0
          or (group by (job) (last_over_time(keptlog_faults[1d])) unless group by (job) (keptlog_faults))
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: no server answers Prometheus, so no other alert can fire"
          description: "Start the server, or all nodes with their disks. If they run, Prometheus' page of targets says why it cannot read them, such as an expired token or certificate."
      - alert: KeptlogInstanceDown
        expr: up == 0 and on (job) keptlog_faults
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the server does not answer Prometheus"
          description: "If it has stopped, its log says why, such as a full or failing disk: remove the cause and start it. Otherwise see whether its machine is paused, and what its log says that it waits for. In a cluster, don't stop another one until keptlog cluster status exits with 0."
      # A broker without a session has an alert of its own.
      - alert: KeptlogFault
        expr: keptlog_faults > 0 unless on (job, instance) keptlog_cluster_session == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the server, or one of its partitions or journals, accepts no writes"
          description: "keptlog status on this server names the cause. The next start verifies a fenced partition; a damaged one needs repair (docs/troubleshooting.md, A partition is damaged). In a cluster, the cause may also be a wrong clock, the network, or too few bookies (docs/reference/nodes.md, When a node is unfit)."
      - alert: KeptlogSegmentDamaged
        expr: increase(keptlog_scrub_damaged_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: a sealed segment is damaged on disk"
          description: "Restore it from a backup, or repair it, before more of the device fails."
      - alert: KeptlogArchiveFailing
        expr: keptlog_archive_failing == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the server or its cluster cannot commit to the archive"
          description: "The loss of the disk, or of the cluster, would cost everything since the last commit, and retention waits. GET /durability says why (docs/troubleshooting.md, The archive fails or is behind)."
      - alert: KeptlogArchiveBehind
        expr: keptlog_archive_behind_seconds and on (job, instance) keptlog_attention{reason="archive_behind"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the archive is {{ $value | humanizeDuration }} behind"
          description: "The store, the network or keptlog.archive.rate is slower than the writes (docs/troubleshooting.md, The archive fails or is behind)."
      - alert: KeptlogArchiveDoesNotProtect
        expr: keptlog_archive_protects == 0
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the archive would not bring the messages back"
          description: "The first upload is not complete, objects are damaged, or it is on the same device. GET /durability says which (docs/troubleshooting.md, The archive fails or is behind)."
      - alert: KeptlogArchiveHasHoles
        expr: keptlog_archive_holes > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: retention has deleted messages before they were archived"
          description: "The server's disk, or that of a bookie, was nearly full while the archive was behind. GET /durability names the offsets (docs/troubleshooting.md, The archive fails or is behind)."
      - alert: KeptlogArchiveDamaged
        expr: max_over_time(keptlog_archive_damaged_objects[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: objects of the archive were missing or damaged"
          description: "The server uploads them again. Look for a lifecycle rule or a failing disk, and run 'keptlog archive verify' (docs/troubleshooting.md, The archive fails or is behind)."
      # 15 days suit the default of keptlog.archive.verify-every. The gauge is 0 until the first pass has ended, which may take a day.
      - alert: KeptlogArchiveNotVerified
        expr: time() - keptlog_archive_verified_timestamp_seconds > 14 * 86400
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the archive has not been read back intact for too long"
          description: "Nobody knows whether it can be restored. GET /durability says why the verification fails; if it is only slow, raise keptlog.archive.verify-rate (docs/reference/stores.md, When an object cannot be read)."
      - alert: KeptlogStandbyBehind
        expr: keptlog_standby_behind_seconds > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the standby is {{ $value | humanizeDuration }} behind the archive"
          description: "A take-over would have to fetch the rest first. If keptlog_standby_failing is 1, the standby's output says why (docs/reference/archive.md, A standby)."
      - alert: KeptlogNoSpace
        expr: increase(keptlog_no_space_total[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the disk is full, and writes are refused"
          description: "Acknowledged messages are safe, and reads continue. Free some space, and writes resume within seconds."
      - alert: KeptlogDiskStalled
        expr: keptlog_attention{reason="disk_stalled"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: a disk does not answer"
          description: "Check the disk, and whether a snapshot has left its file system frozen. A restart does not help, and writes go on by themselves when the disk answers. For a node, see docs/reference/runbooks.md, Nodes."
      - alert: KeptlogThreadStalled
        expr: keptlog_attention{reason="thread_stalled"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: a thread stands still"
          description: "keptlog status on this server shows its stack. If the machine is not short of processors, report that stack and restart the server."
      - alert: KeptlogLogBlocked
        expr: keptlog_attention{reason="log_blocked"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the log is not being read, so lines are dropped"
          description: "Repair or restart the program that reads the standard output. keptlog_log_dropped_total counts the lost audit entries."
      - alert: KeptlogDiskNearlyFull
        expr: 1 - keptlog_disk_free_bytes / keptlog_disk_size_bytes and on (job, instance) keptlog_attention{reason="disk_nearly_full"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the disk of the data directory is {{ $value | humanizePercentage }} full"
          description: "A full disk refuses writes. keptlog_topic_size_bytes shows the largest topics: give them a message_expiry or a max_topic_size, or enlarge the disk."
      - alert: KeptlogCertificateExpires
        expr: keptlog_attention{reason="certificate_expires"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: a certificate or its authority expires soon"
          description: "keptlog status names it, with its end. Replace its files; the server loads them without a restart (docs/reference/server.md)."
      - alert: KeptlogCertificateInvalid
        expr: keptlog_attention{reason="certificate_invalid"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: a certificate or its authority has expired or cannot be used"
          description: "Open connections still work, but new ones can fail, so stop no node. keptlog status names the certificate. Replace its files; the server loads them without a restart (docs/reference/server.md)."
      - alert: KeptlogCredentialExpires
        expr: max by (job) (keptlog_attention{reason="credential_expires"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: a token or an access key expires within 7 days, or has expired"
          description: "Run keptlog status as root to see which. Give its programs a new one, and delete the old one."
      - alert: KeptlogIssuerUnreachable
        expr: keptlog_attention{reason="issuer_unreachable"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot fetch the keys of an issuer"
          description: "Tokens with a new key are refused, and those with a withdrawn key are accepted. keptlog status names the issuer and the cause."
      - alert: KeptlogAtRiskForLong
        expr: keptlog_at_risk_age_seconds > 10
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: messages have not been synced for more than 10 s"
          description: "Background fsyncs don't keep up. Check the fsync latency and the disk."
      - alert: KeptlogSlowSync
        expr: histogram_quantile(0.99, sum by (le, instance) (rate(keptlog_sync_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: p99 fsync latency is above 0.5 s"
          description: "Every acknowledgement of a persisted topic waits for an fsync. The disk is slow or shared."
      - alert: KeptlogSlowAcknowledgement
        expr: histogram_quantile(0.99, sum by (le, instance, durability) (rate(keptlog_publish_latency_seconds_bucket[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: p99 latency of {{ $labels.durability }} acknowledgements is above 1 s"
          description: "Producers wait. Check the fsync latency and the processor; in a cluster, check the bookies (GET /bookies)."
      - alert: KeptlogDiskDoubtful
        expr: keptlog_disk_doubts > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the disk may not honour fsync"
          description: "GET /durability shows the reasons. On a volatile disk, a power failure takes everything."
      - alert: KeptlogReportOpen
        expr: keptlog_recovery_open_reports > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the report of damage or of a restore is still open"
          description: "GET /recovery shows the details. When you have dealt with it, call POST /recovery/{id}/resolve."
      - alert: KeptlogServerErrors
        expr: sum by (instance) (rate(http_server_requests_seconds_count{status=~"5.."}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: more than one 5xx error per second"
          description: "The server's log has the reasons, and GET /actuator/health shows what is wrong now (docs/troubleshooting.md, Disk and data)."

  # Each broker of a cluster counts its own partitions, so these rules combine the instances of a job.
  - name: keptlog-consumers
    rules:
      - alert: KeptlogLagGrowing
        expr: >-
          sum by (job, stream, topic, group, consumer) (keptlog_consumer_lag_messages) > sum by (job, stream, topic, group, consumer) (keptlog_consumer_lag_messages offset 10m)
          and max by (job, stream, topic, group, consumer) (keptlog_consumer_lag_seconds) > 300
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.group }}{{ $labels.consumer }} on {{ $labels.stream }}/{{ $labels.topic }} falls further behind, now by {{ $value }} messages"
          description: "Its oldest message has waited for more than 5 minutes. Check that its workers run, or add some. For a group with a delay, raise this rule's 300 s above it (docs/reference/groups.md, Seeing a group)."
      - alert: KeptlogGroupWithoutWorker
        expr: sum by (job, stream, topic, group) (keptlog_group_ready_messages + keptlog_group_due_retries) and on (job, stream, topic, group) keptlog_attention{reason="no_worker"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: group {{ $labels.group }} on {{ $labels.stream }}/{{ $labels.topic }} has no worker, and jobs wait: {{ $value }}"
          description: "Start its workers, or read their logs. Pause the group if it is meant to wait, and delete it if nobody needs it (docs/monitoring.md)."
      - alert: KeptlogGroupBehind
        expr: sum by (job, stream, topic, group) (keptlog_group_ready_messages + keptlog_group_due_retries) and on (job, stream, topic, group) keptlog_attention{reason="behind"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: group {{ $labels.group }} on {{ $labels.stream }}/{{ $labels.topic }} keeps jobs waiting for more than 5 minutes: {{ $value }}"
          description: "Its workers are too few, or they hang. The board shows how long each has held its job (docs/monitoring.md)."
      - alert: KeptlogGroupPaused
        expr: max by (job, stream, topic, group) (keptlog_attention{reason="paused"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: group {{ $labels.group }} on {{ $labels.stream }}/{{ $labels.topic }} is paused"
          description: "GET of the group shows a pause_reason if it has paused itself after many dead letters. Remove the cause, then set its option paused to false (docs/failed-jobs.md)."
      - alert: KeptlogGroupBlocked
        expr: sum by (job, stream, topic, group) (keptlog_group_blocked_messages) and on (job, stream, topic, group) keptlog_attention{reason="blocked"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: group {{ $labels.group }} on {{ $labels.stream }}/{{ $labels.topic }} has dead letters, and jobs are held behind them: {{ $value }}"
          description: "GET of the group lists them, and says why if they cannot be moved to its dead letter topic. Retry or skip each (docs/failed-jobs.md)."
      - alert: KeptlogGroupHasDeadLetters
        expr: (sum by (job, stream, topic, group) (keptlog_group_dead_messages) > 0 or sum by (job, stream, topic, group) (keptlog_group_ready_messages + keptlog_group_due_retries)) and on (job, stream, topic, group) keptlog_attention{reason="dead_letters"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: group {{ $labels.group }} on {{ $labels.stream }}/{{ $labels.topic }} has dead letters that nobody has retried or skipped: {{ $value }}"
          description: "keptlog group jobs lists them with their reasons. Remove the cause, then retry or skip them. Retention can delete the copies of those that were moved (docs/failed-jobs.md)."
      - alert: KeptlogGroupLostMessages
        expr: sum by (job, stream, topic, group) (keptlog_group_lost_messages) and on (job, stream, topic, group) keptlog_attention{reason="lost"}
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: group {{ $labels.group }} on {{ $labels.stream }}/{{ $labels.topic }} has lost {{ $value }} messages before it had finished them"
          description: "The server's log and 'keptlog recovery list' say why. Send them again from their source, and end this alert with 'keptlog group clear-lost'."
      - alert: KeptlogGroupLostResults
        expr: max by (job, stream, topic, group) (keptlog_attention{reason="results_lost"})
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: group {{ $labels.group }} on {{ $labels.stream }}/{{ $labels.topic }} has lost results of jobs before their expiry"
          description: "'keptlog status' names the cause, which is a short disk, the limit of partitions or a damaged log. The alert ends a day after the last loss."
      - alert: KeptlogGroupHindered
        expr: max by (job, stream, topic, group) (keptlog_attention{reason="hindered"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: group {{ $labels.group }} on {{ $labels.stream }}/{{ $labels.topic }} is at a limit, is stopped by damage, or cannot move its dead letters"
          description: "The hindrance in GET of the group says which, and which group has the most memory. Retry or skip that group's jobs, or give the server a larger heap (docs/reference/groups.md, Limits)."
      - alert: KeptlogTaskFailing
        expr: >-
          sum by (job, stream, topic, group, task) (increase(keptlog_task_failed_tries_total[15m]))
          / sum by (job, stream, topic, group, task) (increase(keptlog_task_failed_tries_total[15m]) + increase(keptlog_task_done_jobs_total[15m])) > 0.5
          and sum by (job, stream, topic, group, task) (increase(keptlog_task_failed_tries_total[15m])) >= 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $value | humanizePercentage }} of the tries of task {{ $labels.task }} fail in group {{ $labels.group }} on {{ $labels.stream }}/{{ $labels.topic }}"
          description: "The queue's board and 'keptlog group tasks --task' show the commonest reasons. Pause the group if its jobs would use up their tries before you can remove the cause (docs/failed-jobs.md)."
      - alert: KeptlogTaskSlower
        expr: >-
          sum by (job, stream, topic, group, task) (increase(keptlog_task_run_seconds_sum[30m])) / sum by (job, stream, topic, group, task) (increase(keptlog_task_run_seconds_count[30m])) > 1
          > 3 * sum by (job, stream, topic, group, task) (increase(keptlog_task_run_seconds_sum[6h] offset 30m)) / sum by (job, stream, topic, group, task) (increase(keptlog_task_run_seconds_count[6h] offset 30m))
          and sum by (job, stream, topic, group, task) (increase(keptlog_task_run_seconds_count[30m])) >= 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: task {{ $labels.task }} in group {{ $labels.group }} on {{ $labels.stream }}/{{ $labels.topic }} now takes {{ $value | humanizeDuration }}, more than three times as long as before"
          description: "Look at what the task calls, and at your last deployment. The queue's board shows its running jobs and the last hour (docs/monitoring.md)."
      - alert: KeptlogSubscriptionBroken
        expr: max by (job) (keptlog_attention{reason="subscription_broken"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: an SNS topic drops the copies for a queue that does not exist"
          description: "keptlog status names the topic and the queue. Create the queue, or unsubscribe it."
      - alert: KeptlogScheduleFailing
        expr: max by (job) (keptlog_attention{reason="schedule_failing"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: a schedule cannot store its job"
          description: "keptlog status names the schedule and the cause. Once that has gone, the latest time makes its job, and earlier ones count as missed."
      - alert: KeptlogPublishFailing
        expr: keptlog_attention{reason="publish_failing"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: a queue takes no messages, so publishing to its SNS topic fails"
          description: "keptlog status on this server names the queue and the cause. Remove the cause, or unsubscribe the queue so that the others get messages again."
      - alert: KeptlogConsumerHoldsBackRetention
        expr: max by (job, stream, topic, group, consumer) (keptlog_consumer_held_offset) and on (job, stream, topic, group, consumer) keptlog_attention{reason="holds_back_retention"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.group }}{{ $labels.consumer }} on {{ $labels.stream }}/{{ $labels.topic }} keeps messages that are due for deletion, from offset {{ $value | printf \"%.0f\" }} on"
          description: "The topic grows past its limits, and takes no writes if the disk gets short. keptlog explain names the partition. Start or add workers, resume the group, or retry the job that blocks it; none of that loses a message."
      - alert: KeptlogDiskHeldByConsumer
        expr: keptlog_consumer_held_offset >= 0 and on (job, instance) (keptlog_disk_free_bytes / keptlog_disk_size_bytes < 0.1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the disk is short, and {{ $labels.group }}{{ $labels.consumer }} keeps {{ $labels.stream }}/{{ $labels.topic }} past its limits, from offset {{ $value | printf \"%.0f\" }} on"
          description: "A topic above its max_topic_size takes no writes now. keptlog explain names the partition. Start or add workers, resume the group, retry its waiting jobs, or enlarge the disk; none of that loses a message."

  # For clusters. Every broker reports every bookie, so these rules take one value per bookie with max or min, and add up only what each broker counts for itself.
  # Scrape all brokers of a cluster, and no other servers, in one job.
  - name: keptlog-cluster
    rules:
      - alert: KeptlogTooFewBookies
        expr: max by (job, stream) (keptlog_stream_missing_bookies) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: stream {{ $labels.stream }} has too few writable bookies for a new ledger; missing: {{ $value }}"
          description: "Ledgers in use accept writes until they are full or another bookie fails; after that, writes get 503. Start the nodes or bookies that are down. If there are none, add some, in other racks if racks are enforced, or reduce the stream's ensemble_size (docs/concepts/cluster.md, E, Qw and Qa)."
      - alert: KeptlogNoSpareBookie
        expr: max by (job) (keptlog_attention{reason="no_spare_bookie"})
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: a stream needs every writable bookie, so its writes stop if one fails"
          description: "keptlog status names the stream. Bring back the node or bookie that is down or full. If there is none, add one, or reduce the stream's ensemble_size (docs/concepts/cluster.md, E, Qw and Qa)."
      - alert: KeptlogMetadataLarge
        expr: max by (job) (keptlog_attention{reason="metadata_large"})
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: the cluster has more ledgers and partitions than a node's heap is sized for"
          description: "keptlog status has the numbers. Give the nodes more heap, or delete old messages or topics (docs/reference/nodes.md, Memory and disk)."
      - alert: KeptlogNotRedundant
        expr: max by (job) (keptlog_attention{reason="not_redundant"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: the cluster cannot afford to lose a node"
          description: "keptlog cluster status says why. Don't stop another node until it exits with 0 (docs/reference/runbooks.md)."
      - alert: KeptlogZooKeeperServerDown
        expr: max by (job) (keptlog_attention{reason="zookeeper_down"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: a ZooKeeper server does not answer, or is outside the quorum"
          description: "keptlog status names it. The cluster stops unless more than half of the servers are up, so don't stop another one (docs/reference/runbooks.md)."
      - alert: KeptlogUnderReplicatedLedgers
        expr: max by (job) (keptlog_under_replicated_ledgers) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: copies of ledgers have been missing for more than 15 minutes: {{ $value }}"
          description: "Start what is down, and check that enough bookies have room for new copies. Nodes make these by themselves, while separate bookies need AutoRecovery. GET /bookies shows which bookies the copies were on. Don't stop another bookie until this is over (docs/reference/runbooks.md)."
      - alert: KeptlogBelowWriteQuorum
        expr: sum by (job, stream) (keptlog_stream_below_write_quorum_messages) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: stream {{ $labels.stream }} has messages with fewer copies than the write quorum: {{ $value }}"
          description: "Bring missing bookies back. If the alert stays, call POST .../replication/repair for the stream's partitions, or set its option guarantee_write_quorum so that brokers do this by themselves (docs/reference/cluster.md, How many copies there really are)."
      - alert: KeptlogBelowAckQuorum
        expr: sum by (job, stream) (keptlog_stream_below_ack_quorum_messages) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: stream {{ $labels.stream }} has messages with fewer reachable copies than the ack quorum: {{ $value }}"
          description: "Losing one more bookie may lose messages. Bring the missing bookies back with their disks, and don't stop or replace any other (docs/reference/cluster.md, How many copies there really are)."
      - alert: KeptlogMessagesLost
        expr: sum by (job, stream) (keptlog_stream_lost_messages) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: stream {{ $labels.stream }} has messages of which no bookie has a good copy: {{ $value }}"
          description: "GET .../replication shows the offsets. If the disk of a former bookie still exists, start that bookie again (docs/reference/cluster.md, How many copies there really are)."
      - alert: KeptlogBookieDown
        expr: min by (job, bookie) (keptlog_bookie_status) == -1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: bookie {{ $labels.bookie }} is down"
          description: "keptlog cluster status says why. Start it if it has stopped. If its disk is lost, start a node under its old name with an empty directory; a separate bookie needs a replacement (docs/reference/runbooks.md)."
      - alert: KeptlogBookieSilent
        expr: min by (job, bookie) (keptlog_bookie_answers) == 0 unless min by (job, bookie) (keptlog_bookie_status) == -1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: bookie {{ $labels.bookie }} is registered, but does not answer every broker"
          description: "It is frozen, overloaded or cut off. A separate bookie also needs its admin port (httpServerEnabled=true). Restart a frozen bookie: until then, entries for it fill the brokers' memory (docs/reference/cluster.md, All bookies at a glance)."
      - alert: KeptlogBookieReadOnly
        expr: min by (job, bookie) (keptlog_bookie_status) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: bookie {{ $labels.bookie }} is read-only and takes no new messages"
          description: "Usually its disk is full or fails; its log has the reason. It becomes writable again by itself when there is space, unless somebody made it read-only (docs/reference/cluster.md, All bookies at a glance)."
      - alert: KeptlogBookieNearlyFull
        expr: max by (job, bookie) (keptlog_bookie_disk_used_ratio) and on (job, bookie) keptlog_attention{reason="bookie_nearly_full"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: a disk of bookie {{ $labels.bookie }} is {{ $value | humanizePercentage }} full"
          description: "Free or enlarge the disk, add a node or a bookie, or shorten the retention of large topics. A node stops taking sends when only its reserve is left, and a separate bookie at 95 % (diskUsageThreshold). BookKeeper frees the space of deleted ledgers some time later."
      - alert: KeptlogBookieSlow
        expr: max by (job, bookie) (keptlog_bookie_journal_sync_seconds{quantile="0.99"}) > 0.5 or max by (job, bookie) (keptlog_bookie_add_seconds) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: bookie {{ $labels.bookie }} is slow, at {{ $value | humanizeDuration }} for an fsync or an entry"
          description: "GET /bookies shows the streams that wait for it (decides_for). Check its disks, and that the journal has one of its own (docs/reference/cluster.md, All bookies at a glance)."
      - alert: KeptlogBookieOneDisk
        expr: max by (job, bookie) (keptlog_bookie_journal_shares_disk) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: bookie {{ $labels.bookie }} has its journal and its ledgers on one disk"
          description: "Every acknowledgement waits for an fsync of the journal, and writing ledgers delays it. Give the journal a disk of its own (docs/reference/cluster.md, Monitoring)."
      - alert: KeptlogBrokerWithoutSession
        expr: keptlog_cluster_session == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the broker has no session with the metadata store"
          description: "It serves no reads, and other brokers take its partitions. On a node, keptlog cluster status says whether its disk hangs. Otherwise check ZooKeeper and the network. If all brokers report this, ZooKeeper is down (docs/reference/cluster.md, When something fails)."
      - alert: KeptlogPartitionsWithoutOwner
        expr: max by (job) (keptlog_cluster_partitions) - sum by (job) (keptlog_partitions * on (job, instance) keptlog_cluster_session) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: partitions that no broker serves: {{ $value }}"
          description: "GET /actuator/health shows damaged partitions, and the brokers' logs say why others cannot be opened. The alert also fires if Prometheus cannot reach one of the brokers (docs/reference/cluster.md, When something fails)."
      - alert: KeptlogPendingBytesNearLimit
        expr: max_over_time(keptlog_cluster_pending_bytes[1m]) / keptlog_cluster_pending_limit_bytes > 0.3
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: entries on their way to bookies take {{ $value | humanizePercentage }} of their memory"
          description: "The writes of one partition get 503 from 37 % on. Usually one bookie is slow or frozen: see GET /bookies. With enough memory, you can raise keptlog.cluster.pending-bytes."
