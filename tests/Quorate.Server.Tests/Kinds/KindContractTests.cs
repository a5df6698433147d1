using System.Net;
using System.Text.Json;
using Quorate.Core;
using Quorate.Doors;
using Quorate.Doors.Host;
using Quorate.Doors.Transactions;
using Quorate.Etcd.Door;
using Quorate.Fixtures;
using Quorate.Replication;
using Quorate.Server.Tests.Doors;
using Quorate.Settings;
using Quorate.Simulation;
using Xunit;
using static Quorate.Fixtures.KindChecks;

namespace Quorate.Server.Tests.Kinds;

/// <summary>What every kind of keyspace promises. DESIGN.md says what a new kind supplies.</summary>
public sealed partial class KindContractTests
{
    private static readonly string[] Names = [.. DoorTable.Kinds.Catalog.All.Select(static kind => kind.Name)];
    private static readonly string[] Three = ["a", "b", "c"];
    private static readonly (SettingKey, string)[] ThreeLoops = [(SettingKeys.Loops, "3")];

    public static TheoryData<string> Kinds => [.. Names];

    [Fact]
    public void Every_kind_is_in_both_tables_and_has_a_sample()
    {
        Assert.Equal(
            DoorTable.Kinds.Catalog.All.Select(static kind => (kind.Id, kind.Name)),
            SimKinds.All.Select(static known => (known.Kind.Id, known.Kind.Name)));
        Assert.Equal(Names.Order(), KindSample.All.Select(static kind => kind.Name).Order());
    }

    [Fact]
    public void The_catalog_keeps_its_ids()
    {
        Assert.Equal(
            [(1, "etcd"), (3, "redis"), (4, "kafka"), (5, "s3"), (7, "dynamodb"), (8, "amqp")],
            DoorTable.Kinds.Catalog.All.Select(static k => (k.Id, k.Name)));
        Assert.Null(DoorTable.Kinds.Catalog.Find(0));
    }

    // The machine first applies the commands that its door made, so that the bad ones meet a state.
    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task The_machine_refuses_random_bytes_and_survives_damaged_commands(string name)
    {
        await using KindDoor door = await KindDoor.OpenAsync(Sample(name));
        using KindConnection client = door.Connect();
        await new Ledger(Sample(name)).BeginAsync(client);
        byte[][] commands = [.. door.Node.Commands!];
        IStateMachine machine = DoorTable.NewKinds().Catalog.Find(name)!.Create();
        var store = new CheckedStore(machine);
        machine.Open(store);
        LogIndex index = default;
        ulong empty = StateHash.Of(machine, store);
        ulong state = commands.Select(Apply).ToList()[^1];
        Assert.NotEqual(empty, state);

        var random = new Prng(1);
        var accepted = new List<byte>();
        for (int i = 0; i < 255 * 8; i++)
        {
            byte[] noise = new byte[100];
            random.Fill(noise);
            noise[0] = (byte)(1 + (i % 255)); // Commands that begin with 0 are the host's.
            ulong after = Apply(noise);
            if (after != state) { accepted.Add(noise[0]); }
            state = after;
        }

        Assert.Equal(Sample(name).CommandsWithoutFields, accepted.Distinct());

        // What follows may be a valid command by chance, so the machine only must not throw.
        for (int i = 0; i < 255 * 8; i++) { Apply([(byte)(1 + (i % 255)), .. Noise(random)]); }
        foreach (byte[] command in commands)
        {
            for (int at = 1; at < command.Length; at++)
            {
                Apply(command[..at]);
                foreach (byte wrong in new byte[] { 0, 0x7F, 0xFF })
                {
                    Apply([.. command[..at], wrong, .. command[(at + 1)..]]);
                }
            }
        }

        ulong Apply(byte[] command)
        {
            index = index.Next;
            machine.UrgencyOf(command);
            machine.NeedsOwnEntry(command);
            machine.PrefetchFor(command, store);
            machine.Apply(new CommittedCommand(index, HybridTime.FromUnixMilliseconds(1), command), store, new());
            machine.FlushBufferedWrites(store);
            return StateHash.Of(machine, store);
        }
    }

