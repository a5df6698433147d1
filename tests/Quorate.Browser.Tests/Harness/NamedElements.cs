using Microsoft.Playwright;

namespace Quorate.Browser.Tests;

/// <summary>Finds elements by their role and their exact accessible name.</summary>
internal static class NamedElements
{
    public static ILocator Named(this IPage page, AriaRole role, string name) =>
        page.GetByRole(role, new() { Name = name, Exact = true });

    public static Task PushAsync(this IPage page, string button) => page.Named(AriaRole.Button, button).ClickAsync();

    /// <summary>Chooses a load of the lab by its title, and starts it.</summary>
    public static async Task StartLoadAsync(this IPage page, string title)
    {
        await page.Named(AriaRole.Radiogroup, "load").GetByText(title, new() { Exact = true }).ClickAsync();
        await page.Locator(".load").GetByRole(AriaRole.Button, new() { Name = "Start load" }).ClickAsync();
    }

    public static ILocator Field(this IPage page, string label) => page.GetByLabel(label, new() { Exact = true });
}
