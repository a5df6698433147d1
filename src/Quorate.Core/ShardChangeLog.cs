namespace Quorate.Core;

/// <summary>
/// A linked history of the shards that changed between versions of an immutable list, so that a consumer need not scan
/// the whole list. Each instance is one element of the history, and instances are compared by reference.
/// </summary>
internal sealed class ShardChangeLog
{
    private const int MaxLength = 1024;

    private readonly ShardId _shard;
    private readonly ShardChangeLog? _previous;
    private readonly int _count;

    private ShardChangeLog(ShardId shard, ShardChangeLog? previous, int count) => (_shard, _previous, _count) = (shard, previous, count);

    /// <summary>Starts a new history.</summary>
    public static ShardChangeLog Begin() => new(default, previous: null, count: 0);

    /// <summary>
    /// Appends a change. If the history has reached its maximum length, this method starts a new history instead, so
    /// that old elements can be garbage-collected. <see cref="Since"/> then returns null for older versions.
    /// </summary>
    public ShardChangeLog With(ShardId shard) => _count < MaxLength ? new(shard, this, _count + 1) : Begin();

    /// <summary>Appends several changes.</summary>
    public ShardChangeLog With(IEnumerable<ShardId> shards) => shards.Aggregate(this, static (changes, shard) => changes.With(shard));

    /// <summary>
    /// Returns the shards that changed after <paramref name="earlier"/>, or null if that element is not in this
    /// history.
    /// </summary>
    public IReadOnlyCollection<ShardId>? Since(ShardChangeLog earlier)
    {
        var shards = new SortedSet<ShardId>();
        for (ShardChangeLog change = this; change != earlier; change = change._previous)
        {
            if (change._previous is null) { return null; }
            shards.Add(change._shard);
        }

        return shards;
    }
}
