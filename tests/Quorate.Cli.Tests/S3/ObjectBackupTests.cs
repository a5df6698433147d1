using System.Text;
using Amazon.Runtime;
using Amazon.S3;
using Google.Protobuf;
using Quorate.Backup;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Replication;
using Quorate.S3.Machine;
using Quorate.S3.Machine.Index;
using Quorate.Settings;
using Quorate.StateMachines;
using Xunit;

namespace Quorate.Cli.Tests.S3;

/// <summary>Backups and restores of objects whose bytes are in volumes.</summary>
[Trait("Category", "Long")]
public sealed class ObjectBackupTests
{
    private const int MiB = 1024 * 1024;

    private static readonly S3Sample Kind = new();

    private readonly Prng _random = new(1);
    private readonly Dictionary<string, byte[]> _objects = [];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Coded_multipart_and_versioned_objects_survive_the_loss_of_their_keyspace()
    {
        await using var cluster = new KindCluster([Kind], "a", "b", "c");
        await cluster.StartAsync(["a", "b", "c"]);
        await Eventually.HoldsAsync(async () =>
        {
            await cluster.TryRunAsync("keyspace create s3 --kind s3 --replicas 1 --erasure 2+1");
            Assert.NotNull(cluster.NodeOf("a").Keyspaces.Find("s3"));
        });
        if (await cluster.OnlyHolderAsync(Kind) == "a") { await cluster.MoveAwayAsync(Kind, "a"); } // So it forwards.
        using KindConnection client = await ConnectAsync(cluster, "b");
        await client.SucceedAsync(
            "PUT /list?versioning",
            "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"u8.ToArray());
        foreach (int size in (int[])[0, 100, 100_000, MiB + 1]) { await PutAsync(client, "versions", size); }
        await client.SucceedAsync("PUT /list/copy", null, ("x-amz-copy-source", "/list/versions"));
        _objects["copy"] = _objects.Values.Last();
        await client.SucceedAsync("DELETE /list/versions");
        await (await UploadAsync(client, "parts", 5 * MiB, 40_000))(client);
        Func<KindConnection, Task> complete = await UploadAsync(client, "unfinished", 50_000);

        string place = cluster.PathOf("all");
        await cluster.RunAsync($"backup --all --to {place}");
        await Eventually.HoldsAsync(async () =>
        {
            await cluster.TryRunAsync("keyspace delete s3 --yes");
            Assert.Null(cluster.NodeOf("a").Keyspaces.Find("s3"));
        });
        await cluster.RunAsync($"restore {place} --keyspace s3");
        using KindConnection restored = cluster.Connect(Kind, "a");
        await complete(restored);
        await CheckAsync(cluster, "a");
        Assert.NotEmpty((await restored.SucceedAsync("GET /list?versions")).All("DeleteMarker"));
        Keyspace keyspace = cluster.NodeOf("a").Keyspaces.Find("s3")!;
        Assert.Equal(new(2, 1), keyspace.Erasure);
        Assert.Contains(keyspace.Volumes, static volume => !volume.Erasure.IsNone);
    }

