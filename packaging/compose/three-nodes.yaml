# Three nodes without authentication, of which one may fail: docker compose -f three-nodes.yaml up --wait
# Clients connect to localhost:9092, 9192 or 9292 from this machine, and to moldau-1:19092, moldau-2:19092 or
# moldau-3:19092 from other services. The console is at http://localhost:9644.
x-node: &node
  image: moldau:1.0.0-rc.1
  restart: unless-stopped

x-settings: &settings
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@moldau-1:9093,2@moldau-2:9093,3@moldau-3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LISTENERS: SERVICES://:19092,HOST://:9092,CONTROLLER://:9093
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: SERVICES:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: SERVICES
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2
  KAFKA_MOLDAU_CONSOLE_REMOTE_ACCESS: read-write
  MOLDAU_BOOTSTRAP_SERVER: localhost:19092 # for the moldau command inside the containers

services:
  moldau-1:
    <<: *node
    hostname: moldau-1
    ports: ["127.0.0.1:9092:9092", "127.0.0.1:9644:9644"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: SERVICES://moldau-1:19092,HOST://localhost:9092
    volumes: ["data-1:/var/lib/kafka/data"]

  moldau-2:
    <<: *node
    hostname: moldau-2
    ports: ["127.0.0.1:9192:9092"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: SERVICES://moldau-2:19092,HOST://localhost:9192
    volumes: ["data-2:/var/lib/kafka/data"]

  moldau-3:
    <<: *node
    hostname: moldau-3
    ports: ["127.0.0.1:9292:9092"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: SERVICES://moldau-3:19092,HOST://localhost:9292
    volumes: ["data-3:/var/lib/kafka/data"]

volumes:
  data-1:
  data-2:
  data-3:
