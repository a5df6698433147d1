using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Quorate.Doors.Audit;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.Doors.Metrics;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Rpc;
using Quorate.StateMachines.Cluster;

namespace Quorate.Admin.Dashboard;

/// <summary>The dashboard: a port with pages for browsers, the live state behind them, and what they can ask for.</summary>
public sealed class DashboardServer : IFrontDoor
{
    private static readonly TimeSpan BetweenLooks = TimeSpan.FromSeconds(2); // At whether who has a stream may still have it.

    // Other fields of an action, and the text of its refusal, may hold a key or a value.
    private static readonly string[] AuditedFields =
        ["topic", "group", "to", "bucket", "method", "vhost", "queue", "operation", "table", "user", "role", "id"];

    private readonly DashboardOptions _options;
    private readonly DoorHost _host;
    private readonly INodeLog _log;
    private readonly LineLimiter _limiter = new(TimeSpan.FromMinutes(1));
    private readonly DashboardSessions _sessions;
    private readonly Lock _gate = new();
    private readonly Dictionary<string, Audience> _audiences = new(StringComparer.Ordinal);
    private readonly FrozenDictionary<string, DashboardRoute> _routes;
    private bool _hasEnded;

    /// <summary>Creates it.</summary>
    /// <param name="options">What it shows.</param>
    /// <param name="host">Listens for it. If it has an etcd door, that one's users are asked for.</param>
    /// <param name="log">Gets a line for each action and each failure of ours.</param>
    public DashboardServer(DashboardOptions options, DoorHost host, INodeLog log)
    {
        _options = options;
        _host = host;
        _log = log;
        MemberClock time = host.Options.Time;
        _sessions = new(time, options.Token, () => host.Doors.OfType<RpcServer>().FirstOrDefault() is { } etcd
            ? AdminService.Of(etcd.ServiceOf(null)!).ClusterLogins
            : null);
        _routes = options.Routes.ToFrozenDictionary(static route => "/api/" + route.Path, StringComparer.Ordinal);
    }

    /// <summary>The routes that it serves itself, beside the login and those of its options.</summary>
    internal static ImmutableArray<string> StateRoutes { get; } = ["/api/live", "/api/state", "/api/session"];

    /// <inheritdoc/>
    public string Name => "admin";

    /// <inheritdoc/>
    public ImmutableArray<DoorPort> Ports => _options.Ports;

    /// <inheritdoc/>
    public IEnumerable<KeyspaceCalls> Calls => [];

    /// <summary>What to open in a browser, login included.</summary>
    /// <param name="port">The port, if a free one was asked for.</param>
    public string LinkOf(int port) => string.Create(CultureInfo.InvariantCulture, $"http://localhost:{port}/login?t={_options.Token()}");

    /// <inheritdoc/>
    public Task ServeAsync(ConnectionContext connection, DoorPort port) => _host.ServeHttp1Async(connection, ServeAsync);

    /// <inheritdoc/>
    public void EndStreams()
    {
        foreach (Audience audience in EndAudiences()) { audience.Live.End(); }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        foreach (Audience audience in EndAudiences()) { await audience.Live.DisposeAsync().ConfigureAwait(false); }
    }

    private Audience[] EndAudiences()
    {
        lock (_gate)
        {
            _hasEnded = true;
            return [.. _audiences.Values];
        }
    }

    private async Task ServeAsync(HttpContext context)
    {
        DashboardAccess.AddHeaders(context.Response);
        try
        {
            if (await AnswerAsync(context) is { } answer) { await Write(context, answer); }
        }
        catch (Exception e) when (e is not OperationCanceledException && !BrokenConnection.IsCauseOf(e))
        {
            if (_limiter.MayWrite(context.Request.Path, out long suppressed))
            {
                _log.Write(LogSeverity.Error, "dashboard-failed", new("path", context.Request.Path), new("exception", e.ToString()), new("suppressed", suppressed));
            }

            if (!context.Response.HasStarted)
            {
                const string Text = "An internal error occurred. See the event dashboard-failed in the server's log.";
                await Write(context, DashboardAnswer.Refuse(StatusCodes.Status500InternalServerError, Text));
            }
        }
    }

    // Null: it has been answered.
    private async ValueTask<DashboardAnswer?> AnswerAsync(HttpContext context)
    {
        HttpRequest request = context.Request;
        string path = request.Path.Value ?? "";
        if (path == "/login" || path.StartsWith("/api/", StringComparison.Ordinal)) { context.Response.Headers.CacheControl = "no-store"; }
        if (DashboardAccess.HostObjection(request, _options.Hosts) is { } objection) { return DashboardAnswer.Refuse(StatusCodes.Status421MisdirectedRequest, objection); }
        switch (path)
        {
            case "/api/login": return ObjectionTo(context) ?? await LoginAsync(context);
            case "/api/logout":
                if (ObjectionTo(context) is { } refusal) { return refusal; }
                _sessions.End(DashboardAccess.CookieOf(request));
                DashboardAccess.SetCookie(context, null);
                return DashboardAnswer.Done("logged out");
            case var _ when path.StartsWith("/api/", StringComparison.Ordinal): return await AnswerApiAsync(context, path);
        }

        if (MethodObjection(context, isAction: false) is { } wrong) { return wrong; }
        return path == "/login" ? await OpenLinkAsync(context) : FileOf(context, path == "/" ? "/index.html" : path);
    }

    private async ValueTask<DashboardAnswer?> AnswerApiAsync(HttpContext context, string path)
    {
        HttpRequest request = context.Request;
        string? claimed = LoginOf(request)?.Name;
        if (await WatchLoginAsync(context, claimed, SessionOfAsync(context)) is not { } session)
        {
            AuditRequest(context, "", StatusCodes.Status401Unauthorized, body: default);
            return await AskForLoginAsync(context);
        }

        DashboardRoute? route = _routes.GetValueOrDefault(path);
        if (route is null && claimed is not null && session is { User: "", IsRoot: false })
        {
            Audit(context, AuditEvent.Login, claimed, StatusCodes.Status403Forbidden, KeyspaceRules.DefaultName);
        }

        if (route is null && !StateRoutes.Contains(path))
        {
            return DashboardAnswer.Refuse(StatusCodes.Status404NotFound, $"The route {path} does not exist.");
        }

        bool isPost = route is { IsAction: true } or { OnlyAsks: true };
        if (ObjectionTo(context, session.User, isPost) is { } objection) { return objection; }
        switch (path)
        {
            case "/api/live":
                await StreamAsync(context, session);
                return null;
            case "/api/state": return DashboardAnswer.Json(AudienceOf(session).Source.State());
            case "/api/session": return DashboardAnswer.Json(new JsonObject { ["user"] = session.User, ["isRoot"] = session.IsRoot });
        }

        (JsonElement body, string? problem) = isPost ? await RequestBody.ReadAsync(request) : default;
        if (!route!.IsAction)
        {
            DashboardAnswer shown = await CallAsync(context, route, session, body, problem);
            AuditRequest(context, session.User, shown.Status, body);
            return shown;
        }

        // Invalid text throws, so it is read before the action runs.
        string keyspace = RequestBody.Text(body, "keyspace") ?? "";
        ImmutableArray<LogField> details =
        [
            new("action", route.Path),
            .. AuditedFields.Select(key => new LogField(key, RequestBody.Text(body, key) ?? ""))
                .Where(static field => field.Value.Length > 0),
        ];
        string? refusal = _options.OnlyShows ?? (AudienceOf(session).Source.MayAct ? null : RightsSource.OnlyRoot);
        DashboardAnswer? answer = null;
        AuditReceipt line;
        try
        {
            answer = refusal is not null ? DashboardAnswer.Refuse(StatusCodes.Status403Forbidden, refusal)
                : _host.Options.Audit.Refuses(AuditClass.Admin, keyspace)
                ? DashboardAnswer.Refuse(StatusCodes.Status503ServiceUnavailable, AuditLog.Refusal)
                : await CallAsync(context, route, session, body, problem);
        }
        finally
        {
            line = Audit(context, "dashboard-action", session.User, answer?.Status, keyspace, details);
        }

        _log.Write(
            answer.Status < 400 ? LogSeverity.Info : LogSeverity.Warning, "admin-action",
            new("action", route.Path), new("user", session.User), new("from", session.From), new("outcome", answer.Outcome ?? (answer.Status < 400 ? "done" : "refused")));
        if (answer.Status < 400) { await line.WaitAsync(); }
        return answer;
    }

    // Some pages read a replica without passing through its door.
    private void AuditRequest(HttpContext context, string user, int status, JsonElement body)
    {
        string keyspace = TextOf("keyspace");
        AuditClass sort = keyspace.Length > 0 ? AuditClass.Read : AuditClass.Session;
        AuditOutcome outcome = AuditTerms.OutcomeOf(status);
        if (!_host.Options.Audit.Wants(sort, keyspace, outcome)) { return; }
        string from = context.Connection.RemoteIpAddress?.ToString() ?? "";
        _host.Options.Audit.Write(new("dashboard-request", "dashboard", keyspace, user, from, outcome)
        {
            Class = sort,
            Details =
            [
                new("path", context.Request.Path.Value ?? ""),
                .. AuditedFields.Concat(["key", "prefix"]).Select(key => new LogField(key, TextOf(key)))
                    .Where(static field => field.Value.Length > 0),
            ],
        });

        string TextOf(string key) => RequestBody.Text(body, key) ?? context.Request.Query[key].ToString();
    }

