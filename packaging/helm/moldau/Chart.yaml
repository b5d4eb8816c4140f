apiVersion: v2
name: moldau
description: A cluster of Moldau brokers, compatible with Apache Kafka
type: application
# `./dev package` writes Moldau's own version into both fields.
version: 0.0.0
appVersion: "0.0.0"
keywords: [kafka, streaming]