    [Fact]
    public async Task Backups_share_chunks_and_every_source_is_complete_or_refused()
    {
        await using var cluster = new KindCluster([Kind], "a");
        await cluster.CreateAsync();
        using KindConnection client = await ConnectAsync(cluster, "a");
        string place = cluster.PathOf("all");
        await PutAsync(client, "kept", 100_000);
        await PutAsync(client, "replaced", 200_000);
        await cluster.RunAsync($"backup --all --to {place}");
        string first = Assert.Single(Directory.GetDirectories(place, "2*"));
        await PutAsync(client, "replaced", 300_000);
        await cluster.RunAsync($"backup --all --to {place}");
        using ChosenBackup? second = await ChosenBackup.OpenAsync(
            Places.Open(place, BackupKeys.None), id: null, asOf: null, only: null, Stop);
        Assert.Equal(new(400_000, 300_000), second!.Find("s3").Chunks! with { SharedSince = null });
        Assert.NotNull(second.Manifest.SharedSince);
        await ExpectAsync(ExitCode.Ok, "Deleted 0 ", $"backup prune {place}");
        string target = $"--as other --endpoints {cluster.ClientUrl("a")}";
        await ExpectAsync(ExitCode.Integrity, "restore PLACE", $"restore {first}/keyspace-s3.dump {target}");
        File.Delete($"{first}/keyspace-s3.chunks");
        await ExpectAsync(ExitCode.Integrity, "is missing", $"backup prune {place}");
        Directory.Delete(first, recursive: true);
        await ExpectAsync(ExitCode.Ok, "Deleted 1 ", $"backup prune {place}");

        string damaged = ChunksIn(place)[0];
        await File.WriteAllBytesAsync(damaged, new byte[new FileInfo(damaged).Length], Stop);
        await ExpectAsync(ExitCode.Integrity, damaged, $"backup verify {place}");
        File.Delete(damaged);
        await ExpectAsync(ExitCode.Integrity, "is missing", $"restore {place} --keyspace s3 {target}");
        Assert.Null(cluster.NodeOf("a").Keyspaces.FindIncludingRestoring("other"));
        await cluster.RunAsync($"backup --all --to {place}", $"backup --keyspace s3 --to {cluster.PathOf("one")}");
        await ExpectAsync(ExitCode.Ok, $"{second.Manifest.Id} good", $"backup verify {place}");
        await cluster.RunAsync("keyspace delete s3 --yes", $"restore {cluster.PathOf("one")} --keyspace s3");
        await CheckAsync(cluster, "a");

        // An offline restore of a data directory exports it first.
        ShardId volume = cluster.NodeOf("a").Keyspaces.Find("s3")!.Volumes[0].Shard;
        await cluster.StopAsync("a");
        await using var restored = new KindCluster([Kind], "r");
        await restored.RestoreAsync([], cluster.PathOf("a"));
        await restored.StartAsync(["r"]);
        await CheckAsync(restored, "r");
        File.Delete(Directory.GetFiles(Path.Combine(cluster.PathOf("a"), ChunkDirectory.Of(volume)))[0]);
        await ExpectAsync(ExitCode.Integrity, "--skip-damaged", $"backup export {cluster.PathOf("a")} --to {place}");
    }

    [Fact]
    public async Task An_export_skips_and_names_only_the_objects_of_a_damaged_chunk()
    {
        await using var cluster = new KindCluster([Kind], "a");
        await cluster.CreateAsync();
        using KindConnection client = await ConnectAsync(cluster, "a");
        await PutAsync(client, "kept", 100_000);
        await PutAsync(client, "lost", 300_000);
        await client.SucceedAsync("PUT /list/lost-too", null, ("x-amz-copy-source", "/list/lost"));
        await cluster.StopAsync("a");
        string damaged = Directory.GetFiles(cluster.PathOf("a"), "*", SearchOption.AllDirectories)
            .Where(static file => file.Contains("/chunks/", StringComparison.Ordinal))
            .MaxBy(static file => new FileInfo(file).Length)!;
        byte[] bytes = await File.ReadAllBytesAsync(damaged, Stop);
        bytes[bytes.Length / 2] ^= 1;
        await File.WriteAllBytesAsync(damaged, bytes, Stop);

        string place = cluster.PathOf("rescue");
        await ExpectAsync(
            ExitCode.Integrity, "object \"list/lost\", object \"list/lost-too\"",
            $"backup export {cluster.PathOf("a")} --skip-damaged --to {place}");
        await using var restored = new KindCluster([Kind], "r");
        await restored.CreateAsync();
        await restored.RunAsync($"restore {place}");
        _objects.Remove("lost");
        await CheckAsync(restored, "r");
        using KindConnection reader = restored.Connect(Kind, "r");
        Assert.Equal(["kept"], (await reader.SucceedAsync("GET /list")).All("Key"));

        // The bucket counts exactly the object that is left.
        Assert.Equal(409, (await reader.InsistAsync("DELETE /list")).Status);
        await reader.SucceedAsync("DELETE /list/kept");
        await reader.SucceedAsync("DELETE /list");
    }