    private ValueTask<T> WatchLoginAsync<T>(
        HttpContext context, string? user, ValueTask<T> check, string keyspace = KeyspaceRules.DefaultName) =>
        user is null ? check : _host.Options.Audit.WatchLoginAsync(
            check, "dashboard", keyspace, user, context.Connection.RemoteIpAddress?.ToString() ?? "");

    private AuditReceipt Audit(
        HttpContext context, string name, string user, int? status, string keyspace,
        params ImmutableArray<LogField> details)
    {
        AuditOutcome outcome = AuditTerms.OutcomeOf(status);
        string from = context.Connection.RemoteIpAddress?.ToString() ?? "";
        return _host.Options.Audit.Write(new(name, "dashboard", keyspace, user, from, outcome) { Details = details });
    }

    private async ValueTask<DashboardAnswer> CallAsync(
        HttpContext context, DashboardRoute route, DashboardSession session, JsonElement body, string? problem)
    {
        if (problem is not null) { return DashboardAnswer.Refuse(StatusCodes.Status400BadRequest, problem); }
        bool isOwn = route.IsForEveryUser && session.User.Length > 0;
        if (route.IsAction && !isOwn && !session.IsRoot && !session.HasGrant(RequestBody.Text(body, "keyspace")))
        {
            return DashboardAnswer.Refuse(StatusCodes.Status403Forbidden, RightsSource.NoGrant);
        }

        DashboardLogin? login = LoginOf(context.Request);
        string keyspace = RequestBody.Text(body, "keyspace") ?? context.Request.Query["keyspace"].ToString();
        var request = new DashboardRequest(session, context.Request.Query, body, context.RequestAborted)
        {
            Login = login,
            Content = RequestBody.ContentOf(context.Request),
        };
        DashboardAnswer answer = await WatchLoginAsync(context, login?.Name, route.Serve(request), keyspace);

        // A keyspace's own user sends the password with each request.
        if (login is not null) { Audit(context, AuditEvent.Login, login.Name, answer.Status, keyspace); }
        return answer;
    }

    private async ValueTask StreamAsync(HttpContext context, DashboardSession session)
    {
        context.Response.ContentType = "text/event-stream";
        long last = long.TryParse(context.Request.Headers["Last-Event-ID"], NumberStyles.None, CultureInfo.InvariantCulture, out long id) ? id : -1;
        using var end = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        Task streaming = AudienceOf(session).Live.ServeAsync(context.Response.Body, last, end.Token);
        while (await Task.WhenAny(streaming, Task.Delay(BetweenLooks, _host.Options.Time, end.Token)) != streaming)
        {
            if (end.IsCancellationRequested) { continue; }
            if (await SessionOfAsync(context) is { } now && AudienceOf(now) == AudienceOf(session)) { continue; }
            await end.CancelAsync(); // The page comes again, and is told to log in.
        }

        await streaming;
    }

    // Users with grants on the same keyspaces see the same. An audience without an open page holds no state.
    private Audience AudienceOf(DashboardSession session)
    {
        UserRights? tenant = session.IsRoot ? null : session.Rights;
        IEnumerable<string> names =
            tenant?.Grants.Select(static grant => grant.Keyspace) ?? [session.IsRoot ? "(root)" : "(token)"];
        string key = string.Join(' ', names.Distinct().Order(StringComparer.Ordinal));
        lock (_gate)
        {
            if (_audiences.TryGetValue(key, out Audience? known)) { return known; }
            var audience = new Audience(
                new(_options.Source, _options.OnlyShows, session.IsRoot) { Tenant = tenant }, _host.Options.Time);
            if (_hasEnded) { audience.Live.End(); }
            return _audiences[key] = audience;
        }
    }

    private ValueTask<DashboardSession?> SessionOfAsync(HttpContext context) => _sessions.FindAsync(
        DashboardAccess.CookieOf(context.Request), TokenHeader.WithoutBearer(context.Request.Headers.Authorization), LoginOf(context.Request),
        context.Connection.RemoteIpAddress?.ToString() ?? "?", context.RequestAborted);

    private async ValueTask<DashboardAnswer> OpenLinkAsync(HttpContext context)
    {
        if (await _sessions.AskForUsersAsync(context.RequestAborted))
        {
            context.Response.Redirect("./"); // Its page asks for name and password.
        }
        else if (_sessions.Begin(context.Request.Query["t"]) is { } session)
        {
            Audit(context, AuditEvent.Login, "", StatusCodes.Status200OK, "");
            DashboardAccess.SetCookie(context, session);
            context.Response.Redirect("./");
        }
        else
        {
            Audit(context, AuditEvent.Login, "", StatusCodes.Status403Forbidden, "");
            string text = $"This login link is invalid or no longer valid. {_options.WhereIsTheLink}\n";
            return new(StatusCodes.Status403Forbidden, "text/plain; charset=utf-8", Encoding.UTF8.GetBytes(text));
        }

        return new(StatusCodes.Status302Found, "text/plain", default);
    }

