using System.Text;
using System.Text.Json;
using Quorate.Core;
using Quorate.Doors.Audit;
using Quorate.Doors.Common;
using Quorate.Doors.Http1;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Registry;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Registry;

/// <summary>One request to the schema registry, with its view of the first shard.</summary>
internal sealed class RegistryCall(
    RegistryConnection session, HttpRequest head, RegistryApi api, Dictionary<string, string> path) : IDisposable
{
    private const string DefaultContext = ":.:";

    private ShardId _shard;
    private IReadView? _view;

    public RegistryConnection Session => session;

    public HttpRequest Head => head;

    public RegistryApi Api => api;

    public RequestFields Body { get; set; }

    public IReadView View => _view!;

    /// <summary>Writes the response.</summary>
    public Utf8JsonWriter Json => session.Output.Json;

    /// <summary>What the audit log shows of the request.</summary>
    public List<LogField> Details { get; } = [.. path.Select(static one => new LogField(one.Key, one.Value))];

    public bool HasProposed { get; private set; }

    public RequestTimes? Times { get; private set; }

    /// <summary>The subject in the path. It is empty if the path has none.</summary>
    public string Subject => field ??= Parameter("subject") is { } name ? SubjectOf(name) : "";

    /// <summary>The version in the path. It is 0 if the path has none.</summary>
    public int Version => Parameter("version") switch
    {
        null => 0,
        "latest" or "-1" => SubjectVersion.Latest,
        var text when RequestFields.NumberOf(text) is > 0 and var number => number,
        _ => throw new RegistryException(RegistryError.InvalidVersion, "A version is a positive number, or 'latest'."),
    };

    /// <summary>Validates the name of a subject.</summary>
    public static string SubjectOf(string name)
    {
        string subject =
            name.StartsWith(DefaultContext, StringComparison.Ordinal) ? name[DefaultContext.Length..] : name;
        return SubjectNames.IsValid(subject) ? subject : throw new RegistryException(
            RegistryError.InvalidSubject,
            $"A subject has 1 to {SubjectNames.MaxLength} characters, and no control characters. It cannot begin "
            + "with a colon, because Quorate has no contexts.");
    }

    /// <summary>Returns a parameter of the path, or null.</summary>
    public string? Parameter(string name) => path.GetValueOrDefault(name);

    /// <summary>True if the query sets a flag. Python capitalizes the value.</summary>
    public bool Flag(string name) => "true".Equals(head.Query(name), StringComparison.OrdinalIgnoreCase);

    /// <summary>True if the query selects a version, by whether that is deleted.</summary>
    public bool Selects(SubjectVersion version) =>
        Flag("deletedOnly") ? version.IsDeleted : !version.IsDeleted || Flag("deleted");

    /// <summary>Authenticates the request, and opens the current state as <see cref="View"/>.</summary>
    public async ValueTask RefreshAsync()
    {
        Dispose();
        (_shard, _view) = await session.Login.OpenAsync(head).ConfigureAwait(false);
        await new ThreadChange(session.Keyspace.Scheduler.HasThreads);
    }

    /// <summary>True if the user has a right on a subject. Both producers and consumers may describe a topic.</summary>
    public bool May(string subject, AclOperation operation = AclOperation.Describe)
    {
        (AclResource resource, string name) = SubjectNames.ResourceOf(subject);
        return session.Keyspace.Access.Allows(_shard, View, session.Login.Caller, operation, resource, name);
    }

    /// <summary>Refuses the request unless the user has a right on a subject.</summary>
    public void Demand(string subject, AclOperation operation = AclOperation.Describe)
    {
        if (!May(subject, operation)) { throw new RegistryException(RegistryReply.Denied(operation, subject)); }
    }

    /// <summary>Refuses the request until all members know a feature.</summary>
    public void DemandLevel(int level, string feature)
    {
        if (session.Keyspace.Node.Level < level)
        {
            throw new RegistryException(
                RegistryError.NotPermitted, $"{feature} needs the feature level {level}. Upgrade all members first.");
        }
    }

    /// <summary>Runs long work in the keyspace's turn at the processors.</summary>
    public ValueTask<T> ComputeAsync<T>(Func<T> work) =>
        session.Keyspace.Turns.RunOnceAsync(work, session.Transport.Gone);

    /// <summary>Waits until a share of the connection has this much memory.</summary>
    public ValueTask ReserveAsync(MemoryShare share, long bytes) =>
        bytes <= session.Memory.SmallBytes ? default : share.GrowAsync(bytes, session.Transport.Gone);

    /// <summary>Writes a whole response.</summary>
    public ValueTask Reply(string text)
    {
        Encoding.UTF8.GetBytes(text, session.Output);
        return default;
    }

    /// <summary>Closes the view, and proposes a command as the user. Throws for every error but Stale.</summary>
    public async ValueTask<RegistryReply> ProposeAsync(Action<ByteWriter> write)
    {
        Dispose();
        session.Memory.Scratch.Shrink(0);
        var command = new ByteWriter();
        SentCommand.Write(command, session.Login.Caller, []);
        write(command);
        HasProposed = true;
        if (session.Keyspace.Audit.Refuses(AuditClass.Admin, session.Keyspace.Name))
        {
            throw new RegistryException(RegistryError.Unavailable, AuditLog.Refusal);
        }

        ProposeResult result = await session.Keyspace.ShardClient
            .ProposeHereAsync(_shard, command.WrittenMemory, stop: session.Transport.Gone).ConfigureAwait(false);
        Times = result.Times;
        (StreamError refusal, ReadOnlyMemory<byte> bytes) = result.Outcome switch
        {
            RequestOutcome.Done => SentCommand.ReadReply(result.Reply),
            RequestOutcome.Unknown => throw new RegistryException(
                RegistryError.TimedOut, "The request timed out. The change may still take effect."),
            RequestOutcome.NoSpace or RequestOutcome.OverQuota => throw new RegistryException(RegistryReply.NoSpace),
            _ => throw RegistryException.Unavailable(),
        };
        if (refusal != StreamError.None) { throw RegistryException.NotLoggedIn(); }
        var reply = RegistryReply.Read(bytes.Span);
        if (reply.Error is RegistryError.None or RegistryError.Stale) { return reply; }

        // An entry below the registry's feature level gets one of Kafka's errors.
        throw reply.Error < RegistryError.BadRequest ? RegistryException.Unavailable() : new(reply);
    }

    /// <summary>Closes the view.</summary>
    public void Dispose()
    {
        _view?.Dispose();
        _view = null;
    }
}
