using System.Security.Cryptography;
using Quorate.Admin;
using Quorate.Admin.Dashboard.Reports;
using Quorate.Backup;
using Quorate.Core;
using Quorate.Doors;
using Quorate.Doors.Host;
using Quorate.Doors.Kinds;
using Quorate.Doors.Seeding;
using Quorate.Doors.Traces;
using Quorate.Node;
using Quorate.Node.Encryption;
using Quorate.Node.Files;
using Quorate.Node.Logging;
using Quorate.Node.Peers;
using Quorate.Node.Tls;
using Quorate.Replication;
using Quorate.Rpc.Transactions;
using Quorate.Seeding;
using Quorate.Settings;
using Quorate.StateMachines;

namespace Quorate.Host;

/// <summary>Runs one server from its settings until it is told to stop, or stops by itself.</summary>
internal static class ServerHost
{
    /// <summary>Runs the server.</summary>
    /// <param name="settings">Without problems.</param>
    /// <param name="log">One line per change of state.</param>
    /// <param name="stop">Asks for a graceful stop.</param>
    /// <param name="surroundings">Null: a process of its own.</param>
    public static async Task<ExitCode> RunAsync(ServerSettings settings, INodeLog log, CancellationToken stop, ServerSurroundings? surroundings = null)
    {
        surroundings ??= new ServerSurroundings();
        MemberClock time = surroundings.Machine?.Time ?? MemberClock.Real;
        NodeRuntime node;
        ServerCertificates tls;
        ClusterStart start;
        PeerTable table;
        FeatureLevelPoller levels;
        IdentityWatch identity;
        GivenUpWatch givenUp;
        PeerOptions peer;
        BackupLocations locations;
        ClientGate gate;
        SeedFile? seedFile;
        bool isForced;
        NodeRuntime? started = null;
        NodeReport? report = null;
        var events = new EventLog(log);
        log = events;
        DoorKinds kinds = DoorTable.NewKinds();
        DataDirectoryLock? held = null;
        try
        {
            if (!surroundings.IsGuest)
            {
                // Memory comes first: each thread that starts before it gets a malloc arena that stays in use.
                ServerMemory.Prepare(settings.BlockCacheBytes + ServerMemory.MemTableBudget(settings.Engine));
                ServerThreads.Prepare(log);
            }

            locations = new(
                settings.Name, settings.BackupLocations, surroundings.OpenBackupStore,
                await KeyCommand.RetryAsync(() => ServerEncryption.LoadBackupKeys(settings), stop));
            if (ForeignData.Objection(settings.DataDir) is { } foreign) { throw new ClusterStartException(foreign); } // Before anything is made there.

            // The keys must be here before the cluster adds this member.
            MasterKeys? masterKeys = await KeyCommand.RetryAsync(() => ServerEncryption.LoadKeys(settings), stop);
            foreach (string exposure in ServerEncryption.Exposures(settings, masterKeys))
            {
                log.Write(LogSeverity.Warning, "key-exposed", new LogField("message", exposure));
            }

            string? rootPassword = RootPassword.Read(settings);
            seedFile = settings.Seed.Length > 0 ? new(settings.Seed, surroundings.SeedRegion) : null;
            settings = seedFile?.TakeShardedKeyspaces(settings) ?? settings;

            // A pod may set its directory aside. Without its key, it would then start a member in plaintext.
            if (settings.StatefulSetReplicas > 0) { KeysFile.Read(new RealFileSystem(settings.DataDir), masterKeys); }
            settings = settings.StatefulSetReplicas > 0
                ? await StatefulSetStart.EnterAsync(settings, log, stop)
                : await ClusterJoin.EnterAsync(settings, log, stop);
            var files = new RealFileSystem(Path.GetFullPath(settings.DataDir));
            KeysFile.Check(files, masterKeys); // Before any file changes.
            held = ServerTls.MakeAutomatic(settings);
            tls = new(
                ServerTls.Keep(ServerTls.ForClients(settings), "client", log, time),
                ServerTls.Keep(ServerTls.ForPeers(settings), "peer", log, time));
            peer = surroundings.Links(PeerOptions(settings, tls.Peer));
            start = ClusterStart.Decide(settings, files, peer.Streams, log, stop);
            bool hasPeers = DirectoryCheck.HasMetPeers(files.Root) || start.Peers.Any(one => one.Node != start.Node);
            ServerEncryption.WarnOfPlainPeers(settings, hasPeers, log);
            var runs = new RunBook(files, start.Node);
            var check = new DirectoryCheck(settings, start, runs, peer.Streams);
            if (NodeCore.OwnerOf(files) is not null)
            {
                // The process that uses this very directory is no clone.
                held ??= DataDirectoryLock.Acquire(files.Root);
                check.Run(files, log);
            }

            isForced = ForcedRecovery.IsDue(settings, files, log);
            identity = new IdentityWatch(settings, start, runs, check, peer.Streams, time, log);
            givenUp = new GivenUpWatch(files, peer.Streams);
            table = new PeerTable(settings, start.Peers, peer.Streams, log);
            levels = new FeatureLevelPoller(peer.Streams, log);
            PeerOptions answering = peer with
            {
                QuestionHandler = question => FeatureLevelPoller.Answer(question.Span) ?? identity.Answer(question.Span)
                    ?? givenUp.Answer(question.Span) ?? EncryptionQuestion.Answer(question.Span, settings)
                    ?? LockQuestion.Answer(question.Span, started) ?? table.Answer(question),
                MemberQuestionHandler = question => report?.Answer(question.Span),
            };
            bool hadData = NodeCore.OwnerOf(files) is { HasData: true };
            node = started = NodeRuntime.Start(
                NodeOptions(settings, start, kinds.Catalog, answering) with { EncryptionKeys = masterKeys }, log,
                surroundings.Machine, held);
            gate = new(
                node, hadData, rootPassword is null ? null : new(node, kinds, rootPassword, settings.Door.BcryptCost),
                () => LockQuestion.AskAsync(peer.Streams, ClientGate.PeersOf(start, runs), start.Cluster), log);
            report = new NodeReport(node, node.Counters, events, BuildInfo.Version)
            {
                Kinds = kinds.Catalog,
                Details = node.DetailsAsync,
                Moments = node.EntryTimestampsAsync,
                Ports = MemberPorts.Of(settings),
            };
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            held?.Dispose();
            log.Write(LogSeverity.Info, "stopped"); // It was still waiting for a cluster to join.
            return ExitCode.Ok;
        }
        catch (Exception e) when (CodeOf(e) is not null)
        {
            held?.Dispose();
            log.Write(LogSeverity.Error, "start-failed", new LogField("reason", e.Message));
            return CodeOf(e)!.Value;
        }

        await using (node)
        await using (table)
        await using (levels)
        await using (identity)
        await using (givenUp)
        using (tls.WatchExpiry(node.Supervisor))
        using (tls.WatchRevocations(node.Supervisor))
        using (surroundings.IsGuest ? null : new IdleMemory(node))
        {
            table.Start(node);
            levels.Start(node);
            identity.Start(node);
            givenUp.Start(node);
            await using var source = new NodeSource(
                report, () => ReportedMembers.Of(node), peer.Streams, node.Supervisor);
            using OtlpExporter? exporter = ServerTraces.Exporter(settings, log);
            await using RequestTraces? traces = ServerTraces.Start(settings, node, report, peer.Streams, exporter);
            return await ServeAsync(
                settings, start, node, kinds, table, levels, identity.Doubt, source, traces, tls,
                locations, gate, seedFile, isForced, log, surroundings, stop);
        }
    }

