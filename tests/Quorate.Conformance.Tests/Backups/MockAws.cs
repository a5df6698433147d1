using System.Collections.Concurrent;
using System.Collections.Specialized;
using System.Net;
using System.Text;
using System.Web;

namespace Quorate.Conformance.Tests.Backups;

/// <summary>STS, a container's source of credentials, and an empty bucket, all on one loopback port.</summary>
internal sealed class MockAws : IDisposable
{
    private readonly HttpListener _listener = new();
    private readonly TimeProvider _time;
    private int _issued;

    public MockAws(TimeProvider time)
    {
        _time = time;
        _listener.Prefixes.Add($"{Url}/");
        _listener.Start();
        _ = ServeAsync();
    }

    public string Url { get; } = $"http://127.0.0.1:{ServerProcess.FreePorts(1)[0]}";

    /// <summary>One line for each request.</summary>
    public ConcurrentQueue<string> Requests { get; } = [];

    /// <summary>The status with which STS responds.</summary>
    public HttpStatusCode Status { get; set; } = HttpStatusCode.OK;

    /// <summary>The error codes with which STS refuses its next requests.</summary>
    public ConcurrentQueue<string> Errors { get; } = [];

    private string Expiration => $"{_time.GetUtcNow().AddHours(1):s}Z";

    public void Dispose() => _listener.Close();

    private async Task ServeAsync()
    {
        try
        {
            while (true)
            {
                HttpListenerContext call = await _listener.GetContextAsync();
                using var body = new StreamReader(call.Request.InputStream);
                string text = Answer(call, HttpUtility.ParseQueryString(await body.ReadToEndAsync()));
                call.Response.Close(Encoding.UTF8.GetBytes(text), willBlock: false);
            }
        }
        catch (Exception e) when (e is HttpListenerException or ObjectDisposedException)
        {
            // The test has ended.
        }
    }

    private string Answer(HttpListenerContext call, NameValueCollection form)
    {
        string path = call.Request.Url!.AbsolutePath;
        if (path == "/container")
        {
            Requests.Enqueue("container");
            return $$"""
                {"AccessKeyId":"pod","SecretAccessKey":"secret","Token":"of-pod","Expiration":"{{Expiration}}"}
                """;
        }

        if (form["Action"] != "AssumeRoleWithWebIdentity")
        {
            string? key = call.Request.Headers["Authorization"]?.Split('=', '/')[1];
            Requests.Enqueue($"{path.TrimEnd('/')} {key} {call.Request.Headers["X-Amz-Security-Token"]}");
            return "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>";
        }

        Requests.Enqueue($"{path} {form["RoleArn"]} {form["WebIdentityToken"]}");
        if (Errors.TryDequeue(out string? code))
        {
            call.Response.StatusCode = (int)HttpStatusCode.BadRequest;
            return $"<Error><Code>{code}</Code></Error>";
        }

        call.Response.StatusCode = (int)Status;
        call.Response.RedirectLocation = $"{Url}/elsewhere";
        return Status != HttpStatusCode.OK
            ? $"<Error><Code>Refused</Code><Message>Bad token {form["WebIdentityToken"]}</Message></Error>"
            : $"""
                <AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
                  <AssumeRoleWithWebIdentityResult><Credentials>
                    <AccessKeyId>key{++_issued}</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>
                    <SessionToken>session{_issued}</SessionToken><Expiration>{Expiration}</Expiration>
                  </Credentials></AssumeRoleWithWebIdentityResult>
                </AssumeRoleWithWebIdentityResponse>
                """;
    }
}
