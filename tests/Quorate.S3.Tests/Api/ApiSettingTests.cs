using Quorate.Core;
using Quorate.Fixtures;
using Xunit;
using static Quorate.Fixtures.ApiCalls;

namespace Quorate.S3.Tests.Api;

/// <summary>The bucket settings that provisioning tools read and write.</summary>
public sealed class ApiSettingTests : IAsyncDisposable
{
    private const string Tagged = "<CreateBucketConfiguration><Location><Name>zone</Name></Location>"
        + "<Tags><Tag><Key>team</Key><Value>shop</Value></Tag></Tags></CreateBucketConfiguration>";

    private readonly ApiServer _server = new();

    private KindConnection Client => _server.Client;

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData("logging", "BucketLoggingStatus", "", "<LoggingEnabled><TargetBucket/></LoggingEnabled>")]
    [InlineData("notification", "NotificationConfiguration", "", "<EventBridgeConfiguration/>")]
    [InlineData("accelerate", "AccelerateConfiguration", "", "<Status>Enabled</Status>")]
    [InlineData("requestPayment", "RequestPaymentConfiguration", "BucketOwner", "<Payer>Requester</Payer>")]
    [InlineData("abac", "AbacStatus", "Disabled", "<Status>Enabled</Status>")]
    public async Task Only_the_value_in_force_can_be_written(string setting, string root, string value, string other)
    {
        RawS3Response read = await Client.OkAsync($"GET /box?{setting}");
        Assert.Equal([value], read.All(root));
        await Client.OkAsync($"PUT /box?{setting}", read.Text);
        await Client.ExpectAsync("NotImplemented", $"PUT /box?{setting}", $"<{root}>{other}</{root}>");
        await Client.ExpectAsync("NoSuchBucket", $"GET /none?{setting}");
    }

    [Theory]
    [InlineData("website", "NoSuchWebsiteConfiguration")]
    [InlineData("replication", "ReplicationConfigurationNotFoundError")]
    [InlineData("encryption", "ServerSideEncryptionConfigurationNotFoundError")]
    [InlineData("publicAccessBlock", "NoSuchPublicAccessBlockConfiguration")]
    [InlineData("metadataConfiguration", "MetadataConfigurationNotFound")]
    [InlineData("analytics&id=a", "NoSuchConfiguration")]
    [InlineData("intelligent-tiering&id=a", "NoSuchConfiguration")]
    [InlineData("inventory", "200")]
    [InlineData("metrics", "200")]
    public async Task An_absent_setting_can_be_read_and_deleted(string setting, string answer)
    {
        await Client.ExpectAsync("204", $"DELETE /box?{setting}");
        await Client.ExpectAsync(answer, $"GET /box?{setting}");
        await Client.ExpectAsync("NoSuchBucket", $"DELETE /none?{setting}");
    }

    [Fact]
    public async Task A_bucket_is_created_with_its_tags_and_ownership_in_one_command()
    {
        int before = _server.Node.Proposals;
        await Client.OkAsync("PUT /new", Tagged, "x-amz-object-ownership: ObjectWriter", "x-amz-acl: public-read");
        Assert.Equal(before + 1, _server.Node.Proposals);
        Assert.Equal(["teamshop"], (await Client.OkAsync("GET /new?tagging")).All("Tag"));
        Assert.Equal(["ObjectWriter"], (await Client.OkAsync("GET /new?ownershipControls")).All("Rule"));
        await Client.ExpectAsync("InvalidTag", "PUT /bad", Tagged.Replace("team", "", StringComparison.Ordinal));
        await Client.ExpectAsync("404", "HEAD /bad");
    }

    [Fact]
    public async Task Settings_without_an_effect_are_read_back()
    {
        foreach (string value in new[] { "BucketOwnerPreferred", "BucketOwnerEnforced" })
        {
            await Client.OkAsync("PUT /box?ownershipControls", Ownership(value));
            Assert.Equal([value], (await Client.OkAsync("GET /box?ownershipControls")).All("Rule"));
        }

        await Client.ExpectAsync("MalformedXML", "PUT /box?ownershipControls", Ownership("None"));
        await Client.OkAsync("DELETE /box?ownershipControls");
        await Client.ExpectAsync("OwnershipControlsNotFoundError", "GET /box?ownershipControls");
        await Client.OkAsync(
            "PUT /box?accelerate", "<AccelerateConfiguration><Status>Suspended</Status></AccelerateConfiguration>");
        Assert.Equal(["Suspended"], (await Client.OkAsync("GET /box?accelerate")).All("Status"));
    }

    [Fact]
    public async Task Nothing_new_is_proposed_before_all_members_are_upgraded()
    {
        string upload = await Client.BeginUploadAsync("/box/m");
        (_server.Node.Level, int before) = (FeatureLevel.BucketSettings - 1, _server.Node.Proposals);
        await Client.OkAsync("PUT /box?ownershipControls", Ownership("BucketOwnerEnforced"));
        await Client.ExpectAsync("NotImplemented", "PUT /box?ownershipControls", Ownership("ObjectWriter"));
        await Client.ExpectAsync("NotImplemented", "DELETE /box?ownershipControls");
        await Client.ExpectAsync("NotImplemented", "PUT /new", Tagged);
        await Client.ExpectAsync("NotImplemented", "PUT /box/a", "", "x-amz-sdk-checksum-algorithm: SHA512");
        await Client.ExpectAsync("NotImplemented", "POST /box/a?uploads", "", "x-amz-checksum-algorithm: MD5");
        await Client.ExpectAsync("NotImplemented", $"POST {upload}", Completion("a"), "x-amz-checksum-sha512: a");
        Assert.Equal(before, _server.Node.Proposals);

        await Client.OkAsync("PUT /box/a", "", "x-amz-storage-class: REDUCED_REDUNDANCY");
        Assert.Equal(["STANDARD"], (await Client.OkAsync("GET /box")).All("StorageClass"));
    }

    private static string Ownership(string value) =>
        $"<OwnershipControls><Rule><ObjectOwnership>{value}</ObjectOwnership></Rule></OwnershipControls>";
}
