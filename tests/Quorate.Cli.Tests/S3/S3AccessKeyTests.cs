using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests.S3;

public sealed class S3AccessKeyTests
{
    [Theory]
    [InlineData("keyspace")]
    [InlineData("cluster")]
    [Trait("Category", "Slow")]
    public async Task Users_manage_their_own_keys_which_end_with_them(string scope)
    {
        var kind = new S3Sample();
        await using var cluster = new KindCluster([kind], "a");
        cluster.Settings = [(SettingKeys.AuditLog, cluster.PathOf("audit"))];
        await cluster.CreateAsync();
        string where = scope == "cluster" ? "--keyspace default" : "--keyspace s3";
        string root = $"{where} --user root:pw";
        string[] addAlice = [$"user add alice:pw {root}", $"user grant-role alice writers {root}"];
        using KindConnection client = cluster.Connect(kind, "a");
        await client.SucceedAsync("PUT /box");
        await cluster.RunAsync(
            $"user add root:pw {where}", $"user grant-role root root {where}", $"role add writers {where}");

        // The command reports an unknown outcome if a keyspace is slow to confirm, and it may be repeated.
        if (scope == "cluster") { await Eventually.HoldsAsync(() => cluster.RunAsync("auth lock --user root:pw")); }
        await cluster.RunAsync(scope == "cluster"
            ? ["role grant-keyspace writers readwrite s3 --user root:pw", .. addAlice]
            : [$"auth enable {where}", $"role grant-permission writers readwrite --prefix box/ {root}", .. addAlice]);

        UserLogin ofRoot = await CreateAsync("--user root:pw");
        UserLogin key = client.User = await CreateAsync("--user alice:pw");
        await client.SucceedAsync("PUT /box/k");
        string list = await cluster.RunAsync("s3 key list --user alice:pw");
        Assert.Matches($"{key.Name} +alice +{scope} .* active", list);
        Assert.DoesNotContain(ofRoot.Name, list);
        await RefusedAsync("create root", "user name is empty");
        await RefusedAsync("create root --user alice:pw", "only an administrator");
        await RefusedAsync($"delete {ofRoot.Name} --user alice:pw", "does not exist");
        await RefusedAsync("create nobody --user root:pw", "no such user");
        Assert.Contains("exists", (await Assert.ThrowsAsync<RpcFailure>(() => ImportAsync(ofRoot))).Message);

        await cluster.RunAsync([$"user delete alice {root}", .. addAlice]);
        Assert.Equal(["InvalidAccessKeyId"], (await client.CallAsync("GET /box/k")).All("Code"));
        string remaining = await cluster.RunAsync("s3 key list --user root:pw");
        if (scope == "cluster") { Assert.DoesNotContain(key.Name, remaining); }
        else { Assert.Contains("inactive", remaining); }

        await ImportAsync(key);
        await client.SucceedAsync("GET /box/k");
        await cluster.RunAsync($"s3 key delete {key.Name} --user root:pw");
        Assert.Equal(["InvalidAccessKeyId"], (await client.CallAsync("GET /box/k")).All("Code"));

        await cluster.StopAsync("a");
        string audit = await File.ReadAllTextAsync(cluster.PathOf("audit"));
        Assert.All(
            [$"key-create.*{key.Name}", $"key-delete.*{key.Name}", "login.*InvalidAccessKeyId"],
            line => Assert.Matches(line, audit));
        Assert.DoesNotContain(key.Password, audit + list);

        async Task<UserLogin> CreateAsync(string words)
        {
            string[] printed = (await cluster.RunAsync($"s3 key create {words}")).Split('=', '\n');
            return new(printed[1], printed[3]);
        }

        async Task RefusedAsync(string words, string reason) =>
            Assert.Contains(reason, (await cluster.TryRunAsync($"s3 key {words}")).Output);

        async Task ImportAsync(UserLogin known)
        {
            using RpcClient alice = cluster.Admin("a", kind, new("alice", "pw"));
            var request = new KindCommandRequest { Kind = "s3", Command = "key-create", Key = known.Name };
            request.Payload = ByteString.CopyFromUtf8(known.Password);
            await alice.CallAsync(Rpcs.KindCommand, request, Eventually.Deadline);
        }
    }
}
