using Quorate.Core;

namespace Quorate.Replication;

/// <summary>Why a shard should be split.</summary>
public enum SplitReason : byte
{
    /// <summary>The shard's size has reached <see cref="SplitPolicy.Bytes"/>.</summary>
    Size = 0,

    /// <summary>The shard's write rate has stayed above <see cref="SplitPolicy.BytesPerSecond"/>.</summary>
    Load = 1,
}

/// <summary>An automatic split that a shard's leader proposes in its load report.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="LastSlot">
/// The shard's last slot when it was measured. Any split changes the last slot, which invalidates the proposal.
/// </param>
/// <param name="Slot">The first slot of the new shard.</param>
/// <param name="Reason">Why the shard should be split.</param>
/// <param name="Amount">
/// The shard's size in bytes, or its write rate in bytes per second, depending on the reason.
/// </param>
public sealed record SplitProposal(ShardId Shard, int LastSlot, int Slot, SplitReason Reason, long Amount)
{
    internal const int MinEncodedBytes = 5;

    internal void Write(ByteWriter writer)
    {
        writer.VarUInt(Shard.Value);
        writer.VarUInt((ulong)LastSlot);
        writer.VarUInt((ulong)Slot);
        writer.VarUInt((ulong)Reason);
        writer.VarInt(Amount);
    }

    internal static SplitProposal Read(ref ByteReader reader) => new(
        new(reader.VarUInt()), reader.ReadCount(SlotRange.Count - 1), reader.ReadCount(SlotRange.Count - 1),
        (SplitReason)reader.ReadCount((int)SplitReason.Load), reader.VarInt());
}
