using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Node.Files;
using Quorate.Replication;
using Quorate.Settings;
using Xunit;

namespace Quorate.Server.Tests.Kinds;

/// <summary>What every kind of keyspace promises about disk space.</summary>
[ExpectsErrors("disk-nearly-full")]
public sealed class KindSpaceTests
{
    private const int ValueBytes = 100_000;
    private const int Values = 30;

    // The disk becomes full once all kinds have written, and has room again when their tables are nearly gone.
    [Fact]
    [Trait("Category", "Long")]
    public async Task Deleted_data_leaves_a_full_disk_by_itself()
    {
        (string? root, bool isLimited) = (null, false);
        await using var cluster = new KindCluster(KindSample.All, "a")
        {
            Settings = [(SettingKeys.MemTableBytes, "1048576")],
            Machine = new NodeEnvironment
            {
                Files = path => new RealFileSystem(root = path),
                Space = () => new(1L << 30, isLimited && TableBytes(root!) > 3 * ValueBytes ? 0 : 1L << 30),
            },
        };
        await cluster.CreateAsync();
        using RpcClient admin = cluster.Admin("a");
        var random = new Prng(1);
        await ForAllAsync(async (kind, client) =>
        {
            await new Ledger(kind).BeginAsync(client);
            for (int i = 1; i <= Values; i++)
            {
                string value = $"{i}:{Noise(random)}";
                await Eventually.TrueAsync(() => IsTakenAsync(kind, client, value), "a write");
            }
        });

        isLimited = true;
        await ForAllAsync(async (kind, client) =>
        {
            await Eventually.TrueAsync(async () => !await IsTakenAsync(kind, client, "small:"), "a refusal");
            Assert.True(await SizeAsync(kind) > Values * ValueBytes / 2);
            var quota = new KeyspaceUpdateRequest { Name = kind.Name, QuotaBytes = 1L << 30 };
            await admin.CallAsync(Rpcs.KeyspaceUpdate, quota, Eventually.Deadline);
            await kind.DeleteAsync(client);
        });

        await ForAllAsync(async (kind, client) =>
        {
            await Eventually.HoldsAsync(async () => Assert.InRange(await SizeAsync(kind), 0, 3 * ValueBytes));
            await new Ledger(kind).BeginAsync(client);
        });

        async Task ForAllAsync(Func<KindSample, KindConnection, Task> step)
        {
            foreach (KindSample kind in KindSample.All)
            {
                using KindConnection client = cluster.Connect(kind, "a");
                await step(kind, client);
            }
        }

        async Task<long> SizeAsync(KindSample kind) =>
            (await admin.CallAsync(Rpcs.KeyspaceList, new() { Name = kind.Name }, Eventually.Deadline))
            .Keyspaces[0].DbSize;
    }

    private static async Task<bool> IsTakenAsync(KindSample kind, KindConnection client, string value) =>
        (await Ledger.SendAsync(kind, client, value))[0] == Answer.Done;

    // Compression must not make the values small.
    private static string Noise(Prng random)
    {
        byte[] bytes = new byte[ValueBytes * 3 / 4];
        random.Fill(bytes);
        return Convert.ToBase64String(bytes);
    }

    // A file may go between the listing and the look at its length.
    private static long TableBytes(string root) => new DirectoryInfo(Path.Combine(root, "shards"))
        .EnumerateFiles("*", SearchOption.AllDirectories)
        .Where(static file => file.Extension is ".sst" or ".val" || file.Directory!.Name == ChunkDirectory.Name)
        .Sum(static file => file.Exists ? file.Length : 0);
}
