# One service without volumes: data lives while one of its replicas does.
# Scale it with --no-recreate, or Compose may replace all containers at once.
name: shop-scaled
services:
  app:
    image: shop
    pull_policy: never
    build:
      dockerfile: Dockerfile.${RUNTIME:-deno}
      args: [BASE_IMAGE]
    scale: 3
    restart: unless-stopped
    stop_grace_period: 30s # more than drainTimeoutMs; the default is 10 s
    read_only: true
    mem_limit: 256m
    ports: ["8080"] # each container gets a free port of the host
    environment:
      CK_SEEDS: app:7946 # resolves to all containers of the service
      CK_MIN_CLUSTER_SIZE: 3
      CK_SECRET: ${CK_SECRET:?put a random string of 16 or more characters into .env}
      CK_DIR: "false" # data is only in memory
