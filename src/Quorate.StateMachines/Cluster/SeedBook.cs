using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines.Cluster;

/// <summary>
/// Remembers which steps of seed files have been applied, and lets one starting member at a time apply others.
/// </summary>
/// <remarks>
/// Command: format u8 | kind u8 | member u64 | releases u8 | ids. Reply: u8, 1 if the member had the lease.
/// The lease: u8 (0x1E); member u64 | end varint. An applied step: u8 (0x1E) | id; format u8 (1).
/// </remarks>
public static class SeedBook
{
    /// <summary>The length of a step's id.</summary>
    public const int IdBytes = 16;

    /// <summary>How long the lease lasts after each command of its holder.</summary>
    public const int LeaseMilliseconds = 10_000;

    private const byte Kind = 0x1E;

    /// <summary>Returns the command that takes or renews the lease, records steps, and may then release it.</summary>
    public static ReadOnlyMemory<byte> Command(NodeId member, IEnumerable<byte[]> ids, bool releases = false)
    {
        var command = new ByteWriter();
        command.Raw([KvCommand.Format, (byte)KvCommand.Kind.SeedProgress]);
        command.U64(member.Value);
        command.Bool(releases);
        foreach (byte[] id in ids) { command.Raw(id); }
        return command.WrittenMemory;
    }

    /// <summary>True if a step has been applied.</summary>
    public static bool Contains(IStoreReader store, ReadOnlySpan<byte> id) => store.TryGet([Kind, .. id], out _);

    /// <summary>True if a member has taken the lease and not released it. It may have expired.</summary>
    public static bool IsLeased(IStoreReader store) => store.TryGet([Kind], out _);

    /// <summary>Applies a command and answers it. Returns false if it is not a valid one of this book.</summary>
    internal static bool TryApply(in CommittedCommand command, IStoreWriter store, ByteWriter reply)
    {
        const int Head = sizeof(ulong) + 1;
        if (command.Payload is not [KvCommand.Format, (byte)KvCommand.Kind.SeedProgress, .. var body]
            || body.Length % IdBytes != Head || command.Level < FeatureLevel.FifthRelease)
        {
            return false;
        }

        ulong member = new ByteReader(body).U64();
        bool isFree = !store.TryGet([Kind], out ReadOnlySpan<byte> value);
        var held = new ByteReader(value);
        bool isGranted = isFree || held.U64() == member || held.VarInt() <= command.Clock;
        reply.Bool(isGranted);
        if (!isGranted) { return true; }
        for (int at = Head; at < body.Length; at += IdBytes) { store.Put([Kind, .. body.Slice(at, IdBytes)], [1]); }
        var lease = new ByteWriter();
        lease.U64(member);
        lease.VarInt(command.Clock + LeaseMilliseconds);
        if (body[Head - 1] == 0) { store.Put([Kind], lease.Written); }
        else { store.Delete([Kind]); }
        return true;
    }
}
