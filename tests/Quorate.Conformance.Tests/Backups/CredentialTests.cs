using System.Net;
using Amazon.Runtime;
using Amazon.Runtime.CredentialManagement;
using Amazon.S3;
using Quorate.Backup;
using Xunit;

namespace Quorate.Conformance.Tests.Backups;

/// <summary>The sources of credentials for backups to S3, against a mock on loopback.</summary>
public sealed class CredentialTests : IDisposable
{
    private readonly string _home = Directory.CreateTempSubdirectory("quorate-credentials-").FullName;
    private readonly FakeTime _time = new();

    public CredentialTests()
    {
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        File.WriteAllText(Token, "jwt-one\n");
    }

    private string Token => Path.Combine(_home, "token");

    private string Profiles => Path.Combine(_home, "credentials");

    private string[] Identity => [$"AWS_WEB_IDENTITY_TOKEN_FILE={Token}", "AWS_ROLE_ARN=role"];

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Fact]
    public async Task Web_identity_is_renewed_before_it_expires_and_outlasts_an_outage_of_STS()
    {
        using var aws = new MockAws(_time);
        AWSCredentials credentials = Choose([.. Identity, $"AWS_ENDPOINT_URL_STS={aws.Url}/sts"])!;
        AmazonS3Config config = S3Bucket.Compatible(new() { ServiceURL = aws.Url, MaxErrorRetry = 0 });
        using var bucket = new S3Bucket(new(credentials, config), "box");
        Assert.Equal(["/sts role jwt-one", "/box key1 session1"], await ListAsync(afterMinutes: 0));
        File.WriteAllText(Token, "jwt-two");
        Assert.Equal(["/box key1 session1"], await ListAsync(afterMinutes: 29));
        Assert.Equal(["/sts role jwt-two", "/box key2 session2"], await ListAsync(afterMinutes: 1));

        aws.Status = HttpStatusCode.ServiceUnavailable;
        Assert.Equal(["/sts role jwt-two", "/box key2 session2"], await ListAsync(afterMinutes: 30));
        Assert.Equal(["/box key2 session2"], await ListAsync(afterMinutes: 1));
        aws.Status = HttpStatusCode.Forbidden;
        IOException expired = await Assert.ThrowsAsync<IOException>(() => ListAsync(afterMinutes: 29));
        Assert.Equal(
            $"Cannot list: the STS endpoint {aws.Url} issued no credentials for the role role (Refused: Bad token "
            + "(token not shown)).",
            expired.Message);
        aws.Status = HttpStatusCode.OK;
        Assert.Equal(["/sts role jwt-two", "/box key3 session3"], await ListAsync(afterMinutes: 0));

        async Task<string[]> ListAsync(int afterMinutes)
        {
            _time.Advance(TimeSpan.FromMinutes(afterMinutes));
            aws.Requests.Clear();
            await bucket.SendAsync(
                "list", static (s3, token) => s3.ListObjectsV2Async(new() { BucketName = "box" }, token),
                TestContext.Current.CancellationToken);
            return [.. aws.Requests];
        }
    }

    [Theory]
    [InlineData("Throttling", true)]
    [InlineData("IDPCommunicationError", true)]
    [InlineData("AccessDenied", false)]
    public async Task The_first_request_outlasts_a_transient_error_of_STS(string code, bool isTransient)
    {
        using var aws = new MockAws(_time);
        aws.Errors.Enqueue(code);
        AmazonS3Config config = S3Bucket.Compatible(new() { ServiceURL = aws.Url, MaxErrorRetry = 0 });
        using var bucket = new S3Bucket(new(Choose([.. Identity, $"AWS_ENDPOINT_URL={aws.Url}"])!, config), "box");
        Exception? failure = await Record.ExceptionAsync(() => bucket.SendAsync(
            "list", static (s3, token) => s3.ListObjectsV2Async(new() { BucketName = "box" }, token),
            TestContext.Current.CancellationToken));
        Assert.Equal((isTransient, isTransient ? 3 : 1), (failure is null, aws.Requests.Count));
    }

    [Fact]
    public void A_command_outlasts_one_failure_of_its_key_command()
    {
        string script = $"cd {_home}; mkdir asked && exit 1; echo {Convert.ToBase64String(new byte[32])}";
        Tool.Quorate("backup", "list", _home, $"--backup-key-command=sh -c '{script}'").Succeeded();
    }

    [Fact]
    public async Task The_token_does_not_follow_a_redirect()
    {
        using var aws = new MockAws(_time) { Status = HttpStatusCode.TemporaryRedirect };
        AWSCredentials credentials = Choose([.. Identity, $"AWS_ENDPOINT_URL={aws.Url}"])!;
        await Assert.ThrowsAsync<CredentialsException>(credentials.GetCredentialsAsync);
        Assert.Equal("/ role jwt-one", Assert.Single(aws.Requests));
    }

    // Choosing sends no request, so this test contacts nothing even if it fails.
    [Fact]
    public void Fixed_keys_are_left_to_the_SDK()
    {
        File.WriteAllText(Profiles, "[fixed]\naws_access_key_id=a\naws_secret_access_key=b\n");
        Assert.Null(Choose());
        Assert.Null(Choose("AWS_PROFILE=fixed"));
        Assert.Null(Choose(Identity[0]));
        Assert.Null(Choose([.. Identity, "AWS_ACCESS_KEY_ID=a", "AWS_SECRET_ACCESS_KEY=b"]));
        Assert.Contains(
            "Set AWS_ENDPOINT_URL_STS", Assert.Throws<CredentialsException>(() => Choose(Identity)).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void The_program_uses_each_source_that_the_environment_names()
    {
        using var aws = new MockAws(TimeProvider.System);
        string output = Path.Combine(_home, "output");
        File.WriteAllText(
            output, """{"Version":1,"AccessKeyId":"tool","SecretAccessKey":"secret","SessionToken":"of-tool"}""");
        File.WriteAllText(
            Profiles,
            $"[tool]\ncredential_process=cat {output}\n[broken]\ncredential_process=echo my-secret\n"
            + $"[web]\nrole_arn=other\nweb_identity_token_file={Token}\n");

        // The current directory has a program with the name of the shell, which must not run.
        File.CreateSymbolicLink(Path.Combine(_home, "sh"), Tool.Find("false"));
        string sts = $"AWS_ENDPOINT_URL_STS={aws.Url}/sts";
        Assert.Equal("/sts role jwt-one, /box key1 session1", List([.. Identity, sts]));
        Assert.Equal("/sts other jwt-one, /box key2 session2", List("AWS_PROFILE=web", sts));
        Assert.Equal(
            "/sts role jwt-one, /box key3 session3", List("AWS_WEB_IDENTITY_TOKEN_FILE=token", Identity[1], sts));
        Assert.Equal("/box tool of-tool", List("AWS_PROFILE=tool", "AWS_ACCESS_KEY_ID=incomplete", Identity[0]));
        Assert.Equal("/box tool of-tool", List("AWS_PROFILE=tool"));
        Assert.Equal("container, /box pod of-pod", List($"AWS_CONTAINER_CREDENTIALS_FULL_URI={aws.Url}/container"));
        Assert.Equal("/box a c", List("AWS_ACCESS_KEY_ID=a", "AWS_SECRET_ACCESS_KEY=b", "AWS_SESSION_TOKEN=c"));
        Assert.Equal(
            "1 Cannot list s3://box: the credential_process of the AWS profile failed. Run it to see why.\n",
            List("AWS_PROFILE=broken"));
        Assert.StartsWith("1 Cannot list s3://box: no usable AWS credentials", List(), StringComparison.Ordinal);
        Assert.Empty(aws.Requests);

        string List(params string[] variables)
        {
            aws.Requests.Clear();
            IEnumerable<string> inherited = Environment.GetEnvironmentVariables().Keys.Cast<string>()
                .Where(static name => name.StartsWith("AWS_", StringComparison.Ordinal));
            Tool.Result result = Tool.Run(
                Tool.Find("env"),
                [
                    $"--chdir={_home}",
                    .. inherited.Select(static name => $"--unset={name}"), "AWS_EC2_METADATA_DISABLED=true",
                    $"HOME={_home}", $"AWS_SHARED_CREDENTIALS_FILE={Profiles}", $"AWS_ENDPOINT_URL_S3={aws.Url}",
                    .. variables, ServerProcess.Binary, "backup", "list", "s3://box",
                ]);
            return result.ExitCode == 0
                ? string.Join(", ", aws.Requests.Distinct())
                : $"{result.ExitCode} {result.Error}";
        }
    }

    private AWSCredentials? Choose(params string[] variables) => new CredentialSettings(
        name => variables.Select(static one => one.Split('=', 2)).FirstOrDefault(pair => pair[0] == name)?[1],
        new CredentialProfileStoreChain(Profiles), _time).Find();
}
