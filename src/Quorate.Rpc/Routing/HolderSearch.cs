using System.Collections.Concurrent;
using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Node;
using Quorate.Rpc.Http2;
using Quorate.StateMachines.Cluster;

namespace Quorate.Rpc.Routing;

/// <summary>A client's call for a keyspace that this node does not show.</summary>
internal interface IRoutedCall : ICallSender
{
    /// <summary>The keyspace's name.</summary>
    string Keyspace { get; }

    /// <summary>The group that it is for, if the keyspace has several. Null: the first.</summary>
    ShardId? Group => null;

    /// <summary>Once it is answered: whom to ask rather the next time, or none.</summary>
    NodeId Better => NodeId.None;

    /// <summary>Whether it may be sent again though nobody knows whether it was carried out. False at the latest when the client has a part of an answer.</summary>
    bool MayRepeat { get; }
}

/// <summary>The part of a call that needs connections and a clock.</summary>
internal interface ICallSender
{
    /// <summary>Has a member serve it, and passes the answer on.</summary>
    /// <returns>What became of it; <see cref="SentCallEnd.Declined"/> too if the member cannot be reached.</returns>
    ValueTask<SentCallEnd> TryAsync(NodeId member);

    /// <summary>Waits a moment: somebody may be about to show the keyspace.</summary>
    /// <returns>False: the client waits no longer.</returns>
    ValueTask<bool> PauseAsync();
}

/// <summary>Finds a member that serves a call, and decides who is asked next and whether anybody may be. Knows no connection and no clock: the simulator runs it too.</summary>
/// <param name="node">This node.</param>
/// <param name="members">The others, the best first.</param>
internal sealed class HolderSearch(INodeClient node, Func<ImmutableArray<NodeId>> members)
{
    // With the usual pause a second: longer than it takes to make a keyspace, and shorter than clients wait.
    private const int MostRounds = 20;

    private readonly ConcurrentDictionary<(string Keyspace, ShardId? Group), NodeId> _last = new(); // Who has answered last, or is better.

    /// <summary>Asks one member after the other until one answers, or the outcome is open and the call may not be repeated.</summary>
    /// <returns><see cref="SentCallEnd.None"/>: this node shows the keyspace by now, and is to serve the call itself. Declined: nobody shows it, and nothing has happened.</returns>
    public async ValueTask<SentCallEnd> RunAsync(IRoutedCall call)
    {
        (string, ShardId?) place = (call.Keyspace, call.Group);
        for (int round = 0; round < MostRounds; round++)
        {
            foreach (NodeId member in Candidates(call))
            {
                SentCallEnd end = await call.TryAsync(member).ConfigureAwait(false);
                if (end is SentCallEnd.GivenUp or SentCallEnd.Crowded) { return end; }
                if (end == SentCallEnd.Answered)
                {
                    _last[place] = call.Better == NodeId.None ? member : call.Better;
                    return end;
                }

                _last.TryRemove(new(place, member));
                if (end == SentCallEnd.Broken && !call.MayRepeat) { return end; }
            }

            if (!await call.PauseAsync().ConfigureAwait(false)) { return SentCallEnd.GivenUp; }
            if (ShardOf(call) is { } shard && node.CanServe(shard)) { return SentCallEnd.None; }
        }

        return SentCallEnd.Declined;
    }

    // Who leads answers without asking others; a replica that is being filled may hear him already. Then who has answered, then who holds the keyspace by the map. The others
    // may know a newer one. A member without a link comes last: a client that gives up early would never get past it.
    private IEnumerable<NodeId> Candidates(IRoutedCall call)
    {
        ShardId? shard = ShardOf(call);
        NodeId leader = shard is { } here && node.StatusOf(here) is { } status ? status.LeaderNode : NodeId.None;
        ImmutableArray<NodeId> all = members();
        IEnumerable<NodeId> holders = shard is { } placed ? node.NodesHosting(placed) : [];
        return holders.Prepend(_last.GetValueOrDefault((call.Keyspace, call.Group), NodeId.None)).Prepend(leader)
            .Where(all.Contains).Concat(all).Where(node.IsConnectedTo).Union(all);
    }

    private ShardId? ShardOf(IRoutedCall call) => call.Group ?? (call.Keyspace == KeyspaceRules.DefaultName ? ShardId.First : node.Keyspaces.Find(call.Keyspace)?.Shard);
}
