using System.Text;
using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Doors.AccessKeys;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;
using static Quorate.Cli.Tests.Kinds.RightsCluster;

namespace Quorate.Cli.Tests.Kinds;

/// <summary>What restores, new passwords and time do to credentials, in every kind.</summary>
public sealed class KindCredentialTests
{
    private static readonly KindSample[] Kinds = [.. KindSample.All];
    private static readonly KindSample[] OfAws = [Sample("s3"), Sample("dynamodb"), Sample("amqp")];
    private static readonly string[] AddRoot = ["user add root:of-cluster", "user grant-role root root"];

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_restore_into_a_running_cluster_brings_back_no_credential_and_no_right()
    {
        await using RightsCluster rights = await StartAsync(Kinds);
        KindCluster cluster = rights.Cluster;
        UserLogin app = await rights.AddUserAsync("readwrite *");
        (UserLogin gone, UserLogin own) = (await rights.AddUserAsync("readwrite *"), new("own", "secret"));
        UserLogin kept = await CreateKeyAsync(cluster, $"s3 key create {app.Name}{AsRoot}");
        List<UserLogin> revoked = [await CreateKeyAsync(cluster, $"s3 key create {app.Name}{AsRoot}")];
        foreach (KindSample kind in Kinds)
        {
            string there = $" --keyspace {kind.Name}{AsRoot}";
            await cluster.RunAsync("user add own:secret" + there, "user grant-role own root" + there);
        }

        using (KindConnection redis = await rights.LoginAsync(Sample("redis"), Root))
        {
            await redis.SendAsync(RedisSample.Command("ACL", "SETUSER", "own", "on", ">secret", "~*", "+@all"));
            Assert.Equal("+OK", await redis.ReadLineAsync());
        }

        // Keys that an administrator of one keyspace creates are stored there, as those of earlier releases are.
        foreach (string api in (string[])["s3", "dynamodb", "sqs"])
        {
            revoked.Add(await CreateKeyAsync(cluster, $"{api} key create {app.Name} --user own:secret"));
            Assert.Single(await ApisOfAsync(cluster, revoked[^1]));
        }

        using KindConnection s3 = await rights.LoginAsync(OfAws[0], Root);
        await s3.SucceedAsync("PUT /open");
        await s3.SucceedAsync("PUT /open?policy", Encoding.UTF8.GetBytes(Policy("open", "Allow")));
        await s3.SucceedAsync("PUT /list?policy", Encoding.UTF8.GetBytes(Policy("list", "Allow", "Deny")));
        string output = await cluster.RunAsync(
        [
            $"backup --all --to {cluster.PathOf("all")}{AsRoot}", $"user delete {gone.Name}{AsRoot}",
            $"s3 key delete {revoked[0].Name}{AsRoot}",
            .. Kinds.Select(static kind => $"keyspace delete {kind.Name} --yes{AsRoot}"),
            $"restore {cluster.PathOf("all")}{AsRoot}",
        ]);

        Assert.Contains("keeps its current users", output);
        foreach (KindSample kind in Kinds)
        {
            Assert.Contains($"keyspace {kind.Name} itself were not restored", output);
            await Eventually.TrueAsync(() => ReadsAsync(cluster, kind, app), kind.Name);
            foreach (UserLogin? user in (UserLogin?[])[gone, own, null])
            {
                Assert.False(await ReadsAsync(cluster, kind, user), $"{user?.Name} reads {kind.Name}");
            }
        }

        Assert.Equal(OfAws, await ApisOfAsync(cluster, kept));
        foreach (UserLogin key in revoked) { Assert.Empty(await ApisOfAsync(cluster, key)); }
        Assert.Equal(Policy("list", "Deny"), (await s3.SucceedAsync("GET /list?policy")).Text);
        Assert.Equal(["NoSuchBucketPolicy"], (await s3.InsistAsync("GET /open?policy")).All("Code"));

        static string Policy(string bucket, params string[] effects) =>
            """{"Version":"2012-10-17","Statement":[""" + string.Join(',', effects.Select(effect =>
                $$"""{"Effect":"{{effect}}","Principal":{"AWS":"arn:aws:iam::000000000000:user/eve"},"""
                + $$""" "Action":"s3:GetObject","Resource":"arn:aws:s3:::{{bucket}}/*"}""")) + "]}";
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_restore_never_opens_a_keyspace_that_required_a_login()
    {
        await using var cluster = new KindCluster(Kinds, "a");
        await cluster.CreateAsync();
        foreach (KindSample kind in Kinds)
        {
            using (KindConnection client = cluster.Connect(kind, "a")) { await new Ledger(kind).BeginAsync(client); }
            using KindConnection admin = cluster.Connect(kind, "a");
            await kind.RequireLoginAsync(admin, user => cluster.Admin("a", kind, user), isRequired: true);
            await cluster.RunAsync($"snapshot save {Source(kind)} --user {Owner(kind).Name}:secret");
            (int code, string refusal) = await cluster.TryRunAsync($"restore {Source(kind)} --as other");
            Assert.Equal((3, true), (code, refusal.Contains("would be open here", StringComparison.Ordinal)));
        }

        string warning = await cluster.RunAsync($"restore {Source(OfAws[0])} --as other --with-credentials");
        Assert.Contains("Revoke again", warning);
        await cluster.RunAsync(
        [
            "user list --keyspace other --user root:secret", .. AddRoot, "role add all", "user grant-role root all",
            "role grant-keyspace all admin *", "auth enable",
        ]);
        foreach (KindSample kind in Kinds)
        {
            await cluster.RunAsync($"keyspace delete {kind.Name} --yes{AsRoot}", $"restore {Source(kind)}{AsRoot}");
            await Eventually.TrueAsync(() => ReadsAsync(cluster, kind, Root), kind.Name);
            Assert.False(await ReadsAsync(cluster, kind, user: null), kind.Name);
            Assert.False(await ReadsAsync(cluster, kind, Owner(kind)), kind.Name);
        }

        string Source(KindSample kind) => $"{cluster.PathOf(kind.Name + ".db")} --keyspace {kind.Name}";
        static UserLogin Owner(KindSample kind) => new(kind is RedisSample ? "default" : "root", "secret");
    }

    [Fact]
    public async Task A_key_works_for_all_AWS_APIs_and_outlives_passwords_until_it_expires()
    {
        var date = new ShiftedDate();
        await using var cluster = new KindCluster(OfAws, "a") { Machine = new() { Clock = date } };
        await cluster.CreateAsync();
        await cluster.RunAsync(
        [
            .. AddRoot, "user add tenant:secret", "role add tenant", "user grant-role tenant tenant",
            "role grant-keyspace tenant admin s3", "auth lock",
        ]);
        const string AsTenant = " --user tenant:secret";
        UserLogin lasting = await CreateKeyAsync(cluster, "user key create" + AsRoot);
        UserLogin brief = await CreateKeyAsync(cluster, "sqs key create --expires-in 9m" + AsRoot);
        UserLogin rotated = await CreateKeyAsync(cluster, "dynamodb key create" + AsRoot);
        await cluster.RunAsync($"s3 key expire {rotated.Name} --in 9m{AsRoot}");

        // The administrator of one keyspace gets no hold on the others.
        UserLogin local = await CreateKeyAsync(cluster, "s3 key create root --expires-in 9m" + AsTenant);
        UserLogin promoted = await CreateKeyAsync(cluster, "s3 key create root" + AsTenant);
        Assert.Contains("only an administrator", (await cluster.TryRunAsync("user key create root" + AsTenant)).Output);
        Assert.Contains("only its user", (await cluster.TryRunAsync($"s3 key delete {brief.Name}{AsTenant}")).Output);
        Assert.DoesNotContain(lasting.Name, await cluster.RunAsync("user key list" + AsTenant));
        Assert.Matches($"{local.Name} .* s3", await cluster.RunAsync("user key list" + AsRoot));
        Assert.Contains("at once", (await cluster.TryRunAsync("user key create --expires-in 0s" + AsRoot)).Output);

        using RpcClient root = cluster.Admin("a", user: Root), inS3 = cluster.Admin("a", OfAws[0], Root);
        var change = new AuthUserChangePasswordRequest { Name = Root.Name, Password = Root.Password };
        await root.CallAsync(Rpcs.UserChangePassword, change, Eventually.Deadline);
        var import = new KindCommandRequest { Kind = "s3", Command = "key-create", Key = promoted.Name };
        import.Payload = ByteString.CopyFromUtf8(promoted.Password);
        await inS3.CallAsync(Rpcs.KindCommand, import, Eventually.Deadline);
        foreach (UserLogin key in (UserLogin[])[lasting, brief, rotated, promoted])
        {
            Assert.Equal(OfAws, await ApisOfAsync(cluster, key));
        }

        Assert.Equal(OfAws[..1], await ApisOfAsync(cluster, local));
        using KindConnection browser = cluster.Connect(OfAws[0], "a");
        string presigned = Presign(brief);
        await browser.SucceedAsync(presigned);

        // A script that imports its keys again must not remove their expiry.
        foreach (UserLogin key in (UserLogin[])[rotated, local])
        {
            (import.Key, import.Payload) = (key.Name, ByteString.CopyFromUtf8(key.Password));
            RpcFailure refusal = await Assert.ThrowsAsync<RpcFailure>(
                async () => await inS3.CallAsync(Rpcs.KindCommand, import, Eventually.Deadline));
            Assert.Contains("has an expiry", refusal.Message);
        }

        date.Advance(minutes: 10);
        foreach (UserLogin key in (UserLogin[])[brief, rotated, local])
        {
            await Eventually.HoldsAsync(async () => Assert.Empty(await ApisOfAsync(cluster, key)));
        }

        Assert.Equal(["InvalidAccessKeyId"], (await browser.InsistAsync(presigned)).All("Code"));
        Assert.Equal(OfAws, await ApisOfAsync(cluster, lasting));
        Assert.Matches($"{brief.Name} .* expired", await cluster.RunAsync("user key list" + AsRoot));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_member_without_default_manages_keys_and_a_rebuilt_cluster_has_them()
    {
        string[] members = ["a", "b", "c"];
        await using var cluster = new KindCluster(OfAws, members);
        await cluster.CreateAsync();
        await cluster.RunAsync(["keyspace update default --replicas 1", .. AddRoot]);
        await Eventually.TrueAsync(() => members.Count(one => cluster.NodeOf(one).CanServe(ShardId.First)) == 1);
        await Eventually.HoldsAsync(() => cluster.RunAsync("auth lock" + AsRoot));
        string other = members.First(one => !cluster.NodeOf(one).CanServe(ShardId.First));
        using KindConnection client = cluster.Connect(OfAws[0], other);
        Assert.True(await OfAws[0].CreateAccessKeyAsync(client, Root));
        await Eventually.HoldsAsync(async () => Assert.Equal(OfAws, await ApisOfAsync(cluster, client.User!)));
        await cluster.RunAsync($"backup --all --to {cluster.PathOf("all")}{AsRoot}");

        await using var rebuilt = new KindCluster(OfAws, "a");
        await rebuilt.CreateAsync();
        Assert.Contains("Revoke again", await rebuilt.RunAsync($"restore {cluster.PathOf("all")}"));
        await Eventually.HoldsAsync(async () => Assert.Equal(OfAws, await ApisOfAsync(rebuilt, client.User!)));
        Assert.Empty(await ApisOfAsync(rebuilt, new("unknown", "no-secret")));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task SCRAM_transactions_and_the_console_accept_both_passwords_of_a_rotation()
    {
        KindSample kafka = Sample("kafka");
        await using RightsCluster rights = await StartAsync([kafka]);
        KindCluster cluster = rights.Cluster;
        UserLogin app = await rights.AddUserAsync("readwrite kafka");
        await cluster.RunAsync(
            "user add own:secret --keyspace kafka" + AsRoot, "user grant-role own root --keyspace kafka" + AsRoot);
        using RpcClient own = cluster.Admin("a", kafka, Root);
        var rotation = new SetPasswordRequest { User = "own", Password = "new", KeepOld = true };
        await own.CallAsync(Rpcs.SetPassword, rotation, Eventually.Deadline);
        using var console = new HttpClient { BaseAddress = new Uri(rights.ConsoleUrl + "/api/") };
        console.DefaultRequestHeaders.Add("Origin", rights.ConsoleUrl);
        console.DefaultRequestHeaders.Add("X-Quorate", "1");
        Assert.True(await LogsInAsync("secret"));
        Assert.False(await PostAsync("users/password", """{"current":"wrong","password":"new"}"""));
        Assert.True(await PostAsync("users/password", """{"current":"secret","password":"new","keepOld":3600}"""));

        foreach (string password in (string[])["new", "secret"])
        {
            Assert.True(await ScramAsync(app.Name, password) && await ScramAsync("own", password), password);
            Assert.True(await rights.CommitsAsync(new(app.Name, password), "kafka", kafka.TransactionWrite!));
            Assert.True(await LogsInAsync(password) && await PostAsync("access-keys/list", """{"kind":"etcd"}"""));
        }

        await cluster.RunAsync(
            $"user retire-password {app.Name} --user {app.Name}:new",
            "user retire-password own --keyspace kafka" + AsRoot);
        await Assert.ThrowsAsync<HttpRequestException>(
            () => console.GetStringAsync(new Uri("session", UriKind.Relative)));
        Assert.False(await ScramAsync(app.Name, "secret") || await ScramAsync("own", "secret"));
        Assert.True(await ScramAsync(app.Name, "new") && await ScramAsync("own", "new"));

        Task<bool> LogsInAsync(string password) =>
            PostAsync("login", $$"""{"name":"{{app.Name}}","password":"{{password}}"}""");

        async Task<bool> PostAsync(string route, string json)
        {
            using var body = new StringContent(json, Encoding.UTF8, "application/json");
            using HttpResponseMessage response = await console.PostAsync(new Uri(route, UriKind.Relative), body);
            return response.IsSuccessStatusCode;
        }

        async Task<bool> ScramAsync(string name, string password)
        {
            string broker = new Uri(cluster.UrlOf(kafka, "a")).Authority;
            string line = $"stream list --endpoints {broker} --user {name}:{password} --timeout 120";
            return await CommandLine.RunAsync(line.Split(' '), TextWriter.Null, TextWriter.Null) == 0;
        }
    }

    private static async Task<UserLogin> CreateKeyAsync(KindCluster cluster, string command)
    {
        string[] printed = (await cluster.RunAsync(command)).Split('=', '\n');
        return new(printed[1], printed[3].Trim());
    }

    private static async Task<bool> ReadsAsync(KindCluster cluster, KindSample kind, UserLogin? user)
    {
        using KindConnection client = cluster.Connect(kind, "a");
        return (user is null || await client.TryAsync(open => kind.LoginAsync(open, user), ifClosed: false))
            && await client.TryAsync(kind.ReadAsync, null) is [_, ..];
    }

    // Returns the kinds that accept a key.
    private static async Task<List<KindSample>> ApisOfAsync(KindCluster cluster, UserLogin key)
    {
        List<KindSample> accepted = [];
        foreach (KindSample kind in OfAws)
        {
            using KindConnection client = cluster.Connect(kind, "a");
            client.User = key;
            RawS3Response response = kind is S3Sample ? await client.InsistAsync("GET /") : await client.InsistAsync(
                "POST /", [.. "{}"u8],
                kind is AmqpSample ? AmqpSample.Target("ListQueues") : RawDynamoDb.Target("ListTables"));
            if (response.Status == 200) { accepted.Add(kind); }
        }

        return accepted;
    }

    // Returns a request for the list of buckets that is signed for a day.
    private static string Presign(UserLogin key)
    {
        string time = FormattableString.Invariant($"{DateTime.UtcNow:yyyyMMdd'T'HHmmss'Z'}");
        string scope = $"{time[..8]}/us-east-1/s3/aws4_request";
        string query = "X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential="
            + $"{Uri.EscapeDataString($"{key.Name}/{scope}")}&X-Amz-Date={time}&X-Amz-Expires=86400"
            + "&X-Amz-SignedHeaders=host";
        using var signer = new SigningKey(key.Password, scope);
        string request = signer.Hash($"GET\n/\n{query}\nhost:127.0.0.1\n\nhost\nUNSIGNED-PAYLOAD");
        return $"GET /?{query}&X-Amz-Signature={signer.Sign($"AWS4-HMAC-SHA256\n{time}\n{scope}\n{request}")}";
    }
}
