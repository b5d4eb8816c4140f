# One node without authentication: docker compose -f one-node.yaml up --wait
# Clients connect to localhost:9092 from this machine, and to moldau:19092 from other services.
# The console is at http://localhost:9644.
services:
  moldau:
    image: moldau:1.0.0-rc.1
    restart: unless-stopped
    ports: ["127.0.0.1:9092:9092", "127.0.0.1:9644:9644"]
    environment:
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,SERVICES://moldau:19092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,SERVICES:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: SERVICES
      KAFKA_MOLDAU_CONSOLE_REMOTE_ACCESS: read-write
    volumes: ["data:/var/lib/kafka/data"]

volumes:
  data:
