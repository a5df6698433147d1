using System.Collections.Immutable;
using System.Text.Json;
using Quorate.Core;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Audit;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Http1;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Replication;

namespace Quorate.Doors.Aws;

/// <summary>One request of a protocol whose whole body is signed and parsed.</summary>
/// <param name="scheduler">The threads and the clock.</param>
/// <param name="id">The value of <c>x-amzn-RequestId</c>.</param>
/// <param name="memory">The connection's memory.</param>
internal abstract class AwsCall(DoorScheduler scheduler, string id, MemoryClient memory)
{
    /// <summary>The header that names the region of a request without a signature, as that of a seed.</summary>
    public const string RegionHeader = "x-amz-region-set";

    private const int MaxRegionLength = 64;

    /// <summary>The request line and the headers.</summary>
    public HttpRequest Head { get => field ??= new(); init; }

    /// <summary>The bytes of the request. They are valid until the handler returns.</summary>
    public ReadOnlyMemory<byte> Body { get; set; }

    /// <summary>The request, which is an object with valid strings. It is valid until the handler returns.</summary>
    public JsonElement Request { get; set; }

    /// <summary>The sender.</summary>
    public KeyCaller Caller { get; set; } = KeyCaller.Anonymous;

    /// <summary>The port that the client has connected to, here or on another member.</summary>
    public DoorPort? Port { get; init; }

    /// <summary>The connection's memory.</summary>
    public MemoryClient Memory => memory;

    /// <summary>Cancelled when the client is gone.</summary>
    public CancellationToken Gone { get; init; }

    /// <summary>The value of <c>x-amzn-RequestId</c>.</summary>
    public string Id => id;

    /// <summary>When the request arrived.</summary>
    public DateTimeOffset Now { get; } = scheduler.ClientTime;

    /// <summary>Lets the node's threads resume the request. It is null unless the request is brief.</summary>
    public IInlineCaller? Inline { get; set; }

    /// <summary>Where the time went in the node, if it has reported that.</summary>
    public RequestTimes? Times { get; set; }

    /// <summary>The shard that the request has used last, for its trace.</summary>
    public ShardId Shard { get; set; }

    /// <summary>The table or the queue whose rights were checked last, for reports.</summary>
    public string Subject { get; protected set; } = "";

    /// <summary>The region that the signature names.</summary>
    public string Region =>
        (SignatureV4.CredentialOf(Head)?.Split('/', 4) is [_, _, var signed, _] ? signed : Header(RegionHeader))
        is { Length: > 0 and <= MaxRegionLength } region && !region.Contains(':') ? region : "us-east-1";

    /// <inheritdoc cref="HttpRequest.Header"/>
    public string? Header(string name) => Head.Header(name);

    /// <summary>Records the call in the audit log, if the log wants it.</summary>
    /// <param name="keyspace">The connection's keyspace.</param>
    /// <param name="protocol">The door's name.</param>
    /// <param name="from">The client's address.</param>
    /// <param name="operation">The operation's name and class.</param>
    /// <param name="error">What the client gets, or null.</param>
    /// <param name="isServed">True if the handler has returned.</param>
    public AuditReceipt Audit(
        KeyspaceHandle keyspace, string protocol, string from, (string Name, AuditClass Class) operation,
        AwsException? error, bool isServed)
    {
        AuditOutcome outcome = isServed ? AuditOutcome.Ok
            : error is null or { Outcome: RequestOutcome.Unknown } ? AuditOutcome.Unknown
            : error.IsDenial ? AuditOutcome.Denied
            : AuditOutcome.Failed;
        if (!keyspace.Audit.Wants(operation.Class, keyspace.Name, outcome)) { return default; }
        string name = AuditTerms.EventOf(operation.Name);
        return keyspace.Audit.Write(new(name, protocol, keyspace.Name, Caller.Name, from, outcome)
        {
            Class = operation.Class,
            Reason = error?.Code,
            Details = AuditDetails(hasChanged: isServed && operation.Class == AuditClass.Admin),
        });
    }

    /// <summary>Waits for memory before a read that can collect this many bytes.</summary>
    public ValueTask ReserveAsync(long bytes) =>
        bytes <= memory.SmallBytes ? default : memory.Replies.GrowAsync(bytes, Gone);

    /// <summary>Continues on a thread that long work may hold up.</summary>
    public ThreadChange LeaveThread() => new(scheduler.HasThreads);

    /// <summary>Returns the tables or queues of the call, and the settings if it has changed any.</summary>
    protected abstract ImmutableArray<LogField> AuditDetails(bool hasChanged);
}