    /// <summary>What the runtime needs, from what the operator said.</summary>
    public static NodeRuntimeOptions NodeOptions(ServerSettings settings, ClusterStart start, Catalog catalog, PeerOptions peer) => new()
    {
        DataDirectory = Path.GetFullPath(settings.DataDir),
        Node = new NodeConfig
        {
            Cluster = start.Cluster,
            Node = start.Node,
            Bootstrap = [start.Shard],
            Machines = MachinesWith(catalog, new()
            {
                KeyCache = new(settings.KeyCacheBytes, secret: BitConverter.ToUInt128(RandomNumberGenerator.GetBytes(16))),
            }),
            ClusterMachine = Catalog.Cluster.Id,
            Loops = settings.Loops > 0 ? settings.Loops : ServerThreads.DefaultLoopCount(Environment.ProcessorCount),
            Raft = settings.Raft,
            Wal = settings.Wal,
            Engine = settings.Engine,
            BlockCacheBytes = settings.BlockCacheBytes,
            WriteMemoryBytes = ServerMemory.MemTableBudget(settings.Engine),
            CatchUpLogBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 8,
            ScrubBytesPerSecond = settings.ScrubBytesPerSecond,
            ScrubTicks = 3_600_000 / settings.TickMilliseconds,
            TickMilliseconds = settings.TickMilliseconds,
            // etcd's request timeout: 5 s for a slow disk, and two elections.
            RequestTicks = (5000 + 2 * settings.ElectionMilliseconds) / settings.TickMilliseconds,
            StallTicks = 5000 / settings.TickMilliseconds,
            StartWaitTicks = 5L * settings.Raft.ElectionTicks,
            CampaignsOnCreation = true,
            FlushEntries = settings.SnapshotCount,
            CheckTicks = Ticks(settings, settings.CorruptCheckTime),
            CheckTicksAfterDiscard = settings.CompactHashCheck ? Ticks(settings, settings.CompactHashCheckTime) : 0,
            ChecksAtStart = settings.InitialCorruptCheck,
            GarbageCheckTicks = 10_000 / settings.TickMilliseconds,
            ThrottledBytesPerSecond = settings.SlowedWriteBytes,
            Placement = new()
            {
                Zone = settings.Zone,
                Labels = settings.Labels,
                IsStandby = settings.Standby,
                Encrypts = settings.EncryptsAtRest,
                Weight = settings.MemberWeight,
                ReplaceAfterMilliseconds = (long)settings.ReplaceAfter.TotalMilliseconds,
                MoveBytesPerSecond = settings.MoveBytesPerSecond,
                PlanTicks = 1000 / settings.TickMilliseconds,
                LoadReportTicks = 5000 / settings.TickMilliseconds,
                CooldownTicks = 60_000 / settings.TickMilliseconds,
            },
        },
        SyncTarget = settings.MergeSyncTarget,
        AllowsUnencryptedSnapshots = settings.AllowUnencryptedSnapshots,
        LoopSlowdown = int.TryParse(Environment.GetEnvironmentVariable("QUORATE_BENCH_SLOW_LOOPS"), out int times)
            ? Math.Clamp(times, 0, 100)
            : 0,
        Peer = peer,
        Peers = start.Peers,
    };

