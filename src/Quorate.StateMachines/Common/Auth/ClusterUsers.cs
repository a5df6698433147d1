using System.Collections.Immutable;
using System.Text;
using Quorate.Core;

namespace Quorate.StateMachines.Common;

/// <summary>
/// Reads and writes the rows about the cluster's users. The default keyspace has their source, and every other keyspace
/// has a copy. ClusterUsers.md has the formats.
/// </summary>
public static class ClusterUsers
{
    private const byte Source = 1;
    private const byte Copy = 2;
    private const byte GrantsKind = (byte)'g';
    private const byte VerifierKind = (byte)'v';

    private static ReadOnlySpan<byte> LockRow => [AuthStore.StateKind, Source];

    private static ReadOnlySpan<byte> MarkRow => [AuthStore.StateKind, Copy];

    /// <summary>True for a row that has a meaning only in the default keyspace.</summary>
    public static bool IsSourceRow(ReadOnlySpan<byte> key) => key.StartsWith(LockRow);

    /// <summary>True for a row of a keyspace's copy, which no dump contains.</summary>
    public static bool IsCopiedRow(ReadOnlySpan<byte> key) => key.StartsWith(MarkRow);

    /// <summary>The grants of a role of the default keyspace.</summary>
    public static ImmutableArray<KeyspaceGrant> GrantsOf(IStoreReader source, string role)
    {
        ArgumentNullException.ThrowIfNull(source);
        if (!source.TryGet(GrantsRow(role), out ReadOnlySpan<byte> value)) { return []; }
        ByteReader reader = AuthStore.Begin(value);
        return KeyspaceGrant.ReadAll(ref reader);
    }

    /// <summary>The grants of all roles of a user of the default keyspace, with those of root under the lock.</summary>
    public static ImmutableArray<KeyspaceGrant> GrantsOf(IStoreReader source, KvUser user, bool isLocked)
    {
        ArgumentNullException.ThrowIfNull(user);
        return isLocked && user.IsRoot
            ? [new(KeyspaceGrant.All, KeyspaceRight.Admin, Prefix: "")]
            : [.. user.Roles.SelectMany(role => GrantsOf(source, role)).Distinct()];
    }

    /// <summary>A cluster user's password in the form of a kind; empty if none is stored.</summary>
    public static ReadOnlyMemory<byte> VerifierOf(IStoreReader source, KvUser user, int machine)
    {
        ArgumentNullException.ThrowIfNull(source);
        ArgumentNullException.ThrowIfNull(user);
        if (!source.TryGet([.. VerifierRows(user.Name), .. MachineKey(machine)], out ReadOnlySpan<byte> value))
        {
            return default;
        }

        ByteReader reader = AuthStore.Begin(value);
        return reader.Bytes().ToArray();
    }

    /// <summary>The <see cref="KeyspaceList.LockId"/> that the operator's last unlock has released.</summary>
    public static ulong ReleasedLock(IStoreReader source)
    {
        ArgumentNullException.ThrowIfNull(source);
        return ReadLock(source)?.Released ?? 0;
    }

    /// <summary>The user of a keyspace's copy who logs in with this name; null if none counts.</summary>
    public static ClusterUser? Find(IStoreReader store, string name)
    {
        ArgumentNullException.ThrowIfNull(store);
        return !string.IsNullOrEmpty(name) && Count(store) && store.TryGet(UserRow(name), out ReadOnlySpan<byte> value)
            ? ReadUser(value)
            : null;
    }

    /// <summary>The hash of some password in a keyspace's copy; empty if no user that counts has one.</summary>
    public static ReadOnlyMemory<byte> AnyPassword(IStoreReader store)
    {
        ArgumentNullException.ThrowIfNull(store);
        if (!Count(store)) { return default; }
        using ICursor cursor = OpenUsers(store);
        for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next())
        {
            if (ReadUser(cursor.Value).Password is { IsEmpty: false } password) { return password; }
        }

