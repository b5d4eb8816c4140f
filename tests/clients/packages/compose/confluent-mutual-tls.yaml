# Required client certificates, on a listener whose name does not mention SSL.
services:
  kafka:
    image: confluentinc/cp-kafka:7.9.0
    environment:
      KAFKA_MOLDAU_HTTP_LISTENER: ''  # the image's health check must do with the TLS listener
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: SECURE://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: SECURE://kafka:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: SECURE:SSL,CONTROLLER:SSL
      KAFKA_INTER_BROKER_LISTENER_NAME: SECURE
      KAFKA_SSL_KEYSTORE_FILENAME: kafka.keystore.jks
      KAFKA_SSL_KEYSTORE_CREDENTIALS: password
      KAFKA_SSL_KEY_CREDENTIALS: password
      KAFKA_SSL_TRUSTSTORE_FILENAME: kafka.truststore.jks
      KAFKA_SSL_TRUSTSTORE_CREDENTIALS: password
      KAFKA_SSL_CLIENT_AUTH: required
      KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM: ''
      KAFKA_SECURITY_PROTOCOL: SSL
      CLUSTER_ID: q1Sh-9_ISia_zwGINzRvyQ
    volumes: ['./secrets:/etc/kafka/secrets:ro']
    configs:
      - source: client.properties
        target: /etc/client.properties
configs:
  client.properties:
    content: |
      security.protocol=SSL
      ssl.truststore.location=/etc/kafka/secrets/kafka.truststore.jks
      ssl.truststore.password=store-secret
      ssl.keystore.location=/etc/kafka/secrets/kafka.keystore.jks
      ssl.keystore.password=store-secret
x-test:
  client: kafka:9092 --command-config /etc/client.properties
  script: |
    grep -v "^ssl.key" /etc/client.properties >/tmp/anonymous
    rejects certificate moldau -b kafka:9092 -C /tmp/anonymous topic list
