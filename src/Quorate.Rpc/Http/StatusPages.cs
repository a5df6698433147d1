using System.Collections.Immutable;
using System.Text;
using Microsoft.AspNetCore.Http;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.Doors.Metrics;
using Quorate.Rpc.Metrics;
using Quorate.StateMachines.Common;

namespace Quorate.Rpc.Http;

/// <summary>The plain HTTP pages that etcd's clients, load balancers, probes and Prometheus ask for: version, health, metrics.</summary>
internal sealed class StatusPages
{
    private const string PlainText = "text/plain; charset=utf-8";

    private static readonly string Version =
        $$"""{"etcdserver":"{{EtcdVersion.Server}}","etcdcluster":"{{EtcdVersion.Cluster}}","storage":"{{EtcdVersion.Cluster}}"}""";

    private readonly RpcService _service;
    private readonly MetricsPage _metrics;
    private readonly HealthMeter _meter;
    private readonly MetricsAccess _access;

    public StatusPages(RpcService service, MetricsPage metrics, HealthMeter meter, MetricsAccess access)
    {
        _access = access;
        _service = service;
        _metrics = metrics;
        _meter = meter;
    }

    /// <summary>True if the request is for one of these pages, whatever its method.</summary>
    public bool Claims(HttpContext context)
    {
        string path = context.Request.Path.Value ?? "";
        return path is "/version" or "/health" or "/metrics" || Checks(path) is not null;
    }

    /// <summary>Serves one request.</summary>
    public async Task ServeAsync(HttpContext context)
    {
        try
        {
            await Serve(context);
        }
        catch (Exception e) when (e is not OperationCanceledException && !BrokenConnection.IsCauseOf(e))
        {
            RpcError error = _service.Failed(context.Request.Path, e);
            await Write(context, StatusCodes.Status500InternalServerError, PlainText, error.Message + "\n");
        }
    }

    private Task Serve(HttpContext context)
    {
        if (context.Request.Method != HttpMethods.Get)
        {
            context.Response.Headers.Allow = HttpMethods.Get;
            return Write(context, StatusCodes.Status405MethodNotAllowed, PlainText, "Method Not Allowed\n");
        }

        return context.Request.Path.Value switch
        {
            "/version" => Write(context, StatusCodes.Status200OK, "application/json", Version),
            "/health" => Health(context),
            "/metrics" => Metrics(context),
            _ => Probe(context, Checks(context.Request.Path.Value!)!.Value),
        };
    }

    private async Task Metrics(HttpContext context)
    {
        (UserRights? reader, int status) = await _access.JudgeAsync(context);
        if (reader is not null && (reader.Monitors(_service.Keyspace)
            || (_service.Served.IsDefault && !reader.Grants.IsEmpty)))
        {
            await Write(context, StatusCodes.Status200OK, MetricsText.ContentType, await _metrics.RenderAsync(reader));
        }
        else if (status == StatusCodes.Status503ServiceUnavailable)
        {
            await Write(context, status, PlainText, "This member cannot check the password now. Try again later.\n");
        }
        else
        {
            _access.RecordRefusal(context, _service.Keyspace);
            context.Response.Headers.WWWAuthenticate = "Basic realm=\"quorate\"";
            await Write(
                context, reader is null ? status : StatusCodes.Status403Forbidden, PlainText,
                "The cluster is locked. Send the name and the password of a user with the role "
                + $"'{UserRights.MetricsRole}', by HTTP Basic authentication.\n");
        }
    }

    // The reason of a failure can name any keyspace.
    private async ValueTask<bool> ShowsDetailsAsync(HttpContext context) =>
        (await _access.JudgeAsync(context)).Rights?.Monitors(KeyspaceGrant.All) == true;

    // /livez and /readyz make all their checks, /livez/NAME and /readyz/NAME one. Null: no such page.
    private ImmutableArray<string>? Checks(string path)
    {
        if (path.StartsWith("/livez", StringComparison.Ordinal)) { return Chosen(path["/livez".Length..], RpcService.LivenessChecks); }
        return path.StartsWith("/readyz", StringComparison.Ordinal) ? Chosen(path["/readyz".Length..], _service.AllReadinessChecks) : null;
    }

    private static ImmutableArray<string>? Chosen(string rest, ImmutableArray<string> checks) =>
        rest.Length == 0 ? checks : rest[0] == '/' && checks.Contains(rest[1..]) ? [rest[1..]] : null;

    // etcd: {"health":"true","reason":""}, or 503 with the reason. serializable=true asks of this node alone, exclude=NOSPACE is
    // deaf to an alarm.
    private async Task Health(HttpContext context)
    {
        // Aspire has no login, and finds the leader by this header.
        bool leads = _service.Served.Node.StatusOf(_service.Shard)?.LeaderNode == _service.Served.Node.Node;
        if (leads) { context.Response.Headers["Quorate-Leader"] = "true"; }
        bool isLocal = context.Request.Query["serializable"] == "true";
        Microsoft.Extensions.Primitives.StringValues excluded = context.Request.Query["exclude"];
        string? reason = await _service.Health(isLocal, excluded, context.RequestAborted);
        _meter.Count("health", "health", reason is null);
        if (reason is not null && !await ShowsDetailsAsync(context)) { reason = ""; }
        await Write(
            context,
            reason is null ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable,
            "application/json",
            reason is null ? """{"health":"true","reason":""}""" : $$"""{"health":"false","reason":"{{reason}}"}""");
    }

    private async Task Probe(HttpContext context, ImmutableArray<string> checks)
    {
        string page = context.Request.Path.Value![1..].Split('/')[0];
        var text = new StringBuilder();
        bool isWell = true;
        foreach (string check in checks.Except(context.Request.Query["exclude"].OfType<string>()))
        {
            string? reason = await _service.Objection(check, context.RequestAborted);
            _meter.Count(page, check, reason is null);
            isWell &= reason is null;
            text.Append(reason is null ? $"[+]{check} ok\n" : $"[-]{check} failed: {reason}\n");
        }

        if (isWell && !context.Request.Query.ContainsKey("verbose")) { text.Clear(); }
        else if (!await ShowsDetailsAsync(context)) { text.Clear().Append(isWell ? "" : "failed\n"); }
        await Write(
            context,
            isWell ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable,
            PlainText,
            isWell ? text.Append("ok\n").ToString() : text.ToString());
    }

    private static Task Write(HttpContext context, int status, string contentType, string text)
    {
        context.Response.StatusCode = status;
        context.Response.ContentType = contentType;
        context.Response.Headers.XContentTypeOptions = "nosniff";
        context.Response.ContentLength = Encoding.UTF8.GetByteCount(text);
        Encoding.UTF8.GetBytes(text, context.Response.BodyWriter);
        return Task.CompletedTask;
    }
}
