using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines.Common;

/// <summary>The first byte of the reply to a <see cref="ResetCommand"/>. No other reply begins like it.</summary>
public enum ResetStatus : byte
{
    /// <summary>The command is applied. What the sender must pass on follows.</summary>
    Done = 0xD0,

    /// <summary>A transaction is prepared in the shard, so nothing has changed.</summary>
    Busy = 0xD1,

    /// <summary>Only the cluster's lock was released. Spread that, and repeat the command.</summary>
    Unlocked = 0xD2,

    /// <summary>The shard lacks the baseline that the command requires, so nothing has changed.</summary>
    NoBaseline = 0xD3,
}

/// <summary>Returns a shard of any kind to its <see cref="Baseline"/>, or records that baseline.</summary>
/// <param name="Id">Identifies the reset, so that a repetition deletes nothing. 0 records the baseline.</param>
/// <param name="Seed">Identifies the seed. The baseline of another seed counts as none.</param>
public sealed record ResetCommand(ulong Id, ulong Seed)
{
    /// <summary>The cluster's <see cref="KeyspaceList.LockVersion"/>.</summary>
    public ulong LockId { get; init; }

    /// <summary>True if a shard without a baseline must refuse, because it would lose its lock.</summary>
    public bool NeedsBaseline { get; init; }

    /// <summary>Bytes that are stored with a baseline, and begin the reply to each reset.</summary>
    public ReadOnlyMemory<byte> Note { get; init; }

    /// <summary>The replies of shards that relay events. They name the events that must no longer arrive.</summary>
    public ImmutableArray<byte> Fences { get; init; } = [];

    /// <summary>True if the bytes are meant as such a command.</summary>
    public static bool Is(ReadOnlySpan<byte> command) => command is [KvCommand.Format, (byte)KvCommand.Kind.Reset, ..];

    /// <summary>Returns the command's bytes.</summary>
    public byte[] Encode()
    {
        var to = new ByteWriter();
        to.Raw([KvCommand.Format, (byte)KvCommand.Kind.Reset]);
        to.U64(Id);
        to.U64(Seed);
        to.U64(LockId);
        to.Bool(NeedsBaseline);
        to.Bytes(Note.Span);
        to.Bytes(Fences.AsSpan());
        return to.ToArray();
    }

    /// <summary>Returns null for another or a malformed command, and below the feature level.</summary>
    internal static ResetCommand? Read(in CommittedCommand command)
    {
        if (!Is(command.Payload) || command.Level < FeatureLevel.Resets) { return null; }
        var from = new ByteReader(command.Payload[2..]);
        var reset = new ResetCommand(from.U64(), from.U64())
        {
            LockId = from.U64(),
            NeedsBaseline = from.Bool(),
            Note = from.Bytes().ToArray(),
            Fences = [.. from.Bytes()],
        };
        return from.AtEnd ? reset : null;
    }
}
