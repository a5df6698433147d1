using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Items;

namespace Quorate.DynamoDb.Machine.Transactions;

/// <summary>
/// Applies all writes or none, in a shard or site that has all slots. The reply is Ok or ConditionFailed with a result
/// for each write, or a refusal of the whole. After its first split, a shard only repeats its earlier replies.
/// </summary>
/// <param name="Writes">The writes and condition checks, each of another item.</param>
/// <param name="Invocation">The ClientRequestToken.</param>
public sealed record TransactItems(ImmutableArray<ItemWrite> Writes, Invocation? Invocation = null) : TableCommand
{
    /// <summary>The maximum number of writes.</summary>
    public const int MaxWrites = 100;

    /// <summary>The maximum size of the items that a transaction writes or returns.</summary>
    public const int MaxBytes = 4 * 1024 * 1024;

    /// <summary>The message for a transaction that exceeds that size.</summary>
    public const string TooLarge = "Transaction request cannot be larger than 4 MB";

    // All tokens share one slot, where every reuse is noticed. No split takes it from the first shard.
    private const int TokenSlot = 0;

    internal override CommandCode Code => CommandCode.TransactItems;

    /// <summary>Whether a token may have been used before the first split; null if the view precedes that.</summary>
    public static bool? PrecedesSplit(IStoreReader firstShard, Invocation token) =>
        TableHead.Read(firstShard).IsSharded ? InvocationBook.Has(firstShard, TokenSlot, token) : null;

    internal static TransactItems Read(ref ByteReader from) =>
        new(from.List(MaxWrites, ItemWrite.Read), from.Optional(Invocation.Read));

    internal override void WriteFields(ByteWriter to)
    {
        to.List(Writes, static (write, writer) => write.Write(writer));
        to.Optional(Invocation, static (invocation, writer) => invocation.Write(writer));
    }

    internal override void Prefetch(TableState state, IStoreReader store)
    {
        foreach (ItemWrite write in Writes) { state.Items.Prefetch(write, store); }
    }

    internal override TableReply Apply(TableState state)
    {
        if (state.Head.IsSharded && state.Level < FeatureLevel.KeyspaceGrowth) { return new(ReplyStatus.Malformed); }
        if (state.Invocations.Find(TokenSlot, Invocation) is { } earlier) { return earlier; }
        if (state.Head.IsSharded) { return new(ReplyStatus.Moved); }
        if (WriteSet.Locate(state, Writes, out WriteSet set) is { } refusal) { return refusal; }
        if (set.Writes.Any(write => state.Items.IsLocked(write.Row))) { return new(ReplyStatus.Locked); }
        TableReply reply = set.Run(commits: true);
        state.Invocations.Record(TokenSlot, Invocation, reply);
        return reply;
    }
}
