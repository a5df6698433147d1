using Quorate.Fixtures;
using Quorate.S3.Machine.Index;
using Xunit;

namespace Quorate.S3.Tests.Locks;

public sealed class LockHandlerTests : IDisposable
{
    private const string Mode = "x-amz-object-lock-mode: GOVERNANCE";
    private const string Until = "x-amz-object-lock-retain-until-date: ";
    private const string Bypass = "x-amz-bypass-governance-retention: true";

    private readonly PipedDoor _door = new();

    public LockHandlerTests() => _door.Apply(new CreateBucket("safe", HasObjectLock: true));

    public void Dispose() => _door.Dispose();

    [Theory]
    [InlineData("2030-01-01T00:00:00Z", "2030-01-01T00:00:00.000Z")]
    [InlineData("2030-01-01T02:00:00.123456789+02:00", "2030-01-01T00:00:00.123Z")]
    public void A_version_stays_until_its_retention_and_its_hold_are_lifted(string given, string stored)
    {
        string put = _door.Call("PUT /safe/k", "x", Mode, Until + given, "x-amz-object-lock-legal-hold: ON");
        string delete = "DELETE /safe/k?versionId=" + put.Split("x-amz-version-id: ")[1].Split('\r')[0];
        Assert.Contains(Until + stored, _door.Call("HEAD /safe/k"));
        Assert.Contains($"<Mode>GOVERNANCE</Mode><RetainUntilDate>{stored}<", _door.Call("GET /safe/k?retention"));
        Assert.Contains("<Status>ON<", _door.Call("GET /safe/k?legal-hold"));
        Assert.Equal("AccessDenied", Code(delete, "", Bypass));
        Assert.Equal("200", Code("PUT /safe/k?legal-hold", "<LegalHold><Status>OFF</Status></LegalHold>"));
        Assert.Equal("AccessDenied", Code(delete));
        Assert.Equal("AccessDenied", Code("PUT /safe/k?retention", "<Retention/>"));
        Assert.Equal("200", Code("PUT /safe/k?retention", "<Retention/>", Bypass));
        Assert.Equal("NoSuchObjectLockConfiguration", Code("GET /safe/k?retention"));
        Assert.Equal("204", Code(delete));
    }

    [Theory]
    [InlineData("box", "2030-01-01T00:00:00Z", "InvalidRequest")]
    [InlineData("safe", "2001-01-01T00:00:00Z", "InvalidArgument")]
    [InlineData("safe", "tomorrow", "InvalidArgument")]
    public void An_object_is_not_stored_without_the_lock_that_it_asks_for(string bucket, string until, string code)
    {
        Assert.Equal(code, Code($"PUT /{bucket}/k", "", Mode, Until + until));
        Assert.Equal("NoSuchKey", Code($"GET /{bucket}/k"));
    }

    [Theory]
    [InlineData("safe", "<Years>2</Years>", "200")]
    [InlineData("safe", "<Days>0</Days>", "InvalidRetentionPeriod")]
    [InlineData("safe", "<Days>1</Days><Years>1</Years>", "MalformedXML")]
    [InlineData("safe", "<Days>1</Days><Months>1</Months>", "MalformedXML")]
    [InlineData("safe", "<Days>1</Days><DefaultEventHold><Days>9</Days></DefaultEventHold>", "NotImplemented")]
    [InlineData("box", "<Days>1</Days>", "InvalidBucketState")]
    public void A_valid_default_retention_applies_to_new_versions(string bucket, string period, string code)
    {
        string content = "<ObjectLockEnabled>Enabled</ObjectLockEnabled>"
            + $"<Rule><DefaultRetention><Mode>GOVERNANCE</Mode>{period}</DefaultRetention></Rule>";
        string path = $"/{bucket}?object-lock";
        Assert.Equal(code, Code($"PUT {path}", $"<ObjectLockConfiguration>{content}</ObjectLockConfiguration>"));
        Assert.Equal(code == "200", _door.Call($"GET {path}").Contains(content, StringComparison.Ordinal));
        Assert.Equal("200", Code($"PUT /{bucket}/k"));
        Assert.Equal(code == "200", _door.Call($"HEAD /{bucket}/k").Contains(Mode, StringComparison.Ordinal));
    }

    private string Code(string line, string body = "", params string[] headers) =>
        PipedDoor.Code(_door.Call(line, body, headers));
}
