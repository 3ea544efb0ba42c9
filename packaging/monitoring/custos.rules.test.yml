# `promtool test rules` runs this; tests/system/cluster/monitoring_test.py does.
rule_files: [custos.rules.yml]
evaluation_interval: 1m
tests:
  - name: a cluster that is well raises no alarm
    interval: 1m
    input_series:
      - series: 'up{job="custos", instance="n1"}'
        values: '1x60'
      - series: 'custos_cluster_in_service{job="custos", instance="n1"}'
        values: '1x60'
      - series: 'custos_cluster_leader_known{job="custos", instance="n1"}'
        values: '1x60'
      - series: 'custos_cluster_states_differ{job="custos", instance="n1"}'
        values: '0x60'
      - series: 'custos_last_attested_seconds{job="custos", instance="n1"}'
        values: '0+60x60'
      - series: 'custos_last_backup_seconds{job="custos", instance="n1", of="cluster"}'
        values: '1x60'
      - series: 'custos_certificate_end_seconds{job="custos", instance="n1", kind="node", name="n1"}'
        values: '34300800x60'
      - series: 'custos_hosts_refused{job="custos", instance="c", cluster="prod"}'
        values: '0x60'
      - series: 'custos_key_server_up{job="custos", instance="n1", provider="disk", server="kms1"}'
        values: '1x60'
    promql_expr_test:
      - expr: ALERTS
        eval_time: 1h

  - name: a node that lags, with a disk that fills up
    interval: 1m
    input_series:
      - series: 'custos_cluster_behind{instance="n1"}'
        values: '1x15'
      - series: 'custos_disk_free_ratio{instance="n1"}'
        values: '0.09x15'
      - series: 'custos_disk_free_ratio{instance="n2"}'
        values: '0.11x15'
    promql_expr_test:
      - expr: sum by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="CustosNodeBehind", instance="n1"}', value: 1}
          - {labels: '{alertname="CustosDiskFillsUp", instance="n1"}', value: 1}

  - name: a node that stands alone
    interval: 1m
    input_series:
      - series: 'up{job="custos", instance="n2"}'
        values: '0x10'
      - series: 'custos_cluster_leader_known{job="custos", instance="n1"}'
        values: '1 1 1 0x10'
      - series: 'custos_cluster_clock_ahead_seconds{job="custos", instance="n1", peer="n3"}'
        values: '-90x10'
    alert_rule_test:
      - alertname: CustosDown
        eval_time: 1m
      - alertname: CustosDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: custos, instance: n2}
            exp_annotations:
              summary: n2 does not answer
              description: See systemctl status and the journal on that machine.
      - alertname: CustosNoLeader
        eval_time: 3m
      - alertname: CustosNoLeader
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical, job: custos, instance: n1}
            exp_annotations:
              summary: The node n1 follows no leader
              description: Without a majority of nodes nothing can be changed and new hosts are not attested.
      - alertname: CustosClocksDiffer
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: custos, instance: n1, peer: n3}
            exp_annotations:
              summary: The clocks of n3 and n1 differ by 1m 30s
              description: Beyond a minute nodes refuse each other's tokens. Repair the time synchronization.

  - name: one of two key servers, then both
    interval: 1m
    input_series:
      - series: 'custos_key_server_up{job="custos", instance="n1", provider="disk", server="a"}'
        values: '0x30'
      - series: 'custos_key_server_up{job="custos", instance="n1", provider="disk", server="b"}'
        values: '1x9 0x20'
    alert_rule_test:
      - alertname: CustosKeyServerDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: custos, instance: n1, provider: disk, server: a}
            exp_annotations:
              summary: The key server a does not serve n1
              description: "`custos provider status disk` says why."
      - alertname: CustosNoKeyServer
        eval_time: 9m
      - alertname: CustosNoKeyServer
        eval_time: 13m
        exp_alerts:
          - exp_labels: {severity: critical, job: custos, instance: n1, provider: disk}
            exp_annotations:
              summary: No key server of disk serves n1
              description: Keys are released only while the primary key is still in memory.

  # An administrator whose certificate was renewed: one node has seen only the old one.
  - name: certificates that end, and one that was renewed
    interval: 1m
    input_series:
      - series: 'custos_certificate_end_seconds{job="custos", instance="n1", kind="administrator", name="ann"}'
        values: '86400x5'
      - series: 'custos_certificate_end_seconds{job="custos", instance="n2", kind="administrator", name="ann"}'
        values: '34300800x5'
      - series: 'custos_certificate_end_seconds{job="custos", instance="n1", kind="administrator", name="bob"}'
        values: '864000x5'
      - series: 'custos_certificate_end_seconds{job="custos", instance="n1", kind="tpm-ca", name="maker"}'
        values: '86400x5'
    alert_rule_test:
      - alertname: CustosCertificateEnds
        eval_time: 0m
        exp_alerts:
          - exp_labels: {severity: warning, job: custos, kind: administrator, name: bob}
            exp_annotations:
              summary: The certificate bob (administrator) ends in 10d 0h 0m 0s
              description: docs/authority/operations.md, "Certificates".
      - alertname: CustosCertificateEndsVerySoon
        eval_time: 0m

  - name: findings keep their severity, and notices raise no alert
    interval: 1m
    input_series:
      - series: 'custos_findings{job="custos", code="boot-fails", severity="critical"}'
        values: '1x61'
      - series: 'custos_findings{job="custos", code="no-hosts", severity="notice"}'
        values: '1x61'
      - series: 'custos_findings{job="custos", code="hosts-away", severity="unknown"}'
        values: '1x61'
    alert_rule_test:
      - alertname: CustosFinding
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, job: custos, code: boot-fails}
            exp_annotations:
              summary: Custos has found boot-fails
              description: "`custos status` shows the details and the remedy."
      - alertname: CustosHealthUnknown
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, job: custos, code: hosts-away}
            exp_annotations:
              summary: "Custos cannot check everything: hosts-away"
              description: "`custos status` shows what is unknown."

  # Times count from 0 here, so what was long ago is negative.
  - name: no backup for long, and nobody who attests
    interval: 1m
    input_series:
      - series: 'custos_last_backup_seconds{job="custos", instance="n1", of="cluster"}'
        values: '-3024001x61'
      - series: 'custos_last_backup_seconds{job="custos", instance="c", of="coordinator"}'
        values: '-86400x61'
      - series: 'custos_last_attested_seconds{job="custos", instance="n1"}'
        values: '1x800'
      - series: 'custos_last_attested_seconds{job="custos", instance="n2"}'
        values: '0x800'
    alert_rule_test:
      - alertname: CustosBackupOld
        eval_time: 59m
      - alertname: CustosBackupOld
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, job: custos, of: cluster}
            exp_annotations:
              summary: The last backup of the cluster is older than 35 days, or there is none
              description: "`custos backup create` makes one."
      - alertname: CustosNobodyAttests
        eval_time: 12h
      - alertname: CustosNobodyAttests
        eval_time: 721m
        exp_alerts:
          - exp_labels: {severity: critical, job: custos}
            exp_annotations:
              summary: No host has attested for 12h 0m 59s
              description: Tokens expire, and then hosts get no keys.
