using System.Net;
using Amazon.Runtime;
using Amazon.S3;
using Quorate.Backup;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary>Which failures end <c>backup --every</c>.</summary>
public sealed class BackupLoopTests
{
    [Fact]
    public async Task An_outage_of_the_storage_ends_no_loop_and_a_mistake_ends_only_a_new_one()
    {
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        using var bucket = new S3Bucket(
            new(new AnonymousAWSCredentials(), new AmazonS3Config { ServiceURL = "http://127.0.0.1:1" }), "box");
        Exception[] outages =
        [
            bucket.Explain("list", new HttpRequestException("refused")),
            bucket.Explain("list", new AmazonS3Exception("busy") { StatusCode = HttpStatusCode.ServiceUnavailable }),
        ];
        Exception[] mistakes =
        [
            bucket.Explain("list", new AmazonS3Exception("denied") { StatusCode = HttpStatusCode.Forbidden }),
            new UnauthorizedAccessException("read-only"),
            new CliException(ExitCode.Precondition, "not writable", new IOException()),
        ];
        Exception[] all = [.. outages, .. mistakes];
        Assert.Equal(all.Select(static e => e.Message), await RunAsync(all));
        foreach (Exception mistake in mistakes)
        {
            Assert.Same(mistake, await Record.ExceptionAsync(() => RunAsync(mistake)));
        }

        await Assert.ThrowsAsync<BackupKeyException>(() => RunAsync(outages[0], BackupKeys.Forgotten("place", 1)));
    }

    // Fails in these ways, and then takes one good backup. Returns the printed lines.
    private static async Task<string[]> RunAsync(params Exception[] failures)
    {
        using var stop = new CancellationTokenSource();
        using var error = new StringWriter();
        var left = new Queue<Exception>(failures);
        await BackupLoop.RunAsync(
            TimeSpan.Zero, error, () => left.TryDequeue(out Exception? e) ? Task.FromException(e) : stop.CancelAsync(),
            stop.Token);
        return $"{error}".Split(Environment.NewLine)[..^1];
    }
}
