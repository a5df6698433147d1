using System.Collections.Immutable;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Quorate.Admin.Dashboard;
using Quorate.Admin.Dashboard.Keys;
using Quorate.Admin.Dashboard.Users;
using Quorate.Doors;
using Quorate.Doors.Dashboard;
using Quorate.Lab.Processes;
using Quorate.StateMachines.Cluster;

namespace Quorate.Dev;

/// <summary>The page of <c>dev</c> outlives its nodes and has no keys of its own: what is asked of them goes to the dashboard of a node that lives, the leader if there is one.</summary>
internal sealed class KeyRelay : IDisposable
{
    private readonly DevCluster _cluster;
    private readonly HttpClient _http =
        new(new SocketsHttpHandler { UseProxy = false, ConnectTimeout = TimeSpan.FromSeconds(2) })
        {
            Timeout = TimeSpan.FromSeconds(30), // Hashing a password can take more than 10 s on a busy machine.
        };

    /// <param name="cluster">The nodes.</param>
    public KeyRelay(DevCluster cluster)
    {
        _cluster = cluster;
        Routes =
        [
            .. KeyRoutes.All(AskAsync),
            .. UserRoutes.All((path, request) => AskAsUserAsync(path, request, KeyspaceRules.DefaultName)),
            new(LimitRoute.Path, request => AskAsUserAsync(LimitRoute.Path, request, KeyspaceRules.DefaultName))
            {
                IsAction = true,
            },
            new(SecurityRoute.Path, request => AskAsync(SecurityRoute.Path, request)),
            new(TransactionsRoute.Path, request => AskAsync(TransactionsRoute.Path, request)),
            .. DoorTable.Kinds.All.SelectMany(kind => kind.Routes.Select(route =>
                new DashboardRoute(route.Path, request => AskAsUserAsync(route.Path, request, kind.Name))
                {
                    IsAction = route.IsAction,
                    OnlyAsks = !route.IsAction,
                })),
        ];
    }

    /// <summary>What the page can ask for.</summary>
    public ImmutableArray<DashboardRoute> Routes { get; }

    /// <inheritdoc/>
    public void Dispose() => _http.Dispose();

    private static void AddBody(HttpRequestMessage message, DashboardRequest request)
    {
        string json = request.Body.GetRawText();
        if (request.Content is not null) { message.Headers.Add(RequestBody.Header, Uri.EscapeDataString(json)); }
        message.Content = request.Content is null ? new StringContent(json) : new StreamContent(request.Content);
        message.Content.Headers.ContentType = new("application/json");
    }

    // This console has no login of its own. If the cluster has users, the page must therefore ask for one of them.
    private async ValueTask<DashboardAnswer> AskAsUserAsync(string path, DashboardRequest request, string usualKeyspace)
    {
        DashboardAnswer answer = await AskAsync(path, request);
        if (answer.Status != StatusCodes.Status403Forbidden) { return answer; }
        DashboardAnswer session = await AskAsync("session", request with { Body = default, Content = null });
        bool isAnonymous = session.Status == StatusCodes.Status200OK
            && JsonNode.Parse(session.Body.Span) is { } who && !(bool)who["isRoot"]! && (string?)who["user"] is "";
        if (!isAnonymous) { return answer; }
        string wrong = request.Login is null ? "" : $"{DashboardAnswer.WrongPassword} ";
        return DashboardAnswer.AskForLogin(
            RequestBody.Text(request.Body, "keyspace") is { Length: > 0 } keyspace ? keyspace : usualKeyspace,
            $"{wrong}Log in as a user of the cluster.");
    }

    private async ValueTask<DashboardAnswer> AskAsync(string path, DashboardRequest request)
    {
        // With users on, nodes do not tell us who leads: then any that runs.
        DevNode? node = _cluster.Leader
            ?? _cluster.Nodes.FirstOrDefault(static one => one.Status is not null)
            ?? _cluster.Nodes.FirstOrDefault(static one => one is { IsRunning: true, IsPaused: false });
        if (node is null)
        {
            return DashboardAnswer.Refuse(StatusCodes.Status503ServiceUnavailable, "No member is responding.");
        }

        try
        {
            bool hasBody = request.Body.ValueKind == JsonValueKind.Object;
            using var message = new HttpRequestMessage(hasBody ? HttpMethod.Post : HttpMethod.Get, $"{node.AdminUrl}/api/{path}");
            message.Headers.Authorization = new AuthenticationHeaderValue("Bearer", node.AdminToken);
            message.Headers.Add("Origin", node.AdminUrl);
            message.Headers.Add("X-Quorate", "1");
            if (request.Login is { } login) { message.Headers.Add("X-Quorate-Login", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{login.Name}:{login.Password}"))); }
            if (hasBody) { AddBody(message, request); }
            using HttpResponseMessage answer = await _http.SendAsync(message, request.Stop);
            return new DashboardAnswer(
                (int)answer.StatusCode, answer.Content.Headers.ContentType?.ToString() ?? "application/json",
                await answer.Content.ReadAsByteArrayAsync(request.Stop),
                answer.Content.Headers.ContentDisposition?.FileName?.Trim('"'));
        }
        catch (Exception e) when (e is HttpRequestException or IOException || (e is OperationCanceledException && !request.Stop.IsCancellationRequested))
        {
            return DashboardAnswer.Refuse(
                StatusCodes.Status503ServiceUnavailable,
                $"{node.Name} is not responding. The outcome of the request is unknown.");
        }
    }
}
