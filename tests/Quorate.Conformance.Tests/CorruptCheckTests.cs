// Goal: members whose data differs are found by comparing them, and are mended, though every checksum is right; and so is damage that a
// client's read meets.
using System.Text;
using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Conformance.Tests.Faults;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node.Files;
using Quorate.StateMachines;
using Quorate.Storage.Engine;
using Xunit;

namespace Quorate.Conformance.Tests;

[Trait("Category", "Long")]
[ExpectsErrors("replica-damaged", "state-differs")]
public sealed class CorruptCheckTests
{
    private const string Prefix = "check/";
    private const int Keys = 120;
    private const int Changed = 10;

    private static readonly Rpc<HashKVRequest, HashKVResponse> HashKV =
        new("etcdserverpb.Maintenance", "HashKV", HashKVResponse.Parser, static _ => true);

    // Method: the third member is stopped, and a value in its store is replaced by another one, by the product's own engine, so that all
    // checksums fit. It serves the wrong value, until the members are compared.
    [Fact]
    public async Task A_member_whose_data_was_changed_is_found_and_filled_anew()
    {
        using ClusterProcesses cluster = NewCluster("--corrupt-check-time", "3s");
        cluster.StartAll();
        ServerProcess changed = cluster.Servers[2];
        using var client = new KeyValues(cluster.Servers[0]);
        await client.PutManyAsync(Prefix, 1, Keys);
        await WaitForTableAsync(cluster.DataDirectoryOf(2), KeyValues.ValueOf(KeyValues.Key(Prefix, Changed)));
        changed.Stop();
        Assert.Equal(1, ChangeValue(cluster.DataDirectoryOf(2), KeyValues.Key(Prefix, Changed)));

        changed.Start();
        changed.WaitForLog("state-differs");
        changed.WaitForLog("replica-damaged");
        changed.WaitForLog("replica-healed");
        await client.PutManyAsync("after/", 1, 20);
        changed.WaitUntilReady();
        using var third = new KeyValues(changed);
        await third.ExpectManyAsync(Prefix, 1, Keys);
        await third.ExpectManyAsync("after/", 1, 20);
        Assert.Single((await HistoriesAsync(cluster)).Distinct());
        Assert.Contains("\nquorate_replica_repairs_total 1\n", await PageAsync(changed), StringComparison.Ordinal);

        // The others have seen it too, and have nothing to mend; and nobody raised an alarm.
        cluster.Servers[0].WaitForLog("state-differs");
        Assert.Matches("\nquorate_replica_check_mismatches_total [1-9]", await PageAsync(cluster.Servers[0])); // Once for each comparison before it was mended.
        Assert.Contains("\nquorate_replica_repairs_total 0\n", await PageAsync(cluster.Servers[0]), StringComparison.Ordinal);
        await client.PutAsync("last", "is taken");
        FaultRecord.Book("D18", "service");
    }

    // Periodic checks are off, so the logged check can only come from the start.
    [Fact]
    public void Members_are_compared_at_the_start()
    {
        using ClusterProcesses cluster = NewCluster("--corrupt-check-time", "0", "--initial-corrupt-check");
        cluster.StartAll();
        foreach (ServerProcess server in cluster.Servers) { server.WaitForLog("state-agreed"); }
        Assert.DoesNotContain(cluster.Servers, server => server.Log.Contains("state-differs", StringComparison.Ordinal));
    }

    // All other checks are off, so the logged check can only come from the compaction.
    [Fact]
    public async Task Members_are_compared_after_a_compaction()
    {
        using ClusterProcesses cluster = NewCluster(
            "--corrupt-check-time", "0", "--compact-hash-check", "--compact-hash-check-time", "1s");
        cluster.StartAll();
        using (var client = new KeyValues(cluster.Servers[0])) { await client.PutManyAsync(Prefix, 1, 20); }
        Assert.DoesNotContain(cluster.Servers, server => server.Log.Contains("state-agreed", StringComparison.Ordinal));
        using var compactor = new RpcClient([cluster.Servers[0].Endpoint]);
        await compactor.CallAsync(Rpcs.Compact, new CompactionRequest { Revision = 10 }, Eventually.Deadline);
        foreach (ServerProcess server in cluster.Servers) { server.WaitForLog("state-agreed"); }
        Assert.DoesNotContain(cluster.Servers, server => server.Log.Contains("state-differs", StringComparison.Ordinal));
    }

