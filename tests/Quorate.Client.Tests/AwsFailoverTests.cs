using System.IO.Pipelines;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Amazon.DynamoDBv2;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Amazon.SQS;
using Quorate.Aws;
using Xunit;
using Mode = Quorate.Client.Tests.MockAwsMember.Mode;

namespace Quorate.Client.Tests;

/// <summary>Quorate.Aws, with the real SDK and two mock members. By default, the SDK does not retry.</summary>
public sealed class AwsFailoverTests : IAsyncLifetime
{
    private static readonly BasicAWSCredentials Key = new("test", "test");
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly FakeTime _time = new();
    private MockAwsMember[] _members = [];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() =>
        _members = [await MockAwsMember.StartAsync(), await MockAwsMember.StartAsync()];

    public async ValueTask DisposeAsync()
    {
        foreach (MockAwsMember member in _members) { await member.DisposeAsync(); }
    }

    [Fact]
    public async Task Another_member_gets_the_host_the_path_and_the_headers_that_were_signed()
    {
        await _members[0].KillAsync();
        using var s3 = new AmazonS3Client(Key, Configure(new AmazonS3Config()));
        using var sqs = new AmazonSQSClient(Key, Configure(new AmazonSQSConfig()));
        await s3.PutObjectAsync(Upload(), Stop);
        await sqs.DeleteMessageAsync("http://elsewhere.invalid/0/jobs", "receipt", Stop);

        string host = new Uri(_members[0].Url).Authority;
        Assert.Equal([host, host], _members[1].Requests.Select(static request => request.Host));

        using var plain = new AmazonS3Client(Key, new AmazonS3Config { ServiceURL = _members[1].Url });
        await plain.PutObjectAsync(Upload(), Stop);
        Assert.Equal(_members[1].Requests.Last().Head, _members[1].Requests.First().Head);
    }

