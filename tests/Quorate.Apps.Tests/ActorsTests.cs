using System.Text.Json.Nodes;
using Xunit;

namespace Quorate.Apps.Tests;

/// <summary>The Orleans sample, which uses all four Redis providers.</summary>
[Trait("Category", "Long")]
public sealed class ActorsTests
{
    private const int Accounts = 4;

    [Fact]
    public async Task Deposits_and_reminders_survive_the_leader_and_the_silo()
    {
        int[] ports = ServerProcess.FreePorts(3);
        using var app = new RunningApp("../Actors", "--silo-port", $"{ports[0]}") { Keyspace = "redis" };
        int deposits = await app.LoadAsync(40, async i =>
            (await app.AskAsync(HttpMethod.Put, $"/accounts/{i % Accounts}/deposits/{i}?amount={i + 1}"))
            .EnsureSuccessStatusCode());

        // The new silo has only what is stored in Quorate.
        app.Restart();
        string second = $"http://127.0.0.1:{ports[1]}";
        JsonNode[] accounts =
            await Task.WhenAll(Enumerable.Range(0, Accounts).Select(i => app.ReadAsync($"/accounts/{i}")));
        using RunningTool other = app.StartProcess("--urls", second, "--silo-port", $"{ports[2]}");
        foreach ((int index, JsonNode account) in accounts.Index())
        {
            long expected = Enumerable.Range(0, deposits).Where(i => i % Accounts == index).Sum(static i => i + 1L);
            Assert.Equal(expected, (long)account["balance"]!);

            // Membership and the directory lead the second silo to the activation on the first.
            string path = $"{second}/accounts/{index}";
            Assert.Equal((string?)account["silo"], (string?)(await app.ReadAsync(path))["silo"]);
            await app.EventuallyAsync(async () =>
                (int)(await app.ReadAsync(path))["statements"]! > (int)account["statements"]!);
        }
    }
}
