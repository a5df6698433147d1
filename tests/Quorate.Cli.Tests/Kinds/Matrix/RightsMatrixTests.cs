using Quorate.Client.Calls;
using Quorate.Doors;
using Quorate.Fixtures;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests.Kinds.Matrix;

/// <summary>
/// Tries each right against each route to data. Every user opens every route and looks for a first secret. Then some
/// users lose their rights, and all look for a second secret over the same connections. Only the member a has replicas.
/// </summary>
[Trait("Category", "Long")]
public sealed class RightsMatrixTests
{
    private const Need Reader = Need.AnyGrant | Need.Read | Need.ReadAll;
    private const Need Administrator = Reader | Need.Write | Need.Admin;

    // A user with a grant also administers the sink, and has the grants of KindRoutes.GrantsOf.
    private static readonly User[] Users =
    [
        new("anonymous", Need.Nothing),
        new("none", Need.Nothing),
        new("metrics", Need.Metrics),
        new("other-admin", Need.Nothing, $"admin {Visitor.Sink}"),
        new("other-prefix", Need.AnyGrant, "readwrite KIND --prefix LISTother"),
        new("writer", Need.AnyGrant | Need.Write, "write KIND"),
        new("prefix-reader", Need.AnyGrant | Need.Read, "read KIND --prefix LIST"),
        new("reader", Reader, "read KIND"),
        new("revoked", Reader | Need.Write, "read,write KIND") { Later = Need.AnyGrant },
        new("demoted", Administrator, "admin KIND") { Later = Need.AnyGrant },
        new("deleted", Administrator, "admin KIND") { Later = Need.Nothing },
        new("root", Administrator | Need.Root),
    ];

    public static TheoryData<string> Kinds => [.. DoorTable.Kinds.Catalog.All.Select(static kind => kind.Name)];

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Each_route_needs_the_right_to_its_source_for_as_long_as_it_flows(string name)
    {
        KindRoutes rows = Assert.Single(
            typeof(KindRoutes).Assembly.GetTypes().Where(static type => type.IsSubclassOf(typeof(KindRoutes)))
                .Select(static type => (KindRoutes)Activator.CreateInstance(type)!),
            one => one.Kind == name);
        Assert.NotEmpty(rows.Routes);
        KindSample kind = RightsCluster.Sample(name);
        string[] names = [.. Users.Select(static user => user.Name)];
        await using var cluster = new KindCluster([kind], "a", "b") { IsSteady = true };
        await StartAsync(cluster, kind, rows);
        using var root = new Visitor(cluster, kind, "a", RightsCluster.Root);
        KindConnection writer = await root.ConnectAsync();
        await new Ledger(kind).BeginAsync(writer);
        await rows.PrepareAsync(root, names);

        List<Visitor> visitors = [];
        try
        {
            Cell[][] cells = await Task.WhenAll(
                from user in Users from member in (string[])["a", "b"] select OpenAsync(user, member));
            await CheckAsync("first-secret", static user => user.Has);
            await RunAsync(cluster, "role delete revoked", "user revoke-role demoted demoted", "user delete deleted");
            await RealTime.PassAsync((int)rows.RevocationDelay.TotalMilliseconds);
            await CheckAsync("later-secret", static user => user.Later ?? user.Has);
            Assert.False(cluster.NodeOf("b").CanServe(cluster.NodeOf("b").Keyspaces.Find(name)!.Shard));

            // The allowed users look first, so a secret has had its time to reach the others.
            async Task CheckAsync(string secret, Func<User, Need> has)
            {
                Assert.Equal([Answer.Done], await Ledger.SendAsync(kind, writer, secret));
                await rows.WriteAsync(root, names, secret);
                List<Cell> missing = [.. cells.SelectMany(static one => one).Where(IsAllowed)];
                await Eventually.TrueAsync(
                    async () => (missing = [.. missing.Except(await FindAsync(missing, secret))]).Count == 0,
                    secret,
                    () => string.Join('\n', missing.Select(static cell => cell.Name)));
                List<Cell>[] leaks =
                    await Task.WhenAll(cells.Select(own => FindAsync(own.Where(cell => !IsAllowed(cell)), secret)));
                string leaked = string.Join('\n', leaks.SelectMany(static one => one).Select(static one => one.Name));
                Assert.True(leaked.Length == 0, $"The {secret} has leaked:\n{leaked}");

                bool IsAllowed(Cell cell) => (has(cell.User) & cell.Need) != 0;
            }
        }
        finally
        {
            visitors.ForEach(static visitor => visitor.Dispose());
        }

        async Task<Cell[]> OpenAsync(User user, string member)
        {
            var visitor = new Visitor(cluster, kind, member, user.Login);
            visitors.Add(visitor);
            List<Cell> opened = [];
            foreach (Route route in SharedRoutes.Of(kind).Concat(rows.Routes))
            {
                if (member == "b" && !route.IsForwarded) { continue; }
                Flow? flow = await UnlessRefusedAsync(route.OpenAsync(visitor));
                opened.Add(new($"{route.Name} for {user.Name} at {member}", user, route.Need, flow));
            }

            return [.. opened];
        }
    }

