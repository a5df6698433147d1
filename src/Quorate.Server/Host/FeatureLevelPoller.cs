using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Node.Peers;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;

namespace Quorate.Host;

/// <summary>
/// Finds out what all members can do (<see cref="FeatureLevel"/>) and tells the node: asks each over the peer port, until the last has said that it knows this build's
/// level. A member of the first release answers with nothing, and is asked again.
/// </summary>
/// <remarks>Question: u8 (0x4C) | u8 (1). Answer: the same | level varint.</remarks>
internal sealed class FeatureLevelPoller(PeerStreamFactory streams, INodeLog log) : IAsyncDisposable
{
    private const byte Kind = 0x4C;
    private const byte Format = 1;

    private static readonly TimeSpan AskEvery = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _stop = new();
    private readonly WakeUp _wakeUp = new();
    private Task _running = Task.CompletedTask;
    private int _passes;

    /// <summary>How often all members have been asked.</summary>
    public int Passes => Volatile.Read(ref _passes);

    /// <summary>This build's answer; null if that was not the question.</summary>
    public static byte[]? Answer(ReadOnlySpan<byte> question)
    {
        if (question is not [Kind, Format]) { return null; }
        var answer = new ByteWriter();
        answer.Raw(question);
        answer.VarUInt(FeatureLevel.Newest);
        return answer.ToArray();
    }

    /// <summary>The level in an answer; the first if there is none.</summary>
    public static int Read(ReadOnlySpan<byte> answer)
    {
        var reader = new ByteReader(answer);
        bool isAnswer = reader.U8() == Kind && reader.U8() == Format;
        int level = reader.ReadCount(int.MaxValue);
        return isAnswer && reader.AtEnd ? level : FeatureLevel.First;
    }

    /// <summary>Begins to ask.</summary>
    public void Start(NodeRuntime node) =>
        _running = Task.Run(() => node.Supervisor.RunAsync("feature-levels", () => RunAsync(node), _stop.Token));

    /// <summary>Asks again without the usual pause.</summary>
    public void AskNow() => _wakeUp.Set();

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
    }

    private async Task RunAsync(NodeRuntime node)
    {
        int told = FeatureLevel.First;
        while (told < FeatureLevel.Newest)
        {
            if (await AskAllAsync(node) is { } others)
            {
                node.MemberLevels = others;
                Interlocked.Increment(ref _passes);
                int level = others.Select(static member => member.Level ?? FeatureLevel.First)
                    .Append(FeatureLevel.Newest).Min();
                if (level > told)
                {
                    node.SetLevel(level);
                    log.Write(LogSeverity.Info, "feature-level", new LogField("level", level));
                    told = level;
                    continue;
                }
            }

            await _wakeUp.WaitAsync(AskEvery, node.Time, _stop.Token);
        }
    }

    // Null as long as the members are not known: what this node has applied alone may be from before the last of them came. All are asked in one pass, since each may
    // have been given an older build again.
    private async ValueTask<ImmutableArray<MemberLevel>?> AskAllAsync(NodeRuntime node)
    {
        List<(NodeId Id, MemberRecord? Record)> members;
        try
        {
            ReadResult read = await node.ReadAsync(node.ClusterShard, ReadLevel.Linearizable, _stop.Token);
            if (read.View is not { } view) { return null; }
            using (view) { members = [.. ShardMembers.Read(view).Select(member => (member.Node, MemberQueries.Find(view, member.Node)))]; }
        }
        catch (IOException)
        {
            return null; // The disk refused a read; the node hears of it elsewhere.
        }

        if (members.Count == 0) { return null; }
        var others = ImmutableArray.CreateBuilder<MemberLevel>();
        foreach ((NodeId id, MemberRecord? record) in members.Where(member => member.Id != node.Node))
        {
            _stop.Token.ThrowIfCancellationRequested();
            others.Add(new(id, record?.Name ?? "", record is null ? null : Ask(ClusterStart.AddressOf(record))));
        }

        return others.ToImmutable();
    }

    // Null if it is not there, or not now: it is asked again.
    private int? Ask(PeerAddress? member)
    {
        foreach (PeerAddress address in member?.All ?? [])
        {
            try
            {
                return Read(PeerInquiry.Query(streams, address, new byte[] { Kind, Format }, AskTimeout).Span);
            }
            catch (Exception e) when (e is IOException or System.Net.Sockets.SocketException)
            {
                // Perhaps at the next one.
            }
        }

        return null;
    }
}
