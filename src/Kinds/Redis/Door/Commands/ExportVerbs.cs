using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Transactions;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

/// <summary>The part of Redis' replication protocol with which <c>redis-cli --rdb</c> downloads a snapshot.</summary>
internal static class ExportVerbs
{
    private const string NoReplicas =
        "ERR Quorate does not serve Redis replicas; download a snapshot with redis-cli --rdb (6.2 or later)";

    private const string NotAllHere =
        "ERR this member does not hold all shards of the keyspace; ask a member that does, or copy the keys to a "
        + "running Redis with quorate migrate from-redis";

    private const string WouldBePlaintext =
        "ERR the data is encrypted at rest, and an RDB file is plaintext; use quorate snapshot save with "
        + "--backup-key-file, or start the member with --allow-unencrypted-snapshots";

    private const string Busy = "TRYAGAIN a shard has no leader, is being split, or has transactions in progress";

    private const string TooMany = "TRYAGAIN this member is already sending two snapshots of the keyspace";

    // An export holds a whole element in memory, and its views keep deleted data on the disk.
    private const int MaxExports = 2;
    private static readonly TimeSpan SendTimeout = TimeSpan.FromSeconds(60); // Redis' repl-timeout.

    public static readonly (string Name, DoorVerb Verb)[] All =
    [
        ("replconf", DoorVerbs.Now(Configure)),
        ("sync", SyncAsync),
    ];

    private static void Configure(RedisSession session, Arguments words, ReplyWriter reply)
    {
        for (int i = 1; i < words.Count; i += 2)
        {
            bool isSnapshot = Ascii.EqualsIgnoreCase(words[i], "rdb-only"u8);
            if (i + 1 == words.Count || !(isSnapshot || Ascii.EqualsIgnoreCase(words[i], "capa"u8)))
            {
                reply.Error(NoReplicas);
                return;
            }

            if (isSnapshot) { session.WantsSnapshot = words[i + 1].SequenceEqual("1"u8); }
        }

        reply.Ok();
    }

    private static async ValueTask SyncAsync(RedisSession session, Arguments words, ReplyWriter reply)
    {
        var views = new List<IReadView>();
        var shards = new List<StructureReader>();
        try
        {
            INodeClient node = session.Keyspace.Node;
            string? error = !session.WantsSnapshot || session.Listens ? NoReplicas
                : node is { HasEncryptedData: true, AllowsUnencryptedSnapshots: false } ? WouldBePlaintext
                : !TryAdmit(session) ? TooMany
                : await OpenAsync(session, views, shards).ConfigureAwait(false)
                ?? (shards[0].MayReadAll(words) ? null : "NOPERM SYNC needs the permission to read all keys")
                ?? await ReopenAtOneMomentAsync(session, views, shards).ConfigureAwait(false);
            if (error is not null) { reply.Error(error); }
            AuditedCommands.Record(
                session, CommandTable.Resolve(words)!, words, error is null ? "+OK"u8 : reply.Bytes.Written);
            if (error is null) { await SendAsync(session, shards).ConfigureAwait(false); }
        }
        finally
        {
            views.ForEach(static view => view.Dispose());
            lock (session.Keyspace.Exports) { session.Keyspace.Exports.Remove(session); }
        }
    }

    private static bool TryAdmit(RedisSession session)
    {
        HashSet<RedisSession> exports = session.Keyspace.Exports;
        lock (exports) { return exports.Count < MaxExports && exports.Add(session); }
    }