    // A key cache keeps its memory, so other keyspaces leave a sixteenth of it to `default`.
    private static Func<ShardId, int, IStateMachine?> MachinesWith(Catalog catalog, MachineResources shared)
    {
        MachineResources others = shared with { KeyCache = shared.KeyCache.Leaving(shared.KeyCache.Left / 16) };
        return (shard, id) => catalog.Create(id, shard, shard == ShardId.First ? shared : others);
    }

    private static long Ticks(ServerSettings settings, TimeSpan time) => (long)(time.TotalMilliseconds / settings.TickMilliseconds);

    /// <summary>Links to the other members.</summary>
    public static PeerOptions PeerOptions(ServerSettings settings, CertificateReloader? tls)
    {
        var options = new PeerOptions { Listen = settings.ListenPeerUrls[0].BindAddress!, AdditionalListen = [.. settings.ListenPeerUrls[1..].Select(u => u.BindAddress!)] };
        return tls is null ? options : options with { Streams = PeerTls.Streams(tls, settings.ListenPeerUrls[0].IsTls) };
    }

    /// <summary>The exit code of a failure that is no bug of ours; null for one that is.</summary>
    public static ExitCode? CodeOf(Exception e) => e switch
    {
        CorruptFileException => ExitCode.Integrity,
        WrongDataDirectoryException or DataDirectoryInUseException or ClusterStartException or PlatformNotSupportedException => ExitCode.Precondition,
        MasterKeyException { IsTransient: false } => ExitCode.Precondition,
        ArgumentException or SeedException => ExitCode.Usage,
        IOException or UnauthorizedAccessException => ExitCode.Failed,
        _ => null,
    };

