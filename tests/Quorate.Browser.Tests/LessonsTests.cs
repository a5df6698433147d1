using Microsoft.Playwright;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace Quorate.Browser.Tests;

/// <summary>The page Lessons. The tests supply the scenes, so that they need not break the cluster.</summary>
[Trait("Category", "Long")]
public sealed class LessonsTests(Site site)
{
    [Fact]
    public Task A_step_is_done_by_hand_only_with_all_its_actions() => site.SeeAsync("lessons", async page =>
    {
        string[] done = await page.EvaluateAsync<string[]>(
            """
            async () => {
              const { isDoneByHand } = await import("./parts/lab/by-hand.js");
              const lessons = await (await fetch("api/lessons")).json();
              const doneBy = (steps, load = { reads: "linearizable" }) => lessons.flatMap(({ lesson, steps: all }) =>
                all.map((step, i) => isDoneByHand(step, { steps: { ...[{ do: "mend" }, ...steps] }, load }, 0)
                  && `${lesson}.${i + 1}`)).filter(Boolean).join(" ");
              const [mend, leader] = [{ do: "mend" }, { do: "kill", node: "leader", was: ["n1"] }];
              return [
                doneBy([]), doneBy([mend]), doneBy([{ do: "kill", node: "n2" }]),
                doneBy([{ do: "kill", node: "n2" }, leader]), doneBy([mend, leader]), doneBy([leader, mend]),
                doneBy([], { reads: "eventual", ask: "n3" }),
              ];
            }
            """);
        const string Healing = "1.3 3.2 4.3 6.3 9.3 14.3 15.2";
        Assert.Equal(
            ["", Healing, "", "1.1 2.1", $"1.1 {Healing}", "1.1 1.3 3.2 4.3 6.3 7.1 9.3 14.3 15.2", "2.2"], done);
    });

    [Fact]
    public Task Lessons_on_other_keyspaces_draw_their_own_state() => site.SeeAsync("lessons/12", async page =>
    {
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Accounts" })).ToBeVisibleAsync();
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Logs" })).ToHaveCountAsync(0);
        await page.EvaluateAsync(
            """
            async () => {
              const { html, render } = await import("./view.js");
              const { Subject } = await import("./parts/lab/subjects.js");
              const lessons = await (await fetch("api/lessons")).json();
              const row = (key, value) => ({ key64: btoa(key), value64: btoa(value) });
              const answers = {
                "api/keys/list": { rows: [row("account", 69), row("saga", 30)] },
                "api/keys/versions": { versions: [69, 70, 100, 99].map((balance) => row("account", balance)) },
                "api/objects/read": { chunks: [{ holders: [{ member: "a" }, { member: "c" }] }] },
                "api/queues/show": { ready: 3, unacknowledged: 6, consumers: 2 },
              };
              const real = fetch;
              window.fetch = async (path, how) => (answers[path] ? Response.json(answers[path]) : real(path, how));
              const scene = {
                nodes: { n1: { id: "a", up: true }, n2: { id: "b", up: true }, n3: { id: "c", up: false } },
                groups: { 7: { keyspace: "lesson-bank-1", leader: "n2" } },
              };
              const root = document.body.appendChild(Object.assign(document.createElement("div"), { id: "drawn" }));
              render(lessons.filter(({ shows }) => shows).map(({ shows }) =>
                html`<${Subject} shows=${shows} scene=${scene} facts=${{ again: "2, 10" }} />`), root);
            }
            """);
        ILocator drawn = page.Locator("#drawn");
        await Expect(drawn.Locator(".account").First.Locator("p"))
            .ToHaveTextAsync(["lesson-bank-1 leader n2", "$69 and $30 in transit", "$100 → $70 → $69"]);
        await Expect(drawn.Locator(".holders tbody td")).ToHaveTextAsync(["stored", "missing", "unreachable", "1"]);
        await Expect(drawn).ToContainTextAsync("3 ready, 6 unacknowledged, 2 consumers");
        await Expect(drawn.Locator(".jobs .away")).ToHaveTextAsync(["22×", "102×"]);
    });
}
