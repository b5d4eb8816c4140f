# From before that image formatted the storage itself.
services:
  kafka:
    image: bitnami/kafka:3.1
    environment:
      - KAFKA_CFG_NODE_ID=1
      - KAFKA_CFG_PROCESS_ROLES=broker,controller
      - KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=1@kafka:9093
      - KAFKA_CFG_CONTROLLER_LISTENER_NAMES=CONTROLLER
      - KAFKA_CFG_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093
    volumes: ['data:/bitnami/kafka']
    command:
      - sh
      - -ec
      - |
        /opt/bitnami/scripts/kafka/setup.sh
        kafka-storage.sh format --ignore-formatted -t q1Sh-9_ISia_zwGINzRvyQ --config "$$KAFKA_CONF_FILE"
        exec /opt/bitnami/scripts/kafka/run.sh
volumes:
  data: {}
x-test:
  client: kafka:9092
  persistent: true
  script: kafka-cluster cluster-id --bootstrap-server kafka:9092 | grep q1Sh-9_ISia_zwGINzRvyQ
