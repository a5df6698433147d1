using Quorate.Client.Calls;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;

namespace Quorate.Server.Tests.Kinds;

// What every kind promises about the passwords of the cluster's users.
public sealed partial class KindContractTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_user_rotates_its_password_and_each_session_ends_with_the_password_that_opened_it()
    {
        var date = new ShiftedDate();
        await using var cluster = new KindCluster(KindSample.All, "a") { Machine = new() { Clock = date } };
        await PrepareUserAsync(cluster);
        using Sessions first = await Sessions.OpenAsync(cluster, "first");
        await SetAsync("first", new() { Password = "second", KeepOld = true });
        using Sessions late = await Sessions.OpenAsync(cluster, "first");
        using Sessions second = await Sessions.OpenAsync(cluster, "second");
        await first.ExpectAliveAsync();

        // The old password cannot take the account over, and a repeated rotation cannot displace it.
        await RefusedAsync("newest password", "first", new() { Password = "stolen" });
        await Assert.ThrowsAsync<RpcFailure>(() => ChangeAsEtcdctlAsync("first", "stolen"));
        await RefusedAsync("two passwords", "second", new() { Password = "third", KeepOld = true });
        await RefusedAsync("permission denied", "second", new() { User = "root", Password = "stolen" });
        using (RpcClient app = cluster.Admin("a", user: new("app", "second")))
        {
            var retire = new RetirePasswordRequest { User = "app", CurrentPassword = "second" };
            await app.CallAsync(Rpcs.RetirePassword, retire, Eventually.Deadline);
        }

        await first.ExpectEndedAsync();
        await late.ExpectEndedAsync();
        await second.ExpectAliveAsync();

        await RefusedAsync("the same", "second", new() { Password = "second", KeepOld = true });
        await RefusedAsync("100 years", "second", new() { Password = "third", KeepOldMs = long.MaxValue });
        await SetAsync("second", new() { Password = "third", KeepOldMs = 9 * 60_000 });
        using Sessions third = await Sessions.OpenAsync(cluster, "third");
        await second.ExpectAliveAsync();
        date.Advance(minutes: 10);
        await second.ExpectEndedAsync();
        await third.ExpectAliveAsync();

        await SetAsync("third", new() { Password = "fourth" });
        await third.ExpectEndedAsync();
        await ChangeAsEtcdctlAsync("fourth", "fifth");
        await SetAsync("fifth", new() { Password = "sixth" });

        async Task ChangeAsEtcdctlAsync(string current, string next)
        {
            using RpcClient app = cluster.Admin("a", user: new("app", current));
            await app.CallAsync(Rpcs.UserChangePassword, new() { Name = "app", Password = next }, Eventually.Deadline);
        }

        async Task SetAsync(string current, SetPasswordRequest request)
        {
            using RpcClient app = cluster.Admin("a", user: new("app", current));
            (request.User, request.CurrentPassword) = (request.User.Length > 0 ? request.User : "app", current);
            await app.CallAsync(Rpcs.SetPassword, request, Eventually.Deadline);
        }

        async Task RefusedAsync(string reason, string current, SetPasswordRequest request) =>
            Assert.Contains(reason, (await Assert.ThrowsAsync<RpcFailure>(() => SetAsync(current, request))).Message);
    }

    private static async Task PrepareUserAsync(KindCluster cluster)
    {
        await cluster.CreateAsync();
        foreach (KindSample kind in KindSample.All)
        {
            using KindConnection client = cluster.Connect(kind, "a");
            await new Ledger(kind).BeginAsync(client);
        }

        TimeSpan time = Eventually.Deadline;
        using RpcClient admin = cluster.Admin("a");
        await admin.CallAsync(Rpcs.RoleAdd, new() { Name = "app" }, time);
        foreach (string name in (string[])["root", "app"])
        {
            await admin.CallAsync(Rpcs.UserAdd, new() { Name = name, Password = "first" }, time);
            await admin.CallAsync(Rpcs.UserGrantRole, new() { User = name, Role = name }, time);
        }

        var grant = new GrantedRight { Keyspace = "*", Right = "readwrite" };
        await admin.CallAsync(Rpcs.KeyspaceGrant, new() { Role = "app", Grant = grant }, time);
        await admin.CallAsync(Rpcs.SetLock, new() { Locked = true }, time);
    }

    // One connection of the user app to each kind.
    private sealed class Sessions(KindCluster cluster, UserLogin user) : IDisposable
    {
        private readonly List<(KindSample Kind, KindConnection Client)> _open = [];

        public static async Task<Sessions> OpenAsync(KindCluster cluster, string password)
        {
            var sessions = new Sessions(cluster, new("app", password));
            foreach (KindSample kind in KindSample.All)
            {
                KindConnection client = cluster.Connect(kind, "a");
                sessions._open.Add((kind, client));
                Assert.True(await kind.LoginAsync(client, new("app", password)), $"{password} opens {kind.Name}");
            }

            await sessions.ExpectAliveAsync();
            return sessions;
        }

        public async Task ExpectAliveAsync()
        {
            foreach ((KindSample kind, KindConnection client) in _open)
            {
                Assert.True(await WritesAsync(kind, client), $"{user.Password} writes to {kind.Name}");
            }
        }

        // A client that has exchanged its password for an access key keeps working.
        public async Task ExpectEndedAsync()
        {
            foreach ((KindSample kind, KindConnection client) in _open)
            {
                bool hasKey = client.User is { } login && login != user;
                await Eventually.TrueAsync(async () => hasKey || !await WritesAsync(kind, client), kind.Name);
            }

            foreach ((KindSample kind, KindConnection client) in _open)
            {
                using KindConnection next = cluster.Connect(kind, "a");
                Assert.False(await kind.LoginAsync(next, user), $"{user.Password} opens {kind.Name}");
                if (client.User is { } key && key != user) { Assert.True(await WritesAsync(kind, client), kind.Name); }
            }
        }

        public void Dispose() => _open.ForEach(static one => one.Client.Dispose());

        private static async Task<bool> WritesAsync(KindSample kind, KindConnection client) =>
            await Ledger.SendAsync(kind, client, "value") is [Answer.Done];
    }
}
