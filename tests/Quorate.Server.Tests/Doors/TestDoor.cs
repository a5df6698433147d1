using System.Collections.Immutable;
using System.Net.Security;
using Microsoft.AspNetCore.Connections;
using Quorate.Doors.Host;
using Quorate.Doors.Metrics;

namespace Quorate.Server.Tests.Doors;

/// <summary>A door whose protocol is the test's.</summary>
internal sealed class TestDoor(ImmutableArray<DoorPort> ports, Func<ConnectionContext, DoorPort, Task> serve) : IFrontDoor
{
    public string Name => "test";

    public ImmutableArray<DoorPort> Ports => ports;

    public ImmutableArray<SslApplicationProtocol> TlsProtocols { get; init; } = [];

    public ReadOnlyMemory<byte> FullAnswer { get; init; }

    public bool HasTransfers { get; init; }

    public Action OnEndStreams { get; init; } = static () => { };

    public IEnumerable<KeyspaceCalls> Calls { get; init; } = [];

    public Func<CancellationToken, ValueTask<string?>>? Objection { get; init; }

    public bool IsDisposed { get; private set; }

    public Task ServeAsync(ConnectionContext connection, DoorPort port) => serve(connection, port);

    public void WriteMetrics(MetricsText page, string? keyspace) => page.One("test_keyspace", "gauge", "What may be told.", 1, ("name", keyspace ?? "all"));

    public void EndStreams() => OnEndStreams();

    public ValueTask DisposeAsync()
    {
        IsDisposed = true;
        return default;
    }
}