        return default;
    }

    /// <summary>The user of a keyspace's copy with this <see cref="ClusterUser.QualifiedName"/>, or null.</summary>
    public static ClusterUser? FindQualified(IStoreReader store, string name) =>
        ClusterUser.IsQualified(name) ? Find(store, ClusterUser.Shown(name)) : null;

    internal static (bool IsLocked, ulong Released)? ReadLock(IStoreReader source)
    {
        if (!source.TryGet(LockRow, out ReadOnlySpan<byte> value)) { return null; }
        ByteReader reader = AuthStore.Begin(value);
        return (reader.Bool(), reader.U64());
    }

    internal static void WriteLock(IStoreWriter source, bool isLocked, ulong released)
    {
        ByteWriter value = AuthStore.NewValue();
        value.Bool(isLocked);
        value.U64(released);
        source.Put(LockRow, value.Written);
    }

    internal static void WriteGrants(IStoreWriter source, string role, ImmutableArray<KeyspaceGrant> grants)
    {
        ByteWriter value = AuthStore.NewValue();
        KeyspaceGrant.WriteAll(value, grants);
        if (grants.IsEmpty) { source.Delete(GrantsRow(role)); }
        else { source.Put(GrantsRow(role), value.Written); }
    }

    internal static void WriteVerifier(IStoreWriter source, string user, int machine, ReadOnlySpan<byte> verifier)
    {
        ByteWriter value = AuthStore.NewValue();
        value.Bytes(verifier);
        source.Put([.. VerifierRows(user), .. MachineKey(machine)], value.Written);
    }

    /// <summary>Deletes the verifiers of a user, or with null those of all users.</summary>
    internal static void DeleteVerifiers(IStoreWriter source, string? user)
    {
        byte[] first = user is null ? [.. LockRow, VerifierKind] : VerifierRows(user);
        var rows = new List<byte[]>();
        using (ICursor cursor = source.OpenCursor(first, [.. first, 0xFF]))
        {
            for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next()) { rows.Add([.. cursor.Key]); }
        }

        foreach (byte[] row in rows) { source.Delete(row); }
    }

    internal static AccessMark? ReadMark(IStoreReader store)
    {
        if (!store.TryGet(MarkRow, out ReadOnlySpan<byte> value)) { return null; }
        ByteReader reader = AuthStore.Begin(value);
        return AccessMark.Read(ref reader);
    }

    /// <summary>Replaces a keyspace's copy.</summary>
    /// <param name="store">The keyspace's store.</param>
    /// <param name="mark">The mark of the new copy.</param>
    /// <param name="users">Its users.</param>
    /// <param name="revision">The revision that new passwords get.</param>
    /// <returns>True if a user was added, changed or removed.</returns>
    internal static bool WriteCopy(
        IStoreWriter store, AccessMark mark, ImmutableArray<ClusterUser> users, long revision)
    {
        var old = new SortedDictionary<string, ClusterUser>(StringComparer.Ordinal);
        using (ICursor cursor = OpenUsers(store))
        {
            for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next())
            {
                ClusterUser user = ReadUser(cursor.Value);
                old[user.Name] = user;
            }
        }

        bool hasChanged = false;
        foreach (ClusterUser user in users)
        {
            bool keepsPassword = old.Remove(user.Name, out ClusterUser? known)
                && known.Password.Span.SequenceEqual(user.Password.Span);
            ByteWriter row = Encode(user, keepsPassword ? known!.PasswordRevision : revision);
            if (keepsPassword && row.Written.SequenceEqual(Encode(known!, known!.PasswordRevision).Written))
            {
                continue;
            }

            store.Put(UserRow(user.Name), row.Written);
            hasChanged = true;
        }

        foreach (string name in old.Keys) { store.Delete(UserRow(name)); }
        ByteWriter value = AuthStore.NewValue();
        mark.Write(value);
        store.Put(MarkRow, value.Written);
        return hasChanged || old.Count > 0;
    }

    // A kind whose protocol has users of its own must also ask whether those require a login.
    private static bool Count(IStoreReader store) =>
        AuthStore.ReadState(store) is { HasCopy: true } and ({ TrustsCluster: true } or { IsEnabled: false });

    private static ICursor OpenUsers(IStoreReader store) =>
        store.OpenCursor([.. MarkRow, 0], [AuthStore.StateKind, Copy + 1]);

    private static ByteWriter Encode(ClusterUser user, long passwordRevision)
    {
        ByteWriter value = AuthStore.NewValue();
        value.VarUInt((ulong)passwordRevision);
        user.Write(value);
        return value;
    }

    private static ClusterUser ReadUser(ReadOnlySpan<byte> value)
    {
        ByteReader reader = AuthStore.Begin(value);
        long passwordRevision = (long)reader.VarUInt();
        return ClusterUser.Read(ref reader) with { PasswordRevision = passwordRevision };
    }

    private static byte[] UserRow(string name) => [.. MarkRow, .. Encoding.UTF8.GetBytes(name)];

    private static byte[] GrantsRow(string role) => [.. LockRow, GrantsKind, .. Encoding.UTF8.GetBytes(role)];

    // The byte FF ends the name, because UTF-8 has none.
    private static byte[] VerifierRows(string user) =>
        [.. LockRow, VerifierKind, .. Encoding.UTF8.GetBytes(user), 0xFF];

    private static byte[] MachineKey(int machine) => [(byte)((machine >> 8) & 0x7F), (byte)(machine & 0xFF)];
}
