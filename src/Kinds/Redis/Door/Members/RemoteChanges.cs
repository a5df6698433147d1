using Quorate.Core;

namespace Quorate.Redis.Door;

/// <summary>
/// Gets the changed keys of the shards that this member lacks, for clients that block on several slots or track
/// prefixes. After a gap, the blocked clients check their keys and the tracking clients drop their caches. Thread-safe.
/// </summary>
internal sealed class RemoteChanges
{
    private const int LingerSeconds = 5; // Workers block again and again.

    private readonly RedisKeyspace _keyspace;
    private readonly SharedWork _request;
    private readonly Dictionary<NodeId, long> _failures = []; // The last round in which each member did not answer.
    private long _round;
    private int _secondsForBlocked;
    private volatile int _secondsForAll;
    private volatile bool _isComplete;
    private volatile bool _hasAll;

    public RemoteChanges(RedisKeyspace keyspace) =>
        (_keyspace, _request) = (keyspace, new(keyspace, "redis-feeds", RequestAsync));

    /// <summary>True if this member gets the changes of all keys.</summary>
    public bool HasAll => _hasAll && _isComplete;

    /// <summary>Asks for the changes that end a wait. Returns false as long as a blocked client must poll.</summary>
    public bool TryFollow()
    {
        if (Interlocked.Exchange(ref _secondsForBlocked, LingerSeconds) == 0) { _ = _request.RunAsync(); }
        return _isComplete;
    }

    /// <summary>Asks for the changes of all keys.</summary>
    public Task FollowAllAsync()
    {
        _secondsForAll = LingerSeconds;
        return _request.RunAsync();
    }

    /// <summary>Repeats the request while a client needs it. To be called once a second.</summary>
    public void Tick()
    {
        if (_secondsForBlocked > 0 && !_keyspace.Blocked.HasAny) { Interlocked.Decrement(ref _secondsForBlocked); }
        _secondsForAll = _keyspace.Tracking.HasPrefixes ? LingerSeconds : Math.Max(0, _secondsForAll - 1);
        if (_secondsForBlocked + _secondsForAll > 0) { _ = _request.RunAsync(); }
        else { (_isComplete, _hasAll) = (false, false); }
    }

    /// <summary>Takes what <see cref="ChangeSenders.Send"/> has sent.</summary>
    public void Receive(ReadOnlySpan<byte> change)
    {
        var reader = new ByteReader(change);
        (var shard, int database) = (new ShardId(reader.VarUInt()), (int)reader.VarInt());
        ulong origin = reader.VarUInt();
        ReadOnlySpan<byte> key = reader.Bytes();
        ReadOnlySpan<byte> name = reader.Bytes();
        if (name.IsEmpty) { _keyspace.Blocked.WakeAll(); }
        else { _keyspace.Blocked.Wake(database, key, name); }

        if (!_hasAll) { return; }
        if (name.IsEmpty) { _keyspace.Flushes.Note(shard); }
        else { _keyspace.Delivery.Invalidate(key, origin); }
    }

    private async Task<bool> RequestAsync()
    {
        if (!_keyspace.Messages.IsOn) { return false; }
        (bool hadAll, bool isComplete, bool continues) = (_hasAll, true, _isComplete);
        _hasAll = _secondsForAll > 0;
        _round++;
        var calls = _keyspace.Shards.Where(_keyspace.IsRemote).GroupBy(SourceOf)
            .Select(shards => (shards.Key, AskAsync(shards.Key, shards))).ToArray();
        foreach ((NodeId member, Task<ReadOnlyMemory<byte>?> call) in calls)
        {
            ReadOnlyMemory<byte>? answer = await call.ConfigureAwait(false);
            if (answer is null) { (_failures[member], isComplete) = (_round, false); }
            continues &= answer is { Span: [1] };
        }

        _isComplete = isComplete;
        if (continues || calls.Length == 0) { return true; }
        _keyspace.Blocked.WakeAll();
        if (hadAll) { _keyspace.Delivery.InvalidateAll(); }
        return isComplete;
    }

    private NodeId SourceOf(ShardId shard) => _keyspace.Node.NodesHosting(shard)
        .Where(member => member != _keyspace.Node.Node && _keyspace.Node.IsConnectedTo(member))
        .OrderBy(member => (_failures.GetValueOrDefault(member), member.Value)).FirstOrDefault();

    private Task<ReadOnlyMemory<byte>?> AskAsync(NodeId member, IEnumerable<ShardId> shards)
    {
        if (member == NodeId.None) { return Task.FromResult<ReadOnlyMemory<byte>?>(null); }
        var request = new ByteWriter();
        request.U64(_keyspace.Node.Node.Value);
        request.Bool(_hasAll);
        foreach (ShardId shard in shards) { request.VarUInt(shard.Value); }
        return _keyspace.Members.AskAsync(member, new(_keyspace, QueryCode.Changes, request.WrittenMemory));
    }
}
