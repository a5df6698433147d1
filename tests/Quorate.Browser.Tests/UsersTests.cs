using Microsoft.Playwright;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace Quorate.Browser.Tests;

/// <summary>The Users page.</summary>
[Trait("Category", "Long")]
public sealed class UsersTests(Site site, OneMember member) : IClassFixture<OneMember>
{
    private const string Name = "<i>ann";

    [Fact]
    public Task Users_and_their_access_keys_are_managed() => site.SeeAsync(member.Link, "users", async page =>
    {
        async Task SendPasswordAsync(string password, string button)
        {
            await page.Field("New password").FillAsync(password);
            await page.Field("Repeat the password").FillAsync(password);
            await page.PushAsync(button);
        }

        foreach (string keyspace in (string[])["amqp", "dynamodb", "s3"])
        {
            await page.Named(AriaRole.Combobox, "Keyspace").SelectOptionAsync(keyspace);
            await Expect(page.GetByText($"Users of {keyspace}")).ToBeVisibleAsync();
            await page.PushAsync("New user");
            await page.Field("Name").FillAsync(Name);
            await SendPasswordAsync("first", "Create user");
            await Expect(page.Locator("[data-title='User']")).ToHaveTextAsync(Name);

            await page.PushAsync("New access key");
            await page.Field("Owner").FillAsync(Name);
            await page.PushAsync("Create access key");
            string secret = (await page.Locator(".secret").InnerTextAsync()).Split('=')[^1];
            Assert.Equal(40, secret.Length);
            await page.PushAsync("I have copied it");
            await Expect(page.Locator("[data-title='Status']")).ToHaveTextAsync("Active");
            await Expect(page.Locator("main")).Not.ToContainTextAsync(secret);
        }

        await page.PushAsync($"Password: {Name}");
        await page.Named(AriaRole.Combobox, "Keep the old one").SelectOptionAsync("until-retired");
        await SendPasswordAsync("second", "Change password");
        await Expect(page.GetByText("Changed the password")).ToBeVisibleAsync();
        await page.PushAsync($"End rotation: {Name}");
        await page.PushAsync("Retire password");
        await Expect(page.GetByText("has only the newest password")).ToBeVisibleAsync();
        ILocator buttons = page.Named(AriaRole.Table, "Access keys").Locator(".actions button");
        await buttons.First.ClickAsync();
        await page.Named(AriaRole.Combobox, "Expires").SelectOptionAsync("86400");
        await page.PushAsync("Set expiry");
        await Expect(page.Locator("[data-title='Expires']")).Not.ToHaveTextAsync("Never");
        await Expect(page.Locator("[data-title='Status']")).ToHaveTextAsync("Active");
        await buttons.Last.ClickAsync();
        await page.PushAsync("Delete access key");
        await Expect(page.GetByText("There are no access keys")).ToBeVisibleAsync();
        await page.PushAsync($"Roles: {Name}");
        await page.PushAsync("Grant role");
        await Expect(page.Locator("[data-title='Roles']")).ToHaveTextAsync("root");

        // With authentication, the page asks for a login, and a user who loses the role root loses the list.
        member.Run("user create root:pw --keyspace s3");
        member.Run("user grant-role root root --keyspace s3");
        member.Run("auth enable --keyspace s3");
        await page.ReloadAsync();
        await page.GetByLabel("User name").FillAsync(Name);
        await page.GetByLabel("Password").FillAsync("second");
        await page.PushAsync("Log in");
        await page.PushAsync($"Roles: {Name}");
        await page.PushAsync("Revoke role");
        await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync($"{Name} is not one");
        await Expect(page.Named(AriaRole.Button, "New access key")).ToBeVisibleAsync();

        await page.Named(AriaRole.Combobox, "Keyspace").SelectOptionAsync("amqp");
        await page.PushAsync($"Delete: {Name}");
        await page.PushAsync("Delete user");
        await Expect(page.GetByText("There are no users.")).ToBeVisibleAsync();
    });
}
