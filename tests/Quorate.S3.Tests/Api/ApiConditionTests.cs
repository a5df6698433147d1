using Quorate.Core;
using Quorate.Fixtures;
using Quorate.S3.Machine.Index;
using Quorate.StateMachines.Common;
using Xunit;
using static Quorate.Fixtures.ApiCalls;

namespace Quorate.S3.Tests.Api;

/// <summary>The conditions of policies, for the operations that take several requests or have a body.</summary>
public sealed class ApiConditionTests : IAsyncDisposable
{
    private const string IsNew = "if-none-match: *";
    private const string Overwrites = "'StringNotEquals':{'s3:if-none-match':'*'}";

    private readonly ApiServer _server = new();
    private readonly KindConnection _bob;
    private readonly KindConnection _root;

    public ApiConditionTests() => (_bob, _root) = (_server.AddUser("bob"), _server.Protect());

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData("Deny", Overwrites)]
    [InlineData("Deny", "'Null':{'s3:if-none-match':true},'Bool':{'s3:ObjectCreationOperation':true}")]
    [InlineData("Allow", "'StringEquals':{'s3:if-none-match':'*'}")]
    public async Task A_policy_against_overwrites_lets_new_objects_in(string effect, string condition)
    {
        await RestrictAsync(effect, condition);
        string upload = await _bob.BeginUploadAsync("/box/a");
        string parts = await _bob.PutPartsAsync(upload, "text");
        await _bob.ExpectAsync("AccessDenied", $"POST {upload}", parts);
        await _bob.OkAsync($"POST {upload}", parts, IsNew);
        await _bob.ExpectAsync("AccessDenied", "PUT /box/a");
        await _bob.ExpectAsync("AccessDenied", "PUT /box/b", "", "x-amz-copy-source: box/a");
        await _bob.OkAsync("PUT /box/b", "", "x-amz-copy-source: box/a", IsNew);
        upload = await _bob.BeginUploadAsync("/box/a", IsNew);
        await _bob.OkAsync($"PUT {upload}&partNumber=1", "", "x-amz-copy-source: box/b");
        await _bob.ExpectAsync("AccessDenied", $"POST {upload}", parts);
        await _bob.ExpectAsync("PreconditionFailed", $"POST {upload}", parts, IsNew);
    }

    [Theory]
    [InlineData("s3:x-amz-acl", "private", "x-amz-acl: private")]
    [InlineData("s3:x-amz-storage-class", "STANDARD", "x-amz-storage-class: STANDARD")]
    [InlineData("s3:RequestObjectTag/a", "b", "x-amz-tagging: a=b")]
    [InlineData("s3:object-lock-legal-hold", "ON", "x-amz-object-lock-legal-hold: ON")]
    public async Task What_the_start_of_an_upload_sets_counts_for_all_steps(string key, string value, string header)
    {
        EnableObjectLock();
        foreach ((string effect, string test) in new[] { ("Deny", "StringNotEquals"), ("Allow", "StringEquals") })
        {
            await RestrictAsync(effect, $"'{test}':{{'{key}':'{value}'}}");
            await _bob.ExpectAsync("AccessDenied", "POST /box/a?uploads");
            string upload = await _bob.BeginUploadAsync("/box/a", header);
            string parts = await _bob.PutPartsAsync(upload, "text");
            await _bob.OkAsync($"POST {upload}", parts);
            await _bob.OkAsync($"POST {upload}", parts);
        }
    }

    [Fact]
    public async Task The_source_of_a_copy_is_checked_for_each_part()
    {
        await _root.OkAsync("PUT /box/good", "text");
        await _root.OkAsync("PUT /box/bad", "text");
        await RestrictAsync("Allow", "'StringEquals':{'s3:x-amz-copy-source':'box/good'}");
        string upload = await _bob.BeginUploadAsync("/box/a");
        string part = $"PUT {upload}&partNumber=1";
        await _bob.ExpectAsync("AccessDenied", part, "text");
        await _bob.ExpectAsync("AccessDenied", part, "", "x-amz-copy-source: box/bad");
        RawS3Response copied = await _bob.OkAsync(part, "", "x-amz-copy-source: box/good");
        await _bob.OkAsync($"POST {upload}", Completion(copied.All("ETag")));
    }

    [Fact]
    public async Task The_steps_of_an_upload_cannot_combine_two_allowances()
    {
        await _root.OkAsync("PUT /box?policy", PolicyOf(
            Statement("Allow", "bob", "PutObject", "/*", "'StringEquals':{'s3:x-amz-copy-source':'box/good'}"),
            Statement("Allow", "bob", "PutObject", "/*", "'StringEquals':{'s3:if-none-match':'*'}")));
        string upload = await _root.BeginUploadAsync("/box/a");
        await _bob.ExpectAsync("AccessDenied", $"POST {upload}", await _root.PutPartsAsync(upload, "text"));
    }

    [Fact]
    public async Task A_header_that_the_operation_ignores_meets_no_condition()
    {
        await RestrictAsync("Allow", "'StringEquals':{'s3:x-amz-metadata-directive':'COPY'}");
        await _bob.ExpectAsync("AccessDenied", "PUT /box/a", "", "x-amz-metadata-directive: COPY");
        string etag = (await _root.OkAsync("PUT /box/a")).Headers["etag"];
        await _root.OkAsync(
            "PUT /box?policy", PolicyOf(Statement("Deny", "*", "DeleteObject", "/*", "'Null':{'s3:if-match':true}")));
        RawS3Response blind = await _root.OkAsync("POST /box?delete", Deletion("a"), "if-match: *");
        Assert.Equal(["AccessDenied"], blind.All("Code"));
        string conditional = $"<Delete><Object><Key>a</Key><ETag>{etag}</ETag></Object></Delete>";
        Assert.Equal(["a"], (await _root.OkAsync("POST /box?delete", conditional)).All("Deleted"));
    }

    [Theory]
    [InlineData("'StringEquals':{'s3:object-lock-mode':'COMPLIANCE'}", "COMPLIANCE", 10)]
    [InlineData("'NumericGreaterThan':{'s3:object-lock-remaining-retention-days':10}", "GOVERNANCE", 11)]
    [InlineData("'DateGreaterThan':{'s3:object-lock-retain-until-date':'2200-01-01'}", "GOVERNANCE", 99_000)]
    public async Task A_policy_can_limit_retention(string condition, string mode, int days)
    {
        EnableObjectLock();
        await RestrictAsync("Deny", condition);
        foreach ((string asked, int period, string code) in
            new[] { ("GOVERNANCE", 10, "200"), (mode, days, "AccessDenied") })
        {
            string until = $"{DateTime.UtcNow.AddDays(period):s}Z";
            string[] headers = [$"x-amz-object-lock-mode: {asked}", $"x-amz-object-lock-retain-until-date: {until}"];
            await _bob.ExpectAsync(code, "PUT /box/a", "", headers);
            await _bob.ExpectAsync(code, "POST /box/a?uploads", "", headers);
            await _bob.ExpectAsync(code, "PUT /box/b", "", ["x-amz-copy-source: box/a", .. headers]);
            string retention = $"<Retention><Mode>{asked}</Mode><RetainUntilDate>{until}</RetainUntilDate></Retention>";
            await _bob.ExpectAsync(code, "PUT /box/a?retention", retention);
        }
    }

    [Fact]
    public async Task A_lock_still_needs_the_right_to_write_its_key()
    {
        EnableObjectLock();
        KindConnection alice = _server.AddUser("alice", (KvPermissionType.ReadWrite, "box/mine/"));
        await _root.OkAsync("PUT /box/a");
        await alice.ExpectAsync("AccessDenied", "PUT /box/a?retention", "<Retention/>");
        await alice.ExpectAsync("AccessDenied", "PUT /box/a?legal-hold", "<LegalHold><Status>ON</Status></LegalHold>");
    }

    [Fact]
    public async Task A_key_that_older_members_would_not_understand_waits_for_them()
    {
        _server.Node.Level = FeatureLevel.BucketSettings - 1;
        await RestrictAsync("Deny", Overwrites);
        string policy = PolicyOf(Statement("Deny", "*", "*", "/*", "'NumericLessThan':{'s3:TlsVersion':1.3}"));
        Assert.Contains("Upgrade", (await _root.ExpectAsync("MalformedPolicy", "PUT /box?policy", policy)).Text);
    }

    private void EnableObjectLock()
    {
        _server.ApplyToBox(static box => new SetVersioning(box, IsEnabled: true));
        _server.ApplyToBox(static box => new SetObjectLock(box, default));
    }

    // The user bob may read, and may write as far as the statement allows.
    private Task<RawS3Response> RestrictAsync(string effect, string condition) => _root.OkAsync(
        "PUT /box?policy",
        PolicyOf(
            Statement("Allow", "bob", effect == "Deny" ? "*" : "Get*", "/*"),
            Statement(effect, "bob", "PutObject*", "/*", condition)));
}
