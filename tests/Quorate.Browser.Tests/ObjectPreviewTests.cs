using System.Text;
using Microsoft.Playwright;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace Quorate.Browser.Tests;

/// <summary>The versions, metadata, tags and previews of objects.</summary>
[Trait("Category", "Long")]
public sealed class ObjectPreviewTests(Site site, OneMember member) : IClassFixture<OneMember>
{
    // The script leaves a mark in the storage of the origin in which it runs.
    private const string Mark = "localStorage.setItem('ran','yes')";
    private const string Html = $"<html><body><script>{Mark}</script><img src=x onerror=\"{Mark}\"></body></html>";
    private const string Svg = $"<svg xmlns='http://www.w3.org/2000/svg'><script>{Mark}</script></svg>";
    private const string Xml = $"<?xml version='1.0'?><script xmlns='http://www.w3.org/1999/xhtml'>{Mark}</script>";
    private const string Pdf = $"%PDF-1.4\n1 0 obj<</OpenAction<</S/JavaScript/JS({Mark})>>>>endobj";
    private const string ReadMark = "localStorage.getItem('ran')";

    private static readonly byte[] Pixel = Convert.FromBase64String(
        "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mP8z8BQDwAEhQGAhKmMIQAAAABJRU5ErkJggg==");

    // No text contains the next one, so the test cannot mistake the previous preview for the new one.
    private static readonly (string Key, string Type, string Text)[] Scripts =
    [
        ("a.html", "text/html", Html), ("b.svg", "image/svg+xml", Svg), ("c.xml", "application/xml", Xml),
        ("d.pdf", "application/pdf", Pdf), ("e.png", "image/png", Svg),
        ("f.js", "text/javascript", Mark + ";"), ("g.gif", "text/html", "GIF89a" + Html),
    ];

    [Fact]
    public Task An_object_never_runs_script_in_the_console() => site.SeeAsync(member.Link, "objects", async page =>
    {
        await Expect(page.Named(AriaRole.Button, "New bucket")).ToBeVisibleAsync();
        await member.PutAsync("scripts", []);
        IPage tab = await page.Context.NewPageAsync();
        await page.BringToFrontAsync();
        await page.Named(AriaRole.Link, "scripts").ClickAsync();
        foreach ((string key, string type, string text) in Scripts)
        {
            await member.PutAsync($"scripts/{key}", Encoding.UTF8.GetBytes(text), $"Content-Type:{type}");
        }

        foreach ((string key, _, string text) in Scripts)
        {
            await page.GetByRole(AriaRole.Link, new() { Name = key }).ClickAsync();
            await Expect(page.Named(AriaRole.Group, "Preview of the object")).ToContainTextAsync(text.Split('\n')[^1]);
            await Expect(page.Locator("main :is(script, svg, img, iframe, object, embed)")).ToHaveCountAsync(0);

            // The address of a download has the console's origin, so a tab must save it and not show it.
            IDownload download = await page.RunAndWaitForDownloadAsync(() => page.PushAsync("Download"));
            Assert.Equal(text, File.ReadAllText(await download.PathAsync()));
            await page.RunAndWaitForDownloadAsync(() => page.EvaluateAsync("url => { location = url; }", download.Url));
        }

        // The only route that returns an object's bytes has no address that a tab could open.
        IResponse? opened = await tab.GotoAsync($"{member.Origin}/api/objects/read?bucket=scripts&key=a.html");
        Assert.Equal(405, opened!.Status);
        IAPIResponse read = await page.APIRequest.PostAsync($"{member.Origin}/api/objects/read", new()
        {
            Headers = new Dictionary<string, string> { ["Origin"] = member.Origin, ["X-Quorate"] = "1" },
            DataObject = new Dictionary<string, string> { ["bucket"] = "scripts", ["key"] = "a.html" },
        });
        Assert.Equal("application/octet-stream", read.Headers["content-type"]);
        Assert.Equal("nosniff", read.Headers["x-content-type-options"]);
        Assert.StartsWith("attachment", read.Headers["content-disposition"], StringComparison.Ordinal);

        // At its S3 URL the script does run, but in another origin, whose requests the console refuses.
        await tab.GotoAsync($"{member.S3Url}/scripts/a.html");
        Assert.Equal("yes", await tab.EvaluateAsync<string?>(ReadMark));
        IResponse refused = await tab.RunAndWaitForResponseAsync(
            () => tab.EvaluateAsync(
                """
                action => document.body
                  .appendChild(Object.assign(document.createElement("form"), { action, method: "post" })).submit()
                """,
                $"{member.Origin}/api/objects/read"),
            "**/api/objects/read");
        Assert.Equal(403, refused.Status);
        Assert.Null(await page.EvaluateAsync<string?>(ReadMark));
    });

    [Fact]
    public Task Each_version_has_its_metadata_tags_and_preview() => site.SeeAsync(member.Link, "objects", async page =>
    {
        ILocator versions = page.Named(AriaRole.Table, "Versions");
        await Expect(page.Named(AriaRole.Button, "New bucket")).ToBeVisibleAsync();
        await member.PutAsync("drafts", []);
        await member.PutAsync(
            "drafts?versioning", [.. "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"u8]);
        await member.PutAsync("drafts/logo", Pixel, "x-amz-meta-author:<b>ann", "x-amz-tagging:stage=first%20draft");
        await member.PutAsync("drafts/logo", Encoding.UTF8.GetBytes(new string('a', 64_000) + "beyond"));
        await member.PutAsync("drafts/logo2", []);

        await page.Named(AriaRole.Link, "drafts").ClickAsync();
        await page.Locator("td a").First.ClickAsync();
        await Expect(page.GetByText("The first 64 KB")).ToBeVisibleAsync();
        await Expect(page.Locator(".value")).Not.ToContainTextAsync("beyond");
        await page.PushAsync("Delete");
        await page.PushAsync("Delete object");
        await Expect(page.Locator("td a")).ToHaveCountAsync(1);

        await page.Field("Show deleted").CheckAsync();
        await Expect(versions.Locator("[data-title='State']")).ToHaveTextAsync(["Current, Delete marker", "", ""]);
        await page.Named(AriaRole.Button, "Show").Last.ClickAsync();
        await Expect(page.Named(AriaRole.Group, "Metadata")).ToContainTextAsync("author: <b>ann");
        await Expect(page.Named(AriaRole.Group, "Tags")).ToContainTextAsync("stage: first draft");
        await Expect(page.Locator("img.preview")).ToHaveJSPropertyAsync("naturalWidth", 1);
        IDownload download = await page.RunAndWaitForDownloadAsync(() => page.PushAsync("Download"));
        Assert.Equal(Pixel, File.ReadAllBytes(await download.PathAsync()));
    });
}
