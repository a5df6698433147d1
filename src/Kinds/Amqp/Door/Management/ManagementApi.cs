using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Amqp.Door.Management.Definitions;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Audit;
using Quorate.Doors.Aws;
using Quorate.Doors.Common;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Http1;
using Quorate.Doors.Metrics;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Door.Management;

/// <summary>Serves one request of RabbitMQ's management API, or one operation of a member's console.</summary>
internal sealed class ManagementApi(QueueHttpSession session, HttpRequest head, HttpBody body) : IDisposable
{
    /// <summary>The path below <c>/api/</c> at which the console finds its operations.</summary>
    public const string ConsolePath = "console";

    private const string Challenge = "Basic realm=\"RabbitMQ Management\"";

    private readonly RequestDocument _request = new(session.Memory, session.Transport.Gone);
    private readonly ResponseDocument _response = new(session.Memory);
    private KvCaller _caller = KvCaller.Nobody;
    private AuditClass _class = head.Method is "GET" or "HEAD" ? AuditClass.Read : AuditClass.Admin;
    private LogField[] _details = [];

    /// <summary>Authenticates the client, and sends a whole response.</summary>
    public static async ValueTask ServeAsync(QueueHttpSession session, HttpRequest head, HttpBody body)
    {
        (long begun, CallOutcome outcome) = (session.Transport.BeginTiming(), CallOutcome.Canceled);
        using var api = new ManagementApi(session, head, body);
        try
        {
            int status = 500;
            AuditReceipt line;
            try { status = await api.AnswerAsync().ConfigureAwait(false); }
            finally { line = api.Audit(status); }
            if (status < 400) { await line.WaitAsync().ConfigureAwait(false); }
            api._request.Release();
            api._response.Json.Flush();
            await api._response.SendAsync(session.Response, status).ConfigureAwait(false);
            outcome = status < 400 ? CallOutcome.Ok : status == 503 ? CallOutcome.Unavailable : CallOutcome.Refused;
        }
        finally
        {
            session.Keyspace.Meter("management", CallType.Reads)
                .Record(outcome, begun, new(session.Connection, api._caller.User) { Waits = session.Transport.Waits });
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _request.Release();
        _response.Release();
        _response.Dispose();
    }

    private ManagementException? Translate(Exception failure) => failure switch
    {
        ManagementException own => own,
        AwsException { Status: 413 } => new(
            413, IsBelow("/api/definitions") ? DefinitionsFile.TooLarge : failure.Message),
        HttpException { Fault: HttpFault.Busy } => new(503, failure.Message),
        HttpException or AwsException => ManagementException.Invalid(failure.Message),
        CorruptFileException => new(503, "This member is repairing a damaged file. Try again."),
        _ => null,
    };

    private static string NameOf(int status) => status switch
    {
        401 or 403 => "not_authorized",
        404 => "Object Not Found",
        501 => "not_implemented",
        503 => "service_unavailable",
        _ => "bad_request",
    };

    private AuditReceipt Audit(int status)
    {
        (QueueKeyspace keyspace, AuditOutcome outcome) = (session.Keyspace, AuditTerms.OutcomeOf(status));
        if (!keyspace.Audit.Wants(_class, keyspace.Name, outcome)) { return default; }
        string user = ClusterUser.Shown(_caller.User);
        return keyspace.Audit.Write(new(
            "management", AmqpKind.Machine.Name, keyspace.Name, user, session.Address, outcome)
        {
            Class = _class,
            Reason = status < 400 ? null : NameOf(status),
            Details = [new("method", head.Method), new("path", head.RawPath), .. _details],
        });
    }

    // Returns the status.
    private async ValueTask<int> AnswerAsync()
    {
        ClearResponse();
        try
        {
            QueueKeyspace keyspace = session.Keyspace;
            ShardId shard = keyspace.Find() ?? throw new ManagementException(503, keyspace.WhyMissing);
            Login login = await keyspace.Logins.LoginAsync(head, session).ConfigureAwait(false);
            if (login.Outcome != RequestOutcome.Done) { throw ManagementException.Of(login.Outcome); }
            _caller = login.Caller ?? throw new ManagementException(401, "Login failed");
            return await RouteAsync(shard).ConfigureAwait(false);
        }
        catch (Exception e) when (Translate(e) is { } refusal)
        {
            if (e is CorruptFileException damage) { session.Keyspace.ReportDamage(damage); }
            if (refusal.Status == 401) { session.Response.Header("WWW-Authenticate", Challenge); }
            session.Response.Closes |= e is HttpException;
            return Refuse(refusal);
        }
    }

    private int Refuse(ManagementException refusal)
    {
        ClearResponse();
        var json = new JsonObject { ["error"] = NameOf(refusal.Status), ["reason"] = refusal.Message };
        if (IsBelow("/api/health") || IsBelow("/api/aliveness-test")) { json["status"] = "failed"; }
        json.WriteTo(_response.Json);
        return refusal.Status;
    }

    private async ValueTask<int> RouteAsync(ShardId shard)
    {
        // A name can contain a slash, so the path is split before it is decoded.
        string[] path = [.. head.RawPath.TrimEnd('/').Split('/').Skip(2).Select(PercentEncoding.Decode)];
        var target = new Target(path.ElementAtOrDefault(1), path.ElementAtOrDefault(2));
        switch (head.Method, path)
        {
            case ("POST", [ConsolePath, string name]) when session.IsOfConsole:
                AdminOperation operation = AdminOperations.OfConsole.Single(one => one.Name == name);
                using (JsonDocument fields = AdminOperations.ParseFields(await ReceiveAsync().ConfigureAwait(false)))
                {
                    JsonElement json = fields.RootElement;
                    target = new(RequestBody.Text(json, "vhost"), RequestBody.Text(json, "queue"));
                    (_class, _details) = (operation.Changes ? _class : AuditClass.Read, [.. target.Details()]);
                    await CallAsync(shard, target, operation.Serve, json).ConfigureAwait(false);
                }

                return 200;
            case ("POST", ["definitions"] or ["definitions", _]):
                if (head.Header("content-type")?.StartsWith("multipart/", StringComparison.Ordinal) == true)
                {
                    throw new ManagementException(415, "Send the file as the body, as 'curl --data-binary' does.");
                }

                // Only an administrator gets the memory for a file. No view stays open while it arrives.
                await CallAsync(shard, target, DefinitionsImport.Authorize).ConfigureAwait(false);
                using (JsonDocument file = SavedJson.Parse(await ReceiveAsync().ConfigureAwait(false)))
                {
                    await CallAsync(shard, target, DefinitionsImport.RunAsync, file.RootElement).ConfigureAwait(false);
                }

                return 200;
            case ("POST", ["exchanges", _, _, "publish"] or ["queues", _, _, "get"]):
                _class = path[^1] == "get" ? AuditClass.Read : AuditClass.Write;
                await session.ThrottleAsync().ConfigureAwait(false);
                return await CallRouteAsync(shard, target, path).ConfigureAwait(false);
            default:
                return await CallRouteAsync(shard, target, path).ConfigureAwait(false);
        }
    }

    private async ValueTask<int> CallRouteAsync(ShardId shard, Target target, string[] path)
    {
        ReadOnlyMemory<byte> text =
            head.Method is "PUT" or "POST" ? await ReceiveAsync().ConfigureAwait(false) : default;
        JsonElement fields = text.IsEmpty ? default : await _request.ParseAsync(text).ConfigureAwait(false);
        _details = [.. AuditTerms.Pick(fields, "routing_key", "pattern", "definition", "arguments")];
        var routes = new ManagementRoutes(session.Keyspace, head, path);
        AdminCall call = await CallAsync(shard, target, routes.ServeAsync, fields).ConfigureAwait(false);
        if (!call.HasCreated && head.Method is not ("PUT" or "DELETE")) { return call.IsUnhealthy ? 503 : 200; }

        // RabbitMQ answers a change without a body.
        ClearResponse();
        if (call.Location is { } location) { session.Response.Header("Location", location); }
        return call.HasCreated ? 201 : 204;
    }

    private async ValueTask<AdminCall> CallAsync(
        ShardId shard, Target target, Func<AdminCall, ValueTask> serve, JsonElement fields = default)
    {
        if (session.Keyspace.Audit.Refuses(_class, session.Keyspace.Name))
        {
            throw new ManagementException(503, AuditLog.Refusal);
        }

        (INodeClient node, CancellationToken gone) = (session.Keyspace.Node, session.Transport.Gone);
        ReadResult read = await node.ReadAsync(shard, ReadLevel.Linearizable, gone).ConfigureAwait(false);
        using IReadView view = read.View ?? throw ManagementException.Of(read.Outcome);
        await new ThreadChange(session.Keyspace.Scheduler.HasThreads);
        var call = new AdminCall(node, shard, view, _caller, _response.Json, gone)
        {
            Target = target,
            Fields = fields,
            IsOfSeed = session.VouchedUser is not null,
        };
        await serve(call).ConfigureAwait(false);
        return call;
    }

    private async ValueTask<ReadOnlyMemory<byte>> ReceiveAsync()
    {
        ReadOnlyMemory<byte> bytes = await _request.ReceiveAsync(body, head.ContentLength).ConfigureAwait(false);
        await new ThreadChange(session.Keyspace.Scheduler.HasThreads);
        return bytes;
    }

    private bool IsBelow(string prefix) => head.Path.StartsWith(prefix, StringComparison.Ordinal);

    private void ClearResponse() => _response.SetText("", "application/json");
}
