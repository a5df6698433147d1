using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>The lab of <c>dev</c> on real processes, by the calls of its page.</summary>
[Trait("Category", "Long")]
[Collection("dev")]
public sealed partial class LabTests : IAsyncLifetime
{
    private readonly DevPage _dev = new();

    public ValueTask InitializeAsync() => _dev.InitializeAsync();

    public ValueTask DisposeAsync() => _dev.DisposeAsync();

    // The old leader keeps its term until it is healed, so it steps down without hearing of its successor. Whether the
    // two overlap for a moment depends on their timers.
    [Fact]
    public async Task A_leader_that_is_cut_off_steps_down_by_itself_and_follows_after_healing()
    {
        await UntilAsync("one leads", static state => Leaders(state).Length == 1);
        Assert.Equal(HttpStatusCode.OK, await DoAsync("""{"do":"isolate","node":"leader"}"""));
        string cut = (await StateAsync())["steps"]!.AsObject().Last().Value!["was"]![0]!.GetValue<string>();
        await UntilAsync($"{cut} steps down, and another one leads in a later term", state =>
            state["nodes"]![cut] is { } old && IsUp(old) && Leaders(state) is [var term]
            && old["groups"]?["1"]?["term"]?.GetValue<long>() < term);

        Assert.Equal(HttpStatusCode.OK, await DoAsync("""{"do":"mend"}"""));
        await UntilAsync($"{cut} follows", state => Leaders(state).Length == 1 && state["nodes"]![cut]!["groups"]?["1"]?["term"]?.GetValue<long>() == Leaders(state)[0]);
    }

    // Goal: who is paused, killed or slow is shown so, and mend ends all of it; what makes no sense is refused with a reason, and nothing has happened.
    [Fact]
    public async Task What_was_done_to_nodes_is_shown_and_mended()
    {
        Assert.Equal(HttpStatusCode.OK, await DoAsync("""{"do":"pause","node":"n1"}"""));
        Assert.Equal(HttpStatusCode.OK, await DoAsync("""{"do":"kill","node":"n2"}"""));
        Assert.Equal(HttpStatusCode.OK, await DoAsync("""{"do":"clock","node":"n3","value":60000}"""));
        Assert.Equal(HttpStatusCode.Conflict, await DoAsync("""{"do":"kill","node":"n2"}"""));
        Assert.Equal(HttpStatusCode.Conflict, await DoAsync("""{"do":"power-cut","node":"n3"}"""));
        Assert.Equal(HttpStatusCode.BadRequest, await DoAsync("""{"do":"kill","node":"n4"}"""));
        await UntilAsync("two do not answer", static state => state["nodes"]!.AsObject().Select(static node => IsUp(node.Value!)).SequenceEqual([false, false, true]));
        JsonNode nodes = (await StateAsync())["nodes"]!;
        Assert.True(nodes["n1"]!["faults"]!["paused"]!.GetValue<bool>());
        Assert.Equal(60000, nodes["n3"]!["faults"]!["clock"]!.GetValue<long>());
        Assert.Equal(HttpStatusCode.OK, await DoAsync("""{"do":"mend"}"""));
        await UntilAsync("all are up, and one leads", static state =>
            Leaders(state).Length == 1 && state["nodes"]!.AsObject().All(static node => IsUp(node.Value!) && node.Value!["faults"]!.AsObject().Count == 0));
    }

    // Goal: who stands still cannot see that dev is gone, and ends all the same.
    [Fact]
    public async Task A_paused_node_does_not_outlive_dev()
    {
        Assert.Equal(HttpStatusCode.OK, await DoAsync("""{"do":"pause","node":"n1"}"""));
        _dev.Kill();
        await Eventually.TrueAsync(() => !_dev.Nodes.Any(DevTests.IsOurs), "the nodes to end with dev");
    }

    // Goal: a page of another site, or one that gave this machine its own name, writes no key into a cluster of dev.
    [Fact]
    public async Task Pages_of_other_sites_write_nothing()
    {
        Assert.Equal(HttpStatusCode.Forbidden, await PutAsync("Origin", "https://evil.example"));
        Assert.Equal(HttpStatusCode.MisdirectedRequest, await PutAsync("Host", "evil.example"));
        Assert.Equal(HttpStatusCode.OK, await PutAsync("Origin", "http://localhost:5173"));
        Assert.Equal(HttpStatusCode.OK, await PutAsync("Accept", "*/*"));
    }

    [Fact]
    public async Task The_pages_of_a_locked_cluster_ask_for_a_login_and_avoid_a_paused_member()
    {
        string[] flags = ["--endpoints", string.Join(',', _dev.ClientUrls), "--timeout", "60"];
        foreach (string line in (string[])["user create root:pw", "user grant-role root root", "auth lock"])
        {
            Tool.Quorate([.. line.Split(' '), .. flags]).Succeeded();
        }

        Assert.Equal(HttpStatusCode.OK, await DoAsync("""{"do":"pause","node":"n1"}"""));
        await ExpectAsync("streams", null, "\"login\":\"keyspace\",\"keyspace\":\"kafka\"");
        await ExpectAsync("objects/read", "root:wrong", "password is wrong");
        await ExpectAsync("objects/read", "root:pw", "<Buckets");
        Assert.Equal(HttpStatusCode.OK, await DoAsync("""{"do":"resume","node":"n1"}"""));

        // The other members may not have a leader yet.
        Task ExpectAsync(string route, string? login, string expected) => Eventually.HoldsAsync(async () =>
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, $"api/{route}");
            request.Content = new StringContent("{}", Encoding.UTF8, "application/json");
            request.Headers.Add("X-Quorate-Login", Convert.ToBase64String(Encoding.UTF8.GetBytes(login ?? "")));
            using HttpResponseMessage response = await _dev.Http.SendAsync(request);
            Assert.Contains(expected, await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        });
    }

    private static long[] Leaders(JsonNode state) =>
        [.. state["nodes"]!.AsObject().Where(static node => IsUp(node.Value!)).Select(static node => node.Value!["groups"]?["1"]).Where(static group => group?["role"]?.GetValue<string>() == "leader").Select(static group => group!["term"]!.GetValue<long>())];

    // Unknown until it was asked.
    private static bool IsUp(JsonNode node) => node["up"]?.GetValue<bool>() == true;

    private async Task<HttpStatusCode> PutAsync(string header, string value)
    {
        using var client = new HttpClient();
        using var request = new HttpRequestMessage(HttpMethod.Post, _dev.ClientUrls[0] + "/v3/kv/put") { Content = new StringContent("""{"key":"YQ==","value":"YQ=="}""") };
        request.Headers.Add(header, value);
        using HttpResponseMessage answer = await client.SendAsync(request);
        return answer.StatusCode;
    }

    private async Task<HttpStatusCode> DoAsync(string step)
    {
        using HttpResponseMessage answer = await _dev.Http.PostAsync("api/lab/do", new StringContent(step, Encoding.UTF8, "application/json"));
        return answer.StatusCode;
    }

    private Task<JsonNode> StateAsync() => _dev.StateAsync();

    private async Task UntilAsync(string what, Func<JsonNode, bool> condition)
    {
        JsonNode? state = null;
        await Eventually.TrueAsync(async () => condition(state = await StateAsync()), what, () => $"{state}");
    }
}