    // A row that each write reads stays in memory. Any other row may be on disk, and without a prefetch the loop would
    // wait for such rows one after another.
    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_write_prefetches_the_rows_that_no_earlier_write_has_read(string name)
    {
        await using KindDoor door = await KindDoor.OpenAsync(Sample(name));
        using KindConnection client = door.Connect();
        var ledger = new Ledger(Sample(name));
        await ledger.BeginAsync(client);
        await ledger.WriteAsync(client);
        int earlier = door.Node.Commands!.Count;
        await ledger.WriteAsync(client);
        byte[][] commands = [.. door.Node.Commands];
        IStateMachine machine = DoorTable.NewKinds().Catalog.Find(name)!.Create();
        var store = new CheckedStore(machine) { Lookups = [] };
        machine.Open(store);
        LogIndex index = default;
        foreach (byte[] command in commands[..earlier]) { Apply(command); }

        List<string> known = store.Lookups;
        (store.Lookups, store.Prefetches) = ([], []);
        foreach (byte[] command in commands[earlier..]) { Apply(command); }
        Assert.InRange(commands.Length - earlier, 1, 10);
        Assert.Empty(store.Lookups.Except(known).Except(store.Prefetches));
        Assert.Empty(store.Prefetches.Except(store.Lookups));

        void Apply(byte[] command)
        {
            index = index.Next;
            machine.PrefetchFor(command, store);
            machine.Apply(new CommittedCommand(index, HybridTime.FromUnixMilliseconds(1), command), store, new());
            machine.FlushBufferedWrites(store);
        }
    }

