namespace Quorate.Conformance.Tests.Faults;

/// <summary>The protocols that each member of a <see cref="FaultCluster"/> serves.</summary>
internal enum ServedProtocol
{
    Etcd,
    Redis,
    Kafka,
    S3,
    DynamoDb,
    Amqp,
    Sqs,
    Sns,

    /// <summary>The HTTP API under <c>/v1</c>. Its port also serves the commands and the metrics.</summary>
    Transactions,
}
