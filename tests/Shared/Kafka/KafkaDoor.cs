using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Traces;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Dashboard;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Node;
using Xunit;
using ReadResult = System.IO.Pipelines.ReadResult;

namespace Quorate.Fixtures;

/// <summary>The Kafka door over a <see cref="FakeNode"/>, for clients that speak the wire themselves.</summary>
internal sealed class KafkaDoor : IDisposable
{
    private readonly KafkaKeyspace _keyspace;

    /// <param name="traces">Gets the requests that are traced.</param>
    /// <param name="memory">The memory budget.</param>
    /// <param name="scheduler">The door's clock.</param>
    /// <param name="clock">The member's clock, which is also the door's by default.</param>
    public KafkaDoor(
        RequestTraces? traces = null, RequestMemory? memory = null, DoorScheduler? scheduler = null,
        MemberClock? clock = null)
    {
        var changes = new ShardChanges();
        Node = new FakeNode(KafkaKind.WithListeners(_ => changes.ListenerOf(FakeNode.Shard)))
        {
            Time = clock ?? MemberClock.Real,
            Times = traces is null ? null : new RequestTimes(default, 0, 0, 0, 0, 0, 0),
        };
        _keyspace = new KafkaKeyspace(Node, Node.Keyspaces.Find(FakeNode.Shard)!.Name, Log, scheduler, changes: changes)
        {
            Quiet = new(Node, scheduler ?? DoorScheduler.Pool),
            SlowRequests = Slow = new SlowRequests { Traces = traces },
            Memory = memory ?? new(),
        };
    }

    public KafkaKeyspace Keyspace => _keyspace;

    public SlowRequests Slow { get; }

    public FakeNode Node { get; }

    public LogLines Log { get; } = new();

    /// <summary>A new connection.</summary>
    /// <param name="address">Where the client is.</param>
    /// <param name="certificate">Whom his certificate names.</param>
    public KafkaWire Connect(string address = "10.0.0.1", string? certificate = null)
    {
        (Pipe toServer, Pipe toClient) = (new Pipe(), new Pipe());
        var connection = new DefaultConnectionContext("test", new Duplex(toServer.Reader, toClient.Writer), new Duplex(toClient.Reader, toServer.Writer))
        {
            RemoteEndPoint = new IPEndPoint(IPAddress.Parse(address), 1234),
        };
        if (certificate is not null) { connection.Features.Set(new CertificateUser(certificate)); }
        Task serving = KafkaConnection.ServeAsync(connection, _keyspace, "kafka", 1024 * 1024, known: default, CancellationToken.None);
        return new KafkaWire(toServer.Writer, toClient.Reader, serving.ContinueWith(_ => toClient.Writer.Complete(), TaskScheduler.Default));
    }

    /// <summary>A connection such as the dashboard has.</summary>
    public DoorClient ConnectDashboard(string address = "10.0.0.1") => new(
        connection => KafkaConnection.ServeAsync(connection, _keyspace, "kafka", 1024 * 1024, default, default),
        address);

    public void Dispose() => _keyspace.Dispose();

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}

/// <summary>A client that writes requests and reads answers, byte by byte as the protocol has them.</summary>
internal sealed class KafkaWire(PipeWriter requests, PipeReader answers, Task ended)
{
    private int _correlation;

    /// <summary>Ends when the server has hung up.</summary>
    public Task Ended { get; } = ended;

    /// <summary>Sends a request.</summary>
    /// <returns>Its answer behind the header; null if the server has hung up instead.</returns>
    public async Task<WireReader?> CallAsync(short key, short version, Action<WireWriter>? write = null, bool isFlexible = false)
    {
        var request = new WireWriter();
        request.Begin();
        request.Int16(key);
        request.Int16(version);
        request.Int32(++_correlation);
        request.String("test");
        request.IsFlexible = isFlexible;
        request.Tags();
        write?.Invoke(request);
        request.End();
        if (await SendAsync(request.Bytes.WrittenMemory) is not { } frame) { return null; }
        var answer = new WireReader(frame);
        Assert.Equal(_correlation, answer.Int32());
        answer.IsFlexible = isFlexible;
        answer.Tags();
        return answer;
    }

    /// <summary>Hangs up.</summary>
    public void Close() => requests.Complete();

    /// <summary>Sends bytes as they are, and reads a frame.</summary>
    public async Task<byte[]?> SendAsync(ReadOnlyMemory<byte> bytes)
    {
        await requests.WriteAsync(bytes, TestContext.Current.CancellationToken);
        while (true)
        {
            ReadResult read = await answers.ReadAsync(TestContext.Current.CancellationToken);
            byte[] all = read.Buffer.ToArray();
            if (all.Length >= 4 && BinaryPrimitives.ReadInt32BigEndian(all) is var length && all.Length >= 4 + length)
            {
                answers.AdvanceTo(read.Buffer.GetPosition(4 + length));
                return all[4..(4 + length)];
            }

            if (read.IsCompleted) { return null; }
            answers.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        }
    }
}