    [Fact]
    public async Task A_presigned_url_names_the_first_member_and_has_the_bucket_in_its_path()
    {
        var config = new AmazonS3Config().UseQuorate("http://a:9000,http://b:9000,http://c:9000");
        using var s3 = new AmazonS3Client(Key, config);
        string url = await s3.GetPreSignedURLAsync(new()
        {
            BucketName = "notes",
            Key = "a",
            Protocol = Protocol.HTTP,
            Expires = DateTime.UtcNow.AddHours(1),
        });
        Assert.StartsWith("http://a:9000/notes/a?", url, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_stream_that_cannot_seek_goes_to_another_member_if_none_of_it_was_sent()
    {
        using var s3 = new AmazonS3Client(Key, Configure(new AmazonS3Config()));
        (MockAwsMember used, MockAwsMember other) = await UseAsync(() => s3.DeleteObjectAsync("notes", "a", Stop));
        await used.KillAsync();
        await s3.PutObjectAsync(Upload(), Stop);
        Assert.Contains("one way", Assert.Single(other.Requests).Body, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("stream", 1)]
    [InlineData("delete", 0)]
    [InlineData("item", 0)]
    [InlineData("item", 1)]
    [InlineData("receive", 0)]
    public async Task A_write_whose_reply_is_lost_arrives_as_often_as_without_the_package(string write, int retries)
    {
        Array.ForEach(_members, static member => member.State = Mode.LosesReplies);
        int plain = await CountAsync(config => config.ServiceURL = _members[0].Url);
        Assert.NotEqual(0, plain);
        Assert.Equal(plain, await CountAsync(config => Configure(config)));

        async Task<int> CountAsync(Action<ClientConfig> connect)
        {
            using var s3 = new AmazonS3Client(Key, With(new AmazonS3Config()));
            using var tables = new AmazonDynamoDBClient(Key, With(new AmazonDynamoDBConfig()));
            using var sqs = new AmazonSQSClient(Key, With(new AmazonSQSConfig()));
            Array.ForEach(_members, static member => member.Requests.Clear());
            await Assert.ThrowsAnyAsync<Exception>(() => write switch
            {
                "stream" => s3.PutObjectAsync(Upload(), Stop),
                "delete" => s3.DeleteObjectAsync("notes", "a", Stop),
                "item" => PutAsync(tables),
                _ => sqs.ReceiveMessageAsync("jobs", Stop),
            });
            return _members.Sum(static member => member.Requests.Count);

            T With<T>(T config)
                where T : ClientConfig
            {
                connect(config);
                (config.MaxErrorRetry, config.MaxStaleConnectionRetries) = (retries, 0);
                return config;
            }
        }
    }

    [Fact]
    public async Task A_read_leaves_a_paused_member()
    {
        using var tables = new AmazonDynamoDBClient(Key, Configure(new AmazonDynamoDBConfig()));
        (MockAwsMember used, MockAwsMember other) = await UseAsync(() => PutAsync(tables));
        await PauseAsync(used, () => tables.GetItemAsync("products", new() { ["id"] = new("tea") }, Stop));
        Assert.Equal(Assert.Single(used.Requests).Body, Assert.Single(other.Requests).Body);
    }

    [Fact]
    public async Task A_write_at_a_paused_member_fails_and_the_sdk_does_not_repeat_it()
    {
        using var tables = new AmazonDynamoDBClient(Key, Configure(new AmazonDynamoDBConfig(), retries: 3));
        (MockAwsMember used, MockAwsMember other) = await UseAsync(() => PutAsync(tables));
        var failure = await Assert.ThrowsAsync<AmazonClientException>(() => PauseAsync(used, () => PutAsync(tables)));
        Assert.Contains("may have taken effect", failure.Message, StringComparison.Ordinal);
        Assert.Empty(other.Requests);

        await PutAsync(tables);
        Assert.Equal((1, 1), (used.Requests.Count, other.Requests.Count));
    }

    [Fact]
    public async Task A_member_that_was_paused_while_the_client_was_idle_gets_no_write()
    {
        using var tables = new AmazonDynamoDBClient(Key, Configure(new AmazonDynamoDBConfig()));
        (MockAwsMember used, MockAwsMember other) = await UseAsync(() => PutAsync(tables));
        used.State = Mode.Paused;
        _time.Advance(Second);
        Task write = PutAsync(tables);
        await Eventually.TrueAsync(() => used.Checks == 2);
        _time.Advance(5 * Second);
        await write;
        Assert.Equal((0, 1), (used.Requests.Count, other.Requests.Count));
    }

    [Fact]
    public async Task A_long_poll_stays_with_a_healthy_member()
    {
        using var sqs = new AmazonSQSClient(Key, Configure(new AmazonSQSConfig()));
        (MockAwsMember used, MockAwsMember other) = await UseAsync(() => sqs.ReceiveMessageAsync("jobs", Stop));
        var message = new TaskCompletionSource();
        used.Work = message.Task;
        Task poll = sqs.ReceiveMessageAsync("jobs", Stop);
        await Eventually.TrueAsync(() => !used.Requests.IsEmpty);
        for (int checks = 2; checks < 10; checks++)
        {
            // Less than the timeout passes for each check, and the next second starts when the check has ended.
            int expected = checks;
            await Eventually.TrueAsync(() => _time.NextDue == _time.Now + Second);
            _time.Advance(Second);
            await Eventually.TrueAsync(() => used.Checks == expected);
        }

        message.SetResult();
        await poll;
        Assert.Equal((1, 0), (used.Requests.Count, other.Requests.Count));
    }

    [Fact]
    public async Task The_retry_of_the_sdk_avoids_a_member_without_a_quorum()
    {
        using var tables = new AmazonDynamoDBClient(Key, Configure(new AmazonDynamoDBConfig(), retries: 1));
        (MockAwsMember used, MockAwsMember other) = await UseAsync(() => PutAsync(tables));
        used.State = Mode.WithoutQuorum;
        await PutAsync(tables);
        Assert.Equal((1, 1), (used.Requests.Count, other.Requests.Count));
    }

    [Fact]
    public async Task Without_members_the_caller_gets_the_error_of_the_connection()
    {
        foreach (MockAwsMember member in _members) { await member.KillAsync(); }
        using var tables = new AmazonDynamoDBClient(Key, Configure(new AmazonDynamoDBConfig()));
        var failure = await Assert.ThrowsAsync<HttpRequestException>(() => PutAsync(tables));
        Assert.Equal(HttpRequestError.ConnectionError, failure.HttpRequestError);
    }

    [Fact]
    public async Task A_certificate_must_be_trusted_and_name_its_own_member()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 made = new CertificateRequest("CN=localhost", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));

        // Windows serves TLS only with a key that it has imported.
        using X509Certificate2 certificate = X509CertificateLoader.LoadPkcs12(made.Export(X509ContentType.Pfx), null);
        await using MockAwsMember member = await MockAwsMember.StartAsync(certificate);
        string named = $"https://localhost:{new Uri(member.Url).Port}", file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(file, certificate.ExportCertificatePem(), Stop);
            await Assert.ThrowsAsync<HttpRequestException>(() => WriteAsync(member.Url, file));
            await Assert.ThrowsAsync<HttpRequestException>(() => WriteAsync(named, caFile: null));
            await WriteAsync($"{member.Url},{named}", file);
            Assert.Equal(new Uri(member.Url).Authority, Assert.Single(member.Requests).Host);
        }
        finally
        {
            File.Delete(file);
        }

        async Task WriteAsync(string urls, string? caFile)
        {
            var config = new AmazonDynamoDBConfig { MaxErrorRetry = 0 };
            using var tables = new AmazonDynamoDBClient(
                Key, config.UseQuorate(urls, new() { CaFile = caFile, Time = _time }));
            await PutAsync(tables);
        }
    }

