using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Quorate.Browser.Tests;

/// <summary>Shortcuts, as somebody presses them who looks at what comes of it.</summary>
internal static class PressedKeys
{
    /// <summary>Presses keys in a row. The clock of key events stands still, so no pause is too long.</summary>
    public static async Task PressInRowAsync(this IPage page, params string[] keys)
    {
        // Components register their shortcuts in effects, which run in a task after the next frame.
        await page.EvaluateAsync("""
            () => new Promise((done) => {
              Object.defineProperty(KeyboardEvent.prototype, "timeStamp", { configurable: true, get: () => 1 });
              requestAnimationFrame(() => requestAnimationFrame(() => setTimeout(done)));
            })
            """);
        foreach (string key in keys) { await page.Keyboard.PressAsync(key); }
    }

    /// <summary>Kills the leader by key. An election may come first, so any leader that was shown will do.</summary>
    public static async Task KillLeaderAsync(this IPage page)
    {
        await page.EvaluateAsync("""
            () => {
              window.leaders = new Set();
              const note = () => document.querySelectorAll(".member.leader b").forEach((b) => leaders.add(b.innerText));
              new MutationObserver(note).observe(document.body, { subtree: true, childList: true, attributes: true });
              note();
            }
            """);
        await Expect(page.Locator(".member.leader")).ToHaveCountAsync(1);
        await page.Keyboard.PressAsync("k");

        // On a busy machine, a running member can appear to be down for a moment.
        await Eventually.TrueAsync(
            () => page.EvaluateAsync<bool>("""
                () => {
                  const dead = document.querySelectorAll(".member.dead b");
                  return dead.length === 1 && leaders.has(dead[0].innerText);
                }
                """),
            "a leader to be the only member that is down");
    }
}
