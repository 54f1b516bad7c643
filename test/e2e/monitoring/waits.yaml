# For "promtool test rules": the alerts of programs with their real waits. A value is one minute.
rule_files:
  - ../../../deploy/monitoring/alerts.yaml
evaluation_interval: 1m

tests:
  - name: a short problem is none, and a lasting one fires after its wait
    interval: 1m
    input_series:
      - {series: 'cairn_programs_known{job="etcd",instance="m1"}', values: 1x30}
      - {series: 'cairn_program_problem{job="etcd",instance="m1",name="blip",problem="instances_lost"}', values: 1 1 stale}
      - {series: 'cairn_program_problem{job="etcd",instance="m1",name="web",problem="instances_lost"}', values: 1 2 1 1 stale}
      - {series: 'cairn_program_problem{job="etcd",instance="m1",name="resumed",problem="tasks_old"}', values: 900-60x14 stale}
      - {series: 'cairn_program_problem{job="etcd",instance="m1",name="mails",problem="tasks_old"}', values: 5x30}
    promql_expr_test:
      - expr: count by (alertname, name) (count_over_time(ALERTS{alertstate="firing",name!=""}[1h]))
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="CairnInstancesLost",name="web"}', value: 1}
          - {labels: '{alertname="CairnTasksOld",name="mails"}', value: 1}

  - name: without names, a kind of problem has one alert, and it lasts through an outage
    interval: 1m
    input_series:
      - {series: 'cairn_programs_known{job="etcd",instance="m1"}', values: 1x4 0x9 1x15}
      - {series: 'cairn_programs_with_problem{job="etcd",instance="m1",problem="job_failed"}', values: 2x4 stale _x9 2x4 0x10}
      - {series: 'cairn_programs_with_problem{job="etcd",instance="m1",problem="job_hangs"}', values: 0x4 stale _x9 0x15}
    alert_rule_test:
      - alertname: CairnJobFailed
        eval_time: 12m
        exp_alerts:
          - exp_labels: {job: etcd, problem: job_failed, severity: warning}
            exp_annotations:
              summary: "Jobs whose last run has failed: 2"
              description: "`cairn doctor` names the machine and the result. The next run that succeeds ends this alert."
      - {alertname: CairnJobFailed, eval_time: 21m, exp_alerts: []}
      - {alertname: CairnJobHangs, eval_time: 12m, exp_alerts: []}

  - name: if one member has the names, the count makes no second alert
    interval: 1m
    input_series:
      - {series: 'cairn_programs_known{job="etcd",instance="m1"}', values: 1x10}
      - {series: 'cairn_programs_with_problem{job="etcd",instance="m1",problem="job_failed"}', values: 1x10}
      - {series: 'cairn_programs_with_problem{job="etcd",instance="m2",problem="job_failed"}', values: 1x10}
      - {series: 'cairn_program_problem{job="etcd",instance="m1",name="backup",problem="job_failed"}', values: 3x10}
    promql_expr_test:
      - {expr: 'count by (name) (ALERTS{alertname="CairnJobFailed"})', eval_time: 5m, exp_samples: [{labels: '{name="backup"}', value: 1}]}

  # From minute 5 on, cluster a has no leader. From minute 15 on, its members are down. At minute 35
  # they are back, and at minute 40 the job has succeeded. Cluster b works all the time.
  - name: an alert lasts through an outage, and ends with its problem
    interval: 1m
    input_series:
      - {series: 'cairn_programs_known{job="etcd",cluster="b",instance="m9"}', values: 1x50}
      - {series: 'cairn_programs_known{job="etcd",cluster="a",instance="m1"}', values: 1x4 0x9 stale _x19 1x15}
      - {series: 'cairn_programs_known{job="etcd",cluster="a",instance="m2"}', values: 1x4 0x9 stale _x19 1x15}
      - {series: 'cairn_program_problem{job="etcd",cluster="a",instance="m1",name="backup",problem="job_failed"}', values: 1x4 stale _x29 1x4 stale}
      - {series: 'cairn_program_problem{job="etcd",cluster="a",instance="m2",name="backup",problem="job_failed"}', values: 1x4 stale _x29 1x4 stale}
    promql_expr_test:
      - expr: sum(count_over_time(ALERTS{alertname="CairnJobFailed",alertstate="firing"}[1h]))
        eval_time: 50m
        exp_samples: [{labels: '{}', value: 39}]

  - name: the alerts of a cluster that is gone end after an hour
    interval: 1m
    input_series:
      - {series: 'cairn_programs_known{job="etcd",instance="m1"}', values: 1x4 stale}
      - {series: 'cairn_program_problem{job="etcd",instance="m1",name="backup",problem="job_failed"}', values: 1x4 stale}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="CairnJobFailed"})', eval_time: 60m, exp_samples: [{labels: '{}', value: 1}]}
      - {expr: 'count(ALERTS{alertname="CairnJobFailed"})', eval_time: 66m, exp_samples: []}

  - name: unknown programs fire if no member knows them, and there is a leader
    interval: 1m
    input_series:
      - {series: 'cairn_programs_known{job="etcd",cluster="blind",instance="m1"}', values: 0x20}
      - {series: 'etcd_server_has_leader{job="etcd",cluster="blind",instance="m1"}', values: 1x20}
      - {series: 'cairn_programs_known{job="etcd",cluster="leaderless",instance="m1"}', values: 0x20}
      - {series: 'etcd_server_has_leader{job="etcd",cluster="leaderless",instance="m1"}', values: 0x20}
      - {series: 'cairn_programs_known{job="etcd",cluster="fine",instance="m1"}', values: 0x20}
      - {series: 'cairn_programs_known{job="etcd",cluster="fine",instance="m2"}', values: 1x20}
      - {series: 'etcd_server_has_leader{job="etcd",cluster="fine",instance="m2"}', values: 1x20}
      - {series: 'cairn_programs_too_many{job="etcd",cluster="fine",instance="m2",of="jobs"}', values: 0x20}
      - {series: 'cairn_programs_too_many{job="etcd",cluster="fine",instance="m3",of="jobs"}', values: 1x20}
      - {series: 'cairn_programs_too_many{job="etcd",cluster="full",instance="m1",of="jobs"}', values: 1x20}
      - {series: 'cairn_programs_too_many{job="etcd",cluster="full",instance="m1",of="queues"}', values: 0x20}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="CairnProgramsUnknown",alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{cluster="blind"}', value: 1}, {labels: '{cluster="full"}', value: 1}]