    [Theory]
    [InlineData("127.0.0.1:9000")]
    [InlineData("http://a:9000,")]
    [InlineData("http://a:9000/bucket")]
    [InlineData("http://a:9000,https://b:9000")]
    [InlineData("http://ann:secret@a:9000")]
    public void An_invalid_connection_string_is_refused(string text)
    {
        var failure = Assert.Throws<ArgumentException>(() => new AmazonS3Config().UseQuorate(text));
        Assert.Contains("http://HOST:PORT", failure.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", failure.Message, StringComparison.Ordinal);
    }

    private static Task<Amazon.DynamoDBv2.Model.PutItemResponse> PutAsync(AmazonDynamoDBClient tables) =>
        tables.PutItemAsync("products", new() { ["id"] = new("tea") }, Stop);

    private static PutObjectRequest Upload() => new()
    {
        BucketName = "notes",
        Key = "a/../b c",
        ContentType = "text/plain; charset=UTF-8",
        InputStream = PipeReader.Create(new MemoryStream("one way"u8.ToArray())).AsStream(),
        Headers = { ContentLength = 7, ContentDisposition = "attachment;filename=a.txt" },
    };

    private T Configure<T>(T config, int retries = 0)
        where T : ClientConfig
    {
        config.MaxErrorRetry = retries;
        return config.UseQuorate($"{_members[0].Url}, {_members[1].Url}", new() { Time = _time });
    }

    // Finds out which member a client has picked.
    private async Task<(MockAwsMember Used, MockAwsMember Other)> UseAsync(Func<Task> call)
    {
        await call();
        int used = _members[0].Requests.IsEmpty ? 1 : 0;
        _members[used].Requests.Clear();
        return (_members[used], _members[1 - used]);
    }

    // The member stops just before the call, so the client still considers it healthy.
    private async Task PauseAsync(MockAwsMember member, Func<Task> call)
    {
        member.State = Mode.Paused;
        Task pending = call();
        await Eventually.TrueAsync(() => !member.Requests.IsEmpty);
        _time.Advance(Second);
        await Eventually.TrueAsync(() => member.Checks == 2);
        _time.Advance(5 * Second);
        await pending;
    }
}
