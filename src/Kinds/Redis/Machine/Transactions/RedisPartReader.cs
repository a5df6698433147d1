using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Machine;

/// <summary>Runs the parts of a Redis shard whose commands are all read-only.</summary>
internal sealed class RedisPartReader : IPartReader
{
    /// <inheritdoc/>
    public bool RunsScript(ReadOnlyMemory<byte> part) =>
        RedisPart.Decode(part)?.Steps.OfType<PartStep.Command>()
            .Any(static one => CommandTable.Resolve(one.Words)?.HasAny(CommandTraits.Scripting) == true) == true;

    /// <inheritdoc/>
    public ITransactionParts Open(in CommittedCommand command, IStoreWriter store, SlotRange slots)
    {
        var machine = new RedisMachine(new KeyCacheMemory(bytes: 0, secret: default));
        machine.SetInitialSlots(slots);
        ITransactionParts parts = machine.OpenForRead(store)!;
        machine.BeginWithoutSteps(command, store);
        return parts;
    }

    /// <inheritdoc/>
    /// <remarks>A flush and a swap only change the numbers of databases. A conversion moves keys at any time.</remarks>
    public ulong LayoutOf(IReadView view)
    {
        if (StateHead.Read(view) is not { } head) { return 0; }
        var layout = new ByteWriter(64);
        for (int i = 0; i < StateHead.Databases; i++) { layout.VarUInt(head[i].Number); }
        layout.VarUInt(WatchBook.CountSwaps(view));
        layout.Bool(head.IsSharded);
        if (head.IsConverting) { layout.VarUInt(view.AppliedIndex.Value); }
        return (ulong)(SipHash.Compute(layout.Written, head.Secret) >> 64);
    }
}