    private async ValueTask<DashboardAnswer> LoginAsync(HttpContext context)
    {
        (JsonElement body, string? problem) = await RequestBody.ReadAsync(context.Request);
        string? name = RequestBody.Text(body, "name");
        string? password = RequestBody.Text(body, "password");
        if (problem is not null || name is null || password is null)
        {
            return DashboardAnswer.Refuse(
                StatusCodes.Status400BadRequest, problem ?? "A login needs the strings 'name' and 'password'.");
        }

        if (!await _sessions.AskForUsersAsync(context.RequestAborted)) { return await AskForLoginAsync(context); }
        (string? session, problem) =
            await WatchLoginAsync(context, name, _sessions.BeginAsync(name, password, context.RequestAborted));
        string from = context.Connection.RemoteIpAddress?.ToString() ?? "?";
        int status = session is null ? StatusCodes.Status403Forbidden : StatusCodes.Status200OK;
        Audit(context, AuditEvent.Login, name, status, KeyspaceRules.DefaultName);
        if (session is null)
        {
            if (_limiter.MayWrite("login", out long suppressed)) { _log.Write(LogSeverity.Warning, "admin-login-refused", new("from", from), new("reason", problem!), new("suppressed", suppressed)); }
            return DashboardAnswer.Refuse(StatusCodes.Status403Forbidden, problem!);
        }

        _log.Write(LogSeverity.Info, "admin-login", new("user", name), new("from", from));
        DashboardAccess.SetCookie(context, session);
        return DashboardAnswer.Done("logged in");
    }

    // The page has a form for users.
    private async ValueTask<DashboardAnswer> AskForLoginAsync(HttpContext context)
    {
        bool hasUsers = await _sessions.AskForUsersAsync(context.RequestAborted);
        string sentence = hasUsers
            ? "Log in with your user name and password."
            : "Open the login link to use the console. " + _options.WhereIsTheLink;
        return DashboardAnswer.Json(new JsonObject { ["error"] = sentence, ["login"] = hasUsers ? "password" : "link" }) with { Status = StatusCodes.Status401Unauthorized };
    }

    private DashboardAnswer? ObjectionTo(HttpContext context, string user = "", bool isPost = true)
    {
        if (MethodObjection(context, isPost) is { } wrong) { return wrong; }
        if (DashboardAccess.OriginObjection(context.Request, isPost) is not { } foreign) { return null; }
        AuditRequest(context, user, StatusCodes.Status403Forbidden, body: default);
        return DashboardAnswer.Refuse(StatusCodes.Status403Forbidden, foreign);
    }

    private static DashboardAnswer? MethodObjection(HttpContext context, bool isAction)
    {
        string method = isAction ? HttpMethods.Post : HttpMethods.Get;
        bool isFile = !context.Request.Path.StartsWithSegments("/api", StringComparison.Ordinal);
        if (context.Request.Method == method || (isFile && context.Request.Method == HttpMethods.Head)) { return null; }
        context.Response.Headers.Allow = method;
        return DashboardAnswer.Refuse(StatusCodes.Status405MethodNotAllowed, $"This route accepts only {method}.");
    }

    private static DashboardLogin? LoginOf(HttpRequest request) => RequestBody.Login(request.Headers["X-Quorate-Login"]);

    private static DashboardAnswer FileOf(HttpContext context, string path) => WebFiles.All.TryGetValue(path, out WebFile? file)
        ? WebFiles.Answer(file, context)
        : new(StatusCodes.Status404NotFound, "text/plain; charset=utf-8", "Page not found. Open /.\n"u8.ToArray());

    private static async Task Write(HttpContext context, DashboardAnswer answer)
    {
        HttpResponse response = context.Response;
        response.StatusCode = answer.Status;
        response.ContentType = answer.ContentType;
        if (answer.Status != StatusCodes.Status304NotModified) { response.ContentLength = answer.Body.Length; }
        if (answer.FileName is { } name) { response.Headers.ContentDisposition = $"attachment; filename=\"{name}\""; }
        if (answer.Body.IsEmpty) { return; } // Kestrel refuses even an empty write after status 304.
        if (context.Request.Method != HttpMethods.Head) { await response.Body.WriteAsync(answer.Body, context.RequestAborted); }
    }

    // The sessions that see the same state share its stream.
    private sealed class Audience(RightsSource source, TimeProvider clock)
    {
        public RightsSource Source { get; } = source;

        public LiveStream Live { get; } = new(source, clock);
    }
}
