using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;
using Amazon.S3.Model;
using Quorate.Cli;
using Quorate.Conformance.Tests.Redis;
using Xunit;

namespace Quorate.Conformance.Tests.Backups;

/// <summary>Encrypted backups, snapshots and exports of real members.</summary>
[Trait("Category", "Long")]
public sealed class EncryptedBackupTests : IDisposable
{
    private const string Marker = "marmalade";
    private const string Allow = "--allow-unencrypted";
    private const string Place = "s3://backups/quorate";

    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    private static readonly string[] Markers =
    [
        .. from kind in (string[])["etcd", "redis", "kafka", "s3", "dynamodb", "amqp"]
           from part in (string[])["key", "value"]
           select $"{Marker}-{kind}-{part}",
        $"{Marker}-chunk", $"{Marker}-secret",
    ];

    private static readonly string LargeObject = string.Concat(Enumerable.Repeat($"{Marker}-chunk ", 20_000));

    private readonly string _path = Directory.CreateTempSubdirectory("quorate-encrypted-").FullName;
    private readonly KindPorts _ports = new(("s3", "s3"), ("dynamodb", "dynamodb"), ("amqp", "amqp"));

    public EncryptedBackupTests()
    {
        File.WriteAllText(In("old.key"), Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)) + "\n");
        File.WriteAllText(In("new.key"), Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)) + "\n");
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string OldKey => $"--backup-key-file={In("old.key")}";

    private string NewKey => $"--backup-key-file={In("new.key")}";

    private string BothKeys => $"--backup-key-command=cat {In("new.key")} {In("old.key")}";

    public void Dispose() => Directory.Delete(_path, recursive: true);

    [Fact]
    public async Task No_backup_of_any_kind_shows_a_marker_and_each_is_restored()
    {
        using (ClusterProcesses cluster = Start())
        {
            string endpoints = $"--endpoints={cluster.Endpoints}";
            await LoadAsync(endpoints);

            // The search finds every marker in a backup that is not encrypted.
            await ExpectAsync(0, "is complete", "backup", "--all", "--to", In("plain"), endpoints);
            Assert.Equal(Markers, Found("plain"));

            await ExpectAsync(
                0, "encrypted with key", "backup", "--all", "--incremental", "--to", In("safe/all"), OldKey, endpoints);
            await ExpectAsync(0, "of which 0 B", "backup", "--all", "--to", In("safe/all"), OldKey, endpoints);
            await ExpectAsync(3, "Nothing was backed up", "backup", "--all", "--to", In("safe/all"), endpoints);
            await ExpectAsync(
                0, "encrypted with key", "snapshot", "save", In("safe/s3.db"), "--keyspace=s3", OldKey, endpoints);
            await ExpectAsync(3, "is inside the target directory", "backup", "--all", "--to", _path, OldKey, endpoints);
            string[] increment = ["backup", "--to", In("safe/increments"), endpoints];
            await ExpectAsync(0, "full backup", [.. increment, OldKey]);
            await ExpectAsync(3, "Nothing was backed up", increment);
            await ExpectAsync(0, "full backup", [.. increment, BothKeys]);
            File.Move(In("safe/increments/000002.dump"), In("moved"));
            await ExpectAsync(3, "Nothing was backed up", increment);
            File.Move(In("moved"), In("safe/increments/000002.dump"));
            await ExpectAsync(0, "full backup", "backup", "--to", In("open"), endpoints);
            await ExpectAsync(0, "is not encrypted", "backup", "verify", In("open"), OldKey);
            await ExpectAsync(0, "is not encrypted", "snapshot", "status", In("open/000001.dump"), OldKey);
            await ExpectAsync(0, "OK", "kv", "put", "later", $"{Marker}-etcd-value", endpoints);
            await ExpectAsync(0, "revisions", [.. increment, NewKey]);
            cluster.Servers[0].Stop();
            await ExpectAsync(
                0, "encrypted with key", "backup", "export", cluster.DataDirectoryOf(0), "--to", In("safe/export"),
                BothKeys);
        }

        Assert.Empty(Found("safe"));
        await ExpectAsync(0, " good", "backup", "verify", In("safe/all"), BothKeys);
        await ExpectAsync(0, "Deleted 0 unused", "backup", "prune", In("safe/all"), OldKey);
        await ExpectAsync(0, "key missing, encrypted with key", "backup", "list", In("safe/all"));
        await ExpectAsync(3, "but no backup key was given", "backup", "prune", In("safe/all"));
        await ExpectAsync(3, "not among the backup keys", "backup", "verify", In("safe/all"), NewKey);
        await ExpectAsync(3, "000001.dump not verified", "backup", "verify", In("safe/increments"), NewKey);
        await ExpectAsync(3, "but no backup key was given", "snapshot", "status", In("safe/s3.db"));
        await ExpectAsync(2, "--backup-key-file is empty", "backup", "list", In("safe/all"), "--backup-key-file", "");
        await File.WriteAllBytesAsync(In("cut.db"), (await File.ReadAllBytesAsync(In("safe/s3.db"), Stop))[..^1], Stop);
        await ExpectAsync(12, "truncated", "snapshot", "status", In("cut.db"), OldKey);

        string never = $"--data-dir={In("never")}";
        await ExpectAsync(3, "but no backup key was given", "restore", In("safe/all"), never);
        string master = $"--encryption-key-file={In("new.key")}";
        await ExpectAsync(3, "If you trust this backup", "restore", In("plain"), OldKey, master, never);
        await ExpectAsync(3, "but no master key", "restore", In("safe/all"), OldKey, never);
        await ExpectAsync(3, "is inside the data directory", "restore", In("plain"), master, $"--data-dir={_path}");
        Assert.False(Directory.Exists(In("never")));
        await ExpectAsync(
            0, "Restored", "restore", In("plain"), OldKey, "--allow-unencrypted", $"--data-dir={In("allowed")}");

        // The variables act as the flags do.
        Tool.Result empty = With("QUORATE_BACKUP_KEY_FILE=", "backup", "list", In("plain"));
        Assert.Contains("QUORATE_BACKUP_KEY_FILE is empty", empty.Error, StringComparison.Ordinal);
        Tool.Result mistyped = With("QUORATE_BACKUP_KEYFILE=key", "backup", "list", In("plain"));
        Assert.Contains("QUORATE_BACKUP_KEYFILE is not a setting", mistyped.Error, StringComparison.Ordinal);
        With($"QUORATE_ENCRYPTION_KEY_FILE={In("new.key")}", "restore", In("plain"), $"--data-dir={In("at-rest")}")
            .Succeeded();
        Assert.NotEmpty(Found("allowed"));
        Assert.Empty(Found("at-rest"));

        // An offline restore, followed by online restores of single keyspaces.
        using (ClusterProcesses cluster = New())
        {
            ServerProcess member = cluster.Servers[0];
            await ExpectAsync(
                0, "Restored", "restore", In("safe/export"), NewKey, "--allow-unencrypted", "--name=n0",
                $"--data-dir={cluster.DataDirectoryOf(0)}", $"--initial-cluster=n0=http://127.0.0.1:{member.PeerPort}",
                $"--initial-advertise-peer-urls=http://127.0.0.1:{member.PeerPort}");
            cluster.StartAll();
            string endpoints = $"--endpoints={cluster.Endpoints}";
            await DemandDataAsync(endpoints);
            await ExpectAsync(0, "Restored", "restore", In("safe/s3.db"), "--as=objects", OldKey, Allow, endpoints);
            await ExpectAsync(0, "Restored", "restore", In("safe/increments"), "--as=before", NewKey, Allow, endpoints);
            await ExpectAsync(0, Marker, "kv", "get", "later", "--keyspace=before", endpoints);

            // An older plaintext backup counts in the choice of a backup, although the restore has a key.
            await ExpectAsync(0, "is complete", "backup", "--all", "--to", In("plain"), NewKey, endpoints);
            await ExpectAsync(3, "Choose one with --backup", "restore", In("plain"), NewKey, master, never);
        }

        static Tool.Result With(string variable, params string[] arguments) =>
            Tool.Run(Tool.Find("env"), [variable, ServerProcess.Binary, .. arguments]);
    }

    [Fact]
    [ExpectsErrors("backup-failed")]
    public async Task A_schedule_to_S3_is_encrypted_and_stays_so_on_a_member_without_a_key()
    {
        using RealMinio minio = await RealMinio.StartAsync();
        using (ClusterProcesses cluster = New())
        {
            string endpoints = $"--endpoints={cluster.Endpoints}";
            ServerProcess member = cluster.Servers[0];
            UseKey(member, In("absent.key"));
            Assert.Contains("absent.key cannot be read", member.StartAndFail().Log, StringComparison.Ordinal);
            UseKey(member, In("old.key"));
            cluster.StartAll();
            await LoadAsync(endpoints);
            await ExpectAsync(
                0, "Encryption:    required", "backup", "schedule", "set", "--every=1h", "--to", Place, endpoints);
            await ExpectAsync(0, "is complete", "backup", "schedule", "run", endpoints);
            minio.Quorate("backup", "--all", "--to", Place, BothKeys, endpoints).Succeeded();

            // BackupScheduleTests shows that such a member cannot claim the backups that are now due.
            member.Stop();
            UseKey(member, "");
            cluster.StartAll();
            await ExpectAsync(
                0, "Encryption:    required", "backup", "schedule", "set", "--every=1s", "--to", Place, endpoints);
            member.WaitForLog("event=backup-key-missing");

            // A new schedule does not require a key, but the location does.
            await ExpectAsync(0, "", "backup", "schedule", "delete", endpoints);
            await ExpectAsync(0, "", "backup", "schedule", "set", "--every=1s", "--to", Place, endpoints);
            await Eventually.TrueAsync(() => minio.Quorate("backup", "schedule", "describe", endpoints).Output
                .Contains("no backup key was given", StringComparison.Ordinal));
        }

        string[] names = await minio.KeysAsync();
        Assert.Contains(names, static name => name.Contains("/chunks/", StringComparison.Ordinal));
        foreach (string name in names)
        {
            using GetObjectResponse file = await minio.Client.GetObjectAsync(RealMinio.Bucket, name, Stop);
            using var text = new StreamReader(file.ResponseStream, Encoding.Latin1);
            Assert.False(Shows(name + await text.ReadToEndAsync(Stop), Marker), name);
        }

        minio.Quorate("backup", "verify", Place, BothKeys).Succeeded();
        using ClusterProcesses restored = Start();
        minio.Quorate("restore", Place, NewKey, Allow, "--endpoints", restored.Endpoints).Succeeded();
        await DemandDataAsync($"--endpoints={restored.Endpoints}");

        void UseKey(ServerProcess member, string file) => member.Launch = start =>
        {
            start.Environment["QUORATE_BACKUP_LOCATIONS"] = Place;
            if (file.Length > 0) { start.Environment["QUORATE_BACKUP_KEY_FILE"] = file; }
            return Process.Start(minio.Configure(start, minio.Endpoint))!;
        };
    }

    // The members are processes. Most commands run in this one, which saves a start of the runtime for each.
    private static async Task ExpectAsync(int code, string words, params string[] arguments)
    {
        using var output = new StringWriter();
        int exitCode = await CommandLine.RunAsync(Tool.Patient(ServerProcess.Binary, arguments), output, output);
        Assert.True(
            exitCode == code && output.ToString().Contains(words, StringComparison.Ordinal),
            $"{string.Join(' ', arguments)}: exit code {exitCode}: {output}");
    }

    // The index of S3 adds 1 to each byte of an object's key.
    private static bool Shows(string text, string marker) => text.Contains(marker, StringComparison.Ordinal)
        || text.Contains(string.Concat(marker.Select(static c => (char)(c + 1))), StringComparison.Ordinal);

    private string In(string name) => Path.Combine(_path, name);

    private ClusterProcesses New() => new(1, "start", In(Path.GetRandomFileName()), _ports.Flags);

    private ClusterProcesses Start()
    {
        ClusterProcesses cluster = New();
        cluster.StartAll();
        return cluster;
    }

    private string[] Found(string folder)
    {
        string all = string.Concat(Directory.GetFiles(In(folder), "*", SearchOption.AllDirectories)
            .Select(static file => file + File.ReadAllText(file, Encoding.Latin1)));
        return [.. Markers.Where(marker => Shows(all, marker))];
    }

    private async Task LoadAsync(string endpoints)
    {
        await ExpectAsync(0, "OK", "kv", "put", $"{Marker}-etcd-key", $"{Marker}-etcd-value", endpoints);
        await ExpectAsync(0, "sharded", "keyspace", "create", "sharded", "--kind=redis", "--shards=2", endpoints);
        foreach (string keyspace in (string[])["redis", "sharded"])
        {
            using var redis = new RedisClient(_ports[keyspace]);
            await Eventually.TrueAsync(() => redis.Do($"SET {Marker}-redis-key {Marker}-redis-value") == "OK");
        }

        Tool.Run(
            Tool.Find("kcat"), ["-b", _ports.Address("kafka"), "-P", "-t", "events", "-K:"],
            $"{Marker}-kafka-key:{Marker}-kafka-value\n").Succeeded();
        await ObjectAsync(HttpMethod.Put, "");
        await ObjectAsync(HttpMethod.Put, $"/{Marker}-s3-key", $"{Marker}-s3-value");
        await ObjectAsync(HttpMethod.Put, "/large", LargeObject);
        await CallAsync("dynamodb", "CreateTable", """
            'TableName': 'items', 'BillingMode': 'PAY_PER_REQUEST',
            'KeySchema': [{'AttributeName': 'k', 'KeyType': 'HASH'}],
            'AttributeDefinitions': [{'AttributeName': 'k', 'AttributeType': 'S'}]
            """);
        await CallAsync("dynamodb", "PutItem", $$"""
            'TableName': 'items',
            'Item': { 'k': { 'S': '{{Marker}}-dynamodb-key' }, 'v': { 'S': '{{Marker}}-dynamodb-value' } }
            """);
        await CallAsync("amqp", "CreateQueue", $"'QueueName': '{Marker}-amqp-key'");
        await CallAsync("amqp", "SendMessage", $"'QueueUrl': '{QueueUrl()}', 'MessageBody': '{Marker}-amqp-value'");
        await ExpectAsync(0, "", "user", "create", "app:password", "--keyspace=s3", endpoints);
        Tool.Run(
            ServerProcess.Binary, ["s3", "key", "create", "app", "--id=application", "--keyspace=s3", endpoints],
            $"{Marker}-secret").Succeeded();
    }

    private async Task DemandDataAsync(string endpoints)
    {
        await ExpectAsync(0, $"{Marker}-etcd-value", "kv", "get", $"{Marker}-etcd-key", endpoints);
        using var redis = new RedisClient(_ports["sharded"]);
        await Eventually.TrueAsync(() => redis.Do($"GET {Marker}-redis-key") == $"{Marker}-redis-value");
        Assert.Equal(
            $"{Marker}-kafka-value\n",
            Tool.Run(Tool.Find("kcat"), ["-b", _ports.Address("kafka"), "-C", "-t", "events", "-c1"]).Succeeded());
        Assert.Equal(LargeObject, await ObjectAsync(HttpMethod.Get, "/large"));
        Assert.Contains($"{Marker}-dynamodb-value", await CallAsync("dynamodb", "Scan", "'TableName': 'items'"));
        Assert.Contains(
            $"{Marker}-amqp-value",
            await CallAsync("amqp", "ReceiveMessage", $"'QueueUrl': '{QueueUrl()}', 'WaitTimeSeconds': 20"));
    }

    private string QueueUrl() => $"http://{_ports.Address("amqp")}/000000000000/{Marker}-amqp-key";

    private Task<string> ObjectAsync(HttpMethod method, string key, string? body = null) => SendAsync(
        new(method, $"http://{_ports.Address("s3")}/box{key}")
        {
            Content = body is null ? null : new StringContent(body),
        });

    private Task<string> CallAsync(string keyspace, string operation, string fields)
    {
        var content = new StringContent($"{{{fields}}}".Replace('\'', '"'));
        content.Headers.ContentType = new("application/x-amz-json-1.0");
        var request = new HttpRequestMessage(HttpMethod.Post, $"http://{_ports.Address(keyspace)}/")
        {
            Content = content,
        };
        request.Headers.Add("X-Amz-Target", $"{(keyspace == "amqp" ? "AmazonSQS" : "DynamoDB_20120810")}.{operation}");
        return SendAsync(request);
    }

    private static async Task<string> SendAsync(HttpRequestMessage request)
    {
        using (request)
        {
            using HttpResponseMessage response = await Http.SendAsync(request, Stop);
            string text = await response.Content.ReadAsStringAsync(Stop);
            Assert.True(response.IsSuccessStatusCode, $"{request.RequestUri}: {text}");
            return text;
        }
    }
}