    private static async Task<ExitCode> ServeAsync(
        ServerSettings settings, ClusterStart start, NodeRuntime node, DoorKinds kinds, PeerTable table,
        FeatureLevelPoller levels, Task<string> doubt, NodeSource source, RequestTraces? traces, ServerCertificates tls,
        BackupLocations locations, ClientGate gate, SeedFile? seedFile, bool isForced, INodeLog log,
        ServerSurroundings surroundings, CancellationToken stop)
    {
        ServiceManager manager = surroundings.IsGuest ? ServiceManager.None : ServiceManager.OfThisProcess;
        node.IsCatchingUp = true;
        node.IsJoining = !settings.Join.IsEmpty;
        node.NotReadyReason = Readiness.CatchingUp;
        DoorHost doors;
        try
        {
            doors = await DoorTable.OpenAsync(
                settings, start, node, kinds, source, traces, tls, log, locations, table, gate.Opened);
            source.Report.Host = doors;
            if (surroundings.BeforeRound is { } observe)
            {
                doors.Doors.OfType<TransactionDoor>().Single().Api!.BeforeRound = commands =>
                {
                    observe(commands[0].Command);
                    return default;
                };
            }
        }
        catch (Exception e) when (CodeOf(e) is not null)
        {
            log.Write(LogSeverity.Error, "start-failed", new LogField("reason", e.Message));
            return CodeOf(e)!.Value;
        }

        await using (doors)
        {
            var stopping = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            using CancellationTokenRegistration registration = stop.Register(stopping.SetResult);
            log.Write(
                LogSeverity.Info, "listening", new LogField("client-urls", string.Join(',', settings.ListenClientUrls)),
                new LogField("advertised", string.Join(',', settings.AdvertiseClientUrls)),
                new LogField("keyspace-urls", string.Join(',', settings.KeyspaceListens.Select(k => $"{k.Keyspace}={k.Url}"))));
            surroundings.Listening?.Invoke(node);
            using var ready = CancellationTokenSource.CreateLinkedTokenSource(stop);
            var misplaced = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            using IDisposable? unencrypted = ServerEncryption.Watch(settings, node, log, misplaced);
            MemberSeed? seed = seedFile is null ? null : new(seedFile, node, doors, log);
            ResetAdmin? resets = MemberReset.Enable(settings, doors, seed, surroundings);
            Task opening = node.Supervisor.RunAsync("client-gate", () => gate.RunAsync(ready.Token), ready.Token);
            Task announcing = node.Supervisor.RunAsync(
                "readiness",
                () => AnnounceReadyAsync(
                    settings, start, node, levels, gate, seed, resets, log, misplaced, Ready, ready.Token),
                ready.Token);
            var recovery = new ForcedRecovery(settings, node, table, log);
            Task recovering = node.Supervisor.RunAsync(
                "force-new-cluster", () => recovery.RunAsync(isForced, ready.Token), ready.Token);
            TransactionDoor transactions = doors.Doors.OfType<TransactionDoor>().Single();
            var schedule = new ScheduleRunner(
                settings.Name, settings.ElectionMilliseconds, node, new MemberBackupSource(node, kinds, transactions),
                locations, transactions.CountInconsistentBackup, log);
            CancellationToken serving = ready.Token;
            Task backups = node.Supervisor.RunAsync(ScheduleRunner.TaskName, () => schedule.RunAsync(serving), serving);
            using var ended = new CancellationTokenSource();
            TimeSpan? patience = surroundings.IsGuest ? null : Watchdog.PatienceOf(Environment.GetEnvironmentVariable("WATCHDOG_USEC"), Environment.GetEnvironmentVariable("WATCHDOG_PID"), Environment.ProcessId);
            _ = node.Supervisor.RunAsync(
                "systemd-watchdog",
                () => Watchdog.KeepAsync(manager, patience, () => node.DetailsAsync([], entries: 0), ended.Token),
                ended.Token);
            Task first =
                await Task.WhenAny(node.Fatal, stopping.Task, table.Removed, misplaced.Task, doubt, node.DeclaredLost);
            await ready.CancelAsync();
            await Task.WhenAll(opening, announcing, recovering);
            if (first == node.Fatal)
            {
                // Said already, with its reason. Nothing is acknowledged any more, so nobody is waited for.
                return (ExitCode)(await node.Fatal).ExitCode;
            }

            if (first == doubt)
            {
                log.Write(LogSeverity.Error, "identity-in-doubt", new LogField("reason", await doubt));
            }

            if (first == table.Removed)
            {
                Task cutShort = Task.WhenAny(stopping.Task, node.DeclaredLost);
                await BidFarewellAsync(node, log, cutShort);
                if (settings.StatefulSetReplicas > 0 && !cutShort.IsCompleted)
                {
                    StatefulSetStart.RecordRemoval(settings, log);
                }
            }

            bool isGivenUp = node.DeclaredLost.IsCompleted;
            if (isGivenUp)
            {
                log.Write(
                    LogSeverity.Error, "identity-in-doubt", new LogField("reason", DirectoryCheck.GivenUp(node.Node)));
            }

            log.Write(LogSeverity.Info, "stopping");
            manager.Stopping();
            await backups;
            await doors.StopAsync();
            if (traces is not null) { await traces.DisposeAsync(); } // The last ones are still asked about.
            await ended.CancelAsync();
            await node.StopAsync();
            log.Write(LogSeverity.Info, "stopped");
            return node.Fatal.IsCompleted ? (ExitCode)(await node.Fatal).ExitCode
                : first == misplaced.Task || first == doubt || isGivenUp ? ExitCode.Precondition : ExitCode.Ok;
        }

        void Ready()
        {
            manager.Ready();
            surroundings.Ready?.Invoke();
        }
    }

