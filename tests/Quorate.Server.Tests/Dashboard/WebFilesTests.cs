using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using Quorate.Admin.Dashboard;
using Quorate.Doors.Dashboard;
using Xunit;

namespace Quorate.Server.Tests.Dashboard;

/// <summary>The files that the pages are made of.</summary>
public sealed partial class WebFilesTests
{
    private const int MostBytes = 200_000;

    // Goal: what came from others is what its README says, to the byte.
    [Fact]
    public void Vendored_files_are_those_that_are_listed()
    {
        string listed = Encoding.UTF8.GetString(WebFiles.All["/vendor/README.md"].Bytes);
        Dictionary<string, string> hashes = Row().Matches(listed).ToDictionary(static row => "/vendor/" + row.Groups["file"].Value, static row => row.Groups["hash"].Value);
        IEnumerable<WebFile> files = WebFiles.All.Values.Where(static file => file.Path.StartsWith("/vendor/", StringComparison.Ordinal) && Path.GetExtension(file.Path) is ".js" or ".css");
        Assert.Equal(
            hashes.OrderBy(static pair => pair.Key, StringComparer.Ordinal),
            files.Select(static file => KeyValuePair.Create(file.Path, Convert.ToHexStringLower(SHA256.HashData(file.Bytes)))).OrderBy(static pair => pair.Key, StringComparer.Ordinal));
        Assert.All(hashes.Keys.Select(static path => Path.GetFileNameWithoutExtension(path)).Except(["hooks"]), static name => Assert.Contains($"/vendor/{name}.LICENSE", WebFiles.All.Keys));
    }

    // Goal: the budget of a first load, with the code of all pages.
    [Fact]
    public void All_pages_together_are_small()
    {
        int sum = WebFiles.All.Values.Where(static file => Path.GetExtension(file.Path) is ".html" or ".js" or ".css" or ".svg").Sum(static file => file.Compressed.Length);
        Assert.InRange(sum, 1, MostBytes);
    }

    [Fact]
    public void A_browser_that_has_a_file_does_not_get_it_again()
    {
        var first = new DefaultHttpContext();
        first.Request.Headers.AcceptEncoding = "gzip, deflate, br";
        WebFile file = WebFiles.All["/app.js"];
        DashboardAnswer answer = WebFiles.Answer(file, first);
        Assert.Equal((200, "gzip"), (answer.Status, first.Response.Headers.ContentEncoding.ToString()));
        Assert.True(answer.Body.Length < file.Bytes.Length);

        var second = new DefaultHttpContext();
        second.Request.Headers.IfNoneMatch = first.Response.Headers.ETag;
        Assert.Equal((304, 0), (WebFiles.Answer(file, second).Status, WebFiles.Answer(file, second).Body.Length));

        var plain = new DefaultHttpContext();
        Assert.Equal(file.Bytes, WebFiles.Answer(file, plain).Body.ToArray());
        Assert.Empty(plain.Response.Headers.ContentEncoding.ToString());
    }

    // Goal: nothing in our own files asks anybody else, whatever the policy says.
    [Fact]
    public void No_file_names_another_server() => Assert.All(
        WebFiles.All.Values.Where(static file => !file.Path.StartsWith("/vendor/", StringComparison.Ordinal) && Path.GetExtension(file.Path) is ".html" or ".js" or ".css"),
        static file => Assert.DoesNotMatch("(src|href|from|import|fetch|url)\\W{1,3}https?:", Encoding.UTF8.GetString(file.Bytes)));

    [GeneratedRegex(@"^\| (?<file>\S+) \|.*\| (?<hash>[0-9a-f]{64}) \|", RegexOptions.Multiline)]
    private static partial Regex Row();
}