    // The host logs an exception that leaves a door as an error.
    [Theory]
    [MemberData(nameof(Kinds))]
    [Trait("Category", "Slow")]
    public async Task The_door_refuses_random_bytes(string name)
    {
        KindSample kind = Sample(name);
        await using KindDoor door = await KindDoor.OpenAsync(kind);
        using KindConnection client = door.Connect();
        using KindConnection noisy = door.Connect();
        var ledger = new Ledger(kind);
        await ledger.BeginAsync(client);
        var random = new Prng(2);
        for (int i = 0; i < 300; i++)
        {
            await noisy.SendLastAsync(i % 10 == 0 ? Noise(random) : kind.Frame(Noise(random), random));
        }

        Assert.Equal([Answer.Done], await ledger.AppendAsync(client, 10));
        await ledger.CheckAsync(client);
        Assert.DoesNotContain(door.Log, static line => line.StartsWith("Error", StringComparison.Ordinal));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    [Trait("Category", "Slow")]
    public async Task Malformed_parts_of_transactions_are_refused_or_the_manual_excludes_the_kind(string name)
    {
        await using KindDoor door = await KindDoor.OpenAsync(Sample(name));
        IPartPlanner? planner = door.Kind is { } kind ? kind.Planner : new KvPlanner(static _ => null);
        string manual = await File.ReadAllTextAsync(Repository.Path("docs", "transactions.md"));
        string exclusion = $"{door.Kind?.Title ?? name} keyspaces cannot take part in a transaction.";
        Assert.Equal(planner is null, manual.Contains(exclusion, StringComparison.Ordinal));
        if (planner is null) { return; }

        using IReadView view = (await door.Node.ReadAsync(FakeNode.Shard, ReadLevel.Local)).View!;
        var keyspace = new Keyspace(name, FakeNode.Shard, door.Kind?.Machine.Id ?? 0, [], QuotaBytes: 0);
        string[] verbs = ["put", "get", "delete", "SET", "EVAL", "produce", "commit", "offset", ""];
        string[] fields =
            ["key", "value", "lease", "read", "equals", "group", "topic", "partition", "offset", "headers"];
        var random = new Prng(3);
        int refused = 0;
        for (int i = 0; i < 4000; i++)
        {
            PartRequest request = i % 2 == 0
                ? new(keyspace, [JsonElement.Parse(Fields(1))], [])
                : new(keyspace, [], [JsonElement.Parse($"[{string.Join(',', Values(1).Prepend(Quoted(verbs)))}]")]);
            Exception? failure = Record.Exception(() => planner.Plan(view, request));
            JsonElement asked = request.Conditions.Concat(request.Operations).Single();
            Assert.True(failure is null or PartRefusedException, $"{asked}: {failure}");
            if (failure is not null) { refused++; }
        }

        Assert.InRange(refused, 2000, 4000);

        string Quoted(string[] words) => $"\"{words[random.Below(words.Length)]}\"";

        string[] Values(int depth) => [.. Enumerable.Range(0, random.Below(5)).Select(_ => Value(depth))];

        // The route refuses an object that has a field twice.
        string Fields(int depth) => "{" + string.Join(
            ',', Values(depth).Select(value => (Name: Quoted(fields), Value: value))
                .DistinctBy(static field => field.Name).Select(static field => $"{field.Name}:{field.Value}")) + "}";

        string Value(int depth) => random.Below(depth < 3 ? 8 : 6) switch
        {
            0 => "null",
            1 => $"{random.Between(-2, 2)}",
            2 => random.Chance(1, 2) ? "1e99" : "true",
            < 6 => Quoted(verbs),
            6 => Fields(depth + 1),
            _ => $"[{string.Join(',', Values(depth + 1))}]",
        };
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public Task Replicas_are_equal_after_a_snapshot_and_a_restart(string name)
    {
        KindSample kind = Sample(name);
        return SimKindCluster.RunAsync([kind], shards: 0, async cluster =>
        {
            Ledger ledger = await WriteSmallAndLargeAsync(cluster, kind);
            await cluster.ReplicateAsync(kind);
            string installed = $"snapshot-installed {cluster.ShardOf(kind).Value} ";
            await Eventually.TrueAsync(
                () => cluster.Log.Count(line => line.StartsWith(installed, StringComparison.Ordinal)) >= 2,
                "two snapshots",
                () => string.Join('\n', cluster.Log));
            await WriteAndCompareAsync(cluster, kind, ledger, "b");
            await cluster.RestartAsync("c");
            await WriteAndCompareAsync(cluster, kind, ledger, "c");
        });
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_member_serves_a_keyspace_without_a_replica_and_after_it_has_lost_one()
    {
        KindSample[] kinds = [.. Names.Select(Sample)];
        await using var cluster = new KindCluster(kinds, Three) { Settings = ThreeLoops };
        await cluster.CreateAsync(replicas: 1);
        await Task.WhenAll(kinds.Select(async kind =>
        {
            var ledger = new Ledger(kind);
            string holder = await cluster.OnlyHolderAsync(kind);
            using KindConnection forwarded = cluster.Connect(kind, Three.Last(member => member != holder));
            await ledger.BeginAsync(forwarded);
            await ledger.CheckAsync(forwarded);

            // An election may cost the busy client its connection. The idle one has nothing in flight, and keeps it.
            using KindConnection busy = cluster.Connect(kind, holder);
            using KindConnection idle = cluster.Connect(kind, holder);
            await ledger.CheckAsync(idle);
            int connects = idle.Connects;
            Task moving = cluster.MoveAwayAsync(kind, holder);
            while (!moving.IsCompleted) { await ledger.WriteAsync(busy); }
            await moving;
            await ledger.WriteAsync(busy);
            await ledger.WriteAsync(forwarded);
            await ledger.CheckAsync(idle);
            Assert.Equal((kind.Name, connects), (kind.Name, idle.Connects));
        }));
    }

    // All members stall, so each write meets a stalled member wherever the only replica is. Forwarding needs no loop.
    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_write_that_is_forwarded_to_a_stalled_member_ends()
    {
        KindSample[] kinds = [.. Names.Select(Sample)];
        Dictionary<KindSample, Ledger> ledgers = kinds.ToDictionary(static one => one, static one => new Ledger(one));
        await using var cluster = new KindCluster(kinds, Three) { Settings = ThreeLoops };
        await cluster.CreateAsync(replicas: 1);
        await ForwardAsync(static (ledger, client) => ledger.BeginAsync(client));
        await MemberFaults.WhileStalledAsync(
            [.. Three.Select(cluster.NodeOf)],
            () => ForwardAsync(static async (ledger, client) => Assert.NotEqual(
                [Answer.Done], await ledger.AppendAsync(client, 10).WaitAsync(Eventually.Deadline / 2))));
        await ForwardAsync(static async (ledger, client) =>
        {
            await ledger.WriteAsync(client);
            await ledger.CheckAsync(client);
        });

        Task ForwardAsync(Func<Ledger, KindConnection, Task> step) => Task.WhenAll(kinds.Select(async kind =>
        {
            string member = Three.First(name =>
                cluster.NodeOf(name).Keyspaces.Find(kind.Name) is not { } keyspace
                || !cluster.NodeOf(name).CanServe(keyspace.Shard));
            using KindConnection client = cluster.Connect(kind, member);
            await step(ledgers[kind], client);
        }));
    }

    // The node applies the writes and reports that it does not know. The ledger finds a refused or repeated one.
    [Theory]
    [MemberData(nameof(Kinds))]
    [Trait("Category", "Slow")]
    public async Task An_unknown_outcome_is_never_reported_as_a_refusal(string name)
    {
        await using KindDoor door = await KindDoor.OpenAsync(Sample(name));
        using KindConnection client = door.Connect();
        var ledger = new Ledger(Sample(name));
        await ledger.BeginAsync(client);

        door.Node.Outcome = RequestOutcome.TooBusy;
        Assert.Equal([Answer.Refused], await ledger.AppendAsync(client, 10)); // So the sample can recognize a refusal.
        door.Node.Outcome = RequestOutcome.Done;
        await ledger.WriteAsync(client);

        door.Node.LosesOutcomes = true;
        if (Sample(name).RetriesUnknownOutcomes)
        {
            int proposals = door.Node.Proposals;
            Task<Answer[]> answers = ledger.AppendAsync(client, 10, 100_000, 10, 10);
            await Eventually.TrueAsync(() => door.Node.Proposals > proposals + 3);
            Assert.False(answers.IsCompleted);
            door.Node.LosesOutcomes = false;
            Assert.All(await answers, static answer => Assert.Equal(Answer.Done, answer));
        }
        else
        {
            Assert.Equal([Answer.Unknown], await ledger.AppendAsync(client, 10));
            Assert.DoesNotContain(Answer.Done, await ledger.AppendAsync(client, 10, 100_000, 10, 10));
        }

        door.Node.LosesOutcomes = false;
        await ledger.WriteAsync(client);
        await ledger.CheckAsync(client);
    }

    // A replica queues commands above 64 KiB apart from smaller ones.
    [Fact]
    public Task Pipelined_writes_of_mixed_sizes_take_effect_in_order() =>
        OnOneServerAsync([.. KindSample.All.Where(static kind => kind.KeepsOrder)], static async (cluster, kind) =>
        {
            using KindConnection client = cluster.Connect(kind, "a");
            var ledger = new Ledger(kind);
            await ledger.BeginAsync(client);
            int[] sizes =
                [.. Enumerable.Range(0, 120).Select(static i => i % 20 == 0 ? 300_000 : i % 3 == 0 ? 70_000 : 10)];
            Assert.All(await ledger.AppendAsync(client, sizes), static answer => Assert.Equal(Answer.Done, answer));
            await ledger.CheckAsync(client);
        });

    // The neighbor's leak leaves the kind a share. The kind's own leak is refused, and spares its first client.
    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Connections_that_leak_at_another_port_do_not_shut_clients_out(string name)
    {
        const int Total = 32;
        var other = new DoorPort("test", new IPEndPoint(IPAddress.Loopback, 0)) { Keyspace = "other" };
        await using KindDoor door = await KindDoor.OpenAsync(
            Sample(name), options: new() { TotalConnections = Total, FirstBytesTimeout = TimeSpan.FromHours(1) },
            beside: new TestDoor([other], static (leak, _) => RealTime.ForeverAsync(leak.ConnectionClosed)));
        using KindConnection client = door.Connect();
        var leaked = new List<KindConnection>();
        try
        {
            await LeakAsync(1);
            var ledger = new Ledger(Sample(name));
            await ledger.BeginAsync(client);
            await LeakAsync(0);
            await ledger.WriteAsync(client);
        }
        finally
        {
            leaked.ForEach(static one => one.Dispose());
        }

        async Task LeakAsync(int place)
        {
            for (int i = 0; i < Total; i++)
            {
                leaked.Add(new(door.Host.Addresses[place].Port));
                await leaked[^1].SendAsync([]);
            }

            DoorPort port = door.Host.Doors[place].Ports[0];
            await Eventually.TrueAsync(() => port.Refusals > 0 && port.Connections + port.Refusals >= Total);
        }
    }

    // Each silent client asks for 64 MB, far more than sockets hold.
    [Fact]
    public Task Clients_that_never_read_do_not_keep_others_from_being_served() =>
        OnOneServerAsync(KindSample.All, static async (cluster, kind) =>
        {
            using KindConnection client = cluster.Connect(kind, "a");
            var ledger = new Ledger(kind);
            await ledger.BeginAsync(client);
            await ledger.WriteAsync(client, size: 1_000_000);
            int count = Math.Min(Environment.ProcessorCount, 8) + 2;
            KindConnection[] silent = [.. Enumerable.Range(0, count).Select(_ => cluster.Connect(kind, "a"))];
            try
            {
                foreach (KindConnection one in silent) { await one.SendAsync(kind.Reads(64)); }
                await Eventually.TrueAsync(() => silent.All(static one => one.HasInput));

                // These rounds move more bytes than a socket holds, so the last ones run while the server cannot send.
                for (int round = 0; round < 16; round++)
                {
                    using KindConnection other = cluster.Connect(kind, "a");
                    Assert.Equal([Answer.Done], await ledger.AppendAsync(other, 10));
                    Assert.Equal(3 + round, (await kind.ReadAsync(other))?.Length);
                }
            }
            finally
            {
                foreach (KindConnection one in silent) { one.Dispose(); }
            }
        });

    [Fact]
    [Trait("Category", "Slow")]
    public Task An_anonymous_client_can_do_nothing_once_a_login_is_required() =>
        OnOneServerAsync(KindSample.All, static async (cluster, kind) =>
        {
            using KindConnection client = cluster.Connect(kind, "a");
            var ledger = new Ledger(kind);
            await ledger.BeginAsync(client);

            await RequireLoginAsync(true);
            using KindConnection anonymous = cluster.Connect(kind, "a");
            Assert.NotEqual([Answer.Done], await Ledger.SendAsync(kind, anonymous, "anonymous"));
            Assert.Null(await anonymous.TryAsync(kind.ReadAsync, null));
            Assert.Equal(
                kind.Verbs.Where(static verb => verb.IsBeforeLogin).Select(static verb => verb.Name),
                await ServedVerbsAsync(cluster, kind));

            await RequireLoginAsync(false);
            await ledger.CheckAsync(client);

            async Task RequireLoginAsync(bool isRequired)
            {
                using KindConnection connection = cluster.Connect(kind, "a");
                await kind.RequireLoginAsync(connection, user => cluster.Admin("a", kind, user), isRequired);
            }
        });

    // This also shows that the requests which an anonymous client is denied are served without authentication.
    [Fact]
    [Trait("Category", "Slow")]
    public Task Every_verb_has_a_metric_and_a_row_in_the_manual() =>
        OnOneServerAsync(KindSample.All, static async (cluster, kind) =>
        {
            string name = kind.Name;
            KindVerb[] verbs = [.. kind.Verbs];
            Assert.Contains(verbs, static verb => verb is { IsBeforeLogin: false, Row: not null });
            Assert.DoesNotContain(verbs, verb => verb.Row is { } text
                && !File.ReadLines(Repository.Path($"docs/protocols/{verb.Page ?? kind.Reference}"))
                    .Any(row => row is ['|', ..] && row.Contains(text, StringComparison.Ordinal)));

            using KindConnection client = cluster.Connect(kind, "a");
            await new Ledger(kind).BeginAsync(client);
            Assert.Empty(verbs.Select(static verb => verb.Name).Except(await ServedVerbsAsync(cluster, kind)));
            string[] missing = [];
            await Eventually.TrueAsync( // A door may count a request after it has replied.
                async () =>
                {
                    string page = await cluster.MetricsAsync("a");
                    missing = [.. verbs.Select(static verb => verb.Name).Where(call => !page.Contains(
                        $"quorate_requests_total{{door=\"{name}\",keyspace=\"{name}\",call=\"{call}\"",
                        StringComparison.Ordinal))];
                    return missing.Length == 0;
                },
                "a metric for every verb",
                () => $"Missing: {string.Join(' ', missing)}");
        });

    private static KindSample Sample(string name) => KindSample.All.Single(kind => kind.Name == name);

    // The kinds take turns, so that none competes with another for the server's memory.
    private static async Task OnOneServerAsync(
        IReadOnlyList<KindSample> kinds, Func<KindCluster, KindSample, Task> check)
    {
        await using var cluster = new KindCluster(kinds, "a") { Settings = ThreeLoops };
        await cluster.CreateAsync();
        foreach (KindSample kind in kinds)
        {
            TestContext.Current.TestOutputHelper!.WriteLine($"Checking {kind.Name}.");
            await check(cluster, kind);
        }
    }

    // Half of the bytes are small, so that lengths and counts often fit the bytes that follow them.
    private static byte[] Noise(Prng random) =>
    [
        .. Enumerable.Range(0, 32 + random.Below(200)).Select(_ => (byte)random.Below(random.Chance(1, 2) ? 3 : 256)),
    ];
}