    [Fact]
    public async Task A_schedule_copies_new_chunks_and_frees_those_of_deleted_backups()
    {
        string place = "";
        await using var cluster = new KindCluster([Kind], "a")
        {
            Settings = [(SettingKeys.BackupLocations, "s3://backups")],
            BackupStore = _ => new DirectoryBackupStore(place),
        };
        place = cluster.PathOf("all");
        await cluster.CreateAsync();
        using KindConnection client = await ConnectAsync(cluster, "a");
        await PutAsync(client, "kept", 100_000);
        await PutAsync(client, "replaced", 200_000);
        await cluster.RunAsync("backup schedule set --to s3://backups --every 24h --keep 1");
        await Eventually.TrueAsync(
            () => cluster.Log.Any(static line => line.StartsWith("backup-finished", StringComparison.Ordinal)));
        string[] before = ChunksIn(place);
        await PutAsync(client, "replaced", 300_000);
        await cluster.RunAsync("backup schedule run");
        await Eventually.TrueAsync(() => ChunksIn(place) is { Length: 2 } now && now.Intersect(before).Count() == 1);
        await cluster.RunAsync("backup schedule set --to s3://backups --every 24h --keep-daily 7");
        await cluster.RunAsync("keyspace delete s3 --yes", $"restore {place} --keyspace s3 --as-of 2999-01-01T00:00Z");
        await CheckAsync(cluster, "a");

        // An unfinished restore shows in the verdict, and keeps the only backup that has its keyspace.
        string whole = Assert.Single(Directory.GetDirectories(place, "2*"));
        await cluster.RunAsync("backup schedule set --to s3://backups --every 24h --keep 1");
        await cluster.RunAsync("keyspace delete s3 --yes");
        using RpcClient admin = cluster.Admin("a");
        await admin.CallAsync(Rpcs.RestoreBegin, new() { Name = "s3", Kind = "s3", Id = 2 }, Eventually.Deadline);
        Assert.Matches("Keyspace s3 was being restored", (await cluster.TryRunAsync("backup schedule run")).Output);
        await Eventually.HoldsAsync(async () =>
        {
            Assert.Matches("no older backup was deleted", (await cluster.TryRunAsync("backup schedule show")).Output);
            Assert.Matches("s3 refuses clients", (await cluster.TryRunAsync("cluster status")).Output);
        });
        Assert.True(Directory.Exists(whole));

        // A restore that has cleaned up after itself leaves no trace, but the same command still finds its backup.
        await cluster.RunAsync("keyspace delete s3 --yes", "backup schedule run");
        await Eventually.HoldsAsync(async () =>
            Assert.Matches("is the last with keyspace s3", (await cluster.TryRunAsync("backup schedule show")).Output));
        await cluster.RunAsync($"restore {place} --keyspace s3");
        await CheckAsync(cluster, "a");
    }

    [Fact]
    public async Task A_schedule_cannot_name_a_bucket_of_the_cluster_itself()
    {
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        string url = "";
        await using var cluster = new KindCluster([Kind], "a")
        {
            Settings = [(SettingKeys.BackupLocations, "s3://list")],
            BackupStore = folder => new S3BackupStore(new(Client(), folder.Bucket), folder),
        };
        url = $"http://127.0.0.1:{new Uri(cluster.UrlOf(Kind, "a")).Port}";
        await cluster.CreateAsync();
        using KindConnection client = await ConnectAsync(cluster, "a");
        (int code, string output) = await cluster.TryRunAsync("backup schedule set --to s3://list/own --every 24h");
        Assert.True(code != 0 && output.Contains("S3 keyspace of this cluster", StringComparison.Ordinal), output);
        Assert.Equal(3, (await cluster.TryRunAsync("backup schedule show")).Code);

        AmazonS3Client Client() => new(
            new BasicAWSCredentials("test", "test"),
            S3Bucket.Compatible(new() { ServiceURL = url, AuthenticationRegion = "us-east-1" }));
    }

