using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Audit;
using Quorate.Doors.Aws;
using Quorate.Doors.Http1;
using Quorate.Doors.Metrics;
using Quorate.Replication;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>Serves the SQS and SNS requests of one HTTP connection.</summary>
/// <param name="session">The connection.</param>
/// <param name="scheme">Either <c>http</c> or <c>https</c>, for the URLs of queues.</param>
internal sealed class SqsConnection(QueueHttpSession session, string scheme) : IDisposable
{
    private const string TargetPrefix = "AmazonSQS.";

    private readonly SqsAuthenticator _authenticator = new(session) { VouchedUser = session.VouchedUser };
    private readonly RequestDocument _request = new(session.Memory, session.Transport.Gone);
    private readonly ResponseDocument _response = new(session.Memory, hasChecksum: false);

    /// <summary>Reads the body of a request, and sends the whole response.</summary>
    public async ValueTask ServeAsync(HttpRequest head, HttpBody body)
    {
        string id = SqsIds.TextOf(SqsCall.NewId(session.Keyspace.Scheduler));
        var output = new SqsOutput(_response, isForm: head.Header("x-amz-target") is null, id)
        {
            AcceptsJson = head.Header("accept") == "application/json",
            IsSns = SqsAuthenticator.IsSignedForSns(head),
        };
        var call = new SqsCall(session, id, output, $"{scheme}://{head.Header("host")}")
        {
            Authenticator = _authenticator,
            Head = head,
            Port = session.Port,
            Gone = session.Transport.Gone,
        };
        (long begun, CallOutcome outcome) = (session.Transport.BeginTiming(), CallOutcome.Failed);
        AwsException? error = null;
        bool isServed = false;
        AuditReceipt line;
        try
        {
            try
            {
                await RunAsync(call, body).ConfigureAwait(false);
                isServed = true;
            }
            catch (Exception e) when ((error = Translate(e)) is not null)
            {
                if (e is CorruptFileException damage) { session.Keyspace.ReportDamage(damage); }
                session.Response.Closes |= e is HttpException { Fault: not HttpFault.BadUrl };
                output.Fail(call.Named(error));
            }
            finally
            {
                (string, AuditClass) asked = (call.Action?.Name ?? "Request", call.Action?.Audit ?? AuditClass.Session);
                line = call.Audit(session.Keyspace, AmqpKind.Machine.Name, session.Address, asked, error, isServed);
            }

            if (isServed) { await line.WaitAsync().ConfigureAwait(false); }
            await SendAsync(call, error).ConfigureAwait(false);
            outcome = error is null ? CallOutcome.Ok
                : error.Outcome is null ? CallOutcome.Refused
                : CallOutcome.Unavailable;
        }
        catch (Exception e) when (HttpSession.IsDisconnect(e))
        {
            outcome = CallOutcome.Canceled;
            throw;
        }
        finally
        {
            _request.Release();
            _response.Release();
            session.Keyspace.Meter(call.Action?.Name ?? "Other", call.Action?.Type ?? CallType.Reads).Record(
                outcome, begun, new(session.Connection, call.Caller.User)
                {
                    Target = call.Subject,
                    Error = error?.Code,
                    Times = call.Times,
                    Waits = session.Transport.Waits,
                    TraceParent = head.Header("traceparent"),
                });
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _authenticator.Dispose();
        _response.Dispose();
    }

    // Returns null for a bug, and for a connection that has ended.
    private static AwsException? Translate(Exception failure) => failure switch
    {
        AwsException own => own,
        CorruptFileException => SqsErrors.Of(RequestOutcome.Unknown, "This member is repairing a damaged file."),
        HttpException { Fault: HttpFault.Busy } => SqsErrors.Of(RequestOutcome.TooBusy, failure.Message),
        HttpException => AwsException.Malformed(failure.Message),
        _ => null,
    };

    // A web page can send a GET request without an Origin header. Without authentication, any signature in its URL
    // would pass. The page cannot add an Authorization header, nor hide the browser's own headers.
    private static bool IsSignedGet(HttpRequest head) => head.Method == "GET" && (
        head.Header("authorization") is not null
        || (SignatureV4.CredentialOf(head) is not null && head.Header("sec-fetch-site") is null
            && !head.Header("user-agent").AsSpan().StartsWith("Mozilla/")));

    // If these requests waited behind a flood of sends, their messages would become visible again.
    private bool IsAboutReceipts(SqsCall call) => !session.IsOfConsole && session.Keyspace.Throttle.IsLimited
        && (call.Action?.Name ?? FormParameters.Parse(call.Head, call.Body.Span).Text("Action"))
            is "DeleteMessage" or "DeleteMessageBatch" or "ChangeMessageVisibility" or "ChangeMessageVisibilityBatch";

    private async ValueTask RunAsync(SqsCall call, HttpBody body)
    {
        if (call.Head.Path == ServiceChoice.CertificatePath) { throw EnvelopeLinks.NoCertificate(); }
        if (call.Head.Method != "POST" && !IsSignedGet(call.Head))
        {
            throw new AwsException(
                "UnknownOperationException",
                "Send the actions of SQS with POST, or with a signed GET from a client that is not a browser.");
        }

        if (call.Header("x-amz-target") is { } target)
        {
            bool isOfSqs = target.StartsWith(TargetPrefix, StringComparison.Ordinal);
            call.Action = SqsActions.Find(isOfSqs ? target[TargetPrefix.Length..] : $"'{target}'");
        }

        // A form names its action in the body, so a small one is read before it waits.
        bool isLarge = !(call.Head.ContentLength <= session.Memory.SmallBytes);
        if (isLarge) { await session.ThrottleAsync().ConfigureAwait(false); }

        // The signature covers the body. A client without a known key must not get the memory for a large one.
        if (isLarge)
        {
            await _authenticator.IdentifyAsync(call, hasBody: false).ConfigureAwait(false);
        }

        call.Body = await _request.ReceiveAsync(body, call.Head.ContentLength).ConfigureAwait(false);
        if (!isLarge && IsAboutReceipts(call)) { session.Transport.Admit(session.Keyspace.Throttle); }
        else if (!isLarge) { await session.ThrottleAsync().ConfigureAwait(false); }
        await call.LeaveThread();
        await _authenticator.IdentifyAsync(call, hasBody: true).ConfigureAwait(false);
        call.Input = call.Action is null
            ? FormParameters.Parse(call.Head, call.Body.Span)
            : new JsonParameters(await _request.ParseAsync(call.Body).ConfigureAwait(false));
        SqsAction action = call.Action ??= ActionOfForm(call);
        if (session.Keyspace.Audit.Refuses(action.Audit, session.Keyspace.Name))
        {
            throw SqsErrors.Of(RequestOutcome.NoShard, AuditLog.Refusal);
        }

        try
        {
            await AnswerAsync().ConfigureAwait(false);
        }
        catch (AwsException e) when (e.Code == AwsException.AccessDenied && call.Caller.IsOpen)
        {
            // The operator may just have enabled authentication.
            await _authenticator.RenewAsync(call, hasBody: true).ConfigureAwait(false);
            await AnswerAsync().ConfigureAwait(false);
        }

        async ValueTask AnswerAsync()
        {
            if (call.Output.IsSns) { await call.CheckRegionAsync().ConfigureAwait(false); }
            call.Output.Begin(action.Name);
            await action.Serve(call).ConfigureAwait(false);
            call.Output.End(action.Name);
        }
    }

    private SqsAction ActionOfForm(SqsCall call)
    {
        string name = call.Input.Text("Action") ?? throw (call.Head.Method == "GET"
            ? new AwsException("UnknownOperationException", "The request has no Action.") { Status = 404 }
            : new AwsException("MissingAction", "The request has no Action."));
        if (name is "CreateQueue" or "ListQueues" && ServiceChoice.IsQueuePath(call.Head.Path))
        {
            throw SqsErrors.UnknownAction(name);
        }

        call.Output.IsSts = StsActions.IsSigned(call.Head) || call.Input.Text("Version") == StsActions.Version;
        if (call.Output.IsSts) { return StsActions.Find(name); }
        call.Output.IsSns |= SnsActions.Claims(call.Input);
        return call.Output.IsSns ? SnsActions.Find(name, session.Keyspace.Node.Level) : SqsActions.Find(name);
    }

    private ValueTask SendAsync(SqsCall call, AwsException? error)
    {
        // A client that does not read must not hold the memory of its request.
        (call.Body, call.Input) = (default, new FormParameters());
        _request.Release();
        session.Response.Header("Date", call.Now);
        session.Response.Header("x-amzn-RequestId", call.Id);
        if (error is not null && !call.Output.IsSns)
        {
            session.Response.Header("x-amzn-query-error", $"{SqsErrors.FormCode(error.Code)};{SqsErrors.Fault(error)}");
        }

        return _response.SendAsync(session.Response, error is null ? 200 : call.Named(error).Status);
    }
}
