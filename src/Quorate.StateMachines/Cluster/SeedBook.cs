using System.Security.Cryptography;
using System.Text;
using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines.Cluster;

/// <summary>
/// Remembers which steps of seed files have been applied, and lets one starting member at a time apply others.
/// </summary>
/// <remarks>
/// Command: format u8 | kind u8 | member u64 | releases u8 | ids. Reply: u8, 1 if the member had the lease.
/// The lease: u8 (0x1E); member u64 | end varint. An applied step: u8 (0x1E) | id; format u8 (1).
/// A step in a restored data directory: 0F FF 02 | id; format u8 (1). Only that range moves to the cluster's group.
/// </remarks>
public static class SeedBook
{
    /// <summary>The length of a step's id.</summary>
    public const int IdBytes = 16;

    /// <summary>How long the lease lasts after each command of its holder.</summary>
    public const int LeaseMilliseconds = 10_000;

    /// <summary>The type of the step that creates a user.</summary>
    public const string UserStep = "user";

    /// <summary>In <see cref="UnrecordedMark"/>, this stands for all keyspaces, even deleted ones.</summary>
    public const string WholeCluster = "*";

    private const byte Kind = 0x1E;
    private const int MaxBackedUpBytes = 256 * 1024;
    private const int MarkZeros = 8;

    private static ReadOnlySpan<byte> Restored => [0x0F, 0xFF, 0x02];

    /// <summary>Returns the id of a step. Clusters and backups store these ids, so they must never change.</summary>
    public static byte[] IdOf(string keyspace, string type, string scope, string name, string detail) =>
        SHA256.HashData(Encoding.UTF8.GetBytes($"{keyspace}\0{type}\0{scope}\0{name}\0{detail}"))[..IdBytes];

    /// <summary>Returns the id which says that a keyspace was restored without the steps of its source.</summary>
    public static byte[] UnrecordedMark(string keyspace) =>
        [.. new byte[MarkZeros], .. IdOf(keyspace, "", "", "", "").AsSpan(MarkZeros)];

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
    public static bool Contains(IStoreReader store, ReadOnlySpan<byte> id) =>
        store.TryGet([Kind, .. id], out _) || store.TryGet([.. Restored, .. id], out _);

    /// <summary>True if any step has been applied.</summary>
    public static bool HasSteps(IStoreReader store) => Ids(store).Any(static id => !IsMark(id));

    /// <summary>True if the bytes are one <see cref="UnrecordedMark"/>.</summary>
    public static bool IsMark(ReadOnlySpan<byte> id) =>
        id.Length == IdBytes && !id[..MarkZeros].ContainsAnyExcept((byte)0);

    /// <summary>Returns all ids in a row, for a backup. Returns null if they are too many.</summary>
    public static byte[]? ReadAll(IStoreReader store)
    {
        byte[] all = [.. Ids(store).Take((MaxBackedUpBytes / IdBytes) + 1).SelectMany(static id => id)];
        return IsRecord(all) ? all : null;
    }

    /// <summary>True if <see cref="ReadAll"/> could have returned these bytes.</summary>
    public static bool IsRecord(ReadOnlySpan<byte> ids) => ids.Length % IdBytes == 0 && ids.Length <= MaxBackedUpBytes;

    /// <summary>True if a member has taken the lease and not released it. It may have expired.</summary>
    public static bool IsLeased(IStoreReader store) => store.TryGet([Kind], out _);

    /// <summary>Writes ids to the first shard of a new data directory.</summary>
    internal static void WriteRestored(IStoreWriter store, byte[] ids)
    {
        foreach (byte[] id in ids.Chunk(IdBytes)) { store.Put([.. Restored, .. id], [1]); }
    }

    /// <summary>Applies a command and answers it. Returns false if it is not a valid one of this book.</summary>
    internal static bool TryApply(in CommittedCommand command, IStoreWriter store, ByteWriter reply)
    {
        const int Head = sizeof(ulong) + 1;
        if (command.Payload is not [KvCommand.Format, (byte)KvCommand.Kind.SeedProgress, .. var body]
            || body.Length % IdBytes != Head || command.Level < FeatureLevel.SeedFiles)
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

    private static IEnumerable<byte[]> Ids(IStoreReader store)
    {
        foreach (byte[] prefix in (byte[][])[[Kind], [.. Restored]])
        {
            byte[] lower = [.. prefix, 0];
            byte[] upper = [.. prefix[..^1], (byte)(prefix[^1] + 1)];
            using ICursor cursor = store.OpenCursor(lower, upper);
            for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next())
            {
                yield return cursor.Key[prefix.Length..].ToArray();
            }
        }
    }
}
