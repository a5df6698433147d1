using System.Text.Json.Nodes;
using Quorate.Admin.Dashboard;
using Xunit;

namespace Quorate.Server.Tests.Dashboard;

// Goal: which keys others ask for is shown to whoever may read all of them, and to nobody else.
public sealed class RightsSourceTests
{
    [Theory]
    [InlineData("slow")]
    [InlineData("traces")]
    public void Keys_of_requests_are_for_root_alone(string list)
    {
        Assert.True(Request(isRoot: true).ContainsKey("key64"));
        Assert.False(Request(isRoot: false).ContainsKey("key64"));

        JsonObject Request(bool isRoot) => new RightsSource(new Source(), onlyShows: null, isRoot).State()[list]!["1"]!.AsObject();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_root_sees_which_key_an_action_changed(bool isRoot)
    {
        JsonNode logged = new RightsSource(new Source(), onlyShows: null, isRoot).State()["events"]!["1"]!;
        Assert.Equal(isRoot, (string?)logged["text"] == "deleted secret");
    }

    private sealed class Source : IDashboardSource
    {
        public JsonObject State() => new()
        {
            ["slow"] = Requests(),
            ["traces"] = Requests(),
            ["events"] = new JsonObject
            {
                ["1"] = new JsonObject { ["name"] = "admin-action", ["text"] = "deleted secret" },
            },
        };

        public IDisposable Watch() => throw new NotSupportedException();

        private static JsonObject Requests() => new() { ["1"] = new JsonObject { ["call"] = "KV/Range", ["key64"] = "c2VjcmV0" } };
    }
}
