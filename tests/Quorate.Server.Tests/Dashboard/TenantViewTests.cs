using System.Text.Json.Nodes;
using Quorate.Admin.Dashboard.Reports;
using Xunit;

namespace Quorate.Server.Tests.Dashboard;

/// <summary>The scene of a user who is not root.</summary>
public sealed class TenantViewTests
{
    [Theory]
    [InlineData("rival", "the health check background_tasks fails")]
    [InlineData("shop", "no leader in shop")]
    public void Troubles_name_only_the_keyspaces_of_the_user(string troubled, string summary)
    {
        SeenNode[] nodes = Told.Cluster(3, reports =>
        {
            JsonNode node = reports[0]["node"]!;
            node["groups"]!["7"] = JsonNode.Parse("""{"role":"candidate","term":2}""");
            reports[0]["groups"]!["7"] = JsonNode.Parse($$"""{"keyspace":"{{troubled}}","members":["n1","n2"]}""");
            node["keyspaces"] = new JsonObject { [troubled] = JsonNode.Parse("""{"throttled":["bytes"]}""") };
            node["calls"] = new JsonObject { [$"redis {troubled} get"] = new JsonObject() };
            node["problems"] = new JsonObject
            {
                [$"quota {troubled}"] = $"the keyspace {troubled} has reached its quota",
                ["background_tasks"] = "the task of rival has failed",
            };
            (node["labels"], node["newField"]) = (new JsonArray("rival"), "rival");
        });
        JsonObject scene = TenantView.Scene("n1", nodes, static name => name is "default" or "shop");
        Assert.Contains("rival", ClusterView.Scene("n1", nodes).ToJsonString(), StringComparison.Ordinal);
        Assert.DoesNotContain("rival", scene.ToJsonString(), StringComparison.Ordinal);
        Assert.Contains(summary, (string?)scene["summary"]!["text"], StringComparison.Ordinal);
        foreach (string id in (string[])["group-7", $"throttled-{troubled}", $"health-n1-quota {troubled}"])
        {
            Assert.Equal(troubled == "shop", scene["attention"]![id] is not null);
        }
    }
}