    // Returns an error, or null if all shards are open.
    private static async Task<string?> OpenAsync(
        RedisSession session, List<IReadView> views, List<StructureReader> shards)
    {
        RedisKeyspace keyspace = session.Keyspace;
        if (!keyspace.TryFind(out ShardId first, out string objection)) { return objection; }
        Keyspace? sharded = keyspace.Sharded;
        using LockWait wait = keyspace.NewLockWait();
        foreach (ShardId shard in sharded?.Shards ?? [first])
        {
            while (true)
            {
                ReadResult? local = await keyspace.ShardClient.OpenUnlessAwayAsync(shard).ConfigureAwait(false);
                if (local is not { } read) { return NotAllHere; }
                if (read.View is not { } view) { return Busy; }
                StructureReader reader =
                    ReaderOf(session, read, isFirst: shards.Count == 0, sharded?.SlotsOf(shard).Last);

                // A lock may stand for a transaction that is acknowledged, but not yet written to this shard.
                if (!reader.HasLocks)
                {
                    views.Add(view);
                    shards.Add(reader);
                    break;
                }

                view.Dispose();
                if (!await wait.PauseAsync(shard, session.Stops).ConfigureAwait(false)) { return Busy; }
            }
        }

        return shards.Exists(static shard => shard.IsElsewhere) ? Busy : null;
    }

    // Shards that were opened one after another may show half a transaction.
    private static async Task<string?> ReopenAtOneMomentAsync(
        RedisSession session, List<IReadView> views, List<StructureReader> shards)
    {
        RedisKeyspace keyspace = session.Keyspace;
        if (keyspace.Sharded is not { } sharded || keyspace.Node.Level < FeatureLevel.Transactions) { return null; }
        ImmutableArray<ShardId> all = [.. sharded.Shards];
        ReadResult[] reads = [];
        BackupMoment moment = await MomentSearch.RunAsync(
            keyspace.Node, keyspace.Scheduler, all, ReadAsync, CancellationToken.None).ConfigureAwait(false);
        if (moment.Step != MomentStep.Done) { return Busy; }
        shards.Clear();
        shards.AddRange(reads.Select((read, i) => ReaderOf(session, read, i == 0, sharded.SlotsOf(all[i]).Last)));
        return shards.Exists(static shard => shard.IsElsewhere) ? Busy : null;

        async Task<ImmutableArray<GateView?>> ReadAsync(ulong owner, bool keeps, CancellationToken stop)
        {
            views.ForEach(static view => view.Dispose());
            views.Clear();
            reads = await Task.WhenAll(all.Select(async shard =>
                await keyspace.ShardClient.OpenUnlessAwayAsync(shard, stop).ConfigureAwait(false) ?? default))
                .ConfigureAwait(false);
            views.AddRange(reads.Select(static read => read.View).OfType<IReadView>());
            return [.. reads.Select(one => one.View is { } view ? MomentSearch.ViewOf(view, owner) : (GateView?)null)];
        }
    }

    private static StructureReader ReaderOf(RedisSession session, ReadResult read, bool isFirst, int? lastSlot)
    {
        long now = session.Keyspace.UnixMilliseconds;
        AccessUser? user = isFirst ? session.Access.Caller : null;
        return new(read.View!, read.Clock, now, seed: 0, user, session.Access.IsNew, lastSlot: lastSlot);
    }

    // The size is not known in advance, so a random mark of 40 characters precedes and follows the file.
    private static async Task SendAsync(RedisSession session, List<StructureReader> shards)
    {
        DoorScheduler scheduler = session.Keyspace.Scheduler;
        string mark = $"{scheduler.NextRandom():x20}{scheduler.NextRandom():x20}";
        var bytes = new ByteWriter();
        session.IsClosing = true;
        session.Output.Write(Encoding.ASCII.GetBytes($"$EOF:{mark}\r\n"));
        if (scheduler.HasThreads) { await default(PoolThread); }
        foreach (ReadOnlyMemory<byte> piece in RdbExport.Write(shards))
        {
            bytes.Raw(piece.Span);
            session.Output.Take(bytes);
            using var stalled = new CancellationTokenSource(SendTimeout, scheduler);
            stalled.Token.Register(() => session.Output.Drop("it stopped reading its snapshot"));
            await session.Output.FlushAsync().ConfigureAwait(false);
            if (session.Output.IsEnded || session.Stops.IsCancellationRequested) { return; }
            if (scheduler.HasThreads) { await default(PoolThread); }
        }

        session.Output.Write(Encoding.ASCII.GetBytes(mark));
    }
}
