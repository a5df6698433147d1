using System.Text.Json.Nodes;
using FsCheck;
using FsCheck.Fluent;
using Quorate.Admin.Dashboard;
using Xunit;

namespace Quorate.Server.Tests.Dashboard;

/// <summary>What pages are sent of a state that has changed.</summary>
public sealed class MergePatchTests
{
    private static readonly Gen<JsonNode> Leaves = Gen.OneOf(
        Gen.Choose(0, 2).Select(static n => (JsonNode)n),
        Gen.Choose(0, 2).Select(static n => (JsonNode)(long)n),
        Gen.Choose(0, 2).Select(static n => (JsonNode)(n / 2.0)),
        Gen.Choose(0, 2).Select(static n => (JsonNode)(ulong)n),
        Gen.Choose(0, 1).Select(static n => (JsonNode)(n == 1)),
        Gen.Elements("", "a", "0").Select(static text => (JsonNode)text),
        Gen.Choose(0, 2).ListOf().Select(static numbers => (JsonNode)new JsonArray([.. numbers.Take(3).Select(static n => (JsonNode)n)])));

    // Few names and few values, so that two objects have much in common.
    private static Gen<JsonObject> Objects(int depth) =>
        from names in Gen.SubListOf("a", "b", "c", "d")
        from values in (depth == 0 ? Leaves : Gen.OneOf(Leaves, Objects(depth - 1).Select(static inner => (JsonNode)inner))).ArrayOf(4)
        select new JsonObject(names.Select((name, i) => KeyValuePair.Create(name, (JsonNode?)values[i].DeepClone())));

    // RFC 7396, section 2, word by word; the page has its own in live.js.
    [Fact]
    public void The_patch_makes_one_object_the_other_and_is_none_if_they_are_equal() => Prop.ForAll(
        Objects(2).ToArbitrary(), Objects(2).ToArbitrary(), static (from, to) =>
        {
            JsonObject? patch = MergePatch.Between(from, to);
            return patch is null ? JsonNode.DeepEquals(from, to) : !JsonNode.DeepEquals(from, to) && JsonNode.DeepEquals(Apply(from, patch), to);
        }).Check(Config.QuickThrowOnFailure.WithReplay(20, 21).WithMaxTest(500));

    [Fact]
    public void Only_what_has_changed_is_in_it()
    {
        var from = (JsonObject)JsonNode.Parse("""{"nodes":{"n1":{"up":true,"term":4},"n2":{"up":true}},"events":{"1":{"text":"a"}},"gone":1}""")!;
        var to = (JsonObject)JsonNode.Parse("""{"nodes":{"n1":{"up":false,"term":4},"n2":{"up":true}},"events":{"1":{"text":"a"},"2":{"text":"b"}}}""")!;
        Assert.Equal("""{"nodes":{"n1":{"up":false}},"events":{"2":{"text":"b"}},"gone":null}""", MergePatch.Between(from, to)!.ToJsonString());
    }

    private static JsonNode? Apply(JsonNode? target, JsonNode? patch)
    {
        if (patch is not JsonObject members) { return patch?.DeepClone(); }
        JsonObject result = target is JsonObject old ? (JsonObject)old.DeepClone() : [];
        foreach ((string name, JsonNode? value) in members)
        {
            if (value is null) { result.Remove(name); }
            else { result[name] = Apply(result[name], value); }
        }

        return result;
    }
}
