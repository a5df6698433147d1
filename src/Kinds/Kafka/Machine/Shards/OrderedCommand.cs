using Quorate.Core;

namespace Quorate.Kafka.Machine.Shards;

/// <summary>
/// A command that standby members apply only after some entries of other shards, which were committed before it was
/// proposed. count varuint | each: shard u64, index u64 | the command. A shard with partitions appends the index of the
/// command's own entry to the reply, as a u64. It needs <see cref="FeatureLevel.StandbyMembers"/>.
/// </summary>
public static class OrderedCommand
{
    /// <summary>First byte of the command. If there is a sender, that comes first.</summary>
    internal const byte Number = 0x56;

    private const int EntryBytes = 2 * sizeof(ulong);

    /// <summary>Writes what precedes the command. Without entries, it writes nothing.</summary>
    public static void Begin(ByteWriter to, (ShardId Shard, LogIndex Index)[] after)
    {
        if (after.Length == 0) { return; }
        to.U8(Number);
        to.VarUInt((ulong)after.Length);
        foreach ((ShardId shard, LogIndex index) in after)
        {
            to.U64(shard.Value);
            to.U64(index.Value);
        }
    }

    /// <summary>Reads the index at the end of the reply of a shard with partitions.</summary>
    public static LogIndex IndexIn(ReadOnlySpan<byte> reply) =>
        new(new ByteReader(reply[Math.Max(0, reply.Length - sizeof(ulong))..]).U64());

    /// <summary>Moves on to the inner command, if this is an ordered one.</summary>
    internal static void Skip(ref ByteReader command)
    {
        ByteReader rest = command;
        if (rest.U8() != Number) { return; }
        int count = rest.ReadCount(rest.Remaining / EntryBytes);
        _ = rest.Raw(count * EntryBytes);
        command = rest;
    }

    /// <summary>False if the command names an entry that another shard has yet to apply.</summary>
    internal static bool IsInTurn(ByteReader command, IStandbyShards others)
    {
        if (command.U8() != Number) { return true; }
        for (int left = command.ReadCount(command.Remaining / EntryBytes); left > 0; left--)
        {
            var shard = new ShardId(command.U64());
            var index = new LogIndex(command.U64());
            if (!others.IsSatisfied(shard, new(index))) { return false; }
        }

        return true;
    }
}
