using System.Text;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>The results of a FIFO queue's sends and receives, which a retry gets again. Each lasts 5 minutes.</summary>
internal static class Memos
{
    private const long Milliseconds = 5 * 60 * 1000;

    /// <summary>Returns the key of a deduplication id. Neither text has a space.</summary>
    public static byte[] OfSend(long queue, string group, string id) => Key(queue, $"s{group} {id}");

    /// <summary>Returns the key of a deduplication id in a queue. PurgeQueue makes the queue forget all ids.</summary>
    public static byte[] OfSend(QueueState state, LiveQueue queue, string? group, string id)
    {
        string scope = new SqsAttributes(queue.Definition).ScopeOf(group);
        (byte[] plain, long purge) = (OfSend(queue.Id, scope, id), queue.Counts.PurgedBefore);

        // An id from after the purge has the plain key if it was stored before the feature level.
        return purge == 0 || !state.Has(FeatureLevel.AmazonQueueRules) || Find(state.Store, plain)?[^1] > purge
            ? plain
            : Key(queue.Id, $"p{purge} {scope} {id}");
    }

    public static byte[] OfReceive(long queue, string attempt) => Key(queue, $"r{attempt}");

    public static long[]? Find(IStoreReader store, byte[] key) => Rows.Find(store, key, Read);

    public static void Add(QueueState state, byte[] key, ReadOnlySpan<long> numbers)
    {
        ByteWriter value = state.Scratch;
        value.Numbers(numbers);
        state.Store.Put(key, value.Written);
        state.AddTimer(state.Clock + Milliseconds, TimerKind.Memo, key.AsSpan(1));
    }

    public static void Expire(QueueState state, byte[] timer) => state.Store.Delete([(byte)RowKind.Memo, .. timer]);

    public static long[] Read(ref ByteReader from)
    {
        var numbers = new List<long>();
        while (from.Remaining > 0) { numbers.Add(from.VarInt()); }
        return [.. numbers];
    }

    private static byte[] Key(long queue, string text) =>
        [.. Rows.Key(RowKind.Memo, queue), .. Encoding.UTF8.GetBytes(text)];
}
