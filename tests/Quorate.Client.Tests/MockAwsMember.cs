using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Quorate.Client.Tests;

/// <summary>A loopback server that answers S3, DynamoDB and SQS requests with an empty success, or fails.</summary>
internal sealed class MockAwsMember : IAsyncDisposable
{
    private readonly WebApplication _server;
    private int _checks;

    private MockAwsMember(WebApplication server) => _server = server;

    public enum Mode
    {
        Healthy,
        Paused,
        WithoutQuorum,
        LosesReplies,
    }

    public Mode State { get; set; }

    /// <summary>The replies to signed requests wait for this task.</summary>
    public Task Work { get; set; } = Task.CompletedTask;

    public string Url { get; private set; } = "";

    /// <summary>The signed requests that have arrived completely. Head has the path and the content headers.</summary>
    public ConcurrentQueue<(string Host, string Head, string Body)> Requests { get; } = [];

    /// <summary>The number of health checks that have arrived.</summary>
    public int Checks => Volatile.Read(ref _checks);

    public static async Task<MockAwsMember> StartAsync(X509Certificate2? certificate = null)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, ServerProcess.FreePorts(1)[0], port =>
        {
            if (certificate is not null) { port.UseHttps(certificate); }
        }));
        var member = new MockAwsMember(builder.Build());
        member._server.Run(member.AnswerAsync);
        await member._server.StartAsync();
        member.Url = member._server.Urls.Single();
        return member;
    }

    /// <summary>Closes the port and all connections.</summary>
    public Task KillAsync() => _server.StopAsync(new CancellationToken(canceled: true));

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        await _server.DisposeAsync();
    }

    private async Task AnswerAsync(HttpContext http)
    {
        (HttpRequest request, Mode state) = (http.Request, State);
        bool isSigned = request.Headers.Authorization.Count > 0;
        if (isSigned)
        {
            using var body = new StreamReader(request.Body);
            string head = string.Join('\n', request.Headers
                .Where(static header => header.Key.StartsWith("Content-", StringComparison.Ordinal))
                .Select(static header => $"{header}").Prepend(request.Path + request.QueryString));
            Requests.Enqueue((request.Host.Value!, head, await body.ReadToEndAsync()));
            await Work.WaitAsync(http.RequestAborted);
        }
        else { Interlocked.Increment(ref _checks); }

        if (state == Mode.Paused) { await RealTime.ForeverAsync(http.RequestAborted); }
        else if (state == Mode.WithoutQuorum) { http.Response.StatusCode = 503; }
        else if (state == Mode.LosesReplies && isSigned) { http.Abort(); }
        else if (request.Headers.ContainsKey("X-Amz-Target")) { await http.Response.WriteAsync("{}"); }
    }
}
