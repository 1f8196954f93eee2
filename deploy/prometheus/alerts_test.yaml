# What the alerts fire at: promtool test rules deploy/prometheus/alerts_test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 30s
tests:
  - interval: 30s
    input_series:
      - {series: 'gyre_peers{job="gyre", instance="a", state="down"}', values: "0 0 1x20"}
      - {series: 'gyre_peers{job="gyre", instance="b", state="down"}', values: "0x30"}
      - {series: 'gyre_commit_failures_total{job="gyre", instance="a"}', values: "0x4 3x20"}
      - {series: 'gyre_layout_epoch{job="gyre", instance="a"}', values: "7x30"}
      - {series: 'gyre_layout_epoch{job="gyre", instance="b"}', values: "7x5 8x30"}
      - {series: 'gyre_slow_requests_total{job="gyre", instance="a", operation="put"}', values: "0x2 0+60x30"}
      - {series: 'gyre_slow_requests_total{job="gyre", instance="b", operation="put"}', values: "0+20x30"}
      - {series: 'gyre_store_writes_slowed{job="gyre", instance="b"}', values: "0 1x30"}
      - {series: 'gyre_writes_refused{job="gyre", instance="a"}', values: "0x4 1x30"}
      - {series: 'gyre_certificate_expiry_seconds{job="gyre", instance="a"}', values: "2592300x30"}  # 30 days and 5 minutes
      - {series: 'gyre_certificate_expiry_seconds{job="gyre", instance="b"}', values: "9999999x30"}
    alert_rule_test:
      - {eval_time: 5m, alertname: GyreCertificateExpires, exp_alerts: []}
      - eval_time: 10m
        alertname: GyreCertificateExpires
        exp_alerts:
          - exp_labels: {job: gyre, severity: warning, instance: a}
            exp_annotations:
              summary: "the certificate of a, or its authority, expires in 29d 23h 55m 0s"
              action: "Its log says which of the two. Replace it without a restart: docs/operating/security.md, Rotate certificates. With the Helm chart: docs/operating/kubernetes.md, Renew certificates."
      - {eval_time: 2m, alertname: GyrePeersDown, exp_alerts: []}
      - eval_time: 4m
        alertname: GyrePeersDown
        exp_alerts:
          - exp_labels: {job: gyre, severity: warning}
            exp_annotations:
              summary: "a member sees 1 other members as down"
              action: "gyre cluster status says which. Writes continue, but deleted data stays on disk until they are back or declared dead."
      - {eval_time: 4m, alertname: GyreSeveralPeersDown, exp_alerts: []}
      - {eval_time: 2m, alertname: GyreWritesRefused, exp_alerts: []}
      - eval_time: 5m
        alertname: GyreWritesRefused
        exp_alerts:
          - exp_labels: {job: gyre, instance: a, severity: critical}
            exp_annotations:
              summary: "a refuses writes because of its disk"
              action: "gyre cluster status says why. Other nodes keep hints of the writes that it misses, up to their limits.hint_bytes."
      - eval_time: 5m
        alertname: GyreCommitFailures
        exp_alerts:
          - exp_labels: {job: gyre, instance: a, severity: critical}
            exp_annotations:
              summary: "a cannot make writes durable"
              action: "Is its disk full, read-only or broken? Its log says."
      - {eval_time: 5m, alertname: GyreSlowRequests, exp_alerts: []}
      - eval_time: 12m
        alertname: GyreSlowRequests
        exp_alerts:
          - exp_labels: {job: gyre, severity: warning, instance: a}
            exp_annotations:
              summary: "a answers calls that take longer than its log.slow_request_ms"
              action: "Its log lists the calls, and a slow replica logs them too. See docs/operating/monitoring.md, A slow request."
      - {eval_time: 5m, alertname: GyreStoreFallsBehind, exp_alerts: []}
      - eval_time: 9m
        alertname: GyreStoreFallsBehind
        exp_alerts:
          - exp_labels: {job: gyre, severity: warning, instance: b}
            exp_annotations:
              summary: "the store of b throttles writes, because its compactions cannot keep up"
              action: "Its disk or its processors are too slow for the load: add nodes, or send less."
      - {eval_time: 5m, alertname: GyreLayoutsDiffer, exp_alerts: []}
      - eval_time: 9m
        alertname: GyreLayoutsDiffer
        exp_alerts:
          - exp_labels: {job: gyre, severity: warning}
            exp_annotations:
              summary: "the nodes have not agreed on one cluster configuration for five minutes"
              action: "A node cannot reach the others: run gyre cluster status against each node."
  - interval: 30s
    input_series:
      - {series: 'gyre_disk_is_low{job="gyre", instance="a"}', values: "0x4 1x30"}
    alert_rule_test:
      - {eval_time: 2m, alertname: GyreDiskLow, exp_alerts: []}
      - eval_time: 4m
        alertname: GyreDiskLow
        exp_alerts:
          - exp_labels: {job: gyre, severity: warning, instance: a}
            exp_annotations:
              summary: "the disk of a is almost full"
              action: "gyre cluster status says what fills it, and what helps. At gyre_disk_reserve_bytes it refuses puts."
  - interval: 30s
    input_series:
      - {series: 'gyre_certificate_expiry_seconds{job="gyre", instance="a"}', values: "259500x30"}
    alert_rule_test:
      - {eval_time: 4m, alertname: GyreCertificateExpiresSoon, exp_alerts: []}
      - eval_time: 10m
        alertname: GyreCertificateExpiresSoon
        exp_alerts:
          - exp_labels: {job: gyre, severity: critical, instance: a}
            exp_annotations:
              summary: "the certificate of a, or its authority, expires within three days"
              action: "Replace it now, or nobody will be able to connect to the node: docs/operating/security.md, Rotate certificates. With the Helm chart: docs/operating/kubernetes.md, Renew certificates."
  - interval: 30s
    input_series:
      - {series: 'gyre_certificate_reload_failures_total{job="gyre", instance="a"}', values: "0x12 1x30"}
    alert_rule_test:
      - {eval_time: 4m, alertname: GyreCertificateRefused, exp_alerts: []}
      - eval_time: 10m
        alertname: GyreCertificateRefused
        exp_alerts:
          - exp_labels: {job: gyre, severity: warning, instance: a}
            exp_annotations:
              summary: "a refused new certificate files, and still uses the previous ones"
              action: "Its log says why. Fix the files before the next restart, or the node will not start."
  - interval: 30s
    input_series:
      - {series: 'gyre_thread_stalled_seconds{job="gyre", instance="a", thread="commit"}', values: "0 30 60"}
    alert_rule_test:
      - {eval_time: 30s, alertname: GyreThreadStalled, exp_alerts: []}
      - eval_time: 1m
        alertname: GyreThreadStalled
        exp_alerts:
          - exp_labels: {job: gyre, severity: critical, instance: a, thread: commit}
            exp_annotations:
              summary: "the commit thread of a has made no progress for a minute"
              action: "Its log says whether the disk is the cause. If so, check the disk; if not, restart the node."
  - interval: 30s
    input_series:
      - {series: 'gyre_partition_fullness_max{job="gyre", instance="a"}', values: "0.79x12 0.8x30"}
    alert_rule_test:
      - {eval_time: 4m, alertname: GyrePartitionFull, exp_alerts: []}
      - eval_time: 10m
        alertname: GyrePartitionFull
        exp_alerts:
          - exp_labels: {job: gyre, severity: warning, instance: a}
            exp_annotations:
              summary: "a partition on a is near its limit, where new keys are refused"
              action: "gyre node stats names it. Delete some of its keys, or have the application use another partition."
  - interval: 1m
    input_series:
      - {series: 'gyre_layout_changes_blocked{job="gyre", instance="a"}', values: "0 1x9 0x40"}
      - {series: 'gyre_layout_changes_blocked{job="gyre", instance="b"}', values: "0 1x9 0x40"}
      - {series: 'gyre_rebalance_blocked{job="gyre", instance="a"}', values: "0 1x9 0x40"}
      - {series: 'gyre_rebalance_blocked{job="gyre", instance="b"}', values: "0x50"}
      - {series: 'gyre_replicas_share_machine{job="gyre", instance="a"}', values: "0x10 1x40"}
      - {series: 'gyre_members_given_up{job="gyre", instance="a"}', values: "0x10 2x40"}
    alert_rule_test:
      - {eval_time: 5m, alertname: GyreLayoutChangesBlocked, exp_alerts: []}
      - eval_time: 7m
        alertname: GyreLayoutChangesBlocked
        exp_alerts:
          - exp_labels: {job: gyre, severity: critical}
            exp_annotations:
              summary: "members and keyspaces cannot be changed, because there is no quorum"
              action: "Start the members that are down. If they are gone for good, gyre cluster status says what to do."
      - {eval_time: 12m, alertname: GyreLayoutChangesBlocked, exp_alerts: []}
      - {eval_time: 5m, alertname: GyreRebalanceBlocked, exp_alerts: []}
      - eval_time: 7m
        alertname: GyreRebalanceBlocked
        exp_alerts:
          - exp_labels: {job: gyre, severity: warning}
            exp_annotations:
              summary: "a rebalance waits for a node that is down"
              action: "gyre cluster status says which. Start it. If it is gone for good, declare it dead: gyre cluster give-up."
      - {eval_time: 40m, alertname: GyreReplicasShareMachine, exp_alerts: []}
      - eval_time: 42m
        alertname: GyreReplicasShareMachine
        exp_alerts:
          - exp_labels: {job: gyre, severity: warning}
            exp_annotations:
              summary: "two replicas of some keys run on one machine, whose loss can lose acknowledged writes"
              action: "gyre cluster status names the zones that separate them."
      - {eval_time: 40m, alertname: GyreMembersGivenUp, exp_alerts: []}
      - eval_time: 42m
        alertname: GyreMembersGivenUp
        exp_alerts:
          - exp_labels: {job: gyre, severity: warning}
            exp_annotations:
              summary: "2 members were declared dead and are not replaced yet: their keys lack a replica"
              action: "gyre cluster status names the plan that replaces them."
  - interval: 5m
    input_series:
      - {series: 'gyre_build_info{job="upgraded", instance="a", version="0.8.0"}', values: "1x300"}
      - {series: 'gyre_build_info{job="upgraded", instance="b", version="0.8.0"}', values: "1x300"}
      - {series: 'gyre_build_info{job="gyre", instance="a", version="0.7.0"}', values: "1x300"}
      - {series: 'gyre_build_info{job="gyre", instance="b", version="0.8.0"}', values: "1x300"}
    alert_rule_test:
      - {eval_time: 23h, alertname: GyreVersionsDiffer, exp_alerts: []}
      - eval_time: 24h30m
        alertname: GyreVersionsDiffer
        exp_alerts:
          - exp_labels: {job: gyre, severity: warning}
            exp_annotations:
              summary: "the nodes have run 2 different versions for a day"
              action: "gyre cluster status shows each node's version. Finish the upgrade: some commands are refused until all run the new one."
  - interval: 5m
    input_series:
      - {series: 'gyre_store_damaged{job="gyre", instance="a"}', values: "1x90"}
      - {series: 'gyre_rows_healed_total{job="gyre", instance="a"}', values: "0x70 3x20"}
      - {series: 'gyre_scrub_overdue_seconds{job="gyre", instance="a"}', values: "583200+300x90"}
    alert_rule_test:
      - {eval_time: 5h, alertname: GyreStoreStaysDamaged, exp_alerts: []}
      - eval_time: 7h
        alertname: GyreStoreStaysDamaged
        exp_alerts:
          - exp_labels: {job: gyre, instance: a, severity: critical}
            exp_annotations:
              summary: "a has had a damaged store for six hours"
              action: "gyre cluster status says why it is not rebuilt."
      - {eval_time: 5h, alertname: GyreRowsHealed, exp_alerts: []}
      - eval_time: 7h
        alertname: GyreRowsHealed
        exp_alerts:
          - exp_labels: {job: gyre, instance: a, severity: warning}
            exp_annotations:
              summary: "a had silently lost rows, and got them back from other replicas"
              action: "It scrubs its store by itself. Run gyre node verify for the others, and check the disks."
      - {eval_time: 5h, alertname: GyreScrubOverdue, exp_alerts: []}
      - eval_time: 7h
        alertname: GyreScrubOverdue
        exp_alerts:
          - exp_labels: {job: gyre, instance: a, severity: warning}
            exp_annotations:
              summary: "a has not finished a scrub that was due a week ago"
              action: "Disk corruption may go unnoticed. See its log, and whether client load throttles the scrub: gyre_headroom_bytes_per_second."
  - interval: 5m
    input_series:
      - {series: 'gyre_last_backup_timestamp_seconds{job="gyre", instance="a"}', values: "7200x480"}
      - {series: 'gyre_last_backup_timestamp_seconds{job="gyre", instance="b"}', values: "1x480"}
      - {series: 'gyre_last_backup_timestamp_seconds{job="never", instance="c"}', values: "0x480"}
    alert_rule_test:
      - {eval_time: 37h, alertname: GyreBackupOverdue, exp_alerts: []}
      - eval_time: 39h
        alertname: GyreBackupOverdue
        exp_alerts:
          - exp_labels: {job: gyre, severity: warning}
            exp_annotations:
              summary: "the last complete backup is more than 36 hours old"
              action: "Where backups run, see journalctl -u gyre-backup. Then take one: systemctl start gyre-backup."
  - interval: 5m
    input_series:
      - {series: 'gyre_stable_cut_blockers{job="gyre", instance="healthy"}', values: "1x320"}
      - {series: 'gyre_stable_cut_seconds{job="gyre", instance="healthy"}', values: "0+300x320"}
      - {series: 'gyre_stable_cut_seconds{job="gyre", instance="stuck"}', values: "1x320"}
    alert_rule_test:
      - {eval_time: 23h, alertname: GyreDeletesNotCollected, exp_alerts: []}
      - eval_time: 25h
        alertname: GyreDeletesNotCollected
        exp_alerts:
          - exp_labels: {job: gyre, instance: stuck, severity: warning}
            exp_annotations:
              summary: "deleted data has not been garbage-collected for a day"
              action: "gyre cluster status names the node that blocks it. Bring that node back, or declare it dead: gyre cluster give-up."
  - interval: 1m
    input_series:
      - {series: 'gyre_config_last_reload_successful{job="gyre", instance="a"}', values: "1 0 0 1"}
    alert_rule_test:
      - eval_time: 2m
        alertname: GyreReloadFailed
        exp_alerts:
          - exp_labels: {job: gyre, severity: warning, instance: a}
            exp_annotations:
              summary: "a could not reload its settings, and still uses the previous ones"
              action: "Its log says why. Correct the file and reload again, or the next start may fail."
      - {eval_time: 3m, alertname: GyreReloadFailed, exp_alerts: []}
  - interval: 1m
    input_series:
      - {series: 'gyre_region_lag_seconds{job="gyre", instance="e1", peer_region="west"}', values: "0+60x7 0"}
      - {series: 'gyre_region_lag_seconds{job="gyre", instance="e2", peer_region="west"}', values: "0x8"}
      - {series: 'gyre_region_lag_seconds{job="gyre", instance="w1", peer_region="east"}', values: "20x8"}
    alert_rule_test:
      - {eval_time: 6m, alertname: GyreRegionBehind, exp_alerts: []}
      - eval_time: 7m
        alertname: GyreRegionBehind
        exp_alerts:
          - exp_labels: {job: gyre, peer_region: west, severity: warning}
            exp_annotations:
              summary: "region west may lack the writes of the last 7m 0s"
              action: "gyre cluster status says whether the link is cut or slow. Do not give up a region that is only cut off."
      - {eval_time: 8m, alertname: GyreRegionBehind, exp_alerts: []}
  - interval: 1m
    input_series:
      - {series: 'gyre_seeds_in_other_clusters{job="gyre", instance="a"}', values: "1x5 0"}
      - {series: 'gyre_seeds_in_other_clusters{job="gyre", instance="b"}', values: "1 0x5"}
    alert_rule_test:
      - {eval_time: 4m, alertname: GyreSeedInOtherCluster, exp_alerts: []}
      - eval_time: 5m
        alertname: GyreSeedInOtherCluster
        exp_alerts:
          - exp_labels: {job: gyre, instance: a, severity: warning}
            exp_annotations:
              summary: "a seed of a belongs to another cluster: writes to one cluster never reach the other"
              action: "Its log names the seed. Correct cluster.seeds, or stop the node that formed a cluster by mistake and export its keys."
      - {eval_time: 6m, alertname: GyreSeedInOtherCluster, exp_alerts: []}
  - interval: 1m
    input_series:
      - {series: 'gyre_greeted_by_other_cluster{job="gyre", instance="a"}', values: "1x5 0"}
      - {series: 'gyre_greeted_by_other_cluster{job="gyre", instance="b"}', values: "1 0x5"}
    alert_rule_test:
      - {eval_time: 4m, alertname: GyreGreetedByOtherCluster, exp_alerts: []}
      - eval_time: 5m
        alertname: GyreGreetedByOtherCluster
        exp_alerts:
          - exp_labels: {job: gyre, instance: a, severity: warning}
            exp_annotations:
              summary: "another cluster expects one of its own nodes at a: clients there miss its keys"
              action: "Its log names that cluster. If a reinstalled seed formed a cluster by mistake, export its keys and set it up again."
      - {eval_time: 6m, alertname: GyreGreetedByOtherCluster, exp_alerts: []}
  - interval: 1m
    input_series:
      - {series: 'gyre_take_over_ignored{job="gyre", instance="a"}', values: "1x5 0"}
      - {series: 'gyre_take_over_ignored{job="gyre", instance="b"}', values: "1 0x5"}
    alert_rule_test:
      - {eval_time: 4m, alertname: GyreTakeOverIgnored, exp_alerts: []}
      - eval_time: 5m
        alertname: GyreTakeOverIgnored
        exp_alerts:
          - exp_labels: {job: gyre, instance: a, severity: warning}
            exp_annotations:
              summary: "a still serves although a take-over declared it dead: its writes never reach the cluster"
              action: "Keep applications away from it. Export the keys that you need, then stop it and remove cluster.ignore_take_over."
      - {eval_time: 6m, alertname: GyreTakeOverIgnored, exp_alerts: []}
  - interval: 1m
    input_series:
      - {series: 'gyre_membership_unconfirmed{job="gyre", instance="a"}', values: "1x10 0"}
      - {series: 'gyre_membership_unconfirmed{job="gyre", instance="b"}', values: "1 0x10"}
    alert_rule_test:
      - {eval_time: 9m, alertname: GyreMembershipUnconfirmed, exp_alerts: []}
      - eval_time: 10m
        alertname: GyreMembershipUnconfirmed
        exp_alerts:
          - exp_labels: {job: gyre, instance: a, severity: warning}
            exp_annotations:
              summary: "a refuses calls, because it has not confirmed that it belongs to a cluster"
              action: "Its /readyz page says why. Start the other members, and check cluster.seeds and the listen.peer ports."
      - {eval_time: 11m, alertname: GyreMembershipUnconfirmed, exp_alerts: []}
  - interval: 1m
    input_series:
      - {series: 'gyre_clock_is_unverified{job="gyre", instance="a"}', values: "1x15 0"}
      - {series: 'gyre_clock_is_unverified{job="gyre", instance="b"}', values: "1 0x15"}
    alert_rule_test:
      - {eval_time: 14m, alertname: GyreClockUnverified, exp_alerts: []}
      - eval_time: 15m
        alertname: GyreClockUnverified
        exp_alerts:
          - exp_labels: {job: gyre, instance: a, severity: warning}
            exp_annotations:
              summary: "a cannot verify its clock: lock calls and DynamoDB writes through it fail"
              action: "It must reach a majority of the members, and their clocks must agree. Start those that are down, and synchronise all clocks. If it is not a member yet, add it or stop it."
      - {eval_time: 16m, alertname: GyreClockUnverified, exp_alerts: []}
  - interval: 1m
    input_series:
      - {series: 'gyre_stable_cut_ahead_seconds{job="gyre", instance="a"}', values: "3600x5 0"}
      - {series: 'gyre_stable_cut_ahead_seconds{job="gyre", instance="b"}', values: "3600 0x5"}
    alert_rule_test:
      - {eval_time: 4m, alertname: GyreStableCutAhead, exp_alerts: []}
      - eval_time: 5m
        alertname: GyreStableCutAhead
        exp_alerts:
          - exp_labels: {job: gyre, instance: a, severity: warning}
            exp_annotations:
              summary: "the stable cut of a is 1h 0m 0s in the future: until then, locks do not expire and deleted keys stay on disk"
              action: "Check all clocks. If they are correct, wait, or export the keys into a new cluster: docs/operating/clocks.md, When all clocks were ahead."
      - {eval_time: 6m, alertname: GyreStableCutAhead, exp_alerts: []}
