# Alerts for DynamoDB gateways. Scrape /metrics of every gateway as job "gyre-dynamodb".
groups:
  - name: gyre-dynamodb
    rules:
      - alert: GyreFrontUnreachable
        expr: up{job="gyre-dynamodb"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer scrapes"
          action: "Look at its log and machine. Other gateways serve the same tables."
      - alert: GyreFrontUnhealthy
        expr: gyre_dynamodb_healthy == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot read its tables from the cluster"
          action: "Its log says why; see gyre cluster status."
      - alert: GyreFrontRequestsFail
        expr: >-
          sum by (job, instance) (rate(gyre_dynamodb_requests_total{result=~"InternalServerError|ServiceUnavailable|ThrottlingException"}[5m]))
          > 0.05 * sum by (job, instance) (rate(gyre_dynamodb_requests_total[5m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} fails or throttles more than one request in twenty"
          action: "See gyre cluster status. For throttling, add a gateway or raise --memory-mib."
      - alert: GyreFrontJobsFail
        expr: increase(gyre_dynamodb_job_failures_total[5m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot finish its work on a table or an index"
          action: "Its log names the table and the cause."
      - alert: GyreFrontFilesRefused
        expr: gyre_dynamodb_files_refused == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a faulty file of access keys, or a faulty certificate"
          action: "Its log says what is wrong with the file. Fix it before the next restart."
      - alert: GyreFrontCertificateExpires
        expr: (gyre_dynamodb_certificate_expiry_seconds > 0) - time() < 14 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has an HTTPS certificate with less than 14 days left"
          action: "Replace the files of --https-cert and --https-key. No restart is needed."
