using System.Collections.Immutable;
using System.Net.Sockets;
using Quorate.Core;
using Quorate.Node;
using Quorate.Node.Files;
using Quorate.Node.Peers;
using Quorate.Replication;
using Quorate.Settings;
using Quorate.StateMachines.Cluster;

namespace Quorate.Host;

/// <summary>
/// Keeps telling the members that a recovery has given up, and stops this member if it is one of them. They may have
/// removed the survivors or given them up in turn, and then no longer look for them.
/// </summary>
/// <remarks>
/// A member believes only a <see cref="ClusterSide"/> from an address that it has on record, where TLS proves who
/// answers. A question merely prompts it to ask back. Its format: u8 (0x47) | u8 (1) | cluster u64 | the given-up
/// member that the asker expects u64, or 0.
/// </remarks>
internal sealed class GivenUpWatch(RealFileSystem files, PeerStreamFactory streams) : IAsyncDisposable
{
    private const byte Kind = 0x47;
    private const byte Format = 1;

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private readonly KnownMembers _known = new(files);
    private readonly CancellationTokenSource _stop = new();
    private readonly Dictionary<string, Task<ClusterSide?>> _asking = [];
    private readonly Dictionary<NodeId, int> _compared = []; // How many given-up members each peer has described.
    private volatile ClusterSide? _side;
    private bool _isPrompted;
    private Task _running = Task.CompletedTask;

    /// <summary>Answers the question of another watch; null if the bytes are another question. Any thread.</summary>
    public byte[]? Answer(ReadOnlySpan<byte> question)
    {
        if (question is not [Kind, Format, ..]) { return null; }
        var reader = new ByteReader(question[2..]);
        (ClusterId cluster, NodeId givenUp) = (new(reader.U64()), new(reader.U64()));
        if (!reader.AtEnd || _side is not { } side || cluster != side.Cluster) { return []; }
        if (givenUp == side.Node) { Volatile.Write(ref _isPrompted, true); }
        return side.Write();
    }

    /// <summary>Begins to watch.</summary>
    public void Start(NodeRuntime node) =>
        _running = Task.Run(() => node.Supervisor.RunAsync("identity-watch", () => RunAsync(node), _stop.Token));

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
    }

    private async Task RunAsync(NodeRuntime node)
    {
        while (!node.GivenUp.IsCompleted)
        {
            if (node.Level >= FeatureLevel.FifthRelease && await DescribeAsync(node) is { } side)
            {
                _side = side;
                await TakeAnswersAsync(node, side);
                AskMembers(side);
            }

            await Task.Delay(Period, node.Time, _stop.Token);
        }
    }

    private async Task<ClusterSide?> DescribeAsync(NodeRuntime node)
    {
        using IReadView? view = (await node.ReadAsync(node.ClusterShard, ReadLevel.Local, _stop.Token)).View;
        if (view is null) { return null; }
        MemberRecord[] peers = [.. MemberQueries.All(view).Where(member => member.Id != node.Node.Value)];
        foreach (MemberRecord peer in peers) { _known.Note(new(new(peer.Id), 0, string.Join(' ', peer.PeerUrls))); }
        ImmutableSortedSet<NodeId> givenUp = node.GivenUpMembers;
        foreach (NodeId member in givenUp.Where(member => _side?.HasGivenUp(member) != true))
        {
            DateTimeOffset time = File.GetLastWriteTimeUtc(Path.Combine(files.Root, "given-up"));
            _known.Note(new(member, Math.Max(1, time.ToUnixTimeMilliseconds()), ""));
        }

        ImmutableArray<NodeId> members = [node.Node, .. peers.Select(static one => new NodeId(one.Id)).Except(givenUp)];
        _known.Save(members);
        return new(node.Cluster, node.Node, members, [.. _known.All.Where(one => givenUp.Contains(one.Id))]);
    }

    private async Task TakeAnswersAsync(NodeRuntime node, ClusterSide side)
    {
        foreach ((string key, Task<ClusterSide?> asked) in _asking.Where(static one => one.Value.IsCompleted).ToArray())
        {
            _asking.Remove(key);
            if (await asked is not { } other || other.Cluster != side.Cluster) { continue; }
            if (side.YieldsTo(other))
            {
                // This includes the members that have joined this side since, of which the other side knows nothing.
                await node.YieldAsync(other.Node, [.. side.Members.Except(other.Members)]);
            }
            else if (side.Members.Contains(other.Node))
            {
                // The side agrees on the earliest times, and a member that joins later gets the addresses.
                foreach (KnownMember one in other.GivenUp.Where(one => side.HasGivenUp(one.Id))) { _known.Note(one); }
                _compared[other.Node] = other.GivenUp.Count(one => side.HasGivenUp(one.Id));
            }
        }
    }

    // No address waits for another, because those of a lost region may not answer until the timeout.
    private void AskMembers(ClusterSide side)
    {
        bool isPrompted = Interlocked.Exchange(ref _isPrompted, false);
        if (!isPrompted && side.GivenUp.IsEmpty) { return; }
        foreach (KnownMember member in _known.All)
        {
            bool isGivenUp = side.HasGivenUp(member.Id);
            bool mayKnowMore = side.Members.Contains(member.Id)
                && _compared.GetValueOrDefault(member.Id) < side.GivenUp.Length;
            foreach (string text in isPrompted || isGivenUp || mayKnowMore ? member.PeerUrls.Split(' ') : [])
            {
                string key = $"{member.Id.Value:x} {text}";
                if (_asking.ContainsKey(key) || ServerUrl.TryParse(text, out ServerUrl? url) is not null) { continue; }
                _asking[key] = Task.Factory.StartNew(
                    () => Ask(side.Cluster, url!, isGivenUp ? member.Id : NodeId.None), CancellationToken.None,
                    TaskCreationOptions.LongRunning, TaskScheduler.Default);
            }
        }
    }

    private ClusterSide? Ask(ClusterId cluster, ServerUrl url, NodeId givenUp)
    {
        var question = new ByteWriter();
        question.Raw([Kind, Format]);
        question.U64(cluster.Value);
        question.U64(givenUp.Value);
        try
        {
            var address = new PeerAddress(NodeId.None, url.Host, url.Port, url.IsTls);
            return ClusterSide.Read(PeerInquiry.Ask(streams, address, question.WrittenMemory, Timeout).Span);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return null;
        }
    }
}
