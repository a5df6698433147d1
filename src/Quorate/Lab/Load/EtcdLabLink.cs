using System.Buffers.Binary;
using System.Globalization;
using Google.Protobuf;
using Quorate.Bench;
using Quorate.Checking.Live;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.StateMachines.Cluster;

namespace Quorate.Lab.Load;

/// <summary>The lab's etcd load, on a connection of <c>bench</c>.</summary>
internal sealed class EtcdLabLink(int port, LoadNames names) : ILoadLink, IBenchLoad
{
    // A member returns these before it proposes a write.
    private static readonly HashSet<string> Refusals =
    [
        "invalid argument", "permission denied", "resource exhausted", "failed precondition", "unauthenticated",
        "unimplemented",
    ];

    private static readonly BenchStep Put = StepOf(Rpcs.Put.Path);
    private static readonly BenchStep Range = StepOf(Rpcs.Range.Path);
    private static readonly BenchStep DeleteRange = StepOf(Rpcs.DeleteRange.Path);

    private readonly BenchConnection _connection = new(new($"http://127.0.0.1:{port}"), lanes: 1, handshakeSeconds: 1);
    private (BenchStep Step, byte[] Message)? _unsent;
    private byte[] _answer = [];
    private string? _status;

    /// <summary>Its entry in the lab's table.</summary>
    public static LoadType Load { get; } = LoadType.OfProtocol(
        LoadSettings.DefaultName, "etcd", KeyspaceRules.DefaultName,
        "Clients put and get keys, and the lab checks that the replies are linearizable.", LoadModel.Register,
        static (port, names, _) => new EtcdLabLink(port, names));

    /// <inheritdoc/>
    public LoadResponse Send(LoadRequest request)
    {
        ByteString key = KeyOf(request.Key);
        if (request.Kind == LoadKind.Write)
        {
            var put = new PutRequest { Key = key, Value = ByteString.CopyFromUtf8(LoadNames.Text(request.Value)) };
            return new(LoadOutcome.Ok, Revision: PutResponse.Parser.ParseFrom(Call(Put, put)).Header.Revision);
        }

        var range = new RangeRequest { Key = key, Serializable = request.Kind == LoadKind.Eventual };
        return RangeResponse.Parser.ParseFrom(Call(Range, range)).Kvs is [var found]
            ? new(LoadOutcome.Ok, LoadNames.ValueOf(found.Value.ToStringUtf8()), found.ModRevision)
            : new(LoadOutcome.Ok);
    }

    /// <inheritdoc/>
    public void Delete(int set) =>
        Call(DeleteRange, new DeleteRangeRequest { Key = KeyOf(0), RangeEnd = KeyOf((set + 1) * LoadPlan.KeysPerSet) });

    /// <inheritdoc/>
    public void Dispose() => _connection.Dispose();

    bool IBenchLoad.TryPeek(long now, out long start)
    {
        start = now;
        return _unsent is not null;
    }

    ReadOnlySpan<byte> IBenchLoad.Take(long start, out BenchTicket ticket)
    {
        (BenchStep step, byte[] message) = _unsent!.Value;
        (_unsent, ticket) = (null, new(step, 0, 0));
        return message;
    }

    string? IBenchLoad.Judge(in BenchTicket ticket, long start, ReadOnlySpan<byte> answer)
    {
        _answer = answer.ToArray();
        return null;
    }

    void IBenchLoad.Done(in BenchTicket ticket, long start, long now) => _status = "";

    void IBenchLoad.Failed(in BenchTicket ticket, long start, string kind) => _status = kind;

    // The connection takes only the method from a step.
    private static BenchStep StepOf(string path)
    {
        var kind = new RequestKind(path, path, static (_, _) => new RangeRequest(), NoJudge);
        var plan = new BenchPlan { Workload = BenchWorkload.Put, Endpoints = [] };
        return new(kind, 0, new RequestTemplate(kind.Build, plan, new Prng(1)), null);

        static string? NoJudge(ReadOnlySpan<byte> answer, in BenchTicket ticket) => null;
    }

    private ByteString KeyOf(int key) =>
        ByteString.CopyFromUtf8(string.Create(CultureInfo.InvariantCulture, $"lab/{names.Run}/{key:D10}"));

    private byte[] Call(BenchStep step, IMessage request)
    {
        byte[] message = [0, 0, 0, 0, 0, .. request.ToByteArray()]; // gRPC puts a flag and the length first.
        BinaryPrimitives.WriteInt32BigEndian(message.AsSpan(1), request.CalculateSize());
        (_unsent, _status) = ((step, message), null);
        _connection.Start(this, BenchClock.Now());
        while (_status is null)
        {
            _connection.Receive(this);
            _connection.Start(this, BenchClock.Now());
        }

        if (_status.Length == 0) { return _answer; }
        throw step != Put || Refusals.Contains(_status) ? new LoadRefusedException(_status) : new IOException(_status);
    }
}
