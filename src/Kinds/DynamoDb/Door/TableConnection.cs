using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Audit;
using Quorate.Doors.Aws;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Http1;
using Quorate.Doors.Metrics;
using Quorate.DynamoDb.Door.Api;
using Quorate.DynamoDb.Door.Connections;
using Quorate.DynamoDb.Door.Keys;
using Quorate.DynamoDb.Machine;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.DynamoDb.Door;

/// <summary>Serves the requests of a connection, one after another.</summary>
internal sealed class TableConnection : AwsSession, IInlineCaller
{
    /// <summary>The scheme of the port through which a member's console sends requests.</summary>
    public const string DashboardScheme = HttpDoorClient.Scheme;

    private const int MaxRuns = 3; // Both the users and a table of this member's replica can be outdated.
    private const int MaxBriefBytes = 16 * 1024; // Parsing more takes longer than a change of threads.

    private readonly TableKeyspace _keyspace;
    private readonly TableAuthenticator _authenticator;
    private readonly RequestDocument _request;
    private readonly ResponseDocument _response;

    private TableConnection(
        ConnectionContext connection, TableKeyspace keyspace, ReadOnlyMemory<byte> known, CancellationToken stops)
        : base(DynamoDbKind.Machine.Name, connection, keyspace, known, stops)
    {
        (_keyspace, _authenticator) = (keyspace, new(keyspace, RemoteAddress) { VouchedUser = VouchedUser });
        (_request, _response) = (new(Memory, Transport.Gone), new(Memory));
    }

    private ImmutableArray<PortDefault> Defaults { get; init; }

    /// <summary>Serves a connection. Returns what the next door must know if it continues on another member.</summary>
    public static async Task<ReadOnlyMemory<byte>?> ServeAsync(
        ConnectionContext connection, TableKeyspace keyspace, ReadOnlyMemory<byte> known, CancellationToken stops)
    {
        (ImmutableArray<PortDefault> rules, ReadOnlyMemory<byte> state) = PortDefault.Decode(known);
        using var served = new TableConnection(connection, keyspace, state, stops) { Defaults = rules };
        if (await served.ServeAsync(served.ServeRequestAsync).ConfigureAwait(false) is not { } next) { return null; }
        return PortDefault.Encode(rules, next.Span);
    }

    /// <inheritdoc/>
    public override void Dispose()
    {
        _authenticator.Dispose();
        _response.Dispose();
        base.Dispose();
    }

    /// <inheritdoc/>
    protected override bool Claims(HttpRequest head) => head.Path == "/";

    // Returns null for a bug, and for a connection that has ended.
    private static AwsException? Translate(Exception failure, bool writes) => failure switch
    {
        AwsException own => own,
        ValidationException => DynamoDbException.Validation(failure.Message),
        CorruptFileException => DynamoDbException.Of(
            writes ? RequestOutcome.Unknown : RequestOutcome.NoShard, "This member is repairing a damaged file."),
        HttpException { Fault: HttpFault.Busy } => DynamoDbException.Of(RequestOutcome.TooBusy, failure.Message),
        HttpException => DynamoDbException.Serialization(failure.Message),
        _ => null,
    };

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<ByteSource?> ServeRequestAsync()
    {
        var call = new TableCall(_keyspace, _response.Json, Memory)
        {
            Head = TakeHead(),
            Port = Port,
            Gone = Transport.Gone,
        };
        OperationMeter meter = _keyspace.Meters.Other;
        var outcome = CallOutcome.Failed;
        AwsException? error = null;
        HttpBody? body = null;
        bool isServed = false;
        AuditReceipt line = default;
        try
        {
            try
            {
                CheckHead();
                (body, meter) = (new(Transport, call.Head), _keyspace.Meters.Find(call.Head));
                Admit(call.Head);
                if (meter.Operation is { } operation) { await RunAsync(call, operation, body).ConfigureAwait(false); }
                else { await ReportHealthAsync(call).ConfigureAwait(false); }
                isServed = true;
            }
            catch (Exception e) when ((error = Translate(e, meter.Writes)) is not null)
            {
                if (e is CorruptFileException damage) { _keyspace.ReportDamage(damage); }
                if (error.Outcome == RequestOutcome.NoLeader && _keyspace.HoldReason is { } reason)
                {
                    error = DynamoDbException.Of(RequestOutcome.NoLeader, reason);
                }

                _response.Fail(error, DynamoDbException.Service);
            }
            finally
            {
                if (meter.Operation is { } asked)
                {
                    line = call.Audit(
                        _keyspace, DynamoDbKind.Machine.Name, Address, (asked.Name, asked.Audit), error, isServed);
                }
            }

            if (isServed) { await line.WaitAsync().ConfigureAwait(false); }
            await SendAsync(call, body, error?.Status ?? 200).ConfigureAwait(false);
            outcome = error is null ? CallOutcome.Ok
                : error is { Outcome: null, Status: < 500 } ? CallOutcome.Refused
                : CallOutcome.Unavailable;
            return body is null ? Transport : body.TakeRest();
        }
        catch (Exception e) when (IsDisconnect(e))
        {
            outcome = CallOutcome.Canceled;
            throw;
        }
        finally
        {
            _request.Release();
            _response.Release();
            meter.Note(call, this, outcome, error?.Code, Begun);
        }
    }

