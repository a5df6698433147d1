using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines.Common;

/// <summary>
/// Reads and writes the rows about the cluster's users. The default keyspace has their source, and every other keyspace
/// has a copy. ClusterUsers.md has the formats.
/// </summary>
public static class ClusterUsers
{
    /// <summary>The number of parts of a copy. A change of a user or a role replaces only its part.</summary>
    public const int Parts = 64;

    /// <summary>Added to the id of a kind, it selects the verifier of a user's old password.</summary>
    internal const int OfOldPassword = 0x4000;

    private const byte Source = 1;
    private const byte Copy = 2;
    internal const byte GrantsKind = (byte)'g';
    internal const byte VerifierKind = (byte)'v';
    private const byte RoleKind = (byte)'r';
    private const byte UserKind = (byte)'u';

    internal static ReadOnlySpan<byte> LockRow => [AuthStore.StateKind, Source];

    internal static ReadOnlySpan<byte> MarkRow => [AuthStore.StateKind, Copy];

    /// <summary>True for a row that has a meaning only in the default keyspace.</summary>
    public static bool IsSourceRow(ReadOnlySpan<byte> key) => key.StartsWith(LockRow);

    /// <summary>True for a row of a keyspace's copy, which no dump contains.</summary>
    public static bool IsCopiedRow(ReadOnlySpan<byte> key) => key.StartsWith(MarkRow);

    /// <summary>The grants of a role of the default keyspace.</summary>
    public static ImmutableArray<KeyspaceGrant> GrantsOf(IStoreReader source, string role)
    {
        ArgumentNullException.ThrowIfNull(source);
        return ReadGrants(source, GrantsRow(role));
    }

    /// <summary>The grants that a role gives. Under the lock, the role root administers every keyspace.</summary>
    public static ImmutableArray<KeyspaceGrant> GrantsOf(IStoreReader source, string role, bool isLocked) =>
        isLocked && role == KvUser.Root
            ? [new(KeyspaceGrant.All, KeyspaceRight.Admin, Prefix: "")]
            : GrantsOf(source, role);

    /// <summary>The grants of all roles of a user of the default keyspace, with those of root under the lock.</summary>
    public static ImmutableArray<KeyspaceGrant> GrantsOf(IStoreReader source, KvUser user, bool isLocked)
    {
        ArgumentNullException.ThrowIfNull(user);
        return [.. user.Roles.SelectMany(role => GrantsOf(source, role, isLocked)).Distinct()];
    }

    /// <summary>The part of a copy that holds the user or role with this name.</summary>
    public static int PartOf(string name) => (int)(Crc32C.Compute(Encoding.UTF8.GetBytes(name)) % Parts);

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

    /// <summary>The <see cref="KeyspaceList.LockVersion"/> that the operator's last unlock has released.</summary>
    public static ulong ReleasedLock(IStoreReader source)
    {
        ArgumentNullException.ThrowIfNull(source);
        return ReadLock(source)?.Released ?? 0;
    }

    /// <summary>The user of a keyspace's copy who logs in with this name; null if none counts.</summary>
    public static ClusterUser? Find(IStoreReader store, string name)
    {
        ArgumentNullException.ThrowIfNull(store);
        if (string.IsNullOrEmpty(name) || !Count(store)
            || !store.TryGet(CopiedRow(UserKind, name), out ReadOnlySpan<byte> value))
        {
            return null;
        }

        (CopiedUser user, long revision) = ReadUser(value);
        IEnumerable<KeyspaceGrant> grants = user.Roles.SelectMany(role => CopiedGrantsOf(store, role)).Distinct();
        return new(user.Name, user.Password, user.Verifier, [.. grants])
        {
            PasswordRevision = revision,
            History = user.History,
        };
    }

    /// <summary>The hash of some password in a keyspace's copy; empty if no user that counts has one.</summary>
    public static ReadOnlyMemory<byte> AnyPassword(IStoreReader store)
    {
        ArgumentNullException.ThrowIfNull(store);
        if (!Count(store)) { return default; }
        using ICursor cursor = store.OpenCursor([.. MarkRow, UserKind], [.. MarkRow, UserKind + 1]);
        for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next())
        {
            if (ReadUser(cursor.Value).User.Password is { IsEmpty: false } password) { return password; }
        }

