using Quorate.Core;
using Quorate.StateMachines.Transactions;

namespace Quorate.Kafka.Machine.Commits;

/// <summary>
/// The locks that transactions across keyspaces hold on committed offsets. A lock's name is
/// group | 01 | topic | partition varint.
/// </summary>
public static class OffsetLocks
{
    /// <summary>What a client gets for a locked offset. Every client retries after it.</summary>
    public const StreamError Error = StreamError.CoordinatorLoadInProgress;

    /// <summary>True if a lock forbids a read, or a write, of all offsets of a group.</summary>
    public static bool Block(IStoreReader store, string group, bool isWrite) =>
        LockTable.Blocks(store, Begin(group, 1).Written, Begin(group, 2).Written, isWrite);

    /// <summary>True if a lock forbids changing an offset.</summary>
    public static bool Block(IStoreReader store, string group, string topic, int partition) =>
        LockTable.Blocks(store, NameOf(group, topic, partition), isWrite: true);

    internal static ReadOnlySpan<byte> NameOf(string group, string topic, int partition)
    {
        ByteWriter name = Begin(group, 1);
        name.Text(topic);
        name.VarInt(partition);
        return name.Written;
    }

    private static ByteWriter Begin(string group, byte end)
    {
        var name = new ByteWriter(64);
        name.Text(group);
        name.U8(end);
        return name;
    }
}