    [Fact]
    [ExpectsErrors("etcd-rpc-failed", "state-unreadable", "task-failed")]
    public async Task A_read_of_a_damaged_block_starts_the_mending()
    {
        using ClusterProcesses cluster = NewCluster("--corrupt-check-time", "0", "--scrub-bytes-per-second", "0");
        cluster.StartAll();
        ServerProcess damaged = cluster.Servers[2];
        using var client = new KeyValues(cluster.Servers[0]);
        byte[] noise = new byte[3000]; // A value file would compress anything else.
        new Random(1).NextBytes(noise);
        string filler = $"xxxx{Convert.ToBase64String(noise)}";
        for (int i = 1; i <= 60; i++) { await client.PutAsync(KeyValues.Key("bulk/", i), i + filler); }
        await WaitForTableAsync(cluster.DataDirectoryOf(2), "17xxxx");
        damaged.Stop();
        FlipInBlockOf(cluster.DataDirectoryOf(2), "17xxxx");
        damaged.Start();
        damaged.WaitUntilReady();
        using (var reader = new RpcClient([damaged.Endpoint]))
        {
            var read = new RangeRequest { Key = ByteString.CopyFromUtf8(KeyValues.Key("bulk/", 17)), Serializable = true };
            RpcFailure refusal = await Assert.ThrowsAsync<RpcFailure>(() => reader.CallAsync(Rpcs.Range, read, TimeSpan.FromMinutes(1)));
            Assert.Contains("corrupt", refusal.Message, StringComparison.Ordinal);
        }

        damaged.WaitForLog("replica-damaged");
        damaged.WaitForLog("replica-healed");
        using var third = new KeyValues(damaged);
        Assert.Equal(17 + filler, await third.GetAsync(KeyValues.Key("bulk/", 17)));
        FaultRecord.Book("D9", "service");
    }

    private static ClusterProcesses NewCluster(params string[] arguments) => new(
        3, "start", Directory.CreateTempSubdirectory("quorate-conformance-").FullName,
        ["--snapshot-count", "50", "--wal-segment-bytes", "1048576", .. arguments]);

    // Versions of a key: 02 and the key, then which one it is. Values end with the key's.
    private static int ChangeValue(string dataDirectory, string key)
    {
        IStateMachine machine = Catalog.KeyValue.Create();
        var files = new RealFileSystem(dataDirectory);
        string generation = Directory.EnumerateDirectories(Path.Combine(dataDirectory, "shards", "1"), "gen-*").Single();
        using StorageEngine engine = StorageEngine.Open(
            files, $"shards/1/{Path.GetFileName(generation)}", new EngineOptions(),
            new EngineKeys(bytes => bytes[0] == 0 ? bytes.Length : machine.FilterPrefixLength(bytes), machine.CreateCompactionFilter));
        byte[] prefix = [2, .. Encoding.UTF8.GetBytes(key)];
        var found = new List<(byte[] Key, byte[] Value)>();
        using (ICursor versions = engine.OpenCursor(prefix, [.. prefix, 0xFF]))
        {
            for (bool isValid = versions.SeekFirst(); isValid; isValid = versions.Next()) { found.Add((versions.Key.ToArray(), versions.Value.ToArray())); }
        }

        foreach ((byte[] version, byte[] value) in found)
        {
            value[^1] ^= 1;
            engine.Put(version, value);
        }

        engine.Publish(engine.Applied);
        engine.RequestFlush();
        while (engine.NextJob() is { } job)
        {
            job.Run();
            engine.Complete(job, failed: false);
        }

        return found.Count;
    }

    private static Task WaitForTableAsync(string directory, string text) => Eventually.TrueAsync(
        () => DataFiles(directory).Any(table => PlaceOf(text, table) >= 0), $"'{text}' in a table of {directory}");

    // -1: nowhere.
    private static int PlaceOf(string text, string table)
    {
        try
        {
            return File.ReadAllBytes(table).AsSpan().IndexOf(Encoding.UTF8.GetBytes(text));
        }
        catch (FileNotFoundException)
        {
            return -1; // Merged into another meanwhile.
        }
    }

    private static string[] Tables(string directory) => Directory.GetFiles(directory, "*.sst", SearchOption.AllDirectories);

    private static string[] DataFiles(string directory) =>
        [.. Tables(directory), .. Directory.GetFiles(directory, "*.val", SearchOption.AllDirectories)];

    private static void FlipInBlockOf(string directory, string text)
    {
        foreach (string table in DataFiles(directory))
        {
            int at = PlaceOf(text, table);
            if (at < 0) { continue; }
            byte[] bytes = File.ReadAllBytes(table);
            bytes[at + 1_000] ^= 0x10;
            File.WriteAllBytes(table, bytes);
            return;
        }

        Assert.Fail($"'{text}' is in no table of {directory}");
    }

    // As of the revision that all have.
    private static async Task<uint[]> HistoriesAsync(ClusterProcesses cluster)
    {
        var hashes = new List<uint>();
        long revision = 0;
        foreach (ServerProcess server in cluster.Servers)
        {
            using (var keys = new KeyValues(server)) { await keys.GetAsync("anything"); } // It has applied what the first one had.
            using var client = new RpcClient([server.Endpoint]);
            HashKVResponse hash = await client.CallAsync(HashKV, new HashKVRequest { Revision = revision }, TimeSpan.FromMinutes(1));
            revision = hash.HashRevision;
            hashes.Add(hash.Hash);
        }

        return [.. hashes];
    }

    private static async Task<string> PageAsync(ServerProcess server)
    {
        using var http = new HttpClient();
        return await http.GetStringAsync(new Uri(server.Endpoint, "/metrics"));
    }
}
