apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: gyre
spec:
  serviceName: gyre-nodes
  replicas: 3
  # A node serves only when its cluster does: one after the other they would wait for each other for ever.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  template:
    metadata:
      labels:
        job: gyre  # for the alerts of deploy/prometheus: see docs/operating/kubernetes.md
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "7402"
    spec:
      # How long a pod may wait for the others before it ends: see preStop.
      terminationGracePeriodSeconds: 3600
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: gyre
      containers:
        - name: gyred
          image: gyre
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: GYRE_NODE_DATA_DIR, value: /var/lib/gyre/node}
            - {name: GYRE_LISTEN_CLIENT, value: "0.0.0.0:7400"}
            - {name: GYRE_LISTEN_PEER, value: "0.0.0.0:7401"}
            - {name: GYRE_LISTEN_HTTP, value: "0.0.0.0:7402"}
            - {name: GYRE_LISTEN_ADVERTISE_CLIENT, value: "$(POD_NAME).gyre-nodes.$(POD_NAMESPACE).svc:7400"}
            - {name: GYRE_LISTEN_ADVERTISE_PEER, value: "$(POD_NAME).gyre-nodes.$(POD_NAMESPACE).svc:7401"}
            - {name: GYRE_CLUSTER_BOOTSTRAP_EXPECT, value: "3"}
            - {name: GYRE_CLUSTER_SEEDS, value: "gyre-0.gyre-nodes:7401,gyre-1.gyre-nodes:7401,gyre-2.gyre-nodes:7401"}
            - {name: GYRE_LOG_FORMAT, value: json}
            # Without certificates the network policy is what keeps others away; see network.yaml.
            - {name: GYRE_SECURITY_ALLOW_INSECURE, value: "true"}
          ports:
            - {name: client, containerPort: 7400}
            - {name: peer, containerPort: 7401}
            - {name: http, containerPort: 7402}
          # A rollout stops a pod whatever state the others are in, and one whose volume was lost is ready: as a new node, which
          # has nothing. So it claims its stop, and pods that end together take turns. Exit code 1 is "not now".
          # A node that has reached no member since its start can get no turn, and needs none.
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - |
                    while gyre cluster claim-stop --self; [ $? = 1 ]; do
                      isolated=$(gyre node stats | sed -n 's/^gyre_isolated_since_start_seconds \([0-9]*\).*/\1/p')
                      [ "${isolated:-0}" -lt 30 ] || break
                      sleep 1
                    done
          # Answered from the beginning on, also while a damaged store is rebuilt.
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 60
          # Of this node alone: that another is away must not take this one out. While it fills a lost store the next
          # pod stays up, or reads would find no quorum.
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            requests: {cpu: "1", memory: 1Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/gyre}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
