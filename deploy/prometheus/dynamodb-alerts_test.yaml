# All is well for ten minutes, and then nothing: promtool test rules deploy/prometheus/dynamodb-alerts_test.yaml
rule_files: [dynamodb-alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="gyre-dynamodb", instance="a"}', values: "1x10 0x60"}
      - {series: 'gyre_dynamodb_healthy{job="gyre-dynamodb", instance="a"}', values: "1x10 0x60"}
      - {series: 'gyre_dynamodb_requests_total{job="gyre-dynamodb", instance="a", result="OK"}', values: "0+50x70"}
      - {series: 'gyre_dynamodb_requests_total{job="gyre-dynamodb", instance="a", result="InternalServerError"}', values: "0x10 0+5x60"}
      - {series: 'gyre_dynamodb_job_failures_total{job="gyre-dynamodb", instance="a"}', values: "0x10 0+5x60"}
      - {series: 'gyre_dynamodb_files_refused{job="gyre-dynamodb", instance="a"}', values: "0x10 1x60"}
      - {series: 'gyre_dynamodb_certificate_expiry_seconds{job="gyre-dynamodb", instance="a"}', values: "0x10 86400x60"}
    alert_rule_test:
      - {eval_time: 10m, alertname: GyreFrontUnreachable, exp_alerts: []}
      - eval_time: 40m
        alertname: GyreFrontUnreachable
        exp_alerts:
          - exp_labels: {job: gyre-dynamodb, instance: a, severity: warning}
            exp_annotations:
              summary: "a does not answer scrapes"
              action: "Look at its log and machine. Other gateways serve the same tables."
      - {eval_time: 10m, alertname: GyreFrontUnhealthy, exp_alerts: []}
      - eval_time: 40m
        alertname: GyreFrontUnhealthy
        exp_alerts:
          - exp_labels: {job: gyre-dynamodb, instance: a, severity: critical}
            exp_annotations:
              summary: "a cannot read its tables from the cluster"
              action: "Its log says why; see gyre cluster status."
      - {eval_time: 10m, alertname: GyreFrontRequestsFail, exp_alerts: []}
      - eval_time: 40m
        alertname: GyreFrontRequestsFail
        exp_alerts:
          - exp_labels: {job: gyre-dynamodb, instance: a, severity: warning}
            exp_annotations:
              summary: "a fails or throttles more than one request in twenty"
              action: "See gyre cluster status. For throttling, add a gateway or raise --memory-mib."
      - {eval_time: 10m, alertname: GyreFrontJobsFail, exp_alerts: []}
      - eval_time: 40m
        alertname: GyreFrontJobsFail
        exp_alerts:
          - exp_labels: {job: gyre-dynamodb, instance: a, severity: warning}
            exp_annotations:
              summary: "a cannot finish its work on a table or an index"
              action: "Its log names the table and the cause."
      - {eval_time: 10m, alertname: GyreFrontFilesRefused, exp_alerts: []}
      - eval_time: 40m
        alertname: GyreFrontFilesRefused
        exp_alerts:
          - exp_labels: {job: gyre-dynamodb, instance: a, severity: warning}
            exp_annotations:
              summary: "a has a faulty file of access keys, or a faulty certificate"
              action: "Its log says what is wrong with the file. Fix it before the next restart."
      - {eval_time: 10m, alertname: GyreFrontCertificateExpires, exp_alerts: []}
      - eval_time: 40m
        alertname: GyreFrontCertificateExpires
        exp_alerts:
          - exp_labels: {job: gyre-dynamodb, instance: a, severity: warning}
            exp_annotations:
              summary: "a has an HTTPS certificate with less than 14 days left"
              action: "Replace the files of --https-cert and --https-key. No restart is needed."
