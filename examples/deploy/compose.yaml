# Three members with a volume each: data survives a stop of all. See docs/operating/containers.md.
x-member: &member
  image: shop
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 30s # more than drainTimeoutMs; the default is 10 s
  read_only: true
  mem_limit: 256m

x-environment: &environment
  CK_SEEDS: a:7946,b:7946,c:7946
  CK_SECRET: ${CK_SECRET:?put a random string of 16 or more characters into .env}
  CK_DIR: /data/cluster

services:
  a:
    <<: *member
    build: # the other services use this image too
      dockerfile: Dockerfile.${RUNTIME:-deno}
      args: [BASE_IMAGE]
    environment: { <<: *environment, CK_MEMBER: a }
    volumes: ["data-a:/data"] # Compose would read `a:/data` as a Windows drive
    ports: ["8001:8080", "127.0.0.1:8081:8081"]
  b:
    <<: *member
    environment: { <<: *environment, CK_MEMBER: b }
    volumes: ["data-b:/data"]
    ports: ["8002:8080"]
  c:
    <<: *member
    environment: { <<: *environment, CK_MEMBER: c }
    volumes: ["data-c:/data"]
    ports: ["8003:8080"]

  # For `docker compose run`. In a member's container, the command would use that member's memory.
  ck-cluster:
    profiles: [tools]
    image: shop
    pull_policy: never
    entrypoint: [ck-cluster]
    healthcheck: { disable: true }
    environment: { <<: *environment, CLUSTER_URL: "a:7946,b:7946,c:7946" }

volumes: { data-a: {}, data-b: {}, data-c: {} }