    private static readonly TimeSpan LongestFarewell = TimeSpan.FromSeconds(30); // Since the last group has let it go.

    // A group of two that has become one may need the one that goes to say that it has: it stays until its successors know.
    private static async Task BidFarewellAsync(NodeRuntime node, INodeLog log, Task stopping)
    {
        log.Write(
            LogSeverity.Error, "removed", new LogField("message", "the member has been permanently removed from the cluster"),
            new LogField("member", node.Node.Value.ToString("x", null)));
        Task least = Task.Delay(TimeSpan.FromSeconds(2), node.Time);
        Task most = Task.Delay(LongestFarewell, node.Time);
        int left = int.MaxValue;
        await Task.WhenAny(stopping, least);

        // The groups of keyspaces follow: until they have let it go, its vote may be needed for just that. Then it gives back what it held of them.
        while (!stopping.IsCompleted && !most.IsCompleted && (node.IsDeletingReplicas || node.Statuses.Any(status => status.Members.Any(member => member.Node == node.Node))))
        {
            // There may be thousands, and they let it go some at a time.
            int holding = node.Statuses.Count(status => status.Members.Any(member => member.Node == node.Node));
            if (holding < left) { (left, most) = (holding, Task.Delay(LongestFarewell, node.Time)); }
            await stopping.WaitAsync(TimeSpan.FromMilliseconds(100), node.Time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        log.Write(LogSeverity.Info, "removed", new LogField("message", "the data-dir used by this member must be removed."));
    }

    // A server is ready once it has served a linearizable read, all members know where clients reach it,
    // and it serves everything else that is configured.
    private static async Task AnnounceReadyAsync(
        ServerSettings settings, ClusterStart start, NodeRuntime node, FeatureLevelPoller levels, ClientGate gate,
        MemberSeed? seed, ResetAdmin? resets, INodeLog log, TaskCompletionSource misplaced, Action ready,
        CancellationToken stop)
    {
        try
        {
            var member = new StartingMember(settings, start, node, levels, gate, log);
            var waiter = new ReadinessWaiter(node, member, node.Time, log);
            await waiter.WaitAsync(isJoining: !settings.Join.IsEmpty, member.Keyspaces, stop);
            if (seed is not null)
            {
                await seed.ApplyOnceAsync(stop);

                // A port may have been waiting for a keyspace of the seed.
                if (settings.KeyspaceListens.Any(one => one.MadeKind is null && seed.Keyspaces.Contains(one.Keyspace)))
                {
                    await waiter.WaitAsync(isJoining: false, member.Keyspaces, stop);
                }
            }

            bool isNew = !gate.HadData && settings.Join.IsEmpty;
            if (isNew && resets is not null) { await resets.RecordFirstBaselineAsync(stop); }
            node.NotReadyReason = null;

            // Scripts written for etcd wait for these words.
            log.Write(
                LogSeverity.Info, "ready", new LogField("message", "ready to serve client requests"),
                new LogField("name", settings.Name), new LogField("member", node.Node.Value.ToString("x", null)),
                new LogField("client-urls", string.Join(',', settings.AdvertiseClientUrls)));
            ready();
            if (!waiter.HasUsers && BrowserRules.Danger(settings) is { } danger)
            {
                string message = $"{danger}: {BrowserRules.Advice}";
                log.Write(LogSeverity.Warning, "open-to-browsers", new LogField("message", message));
            }
        }
        catch (OperationCanceledException)
        {
            // Stopped before it was ready.
        }
        catch (Exception e) when (e is ClusterStartException or SeedException)
        {
            log.Write(LogSeverity.Error, "start-failed", new LogField("reason", e.Message));
            misplaced.TrySetResult();
        }
    }
}
