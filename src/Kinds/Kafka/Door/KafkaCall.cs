using Quorate.Core;
using Quorate.Doors.Audit;
using Quorate.Doors.Common;
using Quorate.Doors.Metrics;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Node;

namespace Quorate.Kafka.Door;

/// <summary>A request on its way.</summary>
/// <param name="session">The client's connection.</param>
/// <param name="api">What it asks.</param>
/// <param name="version">In which form.</param>
/// <param name="correlation">What the client knows the answer by.</param>
/// <param name="request">Behind the header. To be read whole before the first await.</param>
internal sealed class KafkaCall(KafkaSession session, KafkaApi api, short version, int correlation, WireReader request)
{
    private readonly Signal? _isHurried = api.Waits ? new(session.Keyspace.Scheduler) : null;

    /// <summary>The client's connection.</summary>
    public KafkaSession Session { get; } = session;

    /// <summary>What it asks.</summary>
    public KafkaApi Api { get; } = api;

    /// <summary>In which form.</summary>
    public short Version { get; } = version;

    /// <summary>What the client knows the answer by.</summary>
    public int Correlation { get; } = correlation;

    /// <summary>Behind the header.</summary>
    public WireReader Request { get; } = request;

    /// <summary>Gets the answer, behind its header.</summary>
    public WireWriter Answer { get; } = session.TakeWriter();

    /// <summary>Set if the request is read after its first await. Its frame must not move until this ends.</summary>
    public Task? Reading { get; set; }

    /// <summary>Records it in the audit log. It is null without a log, and for the steps of a login.</summary>
    public CallAudit? Audit => Session.AuditLog.IsOn && !Api.IsForStrangers ? field ??= new(this) : null;

    /// <summary>True if the audit log fails, so that the request must change nothing.</summary>
    public bool IsRefused => Session.AuditLog.Refuses(Api.Audit, Session.Keyspace.Name);

    /// <summary>How it ended, for metrics.</summary>
    public CallOutcome Outcome { get; private set; }

    /// <summary>What was the matter, if it was not served well.</summary>
    public StreamError Error { get; private set; }

    /// <summary>The first topic, group or transaction that it names.</summary>
    public (AclResource Kind, string Name) Subject { get; private set; }

    /// <summary>Where its time went; null if it was quick and went well, or had nothing to do with the log.</summary>
    public RequestTimes? Times { get; set; }

    /// <summary>False for the only request that gets no answer: a Produce that wants none.</summary>
    public bool HasAnswer { get; set; } = true;

    /// <summary>True if the connection is to end behind the answer.</summary>
    public bool EndsConnection { get; set; }

    /// <summary>True if the client may do to it what this request does (<see cref="KafkaApi.Needs"/>), by the state that is read for him.</summary>
    public bool May(IReadView view, AclResource resource, string name)
    {
        bool isAllowed = Session.Keyspace.Allows(view, Api.Needs, resource, name);
        if (!isAllowed) { Audit?.Note(resource, name); }
        return isAllowed;
    }

    /// <summary>Proposes a command of this request to the first shard, unless <see cref="IsRefused"/>.</summary>
    public ValueTask<(StreamError Error, ReadOnlyMemory<byte> Reply)> ProposeAsync(ReadOnlyMemory<byte> command) =>
        IsRefused ? new((StreamError.StorageError, default)) : Session.Keyspace.ProposeAsync(command, Session.Gone);

    /// <summary>Reads the request. Call it before the first await.</summary>
    public T Read<T>()
        where T : class, IMessage, new() => Request.Message<T>(Version);

    /// <summary>Writes the response, and notes its error codes for metrics.</summary>
    public void Reply(IMessage response)
    {
        Answer.OnError = Note;
        Answer.Message(response, Version);
        Answer.OnError = null;
    }

    /// <summary>Something of it ended so: the worst is kept.</summary>
    public void Note(StreamError error)
    {
        CallOutcome outcome = error switch
        {
            StreamError.None => CallOutcome.Ok,
            StreamError.RequestTimedOut or StreamError.NotEnoughReplicas or StreamError.NotLeaderOrFollower or StreamError.LeaderNotAvailable or StreamError.CoordinatorNotAvailable
                or StreamError.StorageError or StreamError.NotController => CallOutcome.Unavailable,
            _ => CallOutcome.Refused,
        };
        if (outcome > Outcome) { (Outcome, Error) = (outcome, error); }
        if (CallAudit.OutcomeOf(error) == AuditOutcome.Denied) { Audit?.Denial = error; }
    }

    /// <summary>It names something: the first is kept, for whoever looks for requests that were slow, or are traced.</summary>
    /// <returns>The name.</returns>
    public string About(AclResource kind, string name)
    {
        if (Subject.Name is null) { Subject = (kind, name); }
        else { Audit?.Note(kind, name); }
        return name;
    }

    /// <summary>Of a request that waits: ends when the client has sent the next one, which is answered behind it.</summary>
    public Task Hurried => _isHurried!.Task;

    /// <summary>The client has sent the next request.</summary>
    public void Hurry() => _isHurried?.Tell();
}
