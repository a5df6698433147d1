using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Sends the changed keys of this member's shards to the <see cref="RemoteChanges"/> of others.</summary>
/// <remarks>
/// The request is: member u64 | all keys u8 | shards, varuint each. The answer is 1 if every change since the last
/// such request was sent. A request that is not repeated expires. Thread-safe.
/// </remarks>
/// <param name="keyspace">The keyspace.</param>
internal sealed class ChangeSenders(RedisKeyspace keyspace)
{
    private const int LeaseSeconds = 10;
    private const EventKind NeverAwaited = EventKind.String | EventKind.Hash | EventKind.Set | EventKind.Module;

    private ImmutableDictionary<NodeId, Request> _requests = [];
    private long _seconds;

    /// <summary>True if another member has asked for changes.</summary>
    public bool HasAny => !_requests.IsEmpty;

    /// <summary>Takes a request. Returns null if it is malformed, or if this member lacks one of its shards.</summary>
    public byte[]? Answer(ReadOnlySpan<byte> body)
    {
        var reader = new ByteReader(body);
        var member = new NodeId(reader.U64());
        var request = new Request(reader.Bool(), [], _seconds + LeaseSeconds);
        while (reader.Remaining > 0) { request.Shards.Add(new(reader.VarUInt())); }
        if (reader.Failed || !request.Shards.All(keyspace.Node.CanServe)) { return null; }
        bool continues = false;
        ImmutableInterlocked.Update(ref _requests, all =>
        {
            continues = all.TryGetValue(member, out Request? last) && last.WantsAll == request.WantsAll
                && last.Shards.SetEquals(request.Shards);
            return all.SetItem(member, request);
        });
        return [continues ? (byte)1 : (byte)0];
    }

    /// <summary>Sends the change of a key. An empty name stands for a flush.</summary>
    public void Send(
        ShardId shard, int database, ReadOnlySpan<byte> key, EventKind kind, ReadOnlySpan<byte> name, ulong origin)
    {
        if (!HasAny) { return; }
        foreach ((NodeId member, Request request) in _requests)
        {
            if (!request.Shards.Contains(shard) || (!request.WantsAll && (kind & NeverAwaited) != 0)) { continue; }
            var change = new ByteWriter(key.Length + 64);
            change.VarUInt(shard.Value);
            change.VarInt(database);
            change.VarUInt(origin);
            change.Bytes(key);
            change.Bytes(name);
            keyspace.Feeds.SendChange(member, change.Written);
        }
    }

    /// <summary>Notes that a member has missed changes. It learns that from the answer to its next request.</summary>
    public void Break(NodeId member) => ImmutableInterlocked.TryRemove(ref _requests, member, out _);

    /// <summary>Does the same for all members.</summary>
    public void BreakAll() => Volatile.Write(ref _requests, []);

    /// <summary>Expires requests. To be called once a second.</summary>
    public void Tick()
    {
        long now = Interlocked.Increment(ref _seconds);
        foreach ((NodeId member, Request request) in _requests)
        {
            if (request.Expiry < now) { Break(member); }
        }
    }

    private sealed record Request(bool WantsAll, HashSet<ShardId> Shards, long Expiry);
}
