using System.Collections.Immutable;
using Quorate.Admin;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Rpc.Transactions;
using Quorate.StateMachines;

namespace Quorate.Simulation;

/// <summary>One attempt to pin views of all keyspaces with the production <see cref="PinnedMoment"/>.</summary>
/// <param name="cluster">The cluster.</param>
/// <param name="position">The node that takes the backup.</param>
/// <param name="isOneMoment">False to find a separate moment for each keyspace.</param>
internal sealed class SimBackup(SimCluster cluster, int position, bool isOneMoment) : ISimState
{
    private readonly SimNode _node = cluster.Nodes[position];
    private readonly int _life = cluster.Nodes[position].Lives;
    private readonly List<PinnedMoment> _moments = [];
    private KeyspaceList _keyspaces = KeyspaceList.Empty;
    private bool _isPinned;

    /// <summary>The view of each shard, within the action of <see cref="TryRead"/>.</summary>
    public OrderedDictionary<ShardId, IReadView> Views { get; } = [];

    /// <summary>The same views with their headers, by keyspace.</summary>
    public OrderedDictionary<string, List<PinnedView>> Keyspaces { get; } = [];

    /// <summary>Searches for a moment, and calls the action when the search or the node has ended.</summary>
    public void Pin(Action ended) => Run(FindAsync, ended);

    /// <summary>Runs the action if all views are still pinned, and then releases them.</summary>
    public bool TryRead(Action read)
    {
        ImmutableArray<SimTransactionServer> servers = cluster.Transactions!.Servers;
        IDisposable[] asides = [.. cluster.Nodes.Select(static node => node.Disk.SuspendFaults())];
        bool isComplete = _isPinned;
        foreach (PinnedKeyspace keyspace in _moments.SelectMany(static moment => moment.Keyspaces.Values))
        {
            Keyspaces[keyspace.Name] = [];
            foreach ((ulong shard, ulong member) in keyspace.Shards.Zip(keyspace.Members))
            {
                PinnedView? pinned = servers[(int)member - 1].Pins?.Take(keyspace.Pin, new(shard));
                if (pinned is null) { isComplete = false; }
                else
                {
                    Views[new(shard)] = pinned.View;
                    Keyspaces[keyspace.Name].Add(pinned);
                }
            }
        }

        if (isComplete) { read(); }
        foreach (IReadView view in Views.Values) { view.Dispose(); }
        foreach (IDisposable aside in asides) { aside.Dispose(); }
        Run((_, _) => Task.WhenAll(_moments.Select(static moment => moment.DisposeAsync().AsTask())), static () => { });
        return isComplete;
    }

    /// <inheritdoc/>
    public T Read<T>(string keyspace, int slot, Func<IReadView, T> read) =>
        read(Views[_keyspaces.Find(keyspace)!.ShardOf(slot)]);

    // The backup ends with the life of its node.
    private void Run(Func<SimDoorNode, TransactionDoor, Task> task, Action ended)
    {
        if (_node.Core is null || _node.Lives != _life)
        {
            ended();
            return;
        }

        long connection = _node.Connect(ended);
        _node.Do(_ => cluster.Transactions!.Servers[position].Run(task, () =>
        {
            _node.HangUp(connection);
            ended();
        }));
    }

    private async Task FindAsync(SimDoorNode node, TransactionDoor door)
    {
        using (IReadView? map = (await node.ReadClusterAsync().ConfigureAwait(false)).View)
        {
            if (map is null) { return; }
        }

        _keyspaces = node.Keyspaces;
        Keyspace[] all = [Catalog.DefaultKeyspace, .. _keyspaces.All];
        foreach (Keyspace[] together in all.Chunk(isOneMoment ? all.Length : 1))
        {
            _moments.Add(new(node, door.Inspector, node));
            if (await _moments[^1].TryPinAsync([.. together], default).ConfigureAwait(false) is { } failure)
            {
                cluster.Note(-1, $"backup fails: {failure.Message}");
                return;
            }
        }

        _isPinned = true;
    }
}
