# Alerts for a Gyre cluster. Scrape http://NODE:7402/metrics of every node as job "gyre".
# docs/operations.md leads from each to its screen of `gyre console`, and to its runbook.
groups:
  - name: gyre
    rules:
      - alert: GyreNodeUnreachable
        expr: up{job="gyre"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer scrapes"
          action: "Look at its log and machine; see the runbook to replace a dead node."
      - alert: GyrePeersDown
        expr: max by (job) (gyre_peers{state="down"}) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "a member sees {{ $value }} other members as down"
          action: "gyre cluster status says which. Writes continue, but deleted data stays on disk until they are back or declared dead."
      - alert: GyreSeveralPeersDown
        expr: max by (job) (gyre_peers{state="down"}) > 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} members are down at once: some keys may have no quorum"
          action: "Bring one back before anything else; see gyre cluster status."
      - alert: GyreLayoutChangesBlocked
        expr: max by (job) (gyre_layout_changes_blocked) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "members and keyspaces cannot be changed, because there is no quorum"
          action: "Start the members that are down. If they are gone for good, gyre cluster status says what to do."
      - alert: GyreRebalanceBlocked
        expr: max by (job) (gyre_rebalance_blocked) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "a rebalance waits for a node that is down"
          action: "gyre cluster status says which. Start it. If it is gone for good, declare it dead: gyre cluster give-up."
      - alert: GyreMembersGivenUp
        expr: max by (job) (gyre_members_given_up) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} members were declared dead and are not replaced yet: their keys lack a replica"
          action: "gyre cluster status names the plan that replaces them."
      - alert: GyreSeedInOtherCluster
        expr: gyre_seeds_in_other_clusters > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "a seed of {{ $labels.instance }} belongs to another cluster: writes to one cluster never reach the other"
          action: "Its log names the seed. Correct cluster.seeds, or stop the node that formed a cluster by mistake and export its keys."
      - alert: GyreGreetedByOtherCluster
        expr: gyre_greeted_by_other_cluster == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "another cluster expects one of its own nodes at {{ $labels.instance }}: clients there miss its keys"
          action: "Its log names that cluster. If a reinstalled seed formed a cluster by mistake, export its keys and set it up again."
      - alert: GyreTakeOverIgnored
        expr: gyre_take_over_ignored == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} still serves although a take-over declared it dead: its writes never reach the cluster"
          action: "Keep applications away from it. Export the keys that you need, then stop it and remove cluster.ignore_take_over."
      - alert: GyreMembershipUnconfirmed
        expr: gyre_membership_unconfirmed == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses calls, because it has not confirmed that it belongs to a cluster"
          action: "Its /readyz page says why. Start the other members, and check cluster.seeds and the listen.peer ports."
      - alert: GyreRegionBehind
        expr: max by (job, peer_region) (gyre_region_lag_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "region {{ $labels.peer_region }} may lack the writes of the last {{ $value | humanizeDuration }}"
          action: "gyre cluster status says whether the link is cut or slow. Do not give up a region that is only cut off."
      - alert: GyreReplicasShareMachine
        expr: max by (job) (gyre_replicas_share_machine) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "two replicas of some keys run on one machine, whose loss can lose acknowledged writes"
          action: "gyre cluster status names the zones that separate them."
      - alert: GyreVersionsDiffer
        expr: count by (job) (count by (job, version) (gyre_build_info)) > 1
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "the nodes have run {{ $value }} different versions for a day"
          action: "gyre cluster status shows each node's version. Finish the upgrade: some commands are refused until all run the new one."
      - alert: GyreStoreDamaged
        expr: increase(gyre_store_damage_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} found damage in its store"
          action: "It rebuilds the store by itself. If this happens again, replace the disk."
      - alert: GyreStoreStaysDamaged
        expr: gyre_store_damaged == 1
        for: 6h
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has had a damaged store for six hours"
          action: "gyre cluster status says why it is not rebuilt."
      - alert: GyreRowsHealed
        expr: increase(gyre_rows_healed_total[1d]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} had silently lost rows, and got them back from other replicas"
          action: "It scrubs its store by itself. Run gyre node verify for the others, and check the disks."
      - alert: GyreScrubOverdue
        expr: gyre_scrub_overdue_seconds > 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not finished a scrub that was due a week ago"
          action: "Disk corruption may go unnoticed. See its log, and whether client load throttles the scrub: gyre_headroom_bytes_per_second."
      - alert: GyreBackupOverdue
        expr: time() - max by (job) (gyre_last_backup_timestamp_seconds > 0) > 36 * 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the last complete backup is more than 36 hours old"
          action: "Where backups run, see journalctl -u gyre-backup. Then take one: systemctl start gyre-backup."
      - alert: GyreNodeFilling
        expr: gyre_filling == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has been refilling a lost store for an hour and answers no reads"
          action: "A refill waits for replicas that are down. See gyre cluster status."
      - alert: GyreKeysClosed
        expr: gyre_consensus_closed == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot vote on linearizable keys: too many replicas have lost their stores"
          action: "Acknowledged writes may be gone. See gyre cluster accept-loss."
      - alert: GyreCommitFailures
        expr: increase(gyre_commit_failures_total[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot make writes durable"
          action: "Is its disk full, read-only or broken? Its log says."
      - alert: GyreWritesRefused
        expr: gyre_writes_refused == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes because of its disk"
          action: "gyre cluster status says why. Other nodes keep hints of the writes that it misses, up to their limits.hint_bytes."
      - alert: GyreThreadStalled
        expr: gyre_thread_stalled_seconds >= 60
        labels: {severity: critical}
        annotations:
          summary: "the {{ $labels.thread }} thread of {{ $labels.instance }} has made no progress for a minute"
          action: "Its log says whether the disk is the cause. If so, check the disk; if not, restart the node."
      - alert: GyreDiskLow
        expr: gyre_disk_is_low == 1
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "the disk of {{ $labels.instance }} is almost full"
          action: "gyre cluster status says what fills it, and what helps. At gyre_disk_reserve_bytes it refuses puts."
      - alert: GyrePartitionFull
        expr: gyre_partition_fullness_max >= 0.8
        labels: {severity: warning}
        annotations:
          summary: "a partition on {{ $labels.instance }} is near its limit, where new keys are refused"
          action: "gyre node stats names it. Delete some of its keys, or have the application use another partition."
      - alert: GyreSlowRequests
        expr: sum by (job, instance) (rate(gyre_slow_requests_total[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} answers calls that take longer than its log.slow_request_ms"
          action: "Its log lists the calls, and a slow replica logs them too. See docs/operating/monitoring.md, A slow request."
      - alert: GyreStoreFallsBehind
        expr: gyre_store_writes_slowed == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the store of {{ $labels.instance }} throttles writes, because its compactions cannot keep up"
          action: "Its disk or its processors are too slow for the load: add nodes, or send less."
      - alert: GyreHintsRefused
        expr: increase(gyre_hints_refused_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses hints: its limits.hint_bytes is reached"
          action: "A member has been down for a long time: bring it back or replace it. Anti-entropy will deliver the writes that it missed."
      - alert: GyreReplicasDiffer
        expr: gyre_repair_unequal_ranges > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} ranges of {{ $labels.instance }} have differed from a peer's for an hour"
          action: "A damaged store can block repair. Run gyre node verify, and read the nodes' logs."
      - alert: GyreDeletesNotCollected
        expr: time() - gyre_stable_cut_seconds > 3600  # also while it is not known, as after a start
        for: 23h
        labels: {severity: warning}
        annotations:
          summary: "deleted data has not been garbage-collected for a day"
          action: "gyre cluster status names the node that blocks it. Bring that node back, or declare it dead: gyre cluster give-up."
      - alert: GyreClockOff
        expr: gyre_clock_is_off == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "the clock of {{ $labels.instance }} is too far from the others'; they coordinate its writes"
          action: "Correct the clock; see gyre_clock_offset_seconds."
      - alert: GyreClockUnverified
        expr: gyre_clock_is_unverified == 1  # also on a new node, until it is added
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot verify its clock: lock calls and DynamoDB writes through it fail"
          action: "It must reach a majority of the members, and their clocks must agree. Start those that are down, and synchronise all clocks. If it is not a member yet, add it or stop it."
      - alert: GyreStableCutAhead
        expr: gyre_stable_cut_ahead_seconds > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the stable cut of {{ $labels.instance }} is {{ $value | humanizeDuration }} in the future: until then, locks do not expire and deleted keys stay on disk"
          action: "Check all clocks. If they are correct, wait, or export the keys into a new cluster: docs/operating/clocks.md, When all clocks were ahead."
      - alert: GyreCertificateExpires
        expr: gyre_certificate_expiry_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "the certificate of {{ $labels.instance }}, or its authority, expires in {{ $value | humanizeDuration }}"
          action: "Its log says which of the two. Replace it without a restart: docs/operating/security.md, Rotate certificates. With the Helm chart: docs/operating/kubernetes.md, Renew certificates."
      - alert: GyreCertificateExpiresSoon
        expr: gyre_certificate_expiry_seconds - time() < 3 * 86400
        labels: {severity: critical}
        annotations:
          summary: "the certificate of {{ $labels.instance }}, or its authority, expires within three days"
          action: "Replace it now, or nobody will be able to connect to the node: docs/operating/security.md, Rotate certificates. With the Helm chart: docs/operating/kubernetes.md, Renew certificates."
      - alert: GyreCertificateRefused
        expr: increase(gyre_certificate_reload_failures_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refused new certificate files, and still uses the previous ones"
          action: "Its log says why. Fix the files before the next restart, or the node will not start."
      - alert: GyreReloadFailed
        expr: gyre_config_last_reload_successful == 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} could not reload its settings, and still uses the previous ones"
          action: "Its log says why. Correct the file and reload again, or the next start may fail."
      - alert: GyreMovementStalled
        expr: gyre_move_ranges_left > 0 and rate(gyre_move_keys_received_total[30m]) == 0 and gyre_moves_paused == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} ranges to fetch and has fetched nothing for half an hour"
          action: "See gyre cluster moves, and start any member that is down."
      - alert: GyreCallsFail
        expr: >-
          rate(gyre_calls_failed_total[5m])
          > 0.05 * (rate(gyre_session_calls_total[5m]) + rate(gyre_unary_calls_total[5m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "more than one call in twenty fails at {{ $labels.instance }}"
          action: "The nodes' logs and gyre cluster status say why."
      - alert: GyreLayoutsDiffer
        expr: max by (job) (gyre_layout_epoch) != min by (job) (gyre_layout_epoch)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the nodes have not agreed on one cluster configuration for five minutes"
          action: "A node cannot reach the others: run gyre cluster status against each node."
