using System.Security.Cryptography;
using Microsoft.Playwright;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace Quorate.Browser.Tests;

/// <summary>Buckets, objects and their chunks.</summary>
[Trait("Category", "Long")]
public sealed class ObjectsTests(Site site)
{
    // The large file needs a multipart upload and several ranges. Its name shows that users' text stays text.
    [Fact]
    public Task Objects_are_uploaded_located_downloaded_and_deleted() => site.SeeAsync("objects", async page =>
    {
        const string Large = "<b>ü + 100%?#.bin";
        byte[] bytes = RandomNumberGenerator.GetBytes(9_000_000);
        ILocator Named(AriaRole role, string name) => page.GetByRole(role, new() { Name = name, Exact = true });
        Task ClickAsync(string name) => Named(AriaRole.Button, name).ClickAsync();
        ILocator Link(string name) => page.GetByRole(AriaRole.Link, new() { Name = name });
        Task OpenAsync(string name) => Link(name).ClickAsync();
        async Task DeleteAsync(string name)
        {
            await ClickAsync("Delete");
            await ClickAsync("Delete object");
            await Expect(Link(name)).ToHaveCountAsync(0);
        }

        await ClickAsync("New bucket");
        await Named(AriaRole.Textbox, "Name").FillAsync("photos");
        await ClickAsync("Create bucket");
        await OpenAsync("photos");
        await Named(AriaRole.Searchbox, "Prefix").FillAsync("../");
        await Expect(page.GetByText("No key has this prefix.")).ToBeVisibleAsync();
        await page.Locator("input[type=file]").SetInputFilesAsync(
        [
            new FilePayload { Name = Large, MimeType = "image/png", Buffer = bytes },
            new FilePayload { Name = "note", MimeType = "text/plain", Buffer = [1] },
        ]);
        await Expect(page.GetByText("Uploaded 2 files.")).ToBeVisibleAsync();

        await OpenAsync("photos");
        await OpenAsync("../");
        await OpenAsync(Large);
        await Expect(Named(AriaRole.Table, "Chunks").Locator("[data-title='Members']").Last)
            .ToHaveTextAsync("n1, n2, n3");
        IDownload download = await page.RunAndWaitForDownloadAsync(() => ClickAsync("Download"));
        Assert.Equal(SHA256.HashData(bytes), SHA256.HashData(File.ReadAllBytes(await download.PathAsync())));
        await DeleteAsync(Large);

        await OpenAsync("note");
        await Expect(page.GetByText("stored in the index, on n1, n2, n3")).ToBeVisibleAsync();
        await DeleteAsync("note");
        await OpenAsync("photos");
        await ClickAsync("Delete bucket");
        await Expect(page.GetByText("Deleted the bucket photos.")).ToBeVisibleAsync();
    });
}
