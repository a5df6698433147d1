using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// The first shard's record of whether the members must register all their subscriptions in every shard. Scripts that
/// cannot leave their shard need that to count receivers. Messages.md describes the design.
/// </summary>
public static class SubscriberCopies
{
    /// <summary>The command that asks the members for the copies.</summary>
    public static byte[] RequestCommand() => [OutboxFormat.Format, OutboxFormat.Copy];

    /// <summary>The command with which a member reports that it keeps them from now on.</summary>
    public static byte[] ConfirmCommand(NodeId member) => [.. RequestCommand(), .. Row(member.Value).AsSpan(2)];

    /// <summary>True once the copies have been requested.</summary>
    public static bool AreRequested(IStoreReader first) => first.TryGet(RequestRow, out _);

    /// <summary>True if a member had subscribers at the request, and has not confirmed it.</summary>
    public static bool AreOwedBy(IStoreReader first, NodeId member) => first.TryGet(Row(member.Value), out _);

    /// <summary>True if every shard counts the subscribers of all members whose leases last.</summary>
    public static bool AreComplete(IStoreReader first) =>
        AreRequested(first) && !new SubscriberTable(first).Members.Any(member => AreOwedBy(first, member));

    /// <summary>Applies either command. Returns true for the first request.</summary>
    internal static bool Apply(ReadOnlySpan<byte> member, IStoreWriter first)
    {
        if (!member.IsEmpty) { first.Delete([.. RequestRow, .. member]); }
        if (AreRequested(first)) { return false; }
        first.Put(RequestRow, [1]);
        foreach (NodeId owing in new SubscriberTable(first).Members) { first.Put(Row(owing.Value), [1]); }
        return true;
    }

    private static ReadOnlySpan<byte> RequestRow => [0x03, (byte)'Y'];

    private static byte[] Row(ulong member)
    {
        byte[] row = [.. RequestRow, .. new byte[sizeof(ulong)]];
        BinaryPrimitives.WriteUInt64BigEndian(row.AsSpan(2), member);
        return row;
    }
}
