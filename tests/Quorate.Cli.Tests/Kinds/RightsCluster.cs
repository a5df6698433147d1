using System.Net;
using System.Text;
using Quorate.Client.Calls;
using Quorate.Fixtures;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests.Kinds;

/// <summary>One locked server with a console. Each kind has its list, and each new user has the given grants.</summary>
internal sealed class RightsCluster : IAsyncDisposable
{
    public const string AsRoot = " --user root:of-cluster";

    private int _users;

    private RightsCluster(KindCluster cluster) => Cluster = cluster;

    public static UserLogin Root { get; } = new("root", "of-cluster");

    public KindCluster Cluster { get; }

    public string ConsoleUrl => Cluster.ClientUrl("console");

    public static KindSample Sample(string name) => KindSample.All.Single(kind => kind.Name == name);

    public static async Task<RightsCluster> StartAsync(KindSample[] kinds, int shards = 0, string? auditFile = null)
    {
        var rights = new RightsCluster(new(kinds, "a") { Shards = shards, IsSteady = true });
        KindCluster cluster = rights.Cluster;
        cluster.Settings = [(SettingKeys.ListenAdminUrls, rights.ConsoleUrl), (SettingKeys.AdminActions, "true")];
        if (auditFile is not null)
        {
            cluster.Settings = [.. cluster.Settings, (SettingKeys.AuditLog, cluster.PathOf(auditFile))];
        }

        try
        {
            await cluster.CreateAsync();
            foreach (KindSample kind in kinds)
            {
                using KindConnection client = cluster.Connect(kind, "a");
                await new Ledger(kind).BeginAsync(client);
            }

            await cluster.RunAsync("user add root:of-cluster", "user grant-role root root", "auth lock");
            return rights;
        }
        catch
        {
            await rights.DisposeAsync();
            throw;
        }
    }

    /// <summary>Adds a user, and a role of the same name. Each grant is as in <c>role grant-keyspace</c>.</summary>
    public async Task<UserLogin> AddUserAsync(params IEnumerable<string> grants)
    {
        string name = $"user{++_users}";
        string[] commands =
        [
            $"role add {name}", .. grants.Select(grant => $"role grant-keyspace {name} {grant}"),
            $"user add {name}:secret", $"user grant-role {name} {name}",
        ];
        await Cluster.RunAsync([.. commands.Select(static command => command + AsRoot)]);
        return new(name, "secret");
    }

    public async Task<KindConnection> LoginAsync(KindSample kind, UserLogin user)
    {
        KindConnection client = Cluster.Connect(kind, "a");
        Assert.True(await kind.LoginAsync(client, user), $"{user.Name} logs in to {kind.Name}");
        return client;
    }

    /// <summary>Returns true if a transaction of one part commits, and false if it is denied.</summary>
    public async Task<bool> CommitsAsync(UserLogin user, string keyspace, string then, string condition = "")
    {
        using var http = new HttpClient { Timeout = Eventually.Deadline };
        http.DefaultRequestHeaders.Authorization =
            new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user.Name}:{user.Password}")));
        using var body = new StringContent(
            $$"""{"parts":[{"keyspace":"{{keyspace}}","if":[{{condition}}],"then":[{{then}}]}]}""");
        using HttpResponseMessage response =
            await http.PostAsync(new Uri($"{Cluster.ClientUrl("a")}/v1/transactions"), body);
        Assert.True(
            response.StatusCode is HttpStatusCode.OK or HttpStatusCode.Forbidden,
            $"{keyspace}: {response.StatusCode} {await response.Content.ReadAsStringAsync()}");
        return response.IsSuccessStatusCode;
    }

    public ValueTask DisposeAsync() => Cluster.DisposeAsync();
}