        return default;
    }

    /// <summary>The user of a keyspace's copy with this <see cref="ClusterUser.QualifiedName"/>, or null.</summary>
    public static ClusterUser? FindQualified(IStoreReader store, string name) =>
        ClusterUser.IsQualified(name) ? Find(store, ClusterUser.Shown(name)) : null;

    /// <summary>Returns the names of the users that a keyspace has copied.</summary>
    internal static IEnumerable<string> CopiedNames(IStoreReader store)
    {
        using ICursor rows = store.OpenCursor([.. MarkRow, UserKind], [.. MarkRow, UserKind + 1]);
        for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next())
        {
            yield return ReadUser(rows.Value).User.Name;
        }
    }

    internal static ImmutableArray<KeyspaceGrant> CopiedGrantsOf(IStoreReader store, string role) =>
        ReadGrants(store, CopiedRow(RoleKind, role));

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
        if (grants.IsEmpty) { source.Delete(GrantsRow(role)); }
        else { source.Put(GrantsRow(role), ValueOf(grants).Written); }
    }

    internal static void WriteVerifier(IStoreWriter source, string user, int machine, ReadOnlySpan<byte> verifier)
    {
        ByteWriter value = AuthStore.NewValue();
        value.Bytes(verifier);
        source.Put([.. VerifierRows(user), .. MachineKey(machine)], value.Written);
    }

    /// <summary>Deletes the verifiers of a user, or with null those of all users.</summary>
    internal static void DeleteVerifiers(IStoreWriter source, string? user, bool onlyOld = false)
    {
        byte[] first = user is null ? [.. LockRow, VerifierKind] : VerifierRows(user);
        var rows = new List<byte[]>();
        byte[] lower = onlyOld ? [.. first, .. MachineKey(OfOldPassword)] : first;
        using (ICursor cursor = source.OpenCursor(lower, [.. first, 0xFF]))
        {
            for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next()) { rows.Add([.. cursor.Key]); }
        }

        foreach (byte[] row in rows) { source.Delete(row); }
    }

    internal static AccessVersion? ReadMark(IStoreReader store)
    {
        if (!store.TryGet(MarkRow, out ReadOnlySpan<byte> value)) { return null; }
        ByteReader reader = AuthStore.Begin(value);
        return AccessVersion.Read(ref reader);
    }

    /// <summary>Replaces parts of a keyspace's copy.</summary>
    /// <param name="store">The keyspace's store.</param>
    /// <param name="copy">The new mark and parts.</param>
    /// <param name="revision">The revision that new passwords get. Unknown old ones get the one before.</param>
    /// <returns>True if a user or role was added, changed or removed.</returns>
    internal static bool WriteCopy(IStoreWriter store, KvCommand.UsersCopy copy, long revision)
    {
        var old = new SortedDictionary<byte[], byte[]>(
            Comparer<byte[]>.Create(static (left, right) => left.AsSpan().SequenceCompareTo(right)));
        for (byte part = 0; part < Parts; part++)
        {
            if ((copy.Parts & (1UL << part)) == 0) { continue; }
            foreach (byte kind in (byte[])[ClusterKeys.Kind, RoleKind, UserKind])
            {
                using ICursor rows = store.OpenCursor([.. MarkRow, kind, part], [.. MarkRow, kind, (byte)(part + 1)]);
                for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next())
                {
                    old[[.. rows.Key]] = [.. rows.Value];
                }
            }
        }

        bool hasChanged = false;
        long tokensSince = AuthStore.ReadState(store).TokensSince;
        foreach (CopiedUser user in copy.Users)
        {
            byte[] row = CopiedRow(UserKind, user.Name);
            (CopiedUser? known, long since) = old.TryGetValue(row, out byte[]? stored) ? ReadUser(stored) : default;
            Replace(row, ValueOf(user, known, since, revision, tokensSince));
        }

        foreach (AccessKey key in copy.Keys) { Replace(CopiedRow(ClusterKeys.Kind, key.Id), ClusterKeys.ValueOf(key)); }
        foreach (CopiedRole role in copy.Roles) { Replace(CopiedRow(RoleKind, role.Name), ValueOf(role.Grants)); }
        foreach (byte[] row in old.Keys) { store.Delete(row); }
        ByteWriter mark = AuthStore.NewValue();
        copy.Mark.Write(mark);
        store.Put(MarkRow, mark.Written);
        return hasChanged || old.Count > 0;

        void Replace(byte[] row, ByteWriter value)
        {
            if (old.Remove(row, out byte[]? stored) && value.Written.SequenceEqual(stored)) { return; }
            store.Put(row, value.Written);
            hasChanged = true;
        }
    }

    // A kind whose protocol has users of its own must also ask whether those require a login.
    private static bool Count(IStoreReader store) =>
        AuthStore.ReadState(store) is { HasCopy: true } and ({ TrustsCluster: true } or { IsEnabled: false });

    private static (CopiedUser User, long PasswordRevision) ReadUser(ReadOnlySpan<byte> value)
    {
        ByteReader reader = AuthStore.Begin(value);
        long passwordRevision = (long)reader.VarUInt();
        var user = CopiedUser.Read(ref reader);
        if (reader.Remaining > 0) { user = user with { History = PasswordHistory.Read(ref reader) }; }
        return (user, passwordRevision);
    }

    // A password that the keyspace knows keeps its revision, and thereby its sessions.
    private static ByteWriter ValueOf(CopiedUser user, CopiedUser? known, long since, long revision, long tokensSince)
    {
        (PasswordHistory? history, OldPassword? before) = (user.History, known?.History?.Old);
        bool isKnown = AreEqual(known?.Password, user.Password);
        if (history?.Old is { } old)
        {
            isKnown &= AreEqual(before?.Hash, old.Hash);
            long ofOld = isKnown ? before!.Revision : AreEqual(known?.Password, old.Hash) ? since : revision - 1;
            history = history with { Old = old with { Revision = ofOld } };
        }
        else if (before is not null && tokensSince >= since) { isKnown = false; } // See PasswordRules.Retire.

        ByteWriter value = AuthStore.NewValue();
        value.VarUInt((ulong)(isKnown ? since : revision));
        user.Write(value);
        history?.Write(value);
        return value;

        static bool AreEqual(ReadOnlyMemory<byte>? one, ReadOnlyMemory<byte> other) =>
            one?.Span.SequenceEqual(other.Span) == true;
    }

    private static ByteWriter ValueOf(ImmutableArray<KeyspaceGrant> grants)
    {
        ByteWriter value = AuthStore.NewValue(hasNarrowGrants: grants.Any(static grant => grant.IsNarrow));
        KeyspaceGrant.WriteAll(value, grants);
        return value;
    }

    private static ImmutableArray<KeyspaceGrant> ReadGrants(IStoreReader store, byte[] row)
    {
        if (!store.TryGet(row, out ReadOnlySpan<byte> value)) { return []; }
        ByteReader reader = AuthStore.Begin(value);
        return KeyspaceGrant.ReadAll(ref reader);
    }

    internal static byte[] CopiedRow(byte kind, string name) =>
        [.. MarkRow, kind, (byte)PartOf(name), .. Encoding.UTF8.GetBytes(name)];

    private static byte[] GrantsRow(string role) => [.. LockRow, GrantsKind, .. Encoding.UTF8.GetBytes(role)];

    // The byte FF ends the name, because UTF-8 has none.
    private static byte[] VerifierRows(string user) =>
        [.. LockRow, VerifierKind, .. Encoding.UTF8.GetBytes(user), 0xFF];

    private static byte[] MachineKey(int machine) => [(byte)((machine >> 8) & 0x7F), (byte)(machine & 0xFF)];
}
