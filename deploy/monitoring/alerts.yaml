# Alerts of Prometheus. Each description says what to do.
groups:
  - name: cairn
    rules:
      - alert: CairnNoLeader
        expr: etcd_server_has_leader{job=~".*etcd.*"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has no leader, so writes to it fail"
          description: "The member cannot reach a majority of the cluster. Start the members that are down, and check the network between them. `cairn doctor` names them."

      - alert: CairnMemberDown
        expr: up{job=~".*etcd.*"} == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "The cluster works while a majority of its members is up. Start the member again. If its disk is lost, replace it with `cairn ctl member replace`."

      - alert: CairnNoMetrics
        expr: absent(etcd_server_has_leader{job=~".*etcd.*"})
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Prometheus gets metrics from no member"
          description: "All members are down, or Prometheus does not find them. Check the members or their pods. The name of the job must contain `etcd`."

      - alert: CairnDatabaseNearlyFull
        expr: etcd_mvcc_db_total_size_in_bytes{job=~".*etcd.*"} / (etcd_server_quota_backend_bytes{job=~".*etcd.*"} > 0) > 0.8
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The database of {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its quota"
          description: "Writes fail when it is full. Delete keys or old revisions (`etcdctl compaction`, then `etcdctl defrag`), or raise --quota-backend-bytes and restart the member."

      - alert: CairnDatabaseFull
        expr: etcd_debugging_server_alarms{job=~".*etcd.*",alarm_type="NOSPACE"} == 1
        labels:
          severity: critical
        annotations:
          summary: "The database of member {{ $labels.server_id }} has reached its quota or fills its memory, so the cluster refuses writes"
          description: "Delete keys or old revisions (`etcdctl compaction`, then `etcdctl defrag`), or raise --quota-backend-bytes or --memory-limit: `cairn doctor` says which. Then run `etcdctl alarm disarm`."

      - alert: CairnDiskNearlyFull
        expr: cairn_disk_available_bytes{job=~".*etcd.*"} / cairn_disk_size_bytes < 0.2
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Only {{ $value | humanizePercentage }} of the {{ $labels.disk }} disk of {{ $labels.instance }} is free"
          description: "The member refuses writes when the disk is full. Delete the files of other programs, or enlarge the volume."

      - alert: CairnDiskFull
        expr: cairn_disk_full{job=~".*etcd.*"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "A disk of {{ $labels.instance }} is full, so writes to it fail"
          description: "`cairn doctor` names the directory. Free some space there, or enlarge the volume. The member then continues by itself."

      # 14 days before the end, but only in the last fifth: some certificates are renewed each day.
      - alert: CairnCertificateExpiresSoon
        expr: (cairn_certificate_not_after_timestamp_seconds{job=~".*etcd.*"} - time() > 0) < clamp_max((cairn_certificate_not_after_timestamp_seconds - cairn_certificate_not_before_timestamp_seconds) / 5, 14 * 86400)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The certificate {{ $labels.subject }} in --{{ $labels.flag }} of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Replace the file. The member reads it without a restart. Remove a CA that you no longer use from its file."

      # A bundle may keep CAs that nobody uses, so it counts when all of them have expired.
      - alert: CairnCertificateExpired
        expr: cairn_certificate_not_after_timestamp_seconds{job=~".*etcd.*"} <= time() unless ignoring (subject, serial) cairn_certificate_not_after_timestamp_seconds{flag=~".*ca-file"} > time()
        labels:
          severity: critical
        annotations:
          summary: "The certificate {{ $labels.subject }} in --{{ $labels.flag }} of {{ $labels.instance }} has expired"
          description: "New connections that need this certificate fail. Replace the file. The member reads it without a restart."

      - alert: CairnDataCorrupt
        expr: etcd_debugging_server_alarms{job=~".*etcd.*",alarm_type="CORRUPT"} == 1
        labels:
          severity: critical
        annotations:
          summary: "The data of member {{ $labels.server_id }} are damaged, or differ from those of the others"
          description: "`cairn doctor` names the member. `cairn ctl member heal` gives it the data of another one."

      - alert: CairnLeaderChangesOften
        expr: increase(etcd_server_leader_changes_seen_total{job=~".*etcd.*"}[15m]) > 3
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has seen {{ $value | humanize }} new leaders in 15 minutes"
          description: "Writes wait during each election. Slow disks, lost packets and busy processors are the usual reasons. `cairn doctor` finds the disk and the connection."

      - alert: CairnSlowDisk
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*etcd.*"}[5m])) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow: 1 % of the syncs take {{ $value | humanizeDuration }} or more"
          description: "Each write waits for a sync of the log. Give the log a faster disk (--wal-dir), or one that no other program uses."

      - alert: CairnSlowNetwork
        expr: histogram_quantile(0.99, rate(etcd_network_peer_round_trip_time_seconds_bucket{job=~".*etcd.*"}[5m])) > 0.15
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "A message from {{ $labels.instance }} to {{ $labels.To }} and back takes {{ $value | humanizeDuration }}"
          description: "Each write waits for a majority of the members. Check the network. If the members are far from each other, raise --heartbeat-interval and --election-timeout."

      # Only the leader writes the archive. The last part finds a leader without --archive, or an etcd.
      - alert: CairnArchiveLate
        expr: >-
          cairn_archive_delay_seconds{job=~".*etcd.*"} > 60
          or cairn_archive_base_age_seconds{job=~".*etcd.*"} > 2 * 86400
          or (etcd_server_is_leader{job=~".*etcd.*"} == 1 unless cairn_archive_delay_seconds)
          and on (job, namespace, cluster) cairn_archive_delay_seconds
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The leader {{ $labels.instance }} does not keep the archive up to date"
          description: "A restore would lose the latest writes, or has no recent base. `cairn doctor` shows the last error. Check the store and its credentials, and that all members have --archive."

      - alert: CairnMembersReplacedOften
        expr: sum by (job, namespace, cluster) (increase(cairn_autopilot_changes_total{job=~".*etcd.*", action="remove"}[1h])) >= 3
        labels:
          severity: warning
        annotations:
          summary: "Autopilot has removed three or more members within an hour"
          description: "Each replacement copies all data, and lowers the failure tolerance meanwhile. Check that the data directories outlast a restart. The leader's log names the members."

      # A member keeps about a fifth of its files for the database and for other members.
      - alert: CairnFewFilesLeft
        expr: process_open_fds{job=~".*etcd.*"} / process_max_fds{job=~".*etcd.*"} > 0.7
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has opened {{ $value | humanizePercentage }} of the files that it may open"
          description: "Each connection is a file. When none is left, clients lose connections. Raise the limit (`ulimit -n`, or LimitNOFILE in the unit file), or find the client with too many connections."

  # With --metrics-prefixes, each program has an alert with its name. Without, each kind of problem
  # has one, with the number of programs.
  - name: cairn-programs
    rules:
      # All members report the same problems, and this makes one series of each. While no member
      # knows, as during an election, the last result stays for up to an hour after the last scrape.
      - record: cairn:program_problem
        expr: >-
          max by (job, namespace, cluster, name, problem) (cairn_program_problem{job=~".*etcd.*"})
          or (
            max by (job, namespace, cluster, problem) (cairn_programs_with_problem{job=~".*etcd.*"}) > 0
            unless on (job, namespace, cluster, problem) cairn_program_problem
          )
          or (cairn:program_problem unless on (job, namespace, cluster) cairn_programs_known == 1)
          and on (job, namespace, cluster) last_over_time(cairn_programs_known[1h])

      - alert: CairnInstancesLost
        expr: cairn:program_problem{problem="instances_lost"}
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ if $labels.name }}The service {{ $labels.name }} has lost instances: {{ $value }}{{ else }}Services that have lost instances: {{ $value }}{{ end }}"
          description: "They are unhealthy, have crashed or have vanished. `cairn doctor` names the machine and the cause, and says how to forget one that is gone for good."

      - alert: CairnRolloutHalted
        expr: cairn:program_problem{problem="rollout_halted"}
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ if $labels.name }}The rollout of {{ $labels.name }} has halted{{ else }}Services whose rollout has halted: {{ $value }}{{ end }}"
          description: "The other instances keep their old settings. `cairn doctor` names the revision and the cause. Correct the settings, or undo the change."

      - alert: CairnJobFailed
        expr: cairn:program_problem{problem="job_failed"}
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: "{{ if $labels.name }}The last run of the job {{ $labels.name }} has failed{{ else }}Jobs whose last run has failed: {{ $value }}{{ end }}"
          description: "`cairn doctor` names the machine and the result. The next run that succeeds ends this alert."

      - alert: CairnJobOverdue
        expr: cairn:program_problem{problem="job_overdue"}
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ if $labels.name }}The job {{ $labels.name }} has not started for a whole period{{ else }}Jobs that have not started for a whole period: {{ $value }}{{ end }}"
          description: "Check its scheduler. `cairn doctor` names the machine of the last run, and says how to retire the job."

      - alert: CairnJobHangs
        expr: cairn:program_problem{problem="job_hangs"}
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ if $labels.name }}The job {{ $labels.name }} runs far longer than it should{{ else }}Jobs that run far longer than they should: {{ $value }}{{ end }}"
          description: "No other run can start meanwhile. `cairn doctor` names the machine: stop the run there."

      # The wait gives the workers time for the tasks that have gathered during a pause.
      - alert: CairnTasksOld
        expr: cairn:program_problem{problem="tasks_old"}
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ if $labels.name }}Tasks of the queue {{ $labels.name }} have waited for over an hour: {{ $value }}{{ else }}Queues whose tasks have waited for over an hour: {{ $value }}{{ end }}"
          description: "`cairn doctor` names the queue. Check that its workers run and do not hang, or start more of them. `cairn queue list` shows the tasks and their workers."

      - alert: CairnTasksSetAside
        expr: cairn:program_problem{problem="tasks_set_aside"}
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ if $labels.name }}The queue {{ $labels.name }} has set failed tasks aside: {{ $value }}{{ else }}Queues that have set failed tasks aside: {{ $value }}{{ end }}"
          description: "`cairn doctor` names the queue, and `cairn queue list` shows the cause. Repair it, and run `cairn queue retry`, or delete the tasks."

      # A cluster without a leader has its own alert.
      - alert: CairnProgramsUnknown
        expr: >-
          max by (job, namespace, cluster) (cairn_programs_omitted_series{job=~".*etcd.*", of="problems"}) > 0
          or max by (job, namespace, cluster) (min by (job, namespace, cluster, of) (cairn_programs_too_many{job=~".*etcd.*"})) > 0
          or max by (job, namespace, cluster) (cairn_programs_known{job=~".*etcd.*"}) == 0
          and on (job, namespace, cluster) etcd_server_has_leader == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Alerts of services, jobs and queues may be missing"
          description: "No member can examine all of them, or they have more problems than the metrics have room for. `cairn doctor` says which."
