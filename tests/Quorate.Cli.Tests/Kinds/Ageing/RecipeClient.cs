using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests.Kinds.Ageing;

/// <summary>A recipe's access to its keyspace. Its JSON has single quotes.</summary>
internal sealed class RecipeClient(ShapeCluster cluster, KindShape shape)
{
    /// <summary>The member that it talks to, which forwards the requests of some keyspaces.</summary>
    public const string Member = "b";

    /// <summary>The days after which a keyspace's ballast expires.</summary>
    public const int BallastDays = 24;

    /// <summary>The same in seconds.</summary>
    public const int BallastSeconds = BallastDays * 24 * 3600;

    public ShapeCluster Cluster => cluster;

    public KindShape Shape => shape;

    public string Keyspace => shape.Name;

    /// <summary>A connection that is new after each wait.</summary>
    public KindConnection Connection { get; set; } = null!;

    /// <summary>Three values that exceed the quota together, and that compression does not make small.</summary>
    public IEnumerable<string> Ballast => Enumerable.Range(1, 3).Select(seed =>
    {
        byte[] noise = new byte[QuotaOf(shape) / 2];
        new Prng((ulong)seed).Fill(noise);
        return Convert.ToBase64String(noise);
    });

    /// <summary>A quota that has room for all but the ballast.</summary>
    public static int QuotaOf(KindShape shape) => shape.Kind.HasVolumes ? 2_000_000 : 300_000;

    public KindConnection Connect() => cluster.Connect(shape, Member);

    /// <summary>Waits until a read returns a value, because expiry is background work.</summary>
    public Task ExpectAsync<T>(T expected, Func<Task<T>> read) =>
        UntilAsync(async () => Assert.Equal(expected, await read()));

    /// <summary>Repeats idempotent requests until their assertions hold, so that they outlast an election.</summary>
    public Task UntilAsync(Func<Task> requests) => Eventually.HoldsAsync(async () =>
    {
        try
        {
            await requests();
        }
        catch (IOException closed)
        {
            Connection.Close();
            Assert.Fail(closed.Message);
        }
    });

    /// <summary>Posts to the member's client port, until the answer is not a transient error.</summary>
    public async Task<(int Status, JsonNode Body)> PostAsync(string path, string json, string? token = null)
    {
        using var http = new HttpClient { Timeout = Eventually.Deadline };
        if (token is not null) { http.DefaultRequestHeaders.Authorization = new("Bearer", token); }
        (int status, string body) = (0, "");
        await Eventually.HoldsAsync(async () =>
        {
            using var content = new StringContent(json.Replace('\'', '"'));
            using HttpResponseMessage answer = await http.PostAsync(new Uri(cluster.ClientUrl(Member) + path), content);
            (status, body) = ((int)answer.StatusCode, await answer.Content.ReadAsStringAsync());
            Assert.False(status is 429 or 503 or 504, body);
        });
        return (status, JsonNode.Parse(body)!);
    }

    /// <summary>Commits a transaction, and returns the first result of its first part.</summary>
    /// <param name="id">Null for a transaction that only reads.</param>
    /// <param name="parts">Its parts.</param>
    public async Task<string> CommitAsync(string? id, params string[] parts)
    {
        string name = id is null ? "" : $"'id':'{Keyspace}-{id}',";
        (int status, JsonNode body) =
            await PostAsync("/v1/transactions", $"{{{name}'parts':[{string.Join(',', parts)}]}}");
        Assert.True(status == 200, $"{body}");
        return $"{body["parts"]![0]!["results"]![0]}";
    }

    /// <summary>A part of a transaction in the recipe's keyspace.</summary>
    public string Part(string operations, string conditions = "") =>
        $"{{'keyspace':'{Keyspace}','if':[{conditions}],'then':[{operations}]}}";

    /// <summary>A client of another keyspace.</summary>
    public RecipeClient In(string keyspace) => new(cluster, ShapeCluster.Shapes.Single(one => one.Name == keyspace));
}
