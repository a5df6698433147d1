using Quorate.Conformance.Tests.Amqp;
using Quorate.Conformance.Tests.Redis;

namespace Quorate.Conformance.Tests;

/// <summary>A client that writes through one member's port across restarts, and checks its writes later.</summary>
internal interface IPortWriter
{
    string Keyspace { get; }

    /// <summary>How many writes were acknowledged so far.</summary>
    int Acknowledged { get; }

    /// <summary>Creates the writer for a kind of keyspace.</summary>
    static IPortWriter Of(string kind, string keyspace, int port) => kind switch
    {
        "redis" => new ListWriter(keyspace, port),
        "s3" => HttpWriter.OfObjects(keyspace, port),
        "dynamodb" => HttpWriter.OfItems(keyspace, port),
        "amqp" => new QueueWriter(keyspace, port),
        _ => throw new ArgumentOutOfRangeException(nameof(kind)),
    };

    /// <summary>Writes until it is stopped.</summary>
    Task RunAsync(CancellationToken stop);

    /// <summary>Demands that a member has every acknowledged write.</summary>
    void DemandWrites(int memberPort);
}