    [Fact]
    public async Task A_backup_holds_deleted_bodies_until_it_ends_and_reads_only_its_own_keyspace()
    {
        await using var cluster = new KindCluster([Kind], "a");
        await cluster.CreateAsync();
        using KindConnection client = await ConnectAsync(cluster, "a");
        await PutAsync(client, "gone", 40_000);
        using var dump = DumpFile.Open((await cluster.DumpAsync(Kind)).File);
        ExternalChunk chunk = Assert.Single(dump.Dump.ListChunks(S3Kind.Machine.Dumps.Chunks!));
        await cluster.RunAsync("keyspace create other --kind s3");
        using var stranger = new RpcClient(
            [new Uri(cluster.ClientUrl("a"))], Eventually.Deadline, new RetryRules(), keyspace: "other");
        await using RpcStream<ChunkReadRequest, ChunkResponse> foreign = stranger.OpenStream(Rpcs.ReadChunks, 0);
        await foreign.ReadAsync();
        await Assert.ThrowsAsync<RpcFailure>(() => ReadAsync(foreign));

        using RpcClient admin = cluster.Admin("a", Kind);
        await using (RpcStream<ChunkReadRequest, ChunkResponse> backup = admin.OpenStream(Rpcs.ReadChunks, 0))
        {
            await backup.ReadAsync();
            await client.SucceedAsync("DELETE /list/gone");
            Assert.Equal(0, await SkipGraceAsync());
            Assert.Equal(_objects["gone"], await ReadAsync(backup));
        }

        await Eventually.TrueAsync(async () => await SkipGraceAsync() == 1, "the end of the hold");

        async Task<byte[]> ReadAsync(RpcStream<ChunkReadRequest, ChunkResponse> stream)
        {
            await stream.WriteAsync(new() { Chunk = ByteString.CopyFrom(chunk.Encode()) });
            return (await stream.ReadAsync())!.Data.ToByteArray();
        }

        async Task<long> SkipGraceAsync() => IndexReply.Read(
            (await cluster.NodeOf("a").ProposeAsync(dump.Dump.Header.Shard, new SkipGrace().ToBytes(), Stop))
            .Reply.Span).Number;
    }

    private static string[] ChunksIn(string place) =>
        Directory.GetFiles(Path.Combine(place, ChunkPool.Folder), "*", SearchOption.AllDirectories);

    private static async Task ExpectAsync(ExitCode expected, string text, string command)
    {
        using var output = new StringWriter();
        var code = (ExitCode)await Quorate.Cli.CommandLine.RunAsync(command.Split(' '), output, output);
        Assert.True(code == expected && $"{output}".Contains(text, StringComparison.Ordinal), $"{code}: {output}");
    }

    private static async Task<KindConnection> ConnectAsync(KindCluster cluster, string member)
    {
        KindConnection client = cluster.Connect(Kind, member);
        await Eventually.TrueAsync(() => client.TryAsync(Kind.PrepareAsync, false), "a bucket");
        return client;
    }

    private async Task CheckAsync(KindCluster cluster, string member)
    {
        using KindConnection client = cluster.Connect(Kind, member);
        foreach ((string target, byte[] bytes) in _objects)
        {
            Assert.True((await client.SucceedAsync($"GET /list/{target}")).Body.AsSpan().SequenceEqual(bytes), target);
        }

        await Eventually.HoldsAsync(() => cluster.RunAsync("s3 check")); // The ledgers list every chunk of the index.
    }

    private async Task PutAsync(KindConnection client, string key, int size)
    {
        byte[] bytes = Noise(size);
        RawS3Response put = await client.SucceedAsync($"PUT /list/{key}", bytes);
        _objects[put.Headers.TryGetValue("x-amz-version-id", out string? id) ? $"{key}?versionId={id}" : key] = bytes;
    }

    // Uploads the parts, and returns the step that completes the upload.
    private async Task<Func<KindConnection, Task>> UploadAsync(KindConnection client, string key, params int[] sizes)
    {
        string id = (await client.SucceedAsync($"POST /list/{key}?uploads")).All("UploadId")[0];
        (string target, string parts) = ($"/list/{key}?uploadId={id}", "");
        foreach ((int index, byte[] bytes) in sizes.Select(Noise).Index())
        {
            RawS3Response part = await client.SucceedAsync($"PUT {target}&partNumber={index + 1}", bytes);
            parts += $"<Part><PartNumber>{index + 1}</PartNumber><ETag>{part.Headers["etag"]}</ETag></Part>";
            _objects[key] = [.. _objects.GetValueOrDefault(key, []), .. bytes];
        }

        return connection => connection.SucceedAsync(
            $"POST {target}", Encoding.UTF8.GetBytes($"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>"));
    }

    private byte[] Noise(int size)
    {
        byte[] bytes = new byte[size];
        _random.Fill(bytes);
        return bytes;
    }
}
