using System.Collections.Concurrent;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.S3.Door;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Machine;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Index;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>
/// The door, the index and one volume with tiny limits, and with the bucket <c>box</c>. The test chooses the node's
/// outcomes, and sees what the operations ask of the volumes.
/// </summary>
internal sealed class ApiServer : DoorScheduler, IBodyStore, IAsyncDisposable
{
    public static readonly S3Limits Limits = new() { InlineBytes = 64, ChunkBytes = 1024, MinPartBytes = 100 };

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stop = new();
    private readonly List<KindConnection> _clients = [];
    private readonly ChunkService _chunks;
    private readonly Task _serving;
    private long _timestamp;

    public ApiServer()
    {
        Node.Storage = new(S3Kind.Machine.Volumes!, Node.Node);
        _chunks = new(new() { Node = Node, Memory = new(), Limits = Limits, Seed = 1 });
        Keyspace = new(Node, Node.Keyspaces.Find(FakeNode.Shard)!.Name, _ => this, 1, this)
        {
            Limits = Limits,
            Relay = Targets,
        };
        _listener.Start();
        _serving = AcceptAsync();
        Apply(new CreateBucket("box").ToBytes());
        Client = Connect();
    }

    public FakeNode Node { get; } = new(S3Kind.Machine);

    public S3Keyspace Keyspace { get; }

    public FakeTargets Targets { get; } = new();

    /// <summary>A client that does not sign.</summary>
    public KindConnection Client { get; }

    public ConcurrentQueue<BodyId> Written { get; } = [];

    public ConcurrentQueue<BodyId> Abandoned { get; } = [];

    /// <summary>Runs before a body is written to the volume, or read from it.</summary>
    public Action? BeforeTransfer { get; set; }

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    /// <summary>Returns a text in which no long piece occurs twice.</summary>
    public static string Text(int length, int seed = 1)
    {
        var random = new Prng((ulong)seed);
        return new([.. Enumerable.Range(0, length).Select(_ => (char)('a' + random.Below(26)))]);
    }

    public override long GetTimestamp() => Volatile.Read(ref _timestamp);

    /// <summary>Moves the clocks of the door and of the index.</summary>
    public void Pass(TimeSpan time)
    {
        Interlocked.Add(ref _timestamp, time.Ticks);
        Node.Pass((long)time.TotalMilliseconds);
    }

    public KindConnection Connect()
    {
        _clients.Add(new(((IPEndPoint)_listener.LocalEndpoint).Port));
        return _clients[^1];
    }

    /// <summary>Adds a user with a role of the same name, and returns a client with its access key.</summary>
    public KindConnection AddUser(string name, params (KvPermissionType Type, string Prefix)[] rights)
    {
        byte[] password = [1];
        Apply(new KvCommand.UserAdd(name, password, HasPassword: true));
        Apply(new KvCommand.RoleAdd(name));
        Apply(new KvCommand.UserGrantRole(name, name));
        foreach ((KvPermissionType type, string prefix) in rights)
        {
            byte[] first = Encoding.UTF8.GetBytes(prefix);
            Apply(new KvCommand.RoleGrant(name, new(type, first, (byte[])[.. first[..^1], (byte)(first[^1] + 1)])));
        }

        ReadOnlyMemory<byte> binding = new KvUser(name, password, HasPassword: true, 0, []).Binding;
        Apply(new PutAccessKey(new AccessKey(name, "secret", name, binding)).ToBytes());
        KindConnection client = Connect();
        client.User = new(name, "secret");
        return client;
    }

    /// <summary>Enables authentication, and returns a client of root.</summary>
    public KindConnection Protect()
    {
        KindConnection root = AddUser("root");
        Apply(new KvCommand.AuthEnable());
        return root;
    }

    public void Apply(KvCommand command)
    {
        (ByteWriter plain, ByteWriter bytes) = (new(), new());
        command.Encode(plain);
        KvCommand.EncodeFrom(bytes, KvCaller.Member, plain.Written);
        Apply(bytes.ToArray());
    }

    /// <summary>Applies a command to the bucket <c>box</c>, as another member's door would.</summary>
    public void ApplyToBox(Func<BucketRef, IndexCommand> build)
    {
        using IReadView view = Keyspace.ReadNow()!;
        Apply(build(BucketQueries.Find(view, "box")!.Ref).ToBytes());
    }

    public ValueTask<StoredBody> WriteAsync(
        BodyId id, long? length, BodySource source, CancellationToken stop)
    {
        Written.Enqueue(id);
        return BeginTransfer().WriteAsync(id, length, source, stop);
    }

    public ValueTask ReadAsync(
        StoredBody body, long offset, long length, BodySink sink, CancellationToken stop) =>
        BeginTransfer().ReadAsync(body, offset, length, sink, stop);

    public void Abandon(StoredBody body) => Abandoned.Enqueue(body.Id);

    /// <summary>Also fails the test if the door has thrown, or has left a view open.</summary>
    public async ValueTask DisposeAsync()
    {
        _clients.ForEach(static client => client.Dispose());
        await _stop.CancelAsync();
        await _serving.WaitAsync(Eventually.Deadline);
        _listener.Dispose();
        _stop.Dispose();
        _chunks.Dispose();
        Node.Storage!.Dispose();
        Assert.Equal(0, Node.OpenViews);
    }

    private void Apply(byte[] command) => Assert.True(Node.ProposeAsync(FakeNode.Shard, command).AsTask().IsCompleted);

    private IBodyStore BeginTransfer()
    {
        Assert.Equal(0, Node.OpenViews);
        BeforeTransfer?.Invoke();
        return _chunks.BodiesOf(FakeNode.Shard);
    }

    private async Task AcceptAsync()
    {
        List<Task> connections = [];
        try
        {
            while (true) { connections.Add(ServeAsync(await _listener.AcceptSocketAsync(_stop.Token))); }
        }
        catch (OperationCanceledException)
        {
            await Task.WhenAll(connections);
        }
    }

    private async Task ServeAsync(Socket socket)
    {
        socket.NoDelay = true;
        await using var stream = new NetworkStream(socket, ownsSocket: true);
        var connection = new DefaultConnectionContext
        {
            Transport = new Ends(PipeReader.Create(stream), PipeWriter.Create(stream)),
            RemoteEndPoint = socket.RemoteEndPoint,
        };
        await S3Connection.ServeAsync(connection, Keyspace, default, CancellationToken.None);
    }

    private sealed record Ends(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
