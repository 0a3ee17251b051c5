# Compose replaces all containers at once, so each member needs a volume.
x-member: &member
  image: shop # yours, which runs server.ts
  restart: unless-stopped
  stop_grace_period: 30s # more than drainTimeoutMs; the default is 10 s

x-environment: &environment
  CLUSTER_SEEDS: a:7946,b:7946,c:7946
  CLUSTER_SECRET: ${CLUSTER_SECRET:?put a long random text into .env}
  DATA_DIR: /data/cluster

services:
  a:
    <<: *member
    environment: { <<: *environment, MEMBER: a }
    volumes: ["a:/data"]
    ports: ["8080:8080", "127.0.0.1:8081:8081"]
  b:
    <<: *member
    environment: { <<: *environment, MEMBER: b }
    volumes: ["b:/data"]
  c:
    <<: *member
    environment: { <<: *environment, MEMBER: c }
    volumes: ["c:/data"]

volumes: { a: {}, b: {}, c: {} }
