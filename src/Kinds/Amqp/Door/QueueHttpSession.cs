using Microsoft.AspNetCore.Connections;
using Quorate.Amqp.Machine;
using Quorate.Doors.Aws;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Http1;
using Quorate.Node;

namespace Quorate.Amqp.Door;

/// <summary>An HTTP connection, which the management API and SQS share.</summary>
internal sealed class QueueHttpSession(
    ConnectionContext connection, QueueKeyspace keyspace, ReadOnlyMemory<byte> known, CancellationToken stops)
    : AwsSession(AmqpKind.Machine.Name, connection, keyspace, known, stops), IInlineCaller
{
    /// <summary>The port's keyspace.</summary>
    public QueueKeyspace Keyspace { get; } = keyspace;

    /// <summary>Cancelled when the server stops. A long poll then ends early.</summary>
    public CancellationToken Stops { get; } = stops;

    /// <summary>True if the client is a member's console.</summary>
    public bool IsOfConsole => Port?.Scheme == HttpDoorClient.Scheme;

    /// <summary>True for a request of the management API, which the port for all AWS services does not serve.</summary>
    public bool IsManagement(HttpRequest head) =>
        Port?.IsShared != true && head.Path.StartsWith("/api/", StringComparison.Ordinal);

    /// <inheritdoc/>
    protected override bool Claims(HttpRequest head) => head.Method == "POST" || IsManagement(head);
}
