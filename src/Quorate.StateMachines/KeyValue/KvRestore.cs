using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.StateMachines.KeyValue;

/// <summary>
/// Fills a running etcd store that was never written. The store stays at revision 1 meanwhile, so no reader sees the
/// versions, and the dump's users wait under other keys. One entry then changes both. Formats.md has the records.
/// </summary>
internal sealed class KvRestore : IRestoreRules
{
    /// <summary>The first byte of the progress record, and of the users that wait.</summary>
    public const byte Kind = 0x1A;

    // The work of one step. Every replica must do the same, so these are part of the format.
    private const int StepRecords = 10_000;
    private const int StepBytes = 4 * 1024 * 1024;
    private const int MaxUserBytes = 32 * 1024 * 1024; // One entry moves all users.
    private const byte Format = 1;

    private KvRestore()
    {
    }

    /// <summary>It has no state outside the store.</summary>
    public static KvRestore Rules { get; } = new();

    /// <inheritdoc/>
    public bool StaysOpen => true;

    // The key of a record that exists if the dump has brought outcomes of transactions.
    private static ReadOnlySpan<byte> HasOutcomes => [Kind, AuthStore.TokenKind];

    /// <summary>True while the store holds a part of a dump.</summary>
    public static bool IsRunning(IStoreReader store) => store.TryGet([Kind], out _);

    /// <summary>True for the commands that would change what the restore replaces. Logins continue.</summary>
    public static bool Refuses(KvCommand.Kind command) => command is (< KvCommand.Kind.Alarm
        and not (KvCommand.Kind.TokenAdd or KvCommand.Kind.TokenRenew or KvCommand.Kind.VerifierSet)
        and not KvCommand.Kind.KeyspacesLock) || TransactionCommand.BeginsWork([KvCommand.Format, (byte)command]);

    /// <inheritdoc/>
    public bool IsUnused(IStoreReader store)
    {
        using ICursor leases = store.OpenCursor(LeaseStore.Lower, LeaseStore.Upper);
        return KvMeta.Read(store) is { Current: 1, HasLocks: false } && !leases.SeekFirst()
            && TransactionHead.Read(store).Records == 0;
    }

    /// <inheritdoc/>
    public void Begin(IStoreWriter store) => new Progress(UserBytes: 0, [VersionKeys.Kind]).Write(store);

