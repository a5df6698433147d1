using System.Collections.Immutable;
using System.Text;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Aws;
using Quorate.Doors.Common;
using Quorate.Doors.Http1;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>One request and its response, as a handler sees them.</summary>
/// <param name="session">The connection.</param>
/// <param name="id">The id of the request.</param>
/// <param name="output">Writes the response.</param>
/// <param name="origin">The scheme and the host of the URLs of queues.</param>
internal sealed class SqsCall(QueueHttpSession session, string id, SqsOutput output, string origin)
    : AwsCall(session.Keyspace.Scheduler, id, session.Memory)
{
    /// <summary>The account in URLs and ARNs. Requests may name any account.</summary>
    public const string Account = "000000000000";

    /// <summary>The virtual host of all SQS queues.</summary>
    public const string Host = QueueQueries.DefaultHost;

    /// <summary>The connection.</summary>
    public QueueHttpSession Session => session;

    /// <summary>The scheme and the host at which the client has reached the server.</summary>
    public string Origin => origin;

    /// <summary>Checks the request's access key.</summary>
    public required SqsAuthenticator Authenticator { get; init; }

    /// <summary>The action, once it is known.</summary>
    public SqsAction? Action { get; set; }

    /// <summary>The parameters. They are valid until the handler returns.</summary>
    public Parameters Input { get; set; } = new FormParameters();

    /// <summary>Writes the result.</summary>
    public SqsOutput Output => output;

    /// <summary>The caller, as commands carry it.</summary>
    public KvCaller Sender { get; set; } = KvCaller.Nobody;

    /// <summary>Returns the bits of a new id.</summary>
    public static UInt128 NewId(DoorScheduler scheduler) => new(scheduler.NextRandom(), scheduler.NextRandom());

    /// <summary>Returns the name in the ARN of a queue, or null.</summary>
    public static string? QueueIn(string arn) =>
        arn.Split(':', 6) is ["arn", _, "sqs", _, _, var name] && IsName(name) ? name : null;

    /// <summary>Returns the name in a parameter that must be the ARN of a queue.</summary>
    public static string NameInArn(string parameter, string arn) =>
        QueueIn(arn) ?? throw SqsErrors.Invalid(parameter, arn, "It is not the ARN of a queue.");

    /// <summary>Returns the error for a failed operation, or null.</summary>
    public static AwsException? ErrorOf(OpResult result) => result switch
    {
        { Outcome: Outcome.NoSpace } => SqsErrors.Of(RequestOutcome.NoSpace),
        { Outcome: not Outcome.Failed } => null,
        { Numbers: [long fault] } => new($"{(SqsFault)fault}", result.Text),
        { Code: ReplyCode.NotFound } => SqsErrors.NoQueue(),
        { Code: ReplyCode.AccessRefused or ReplyCode.ResourceLocked } => Denied(result.Text),
        _ => SqsErrors.Invalid(result.Text),
    };

    /// <summary>Returns the name of the queue that the request is about. Old clients post to the queue's URL.</summary>
    public string QueueName()
    {
        string url = Input.Text("QueueUrl") ?? (Head.Path != "/" ? Head.RawPath : throw SqsErrors.Missing("QueueUrl"));
        url = url.TrimEnd('/');
        return About(PercentEncoding.Decode(url[(url.LastIndexOf('/') + 1)..]));
    }

    /// <summary>Notes the queue that the request is about, and returns its name.</summary>
    public string About(string name) => Subject = IsName(name) ? name : throw SqsErrors.NoQueue();

    /// <summary>Notes the topic that the request is about, and returns its name.</summary>
    public string AboutTopic(string name) => Subject = name;

    /// <summary>Returns an error as the request's service names it.</summary>
    public AwsException Named(AwsException error) => output.IsSns ? SnsErrors.Translate(error, Action) : error;

    /// <summary>Returns the URL of a queue.</summary>
    public string UrlOf(string name) => $"{origin}/{Account}/{PercentEncoding.Encode(name)}";

    /// <summary>Returns the ARN of a queue.</summary>
    public string ArnOf(string name) => $"arn:aws:sqs:{Region}:{Account}:{name}";

    /// <summary>Opens a view, which the caller disposes of.</summary>
    public async ValueTask<IReadView> ViewAsync(ReadLevel level)
    {
        ReadResult read = await session.Keyspace.ViewAsync(level, Gone).ConfigureAwait(false);
        Shard = session.Keyspace.Find() ?? default;
        return read.View
            ?? throw Unavailable(read.Outcome == RequestOutcome.Unknown ? RequestOutcome.NoLeader : read.Outcome);
    }

    /// <summary>Returns the caller's rights in a view.</summary>
    public QueueRights Rights(IReadView view) =>
        QueueRights.Of(view, Sender, new()) is { IsKnown: true } rights
            ? rights
            : throw Denied("The request has no valid access key.");

    /// <summary>Returns a queue that the caller may see, or from which it may receive.</summary>
    public QueueDefinition Queue(IReadView view, string name, bool receives = false)
    {
        QueueRights rights = Rights(view);
        if (!(receives ? rights.MayRead(Host, name) : rights.MaySee(Host, name)))
        {
            throw Denied($"User: {Caller.Name} is not authorized to read the queue {name}");
        }

        return QueueQueries.Queue(view, Host, name) is { Owner: 0 } queue ? queue : throw SqsErrors.NoQueue();
    }

    /// <summary>Runs one operation, and returns its result unless it has failed.</summary>
    public async ValueTask<OpResult> RunAsync(Action<BatchWriter> add, bool withoutGrowth = false)
    {
        OpResult result = (await RunAllAsync(add, withoutGrowth).ConfigureAwait(false))[0];
        return ErrorOf(result) is { } error ? throw error : result;
    }

    /// <summary>Runs an operation that works without free space too, such as a declare or a move.</summary>
    public async ValueTask<OpResult> DefineAsync(Action<BatchWriter> add)
    {
        try
        {
            return await RunAsync(add).ConfigureAwait(false);
        }
        catch (AwsException e) when (e.Outcome is RequestOutcome.NoSpace or RequestOutcome.OverQuota)
        {
            OpResult result = (await RunAllAsync(add, withoutGrowth: true).ConfigureAwait(false))[0];
            if (result.Outcome == Outcome.NoSpace) { throw; }
            return ErrorOf(result) is { } error ? throw error : result;
        }
    }

    /// <summary>Runs operations as one command, and returns their results.</summary>
    public async ValueTask<List<OpResult>> RunAllAsync(Action<BatchWriter> add, bool withoutGrowth = false)
    {
        var batch = new BatchWriter(Host, Sender, new(Body.Length + 256));
        add(batch);
        ProposeResult result =
            await session.Keyspace.RunAsync(batch.Finish(0, withoutGrowth), Gone).ConfigureAwait(false);
        Times = result.Times;
        if (result.Outcome != RequestOutcome.Done) { throw Unavailable(result.Outcome); }
        var reply = new BatchReply(result.Reply.Span);
        return reply.Status is BatchStatus.Done
            ? reply.Rest()
            : throw Denied($"User: {Caller.Name} is not authorized to use the queues of the virtual host /");
    }

    /// <inheritdoc/>
    protected override ImmutableArray<LogField> AuditDetails(bool hasChanged) => Subject.Length == 0 ? [] :
    [
        new(output.IsSns ? "topic" : "queue", Subject),
        .. (hasChanged ? Action!.Name : null) switch
        {
            "CreateQueue" or "SetQueueAttributes" => Input.Pairs("Attributes")
                .Select(static pair => new LogField("settings", $"{pair.Name}={pair.Value.Value}")),
            "StartMessageMoveTask" when Input.Text("DestinationArn") is { } to => [new("destination", to)],
            not null when output.IsSns => SnsCalls.Changes(this),
            _ => [],
        },
    ];

    private static AwsException Denied(string message) => new(AwsException.AccessDenied, message) { Status = 403 };

    private static bool IsName(string name) =>
        Encoding.UTF8.GetByteCount(name) is > 0 and <= QueueLimits.NameBytes && !name.AsSpan().ContainsAny('\r', '\n');

    private AwsException Unavailable(RequestOutcome outcome) => SqsErrors.Of(
        outcome,
        outcome == RequestOutcome.NoShard && session.Keyspace.Find() is null
            ? session.Keyspace.WhyMissing
            : session.Keyspace.HoldReason);
}
