using System.Text;
using Quorate.Client.Calls;
using Quorate.Fixtures;

namespace Quorate.Cli.Tests.Kinds.Matrix;

/// <summary>One user's clients for one keyspace at one member. Its JSON may have single quotes.</summary>
internal sealed class Visitor(KindCluster cluster, KindSample kind, string member, UserLogin? user) : IDisposable
{
    /// <summary>A Kafka keyspace that receives derived data.</summary>
    public const string Sink = "sink";

    private readonly List<IDisposable> _clients = [];
    private readonly HttpClient _http = new() { Timeout = Eventually.Deadline };
    private bool _hasSession;

    public KindCluster Cluster => cluster;

    public KindSample Kind => kind;

    public bool IsUser => user is not null;

    public UserLogin? Login => user;

    public string Name => user?.Name ?? "anonymous";

    public static string Base64(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));

    /// <summary>Connects to the kind's port. The client goes on if its login is refused.</summary>
    public Task<KindConnection> ConnectAsync() => LoginAsync(kind, cluster.Connect(kind, member), user);

    /// <summary>Connects with an access key, if the user can create one.</summary>
    public async Task<KindConnection> ConnectWithKeyAsync()
    {
        KindConnection client = Keep(cluster.Connect(kind, member));
        if (user is not null) { await kind.CreateAccessKeyAsync(client, user); }
        return client;
    }

    /// <summary>Connects to the sink, as this user or as another one.</summary>
    public Task<KindConnection> ConnectToSinkAsync(UserLogin? other = null)
    {
        KindSample kafka = RightsCluster.Sample("kafka");
        return LoginAsync(kafka, cluster.Connect(kafka, Sink + member), other ?? user);
    }

    /// <summary>Consumes a topic of the sink over one connection.</summary>
    public async Task<Flow> ConsumeAsync(string topic, UserLogin? other = null)
    {
        KindConnection client = await ConnectToSinkAsync(other);
        KindConnection root = await ConnectToSinkAsync(RightsCluster.Root);
        return async _ => await KafkaSample.FetchTextAsync(client, topic, await KafkaSample.StartOfAsync(root, topic));
    }

    public RpcClient Admin() => Keep(cluster.Admin(member, kind, user));

    public Task<string> TransactAsync(string then, string? id = null) => HttpAsync(
        "/v1/transactions",
        $"{{'id':{(id is null ? "null" : $"'{id}'")},'parts':[{{'keyspace':'{kind.Name}','then':[{then}]}}]}}");

    /// <summary>Returns the client port's response, or nothing for an error.</summary>
    public Task<string> HttpAsync(string path, string? json = null) => SendAsync(
        cluster.ClientUrl(member) + path, json,
        user is null ? [] : [("Authorization", $"Basic {Base64($"{user.Name}:{user.Password}")}")]);

    /// <summary>Returns the console's response in a lasting session, or nothing for an error.</summary>
    public async Task<string> ConsoleAsync(string path, string? fields)
    {
        string url = cluster.ClientUrl($"console {member}");
        (string, string)[] headers = [("Origin", url), ("X-Quorate", "1")];
        if (user is not null && !_hasSession)
        {
            await SendAsync($"{url}/api/login", $"{{'name':'{user.Name}','password':'{user.Password}'}}", headers);
            _hasSession = true;
        }

        return await SendAsync(
            $"{url}/api/{path}", fields is null ? null : $"{{'keyspace':'{kind.Name}',{fields}}}", headers);
    }

    public void Dispose()
    {
        _http.Dispose();
        _clients.ForEach(static client => client.Dispose());
    }

    private async Task<KindConnection> LoginAsync(KindSample protocol, KindConnection client, UserLogin? login)
    {
        // The sample of AMQP tries a wrong password first, which takes time.
        if (protocol is AmqpSample) { client.User = login; }
        else if (login is not null) { await protocol.LoginAsync(client, login); }
        return Keep(client);
    }

    private async Task<string> SendAsync(string url, string? json, (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(json is null ? HttpMethod.Get : HttpMethod.Post, url);
        request.Content = json is null ? null : new StringContent(json.Replace('\'', '"'), null, "application/json");
        foreach ((string name, string value) in headers) { request.Headers.Add(name, value); }
        using HttpResponseMessage response = await _http.SendAsync(request);
        return response.IsSuccessStatusCode ? await response.Content.ReadAsStringAsync() : "";
    }

    private T Keep<T>(T client)
        where T : IDisposable
    {
        _clients.Add(client);
        return client;
    }
}
