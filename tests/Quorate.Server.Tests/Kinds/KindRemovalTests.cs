using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Replication;
using Quorate.Simulation;
using Quorate.StateMachines;
using Xunit;

namespace Quorate.Server.Tests.Kinds;

/// <summary>Whatever is deleted or expires frees its space at the quota, where no write can help.</summary>
public sealed class KindRemovalTests
{
    private const int ValueBytes = 15_000;
    private const int QuotaBytes = 5 * ValueBytes;

    // A kind with an alarm needs an operator before it accepts writes again.
    private static readonly KindSample[] Kinds =
        [.. KindSample.All.Where(static kind => !SimKinds.Catalog.Find(kind.Name)!.Create().HasQuotaAlarm)];

    public static TheoryData<string, string> Shapes =>
        [.. Kinds.SelectMany(static kind => ShapesOf(kind).Select(shape => (kind.Name, shape.Name)))];

    [Theory]
    [MemberData(nameof(Shapes))]
    [Trait("Category", "Slow")]
    public Task Every_deletion_and_expiry_frees_its_space(string name, string shape)
    {
        KindSample kind = Kinds.Single(one => one.Name == name);
        SimKeyspace keyspace = ShapesOf(kind).Single(one => one.Name == shape).Keyspace;
        Assert.NotEmpty(kind.Removals());
        return SimKindCluster.RunAsync(
            [kind], shards: 0,
            async cluster =>
            {
                foreach (Removal removal in kind.Removals().Prepend(new("deleting the list", kind.DeleteAsync)))
                {
                    await CheckAsync(cluster, kind, removal);
                }
            },
            options => options with { Layout = [keyspace], Transactions = keyspace.Shards > 1 });
    }

    [Theory]
    [MemberData(nameof(Shapes))]
    [Trait("Category", "Slow")]
    public Task An_idle_full_keyspace_does_not_rewrite_its_tables(string name, string shape)
    {
        KindSample kind = Kinds.Single(one => one.Name == name);
        SimKeyspace keyspace = ShapesOf(kind).Single(one => one.Name == shape).Keyspace;
        return SimKindCluster.RunAsync(
            [kind], shards: 0,
            async cluster =>
            {
                using (KindConnection client = cluster.Connect(kind, "b"))
                {
                    await new Ledger(kind).BeginAsync(client);
                    Removal? expiring = kind.Removals()
                        .LastOrDefault(static one => one.RemoveAsync is null && one.After > TimeSpan.Zero);
                    await StoreAsync(kind, client, expiring ?? new("no timer"));
                }

                await cluster.SetQuotaAsync(kind, 1);
                await cluster.PassAsync(TimeSpan.FromSeconds(25));
                string[] before = Tables(cluster);
                Assert.NotEmpty(before);
                await cluster.PassAsync(TimeSpan.FromSeconds(15));
                Assert.Equal(before, Tables(cluster));
            },
            options => options with { Layout = [keyspace], Transactions = keyspace.Shards > 1 });

        string[] Tables(SimKindCluster cluster) =>
        [
            .. from node in cluster.Simulator.Nodes
               from shard in cluster.Simulator.Created.Find(name)!.AllShards
               from file in node.Disk.OpenFiles.Order(StringComparer.Ordinal)
               where file.Contains($"{ReplicaStore.DirectoryOf(shard)}/", StringComparison.Ordinal)
                   && file.EndsWith(".sst", StringComparison.Ordinal)
               select $"{node.Id} {file}",
        ];
    }

    [Fact]
    public Task A_journal_of_changes_frees_its_space_after_a_day()
    {
        KindSample kind = Kinds.Single(static one => SimKinds.Catalog.Find(one.Name)!.Journal is not null);
        byte[] enable = SimKinds.Catalog.Find(kind.Name)!.Journal!.Command(isRecording: true);
        return SimKindCluster.RunAsync([kind], shards: 0, cluster =>
        {
            cluster.Simulator.ProposeAtLeader(cluster.ShardOf(kind), enable);
            return CheckAsync(cluster, kind, new("the journal")
            {
                StoreAsync = async (client, _, value) => Assert.True(await kind.WriteElsewhereAsync(client, 0, value)),
                After = TimeSpan.FromHours(25),
            });
        });
    }

    private static IEnumerable<(string Name, SimKeyspace Keyspace)> ShapesOf(KindSample kind)
    {
        MachineKind machine = SimKinds.Catalog.Find(kind.Name)!;
        var plain = new SimKeyspace(kind.Name, machine);
        yield return ("plain", plain);
        if (kind.HasSlots) { yield return ("sharded", plain with { Shards = 3, Replicas = 1 }); }
        if (machine.LimitMemory is not null) { yield return ("cache", plain with { CacheBytes = 64 << 20 }); }
        if (kind.HasVolumes) { yield return ("coded", plain with { Erasure = new(2, 1) }); }
        if (!machine.AllowsSites) { yield break; }
        yield return ("sites", plain with { Sites = 3 });
        yield return ("regions", plain with { Sites = 3, HasRegions = true });
    }

    private static async Task CheckAsync(SimKindCluster cluster, KindSample kind, Removal removal)
    {
        TestContext.Current.TestOutputHelper?.WriteLine(removal.Name);
        using KindConnection client = cluster.Connect(kind, "b");
        await cluster.SetQuotaAsync(kind, 0);
        await new Ledger(kind).BeginAsync(client);
        await StoreAsync(kind, client, removal);
        await cluster.SetQuotaAsync(kind, QuotaBytes);
        await cluster.PassAsync(TimeSpan.FromSeconds(3)); // The members drop what was only overwritten.
        await Eventually.TrueAsync(IsFull, $"a full keyspace before {removal.Name}");

        if (removal.RemoveAsync is { } remove) { await remove(client); }
        else
        {
            client.Close();
            await cluster.InterruptAsync(TimeSpan.Zero);
            await cluster.SkipAsync(kind, removal.After / 2);
            await cluster.PassAsync(TimeSpan.FromSeconds(3));
            await Eventually.TrueAsync(IsFull, $"that {removal.Name} keeps its data for half of its time");
        }

        client.Close();
        await cluster.SkipAsync(kind, removal.RemoveAsync is null ? removal.After / 2 : removal.After);
        await Eventually.TrueAsync(() => !IsFull(), $"room after {removal.Name}");
        await new Ledger(kind).BeginAsync(client);

        bool IsFull() => cluster.Simulator.Nodes.Any(node => node.Core!.OverQuota.Contains(kind.Name));
    }

    // Compression must not make the values small.
    private static async Task StoreAsync(KindSample kind, KindConnection client, Removal removal)
    {
        if (removal.PrepareAsync is { } prepare) { await prepare(client); }
        (var random, byte[] noise) = (new Prng(1), new byte[ValueBytes * 3 / 4]);
        for (int i = 0; i < Removal.Values; i++)
        {
            random.Fill(noise);
            string value = Convert.ToBase64String(noise);
            if (removal.StoreAsync is { } store) { await store(client, i, value); }
            else { Assert.Equal([Answer.Done], await Ledger.SendAsync(kind, client, value)); }
        }
    }
}
