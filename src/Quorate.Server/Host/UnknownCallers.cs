using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Node;
using Quorate.Node.Peers;
using Quorate.StateMachines.Cluster;

namespace Quorate.Host;

/// <summary>
/// Remembers the nodes that have asked this member for its roster, although it does not know them. Such a node may be
/// a member that joined while this one was down. Its own word must not make it a peer, because a peer can act as any
/// user. A recovery therefore only refuses to continue without it. Thread-safe.
/// </summary>
internal sealed class UnknownCallers(PeerStreamFactory streams)
{
    private const int MaxCallers = 16;
    private const long MaxAgeMilliseconds = 60_000;

    private readonly List<(MemberRecord Caller, long At)> _recent = [];

    /// <summary>Records a call.</summary>
    public void Add(NodeId caller, ImmutableArray<string> peerUrls, long now)
    {
        if (caller == NodeId.None || peerUrls.IsEmpty) { return; }
        lock (_recent)
        {
            _recent.RemoveAll(one => one.Caller.Id == caller.Value);
            if (_recent.Count == MaxCallers) { _recent.RemoveAt(0); }
            _recent.Add((new(caller.Value, "", peerUrls, []), now));
        }
    }

    /// <summary>Returns the nodes that have called within the last minute.</summary>
    public MemberRecord[] Recent(long now)
    {
        lock (_recent)
        {
            _recent.RemoveAll(one => now - one.At > MaxAgeMilliseconds);
            return [.. _recent.Select(static one => one.Caller)];
        }
    }

    /// <summary>Asks the callers back, and returns those that count this member as one of their cluster.</summary>
    public async Task<MemberRecord[]> FindMembersAsync(NodeRuntime node)
    {
        MemberRecord?[] found = await Task.WhenAll(
            Recent(node.Time.Milliseconds)
                .Where(one => !node.IsConnectedTo(new(one.Id)) && !node.HasDeclaredLost(new(one.Id)))
                .Select(one => Task.Run(() => AskBack(node, one))));
        return [.. found.OfType<MemberRecord>().OrderBy(static one => one.Id)];
    }

    private MemberRecord? AskBack(NodeRuntime node, MemberRecord caller) =>
        ClusterStart.AddressOf(caller) is { } address
        && Roster.Ask(streams, address, NodeId.None, out _) is { } roster
        && roster.Cluster == node.Cluster && roster.Find(node.Node) is not null
            ? roster.Find(new(caller.Id))
            : null;
}
