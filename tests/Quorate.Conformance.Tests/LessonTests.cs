using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Quorate.Lab.Lessons;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>Lessons on real processes promise an outcome: each is gone through as its reader would, by the same calls.</summary>
[Trait("Category", "Long")]
[Collection("dev")]
public sealed class LessonTests(DevPage page) : IClassFixture<DevPage>
{
    // Nothing that the machine does may break these. The others hold seconds, or that something was seen.
    private static readonly string[] Promises = ["verdict", "missedWithRevision", "counterWithCompare", "lateWithToken", "moved", "movedAfterDecision", "sum", "sumAfterDecision", "sumAfterSaga", "wrongBytes", "repaired"];

    public static TheoryData<int> OnProcesses => [.. Lesson.All.Where(static lesson => lesson.Place == "processes").Select(static lesson => lesson.Number)];

    // Goal: what a lesson claims comes true. Where the machine stood still meanwhile, it is gone through again, as the page tells its reader to.
    [Theory]
    [MemberData(nameof(OnProcesses))]
    public async Task A_lesson_keeps_its_word(int number)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                await GoThroughAsync(Lesson.All.Single(one => one.Number == number));
                return;
            }
            catch (Xunit.Sdk.XunitException e) when (attempt < 3 && !Promises.Any(name => e.Message.Contains($" claims {name} ", StringComparison.Ordinal)))
            {
                // Once more.
            }
        }
    }

    private async Task GoThroughAsync(Lesson lesson)
    {
        int number = lesson.Number;
        await page.DoAsync("lessons/begin", new JsonObject { ["lesson"] = number });
        JsonNode before = await page.StateAsync();
        var facts = new JsonObject();
        for (int i = 0; i < lesson.Steps.Length; i++)
        {
            JsonObject answer = await page.DoAsync("lessons/step", new JsonObject { ["lesson"] = number, ["step"] = i });
            foreach ((string name, JsonNode? value) in answer["facts"]!.AsObject()) { facts[name] = value!.DeepClone(); }
            JsonObject step = lesson.Steps[i].Json;
            await RealTime.PassAsync(TimeSpan.FromSeconds(step["wait"]?.GetValue<double>() ?? 0));
            if (step["judge"] is not null) { facts["judged"] = (string)(await page.DoAsync("lab/judge", []))["kind"]!; }
        }

        JsonNode after = await page.StateAsync();
        facts["verdict"] = (string?)after["verdict"]?["kind"] ?? "legal";
        facts["old"] = Old(after) - Old(before);
        facts["gap"] = Gaps(after).Except(Gaps(before)).Select(static gap => gap.To - gap.From).DefaultIfEmpty().Max();
        await page.DoAsync("lab/load", new JsonObject { ["on"] = false });
        await page.DoAsync("lab/do", new JsonObject { ["do"] = "mend" });
        foreach ((string name, JsonNode? claim) in lesson.Json["claims"]!.AsObject().OrderByDescending(static claim => Promises.Contains(claim.Key)))
        {
            bool holds = claim is JsonArray range
                ? facts[name]!.GetValue<double>() >= range[0]!.GetValue<double>() && facts[name]!.GetValue<double>() <= range[1]!.GetValue<double>()
                : (string?)facts[name] == (string?)claim;
            Assert.True(holds, $"lesson {number} claims {name} {claim!.ToJsonString()}; {facts.ToJsonString()}");
        }
    }

    private static double Old(JsonNode state) => state["verdict"]?["old"]?.GetValue<double>() ?? 0;

    private static ImmutableArray<(double From, double To)> Gaps(JsonNode state) =>
        [.. (state["load"]?["gaps"]?.AsObject() ?? []).Select(static gap => gap.Value!.AsArray()).Where(static gap => gap.Count == 2).Select(static gap => (gap[0]!.GetValue<double>(), gap[1]!.GetValue<double>()))];
}
