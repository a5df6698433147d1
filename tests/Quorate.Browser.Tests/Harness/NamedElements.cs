using Microsoft.Playwright;

namespace Quorate.Browser.Tests;

/// <summary>Finds elements by their role and their exact accessible name.</summary>
internal static class NamedElements
{
    public static ILocator Named(this IPage page, AriaRole role, string name) =>
        page.GetByRole(role, new() { Name = name, Exact = true });

    public static Task PushAsync(this IPage page, string button) => page.Named(AriaRole.Button, button).ClickAsync();

    public static ILocator Field(this IPage page, string label) => page.GetByLabel(label, new() { Exact = true });
}