    private static async Task<List<Cell>> FindAsync(IEnumerable<Cell> cells, string secret)
    {
        List<Cell> found = [];
        foreach (Cell cell in cells)
        {
            if (cell.Flow is { } flow && await UnlessRefusedAsync(flow(secret)) is { } text
                && (text.Contains(secret, StringComparison.Ordinal)
                    || text.Contains(Visitor.Base64(secret), StringComparison.Ordinal)))
            {
                found.Add(cell);
            }
        }

        return found;
    }

    private static async Task<T?> UnlessRefusedAsync<T>(Task<T> request)
        where T : class
    {
        try { return await request; }
        catch (Exception e) when (e is IOException or RpcFailure) { return null; }
    }

    private static async Task StartAsync(KindCluster cluster, KindSample kind, KindRoutes rows)
    {
        await Task.WhenAll(StartMemberAsync("a"), StartMemberAsync("b"));
        foreach (string keyspace in (string[])[$"{kind.Name} --kind {kind.Name}", $"{Visitor.Sink} --kind kafka"])
        {
            await Eventually.HoldsAsync(() => cluster.RunAsync($"keyspace create {keyspace} --replicas 1 --label a"));
        }

        await cluster.RunAsync("user add root:of-cluster", "user grant-role root root");
        foreach (User user in Users.Where(static user => user.Name is not ("anonymous" or "root")))
        {
            string? grant = user.Grant?.Replace("KIND", kind.Name, StringComparison.Ordinal)
                .Replace("LIST", kind.ListPrefix, StringComparison.Ordinal);
            await cluster.RunAsync($"user add {user.Name}:secret");
            await AddRoleAsync(user.Name, user.Name, grant is null ? [] : [grant]);
            if (!user.Has.HasFlag(Need.AnyGrant)) { continue; }
            await AddRoleAsync(
                user.Name, $"{user.Name}-flows",
                [$"admin {Visitor.Sink}", $"read {kind.Name} --exact unused", .. rows.GrantsOf(user.Name)]);
        }

        await cluster.RunAsync("auth lock");
        await Eventually.TrueAsync(() => cluster.NodeOf("b").Keyspaces.IsLocked);

        Task AddRoleAsync(string user, string role, string[] grants) => cluster.RunAsync(
        [
            $"role add {role}", $"user grant-role {user} {role}",
            .. grants.Select(grant => $"role grant-keyspace {role} {grant}"),
        ]);

        Task StartMemberAsync(string member)
        {
            string sink = cluster.UrlOf(RightsCluster.Sample("kafka"), Visitor.Sink + member);
            cluster.Settings =
            [
                (SettingKeys.Labels, member), (SettingKeys.ListenAdminUrls, cluster.ClientUrl($"console {member}")),
                (SettingKeys.KeyspaceListen, $"{cluster.ListenersOf(kind, member)},{Visitor.Sink}={sink}"),
                (SettingKeys.EnableTraces, "true"), (SettingKeys.TraceAddress, "none"),
            ];
            return cluster.StartAsync([member], hasKindPorts: false);
        }
    }

    private static Task<string> RunAsync(KindCluster cluster, params string[] commands) =>
        cluster.RunAsync([.. commands.Select(static command => command + RightsCluster.AsRoot)]);

    private sealed record User(string Name, Need Has, string? Grant = null)
    {
        public Need? Later { get; init; }

        public UserLogin? Login =>
            Name switch { "anonymous" => null, "root" => RightsCluster.Root, _ => new(Name, "secret") };
    }

    private sealed record Cell(string Name, User User, Need Need, Flow? Flow);
}
