apiVersion: v2
name: quorate
description: A Quorate cluster that serves the etcd, Redis, Kafka, S3, DynamoDB, AMQP and SQS protocols
type: application
version: 0.6.0
appVersion: "0.6.0"
