s3:
  buckets: [invoices]
sqs:
  queues: [jobs]
redis:
  keys: { stock: 7 }
