using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Quorate.Backup;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary>Which lifecycle rules of a bucket keep a backup from sharing an older file.</summary>
public sealed class BackupLifecycleTests
{
    [Theory]
    [InlineData(1, "", "GLACIER", false)]
    [InlineData(1, "prod/chunks/", "DEEP_ARCHIVE", false)]
    [InlineData(0, "", "GLACIER", true)]
    [InlineData(1, "logs/", "GLACIER", true)]
    [InlineData(1, "", "STANDARD_IA", true)]
    [InlineData(1, "", null, true)]
    public async Task A_file_of_an_earlier_day_is_not_shared_if_a_rule_will_archive_it(
        int days, string prefix, string? storageClass, bool isShared)
    {
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        using var store = new S3BackupStore(new(new Bucket(days, prefix, storageClass), "box"), new("box", "prod/"));
        Assert.Equal(
            isShared, await store.LastsAsLongAsync("chunks/old", "new", TestContext.Current.CancellationToken));
    }

    // It sends no request. Without a storage class, it refuses to show its rules.
    private sealed class Bucket(int days, string prefix, string? storageClass)
        : AmazonS3Client(new AnonymousAWSCredentials(), new AmazonS3Config { ServiceURL = "http://127.0.0.1:1" })
    {
        public override Task<GetObjectMetadataResponse> GetObjectMetadataAsync(
            string bucketName, string key, CancellationToken cancellationToken = default) => Task.FromResult(
            new GetObjectMetadataResponse { LastModified = DateTime.UnixEpoch.AddDays(key == "prod/new" ? days : 0) });

        public override Task<GetLifecycleConfigurationResponse> GetLifecycleConfigurationAsync(
            string bucketName, CancellationToken cancellationToken = default)
        {
            var rule = new LifecycleRule
            {
                Status = "Enabled",
                Filter = new() { LifecycleFilterPredicate = new LifecyclePrefixPredicate { Prefix = prefix } },
                Transitions = [new() { Days = 30, StorageClass = storageClass ?? throw new AmazonS3Exception("no") }],
            };
            return Task.FromResult(new GetLifecycleConfigurationResponse { Configuration = new() { Rules = [rule] } });
        }
    }
}