    /// <inheritdoc/>
    public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, IStoreWriter store)
    {
        if (!KvDumpContent.IsRestorable(key, value)) { throw new InvalidDataException("A record is malformed."); }
        if (VersionKeys.IsVersion(key))
        {
            KvImport.WriteVersion(store, key, value);
        }
        else if (LeaseStore.IsRecord(key, out long id))
        {
            AddLease(store, id, LeaseStore.ReadValue(id, value).Seconds);
        }
        else if (key.SequenceEqual(RevisionGaps.Key))
        {
            store.Put(key, value);
        }
        else if (key.StartsWith(TransactionRows.Outcomes))
        {
            store.Put(key, value);
            store.Put(HasOutcomes, [Format]);
        }
        else
        {
            Progress progress = Progress.Read(store);
            long bytes = progress.UserBytes + key.Length + value.Length;
            if (bytes > MaxUserBytes) { throw new InvalidDataException("The users are too large."); }
            (progress with { UserBytes = bytes }).Write(store);
            store.Put([Kind, .. key], value);
        }
    }

    /// <inheritdoc/>
    /// <remarks>The leases begin last, so that they lose as little of their time as possible.</remarks>
    public bool BuildDerivedState(in RestorePoint point, long clock, IStoreWriter store)
    {
        Progress progress = Progress.Read(store);
        byte[]? next = progress.Next[0] switch
        {
            VersionKeys.Kind => Attach(store, progress.Next, point.Revision)
                ?? (store.TryGet(HasOutcomes, out _) ? TransactionRows.Outcomes : LeaseStore.Lower).ToArray(),
            AuthStore.TokenKind => DateOutcomes(store, progress.Next, clock) ?? LeaseStore.Lower.ToArray(),
            _ => StartLeases(store, progress.Next, clock),
        };
        if (next is not null) { (progress with { Next = next }).Write(store); }
        return next is null;
    }

    /// <inheritdoc/>
    public bool Complete(in RestorePoint point, ShardId shard, IStoreWriter store)
    {
        bool hasOutcomes = store.TryGet(HasOutcomes, out _);
        if (hasOutcomes) { store.Delete(HasOutcomes); }
        bool hasDumpedUsers = ReplaceUsers(store, isDefault: shard == ShardId.First, hasOutcomes);
        store.DeleteRange([Kind], [Kind + 1]);
        new KvMeta(point.Revision, point.Compacted).Write(store);
        return hasDumpedUsers;
    }

    /// <inheritdoc/>
    public void Discard(IStoreWriter store)
    {
        store.DeleteRange([VersionKeys.Kind], LeaseStore.Upper);
        if (store.TryGet(HasOutcomes, out _)) { store.DeleteRange(TransactionRows.Outcomes, TransactionRows.Claims); }
        store.DeleteRange([Kind], [Kind + 1]);
        if (store.TryGet(RevisionGaps.Key, out _)) { store.Delete(RevisionGaps.Key); }
    }

    private static void AddLease(IStoreWriter store, long id, long seconds) =>
        LeaseStore.Write(store, new(id, Math.Clamp(seconds, 0, RequestChecks.MaxLeaseSeconds), Deadline: 0, LookAt: 0));

    // The newest version of each key names its lease. Returns where the next step begins; null at the end.
    private static byte[]? Attach(IStoreWriter store, byte[] from, long revision)
    {
        var leased = new List<(long Lease, byte[] Key)>();
        var prefix = new ByteWriter();
        bool hasMore;
        using (ICursor versions = store.OpenCursor(from, VersionKeys.AfterAll))
        {
            (int count, long bytes) = (0, 0);
            for (hasMore = versions.SeekFirst(); hasMore; hasMore = versions.Next())
            {
                if (count++ >= StepRecords || bytes >= StepBytes) { break; }
                bytes += versions.Key.Length + versions.Value.Length;
                if (VersionKeys.Prefix(versions.Key).SequenceEqual(prefix.Written)) { continue; }
                if (VersionKeys.Revision(versions.Key) > revision)
                {
                    throw new InvalidDataException("A version is newer than the dump.");
                }

                prefix.Clear();
                prefix.Raw(VersionKeys.Prefix(versions.Key));
                if (VersionValue.Read(versions.Value).Lease is not 0 and long lease)
                {
                    leased.Add((lease, new byte[VersionKeys.UserKeyLength(prefix.Written)]));
                    VersionKeys.WriteUserKey(prefix.Written, leased[^1].Key);
                }
            }
        }

        var attachments = new LeaseKeys();
        foreach ((long lease, byte[] key) in leased)
        {
            if (!LeaseStore.Exists(store, lease)) { AddLease(store, lease, KvImport.UnknownLeaseSeconds); }
            attachments.Add(store, lease, key);
        }

        if (!hasMore) { return null; }
        byte[] next = prefix.ToArray();
        VersionKeys.MoveAfterVersions(next);
        return next;
    }

    // Each outcome is kept for its whole period again. Returns where the next step begins; null at the end.
    private static byte[]? DateOutcomes(IStoreWriter store, byte[] from, long clock)
    {
        var rows = new List<(byte[] Key, byte[] Value)>();
        byte[]? next = null;
        using (ICursor outcomes = store.OpenCursor(from, TransactionRows.Claims))
        {
            long bytes = 0;
            for (bool isValid = outcomes.SeekFirst(); isValid && next is null; isValid = outcomes.Next())
            {
                if (rows.Count == StepRecords || bytes >= StepBytes) { next = outcomes.Key.ToArray(); }
                else { rows.Add((outcomes.Key.ToArray(), ClientOutcomes.Dated(outcomes.Value, clock))); }
                bytes += outcomes.Value.Length;
            }
        }

        foreach ((byte[] key, byte[] value) in rows) { store.Put(key, value); }
        return next;
    }

    // Each lease gets its whole time to live. Returns where the next step begins; null at the end.
    private static byte[]? StartLeases(IStoreWriter store, byte[] from, long clock)
    {
        var leases = new List<LeaseRecord>();
        byte[]? next = null;
        using (ICursor records = store.OpenCursor(from, LeaseStore.Upper))
        {
            for (bool isValid = records.SeekFirst(); isValid && next is null; isValid = records.Next())
            {
                if (!LeaseStore.IsRecord(records.Key, out long id)) { break; }
                if (leases.Count == StepRecords) { next = records.Key.ToArray(); }
                else { leases.Add(LeaseStore.ReadValue(id, records.Value)); }
            }
        }

        foreach (LeaseRecord lease in leases)
        {
            long deadline = clock + (lease.Seconds * 1000);
            LeaseStore.Write(store, lease with { Deadline = deadline, LookAt = deadline });
            LeaseStore.AddToAgenda(store, deadline, lease.Id);
        }

        return next;
    }

    // Returns false if the present users stay, because a restore must not open a keyspace that requires a login.
    private static bool ReplaceUsers(IStoreWriter store, bool isDefault, bool hasOutcomes)
    {
        var rows = new List<(byte[] Key, byte[] Value)>();
        using (ICursor waiting = store.OpenCursor([Kind, 0], [Kind + 1]))
        {
            for (bool isValid = waiting.SeekFirst(); isValid; isValid = waiting.Next())
            {
                if (!isDefault && ClusterUsers.IsSourceRow(waiting.Key[1..])) { continue; }
                rows.Add((waiting.Key[1..].ToArray(), waiting.Value.ToArray()));
            }
        }

        KvAuthState present = AuthStore.ReadState(store);
        bool requiresLogin = rows is [var (first, state), ..] && first.AsSpan().SequenceEqual(AuthStore.Lower)
            && AuthStore.ReadState(EmptyStore.Instance, state).IsEnabled;
        if (present.IsEnabled && !requiresLogin) { return false; }
        if (rows.Count == 0) { return true; }

        // The restored outcomes of transactions lie among the rows of tokens.
        store.DeleteRange(AuthStore.Lower, hasOutcomes ? TransactionRows.Outcomes : AuthStore.Upper);
        if (hasOutcomes) { store.DeleteRange(TransactionRows.Claims, AuthStore.Upper); }
        foreach ((byte[] key, byte[] value) in rows) { store.Put(key, value); }
        if (present.Revision == 1) { return true; }

        // Tokens and caches name a revision of the former users. None of them may pass for the new ones.
        KvAuthState dumped = AuthStore.ReadState(store);
        long revision = Math.Max(present.Revision, dumped.Revision) + 1;
        AuthStore.WriteState(store, dumped with { Revision = revision, TokensSince = revision });
        return true;
    }

    // Next: the key at which the next step of Derive begins.
    private readonly record struct Progress(long UserBytes, byte[] Next)
    {
        public static Progress Read(IStoreReader store)
        {
            store.TryGet([Kind], out ReadOnlySpan<byte> value);
            var reader = new ByteReader(value);
            byte format = reader.U8();
            var progress = new Progress(reader.VarInt(), reader.Bytes().ToArray());
            Invariant.Holds(reader.AtEnd && format == Format, $"a restore of {value.Length} bytes, format {format}");
            return progress;
        }

        public void Write(IStoreWriter store)
        {
            var value = new ByteWriter(32 + Next.Length);
            value.U8(Format);
            value.VarInt(UserBytes);
            value.Bytes(Next);
            store.Put([Kind], value.Written);
        }
    }
}
