using System.Globalization;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.S3.Machine.Index;
using Xunit;

namespace Quorate.S3.Tests.Api;

/// <summary>Objects of the classes GLACIER and DEEP_ARCHIVE, and their restores.</summary>
public sealed class ArchiveTests : IAsyncDisposable
{
    private const string Glacier = "x-amz-storage-class: GLACIER";
    private const string Copy = "x-amz-copy-source: box/a";
    private const string Restore = "POST /box/a?restore";
    private const string TwoDays = "<RestoreRequest><Days>2</Days></RestoreRequest>";
    private const string Status = "x-amz-optional-object-attributes: RestoreStatus";

    private readonly ApiServer _server = new();

    private KindConnection Client => _server.Client;

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task An_archived_object_is_readable_only_during_its_restore()
    {
        await Client.OkAsync("PUT /box/a", "one", Glacier, "x-amz-meta-k: v");
        await AssertArchivedAsync();

        DateTimeOffset before = _server.GetUtcNow();
        await Client.ExpectAsync("202", Restore, TwoDays);
        await Client.ExpectAsync("200", Restore, TwoDays);
        RawS3Response read = await Client.OkAsync("GET /box/a");
        Assert.Equal(("one", "v"), (read.Text, read.Headers["x-amz-meta-k"]));
        Assert.Matches("^ongoing-request=\"false\", expiry-date=\".* 00:00:00 GMT\"$", read.Headers["x-amz-restore"]);
        string end = Assert.Single((await Client.OkAsync("GET /box", "", Status)).All("RestoreExpiryDate"));
        Assert.InRange(
            DateTimeOffset.Parse(end, CultureInfo.InvariantCulture), before.AddDays(2), _server.GetUtcNow().AddDays(3));

        // A copy inherits neither the class nor the restore.
        await Client.OkAsync("PUT /box/plain", "", Copy);
        Assert.Equal("one", await Client.TextAsync("/box/plain"));
        await Client.ExpectAsync("InvalidObjectState", "POST /box/plain?restore", TwoDays);
        await Client.OkAsync("PUT /box/cold", "", Copy, Glacier);
        await Client.ExpectAsync("InvalidObjectState", "GET /box/cold");

        _server.ApplyToBox(box => new RestoreObject(box, "a", null, before.AddDays(-1).ToUnixTimeMilliseconds()));
        await AssertArchivedAsync();

        async Task AssertArchivedAsync()
        {
            RawS3Response refusal = await Client.ExpectAsync("InvalidObjectState", "GET /box/a");
            Assert.Equal(["GLACIER"], refusal.All("StorageClass"));
            await Client.ExpectAsync("InvalidObjectState", "PUT /box/b", "", Copy);
            Assert.DoesNotContain("x-amz-restore", (await Client.OkAsync("HEAD /box/a")).Headers.Keys);
            Assert.Empty((await Client.OkAsync("GET /box", "", Status)).All("RestoreStatus"));
        }
    }

    [Theory]
    [InlineData("MalformedXML", "")]
    [InlineData("MalformedXML", "<Days>1</Days><GlacierJobParameters><Tier>Now</Tier></GlacierJobParameters>")]
    [InlineData("InvalidArgument", "<Days>0</Days>")]
    [InlineData("InvalidArgument", "<Days>999999999999</Days>")]
    [InlineData("NotImplemented", "<Type>SELECT</Type>")]
    public async Task A_bad_request_restores_nothing(string code, string fields)
    {
        await Client.OkAsync("PUT /box/a", "one", Glacier);
        await Client.ExpectAsync(code, Restore, $"<RestoreRequest>{fields}</RestoreRequest>");
        await Client.ExpectAsync("InvalidObjectState", "GET /box/a");
    }

    [Fact]
    public async Task Before_the_upgrade_no_object_is_archived()
    {
        const string Policy = """
            {"Statement":{"Effect":"Deny","Principal":"*","Action":"s3:R*","Resource":"arn:aws:s3:::box/*"}}
            """;
        _server.Node.Level = FeatureLevel.ArchivedObjects - 1;
        await Client.OkAsync("PUT /box/a", "one", Glacier);
        await Client.ExpectAsync("MalformedPolicy", "PUT /box?policy", Policy);

        _server.Node.Level = FeatureLevel.ArchivedObjects;
        Assert.Equal("one", await Client.TextAsync("/box/a"));
        await Client.OkAsync("PUT /box?policy", Policy);
        await Client.ExpectAsync("AccessDenied", Restore, TwoDays);
    }

    [Fact]
    public void A_backup_with_an_archived_object_needs_the_upgrade()
    {
        var index = new IndexHarness();
        index.Put("a");
        index.Ignores(new RestoreObject(index.Ref, "a", null, 1), IndexStatus.AccessChanged);
        Assert.DoesNotContain(FeatureLevel.ArchivedObjects, Levels());
        index.Ok(new PutObject(
            index.Ref, "a", IndexHarness.Inline("x"), new([new(ObjectSettings.StorageClassHeader, "GLACIER")])));
        Assert.Contains(FeatureLevel.ArchivedObjects, Levels());

        IEnumerable<int> Levels() => index.Rows().Select(static row => IndexDump.LevelOf(row.Key, row.Value));
    }
}
