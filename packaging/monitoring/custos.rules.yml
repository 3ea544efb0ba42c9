# Alerts for Prometheus. Copy this file to the machine that runs it and name it in `rule_files`. Give
# the nodes of one trust authority cluster one `job` and the coordinator another, both with names
# that begin with "custos". See docs/authority/monitoring.md.
groups:
  - name: custos
    rules:
      - alert: CustosDown
        expr: up{job=~"custos.*"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "See systemctl status and the journal on that machine."

      # ---- the coordinator's findings, which docs/reference/findings.md explains
      - alert: CustosFinding
        expr: custos_findings{severity=~"critical|warning"} > 0
        for: 15m
        annotations:
          summary: "Custos has found {{ $labels.code }}"
          description: "`custos status` shows the details and the remedy."
      - alert: CustosHealthUnknown
        expr: max by (job, code) (custos_findings{severity="unknown"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Custos cannot check everything: {{ $labels.code }}"
          description: "`custos status` shows what is unknown."

      # ---- the cluster
      - alert: CustosNodeOutOfService
        expr: custos_cluster_in_service == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The node {{ $labels.instance }} is out of service"
          description: "It attests no host and releases no key. Its /readyz and `custos cluster status` say why."
      - alert: CustosNoLeader
        expr: custos_cluster_leader_known == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The node {{ $labels.instance }} follows no leader"
          description: "Without a majority of nodes nothing can be changed and new hosts are not attested."
      - alert: CustosNodeBehind
        expr: custos_cluster_behind == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The node {{ $labels.instance }} lacks recent changes"
          description: "It sends hosts to other nodes. Check its disk, and `custos cluster status`."
      - alert: CustosRekeyUnfinished
        expr: custos_cluster_rekey_unfinished == 1
        for: 7d
        labels: {severity: warning}
        annotations:
          summary: "Keys from before the rekey are still in use"
          description: "`custos cluster rekey --show` lists who has not moved."
      - alert: CustosNoMemberAnswers
        expr: custos_members_silent == custos_members > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "No member of {{ $labels.cluster }} answers the coordinator"
          description: "Check that the servers' names still lead to them, and `custos status`."
      - alert: CustosDiskFillsUp
        expr: custos_disk_free_ratio < 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Less than a tenth of the disk of {{ $labels.instance }} is free"
          description: "A full disk stops all keys. `custos audit archive` makes room."
      - alert: CustosStatesDiffer
        expr: custos_cluster_states_differ > 0
        labels: {severity: critical}
        annotations:
          summary: "The node {{ $labels.instance }} has another state than other nodes"
          description: "One of them will take itself out of service: rebuild it with `custos cluster join --replace`."
      - alert: CustosClocksDiffer
        expr: abs(custos_cluster_clock_ahead_seconds) > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clocks of {{ $labels.peer }} and {{ $labels.instance }} differ by {{ $value | humanizeDuration }}"
          description: "Beyond a minute nodes refuse each other's tokens. Repair the time synchronization."
      - alert: CustosAuditLogFails
        expr: increase(custos_audit_write_failures_total[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The node {{ $labels.instance }} cannot write its audit log"
          description: "It releases no key until it can. Usually its disk is full."
      - alert: CustosAuditNotCopied
        expr: custos_audit_copy_delay_seconds > 300
        labels: {severity: warning}
        annotations:
          summary: "The audit records of {{ $labels.instance }} do not reach a {{ $labels.to }}"
          description: "Its newest records would be lost with its disk. Look for audit.copy_failed in its log."
      - alert: CustosConnectionsRefused
        expr: increase(custos_http_refused_connections_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no room for more connections"
          description: "Add a node, or raise LimitNOFILE in its unit."

      # ---- hosts
      - alert: CustosNobodyAttests
        expr: time() - max by (job) (custos_last_attested_seconds > 0) > 12 * 3600
        labels: {severity: critical}
        annotations:
          summary: "No host has attested for {{ $value | humanizeDuration }}"
          description: "Tokens expire, and then hosts get no keys."
      - alert: CustosHostsRefused
        expr: custos_hosts_refused > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} hosts of {{ $labels.cluster }} are refused"
          description: "`custos host verdicts` shows them, and why."
      - alert: CustosMembersSilent
        expr: custos_members_silent > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} members of {{ $labels.cluster }} do not answer the coordinator"
          description: "`custos host status` and `custos cluster status` show them."
      - alert: CustosCoordinatorSilent
        expr: custos_coordinators_silent > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} coordinators do not answer {{ $labels.instance }}"
          description: "`custos coordinator list` shows them. Start them, or remove them."
      - alert: CustosEtcdFails
        expr: custos_cluster_etcd_failing == 1 or custos_coordinator_etcd_failing == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot use etcd, or refuses its content"
          description: "`custos cluster status` and the program's log have the cause."
      - alert: CustosHostNotAttested
        expr: custos_host_attested == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The host {{ $labels.instance }} is not attested"
          description: "`custos-host status` on that host says why."

      # ---- key servers
      - alert: CustosKeyServerDown
        expr: custos_key_server_up == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The key server {{ $labels.server }} does not serve {{ $labels.instance }}"
          description: "`custos provider status {{ $labels.provider }}` says why."
      - alert: CustosNoKeyServer
        expr: max by (job, instance, provider) (custos_key_server_up) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No key server of {{ $labels.provider }} serves {{ $labels.instance }}"
          description: "Keys are released only while the primary key is still in memory."

      # ---- what has to be done in time. Of an
      # administrator a node knows only what it was shown, so the newest of all nodes counts.
      - alert: CustosCertificateEnds
        expr: >-
          (custos_certificate_end_seconds{kind!~"administrator|tpm-ca"}
          or max by (job, kind, name) (custos_certificate_end_seconds{kind="administrator"}))
          - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate {{ $labels.name }} ({{ $labels.kind }}) ends in {{ $value | humanizeDuration }}"
          description: "docs/authority/operations.md, \"Certificates\"."
      - alert: CustosCertificateEndsVerySoon
        expr: >-
          (custos_certificate_end_seconds{kind!~"administrator|tpm-ca"}
          or max by (job, kind, name) (custos_certificate_end_seconds{kind="administrator"}))
          - time() < 7 * 86400
        labels: {severity: critical}
        annotations:
          summary: "The certificate {{ $labels.name }} ({{ $labels.kind }}) ends in {{ $value | humanizeDuration }}"
          description: "docs/authority/operations.md, \"Certificates\"."
      - alert: CustosBackupOld
        expr: time() - max by (job, of) (custos_last_backup_seconds) > 35 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The last backup of the {{ $labels.of }} is older than 35 days, or there is none"
          description: "`custos backup create` makes one."