    // A web page can set X-Amz-Target only after a CORS preflight request, which is refused here.
    private void Admit(HttpRequest head)
    {
        if (!HostNames.IsAllowed(HostNames.Of(head), _keyspace.AllowedHosts)
            && Port?.Scheme != DashboardScheme && Port?.Scheme != DynamoDbDoorKind.Scheme.Tls)
        {
            throw new DynamoDbException("MisdirectedRequest", HostNames.Refusal) { Status = 421 };
        }

        foreach ((_, string header, string value) in Defaults)
        {
            if (head.Header(header) is null) { head.AddHeader(header, value); }
        }
    }

    // Like DynamoDB, the port answers GET / without a signature. That is the only request that names no operation.
    private async ValueTask ReportHealthAsync(TableCall call)
    {
        if (call.Head is not { Method: "GET" or "HEAD", Path: "/" }) { throw TableOperations.Unknown(call.Head); }
        try
        {
            await _keyspace.Tables.RequireReadyAsync().ConfigureAwait(false);
            _response.SetText($"healthy: {call.Header("host")}");
        }
        catch (DynamoDbException unready)
        {
            throw new DynamoDbException("ServiceUnavailable", unready.Message) { Status = 503 };
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask RunAsync(TableCall call, TableOperation operation, HttpBody body)
    {
        await ThrottleAsync().ConfigureAwait(false);

        // The signature covers the body. A client without a known key must not get the memory for a large one.
        if (call.Head.ContentLength is not { } length || length > Memory.SmallBytes)
        {
            await _authenticator.IdentifyAsync(call, operation, hasBody: false).ConfigureAwait(false);
        }

        call.Body = await _request.ReceiveAsync(body, call.Head.ContentLength).ConfigureAwait(false);
        if (operation.IsBrief && call.Body.Length <= MaxBriefBytes) { call.Inline = this; }
        else { await call.LeaveThread(); }

        await _authenticator.IdentifyAsync(call, operation, hasBody: true).ConfigureAwait(false);
        if (_keyspace.Audit.Refuses(operation.Audit, _keyspace.Name))
        {
            throw DynamoDbException.Of(RequestOutcome.NoShard, AuditLog.Refusal);
        }

        call.Request = await _request.ParseAsync(call.Body).ConfigureAwait(false);
        for (int run = 1; ; run++)
        {
            try
            {
                _response.Begin();
                await operation.Serve(call).ConfigureAwait(false);
                _response.End();
                return;
            }
            catch (DynamoDbException e) when (e.Code == AwsException.AccessDenied)
            {
                // The right may just have been granted. A handler checks all rights before it changes anything.
                if (run > 1) { throw; }
                if (!await _authenticator.TryRenewAsync(call, hasBody: true).ConfigureAwait(false)) { throw; }
            }
            catch (DynamoDbException e) when (e.Outcome == RequestOutcome.OverQuota)
            {
                throw await _keyspace.Quota.RefusalAsync().ConfigureAwait(false);
            }
            catch (Exception e) when (e is DynamoDbException or ValidationException && run < MaxRuns)
            {
                if (!await call.Keyspace.Tables.WasOutdatedAsync(call, e).ConfigureAwait(false)) { throw; }
            }

            call.AssumedTables = [];
        }
    }

    private ValueTask SendAsync(TableCall call, HttpBody? body, int status)
    {
        // A client that does not read must not hold the memory of its request.
        (call.Body, call.Request) = (default, default);
        _request.Release();
        Response.Reset(call.Head, body);
        Response.Header("Date", call.Now);
        Response.Header("x-amzn-RequestId", call.Id);
        return _response.SendAsync(Response, status);
    }
}
