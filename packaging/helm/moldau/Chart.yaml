apiVersion: v2
name: moldau
description: A cluster of Moldau, an Apache Kafka broker
type: application
# `./dev package` writes Moldau's own version into both.
version: 0.0.0
appVersion: "0.0.0"
keywords: [kafka, streaming]
