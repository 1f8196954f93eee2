# A cluster of three nodes on one machine: docker compose -f deploy/docker/compose.yaml up --build
# Without TLS, so the nodes talk on a network of their own, and only clients of this machine reach it.
# Operators' commands call each node by its name, so they run inside: docker compose -p gyre exec gyre-1 gyre cluster digests
name: gyre

x-node: &node
  image: gyre
  pull_policy: never
  networks: [gyre]
  restart: unless-stopped
  stop_grace_period: 60s
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-settings: &settings
  GYRE_LISTEN_CLIENT: 0.0.0.0:7400
  GYRE_LISTEN_PEER: 0.0.0.0:7401
  GYRE_LISTEN_HTTP: 0.0.0.0:7402
  GYRE_CLUSTER_SEEDS: gyre-1:7401,gyre-2:7401,gyre-3:7401
  GYRE_CLUSTER_BOOTSTRAP_EXPECT: "3"
  GYRE_SECURITY_ALLOW_INSECURE: "true"

services:
  gyre-1:
    <<: *node
    # For all three. Several builds of one tag would get in each other's way.
    build:
      context: ../..
      dockerfile: deploy/docker/Dockerfile
    environment:
      <<: *settings
      GYRE_NODE_NAME: gyre-1
      GYRE_LISTEN_ADVERTISE_CLIENT: gyre-1:7400
      GYRE_LISTEN_ADVERTISE_PEER: gyre-1:7401
    volumes: ["gyre-1:/var/lib/gyre"]
    ports: ["127.0.0.1:7400:7400", "127.0.0.1:7402:7402"]
  gyre-2:
    <<: *node
    environment:
      <<: *settings
      GYRE_NODE_NAME: gyre-2
      GYRE_LISTEN_ADVERTISE_CLIENT: gyre-2:7400
      GYRE_LISTEN_ADVERTISE_PEER: gyre-2:7401
    volumes: ["gyre-2:/var/lib/gyre"]
  gyre-3:
    <<: *node
    environment:
      <<: *settings
      GYRE_NODE_NAME: gyre-3
      GYRE_LISTEN_ADVERTISE_CLIENT: gyre-3:7400
      GYRE_LISTEN_ADVERTISE_PEER: gyre-3:7401
    volumes: ["gyre-3:/var/lib/gyre"]

networks:
  gyre: {}

volumes:
  gyre-1: {}
  gyre-2: {}
  gyre-3: {}
