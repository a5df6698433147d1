using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Rpc.Http2;
using Xunit;

namespace Quorate.Cli.Tests.Kinds.Ageing;

/// <summary>What the manual does with etcd's API.</summary>
internal static class EtcdRecipes
{
    [Recipe("etcd", "dotnet/client.md#leases")]
    public static async IAsyncEnumerable<Age> Leases(RecipeClient client)
    {
        await PutAsync(client, "session", "open", await GrantAsync(client, 3600));
        long lease = await GrantAsync(client, RecipeClient.BallastSeconds);
        foreach ((int i, string value) in client.Ballast.Index()) { await PutAsync(client, $"big{i}", value, lease); }
        yield return Age.TenMinutes;
        await ExpectKeysAsync(client, "session", 1);
        yield return Age.Day;
        await ExpectKeysAsync(client, "session", 0);
        yield return Age.EightDays;
        await ExpectKeysAsync(client, "big", 3);
        yield return Age.Month;
        await ExpectKeysAsync(client, "big", 0);
    }

    [Recipe("etcd", "protocols/etcd.md#locks-and-elections")]
    public static async IAsyncEnumerable<Age> Locks(RecipeClient client)
    {
        long lease = await GrantAsync(client, 3600);
        await client.UntilAsync(() => client.Connection.RpcAsync(Rpcs.Lock, new() { Name = Bytes("lock") }));
        await client.UntilAsync(
            () => client.Connection.RpcAsync(Rpcs.Campaign, new() { Name = Bytes("leader"), Lease = lease }));
        yield return Age.TenMinutes;
        await ExpectKeysAsync(client, "lock/", 0);
        await ExpectKeysAsync(client, "leader/", 1);
        yield return Age.Day;
        await ExpectKeysAsync(client, "leader/", 0);
    }

    [Recipe("etcd-plain", "dotnet/client.md#watch-for-changes")]
    public static async IAsyncEnumerable<Age> WatchProgress(RecipeClient client)
    {
        using KindConnection connection = client.Connect();
        await using RpcStream<WatchRequest, WatchResponse> watch = connection.Rpc.OpenStream(Rpcs.Watch, endpoint: 0);
        await watch.WriteAsync(new() { CreateRequest = new() { Key = Bytes("quiet"), ProgressNotify = true } });
        Assert.True(await watch.ReadAsync().WaitAsync(Eventually.Deadline) is { Created: true });
        yield return Age.TenMinutes;
        Assert.True(await watch.ReadAsync().WaitAsync(Eventually.Deadline) is { Canceled: false, Events.Count: 0 });
    }

    // It uses the keyspace default, whose history the test never compacts.
    [Recipe("etcd-plain", "operations/sizing.md#compact-etcd-history")]
    public static async IAsyncEnumerable<Age> AutoCompaction(RecipeClient client)
    {
        const string Put = "{'key':'aw==','value':'dg=='}";
        string revision = $"{(await client.PostAsync("/v3/kv/put", Put)).Body["header"]!["revision"]}";
        string range = $"{{'key':'aw==','revision':'{revision}'}}";
        Assert.Equal(200, (await client.PostAsync("/v3/kv/range", range)).Status);
        for (int i = 0; i < 3; i++) { await client.PostAsync("/v3/kv/put", Put); }
        yield return Age.Day;
        await client.UntilAsync(
            async () => Assert.Matches("compacted", $"{(await client.PostAsync("/v3/kv/range", range)).Body}"));
    }

    [Recipe("etcd-plain", "protocols/etcd.md#authentication")]
    public static async IAsyncEnumerable<Age> Tokens(RecipeClient client)
    {
        const string Api = "/keyspaces/secured/v3";
        const string Root = "{'name':'root','password':'secret'}";
        await client.Cluster.RunAsync("keyspace create secured --timeout 120");
        await client.ExpectAsync(200, () => ReadAsync(null));
        await client.PostAsync($"{Api}/auth/user/add", Root);
        await client.PostAsync($"{Api}/auth/user/grant", "{'user':'root','role':'root'}");
        await client.PostAsync($"{Api}/auth/enable", "{}");
        string token = await LoginAsync();
        Assert.Equal(200, await ReadAsync(token));
        yield return Age.TenMinutes;
        Assert.Equal(401, await ReadAsync(token));
        yield return Age.Month;
        Assert.Equal(200, await ReadAsync(await LoginAsync()));

        async Task<string> LoginAsync() =>
            $"{(await client.PostAsync($"{Api}/auth/authenticate", Root)).Body["token"]}";

        async Task<int> ReadAsync(string? shown) =>
            (await client.PostAsync($"{Api}/kv/range", "{'key':'aw=='}", shown)).Status;
    }

    [Recipe("etcd-plain")]
    public static async IAsyncEnumerable<Age> SilentClients(RecipeClient client)
    {
        using KindConnection http1 = client.Connect(), http2 = client.Connect();
        await http1.SendAsync([.. "GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n"u8]);
        Assert.Equal("HTTP/1.1 200 OK", await http1.ReadLineAsync());
        await http2.SendAsync([.. Http2Bytes.Preface, .. Http2Bytes.Settings]);
        await ReadUntilAsync(FrameKind.Settings, flags: 1);
        yield return Age.TenMinutes;
        await Assert.ThrowsAnyAsync<IOException>(() => http1.ReadAsync(10_000));
        await ReadUntilAsync(FrameKind.Ping, flags: 0);
        yield return Age.Day;
        await Assert.ThrowsAnyAsync<IOException>(() => http2.ReadAsync(10_000));

        async Task ReadUntilAsync(FrameKind kind, int flags)
        {
            byte[] header;
            do
            {
                header = await http2.ReadAsync(9);
                await http2.ReadAsync(header[2]);
            }
            while (((FrameKind)header[3], header[4]) != (kind, flags));
        }
    }

    /// <summary>Does what the manual asks for after the alarm NOSPACE.</summary>
    public static async Task ClearAlarmAsync(KindConnection connection)
    {
        long revision = (await connection.RpcAsync(Rpcs.Range, new() { Key = Bytes("k") })).Header.Revision;
        Exception? failure =
            await Record.ExceptionAsync(() => connection.RpcAsync(Rpcs.Compact, new() { Revision = revision }));
        if (failure is not null) { Assert.Contains("compacted", failure.Message, StringComparison.Ordinal); }
        foreach (AlarmMember alarm in (await connection.RpcAsync(Rpcs.Alarm, new())).Alarms)
        {
            var disarm = new AlarmRequest { MemberID = alarm.MemberID, Alarm = alarm.Alarm };
            disarm.Action = AlarmRequest.Types.AlarmAction.Deactivate;
            await connection.RpcAsync(Rpcs.Alarm, disarm);
        }
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    private static async Task<long> GrantAsync(RecipeClient client, long seconds)
    {
        long id = 0;
        await client.UntilAsync(
            async () => id = (await client.Connection.RpcAsync(Rpcs.LeaseGrant, new() { TTL = seconds })).ID);
        return id;
    }

    private static Task PutAsync(RecipeClient client, string key, string value, long lease) => client.UntilAsync(
        () => client.Connection.RpcAsync(Rpcs.Put, new() { Key = Bytes(key), Value = Bytes(value), Lease = lease }));

    private static Task ExpectKeysAsync(RecipeClient client, string prefix, long count)
    {
        var range = new RangeRequest { Key = Bytes(prefix), RangeEnd = Bytes(prefix + "~"), CountOnly = true };
        return client.ExpectAsync(count, async () => (await client.Connection.RpcAsync(Rpcs.Range, range)).Count);
    }
}
