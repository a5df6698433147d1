namespace Quorate.Core;

/// <summary>
/// A linked history of the shards that changed between versions of an immutable list, so that a consumer need not scan
/// the whole list. Nodes are compared by reference.
/// </summary>
internal sealed class ShardChanges
{
    private const int MaxLength = 1024;

    private readonly ShardId _shard;
    private readonly ShardChanges? _before;
    private readonly int _count;

    private ShardChanges(ShardId shard, ShardChanges? before, int count) => (_shard, _before, _count) = (shard, before, count);

    /// <summary>Starts a new history.</summary>
    public static ShardChanges Begin() => new(default, before: null, count: 0);

    /// <summary>
    /// Appends a change. When the history is full it starts a new one instead, so that old nodes can be collected.
    /// <see cref="Since"/> then returns null for older versions.
    /// </summary>
    public ShardChanges With(ShardId shard) => _count < MaxLength ? new(shard, this, _count + 1) : Begin();

    /// <summary>Appends several changes.</summary>
    public ShardChanges With(IEnumerable<ShardId> shards) => shards.Aggregate(this, static (changes, shard) => changes.With(shard));

    /// <summary>
    /// Returns the shards that changed after <paramref name="earlier"/>, or null if that node is not in this history.
    /// </summary>
    public IReadOnlyCollection<ShardId>? Since(ShardChanges earlier)
    {
        var shards = new SortedSet<ShardId>();
        for (ShardChanges change = this; change != earlier; change = change._before)
        {
            if (change._before is null) { return null; }
            shards.Add(change._shard);
        }

        return shards;
    }
}
