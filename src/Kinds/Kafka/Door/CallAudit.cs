using System.Collections.Immutable;
using Quorate.Doors.Audit;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Node.Logging;

namespace Quorate.Kafka.Door;

/// <summary>
/// Records one request in the audit log. A handler that changes several things gives each a line with its own outcome.
/// Any other request gets one line, with the names and the errors that were noted.
/// </summary>
/// <param name="call">The request.</param>
internal sealed class CallAudit(KafkaCall call)
{
    private List<LogField>? _names;
    private (string Name, AuditClass Class, ImmutableArray<LogField> Details)? _change;
    private bool _hasLines;

    /// <summary>True if the request only validates its changes.</summary>
    public bool IsTrial { get; set; }

    /// <summary>The error with which a part of the request was denied, or None.</summary>
    public StreamError Denial { get; set; }

    /// <summary>Stands for the request's lines.</summary>
    public AuditReceipt Lines { get; private set; }

    /// <summary>Classifies an error.</summary>
    public static AuditOutcome OutcomeOf(StreamError error) => error switch
    {
        StreamError.None => AuditOutcome.Ok,
        StreamError.SaslAuthenticationFailed or StreamError.ClusterAuthorizationFailed
            or StreamError.TopicAuthorizationFailed or StreamError.GroupAuthorizationFailed
            or StreamError.TransactionalIdAuthorizationFailed => AuditOutcome.Denied,
        StreamError.RequestTimedOut or StreamError.CoordinatorNotAvailable => AuditOutcome.Unknown,
        _ => AuditOutcome.Failed,
    };

    /// <summary>Returns the detail for a resource.</summary>
    public static LogField FieldOf(AclResource kind, string name) => new(
        kind switch
        {
            AclResource.Topic => "topic",
            AclResource.Group => "group",
            AclResource.TransactionalId => "transactional_id",
            _ => "cluster",
        },
        name);

    /// <summary>Returns the detail for a setting. The value of an unknown setting may be a secret.</summary>
    public static LogField SettingOf(string name, string? value, bool isValid) =>
        new("settings", isValid ? $"{name}={value}" : name);

    /// <summary>Notes a resource beside the request's first one.</summary>
    public void Note(AclResource kind, string name)
    {
        if (call.Subject == (kind, name) || _names?.Count > AuditLine.MaxDetails) { return; }
        LogField field = FieldOf(kind, name);
        if (!(_names ??= []).Contains(field)) { _names.Add(field); }
    }

    /// <summary>Begins a change. Its outcome is unknown if the request ends before <see cref="End"/>.</summary>
    public void Begin(ImmutableArray<LogField> details, string? name = null) =>
        _change = (name ?? call.Api.Name, IsTrial ? AuditClass.Session : AuditClass.Admin, details);

    /// <summary>Records the change that has begun.</summary>
    public void End(StreamError error)
    {
        if (_change is not var (name, sort, details)) { return; }
        (_change, _hasLines) = (null, call.Api.Audit == AuditClass.Admin);
        Lines = Lines.And(call.Session.Audit(AuditTerms.EventOf(name), sort, error, user: null, details));
    }

    /// <summary>Records what has no line yet.</summary>
    /// <param name="failure">Stands for the exception that has ended the request, or is None.</param>
    public void Finish(StreamError failure)
    {
        End(failure);
        StreamError error = failure != StreamError.None ? failure : Denial != StreamError.None ? Denial : call.Error;
        KafkaKeyspace keyspace = call.Session.Keyspace;
        if (_hasLines || !call.Session.AuditLog.Wants(call.Api.Audit, keyspace.Name, OutcomeOf(error))) { return; }
        List<LogField> names = _names ?? [];
        if (call.Subject is (var kind, { } first)) { names.Insert(0, FieldOf(kind, first)); }
        Lines = Lines.And(call.Session.Audit(
            AuditTerms.EventOf(call.Api.Name), call.Api.Audit, error, user: null, [.. names.Distinct()]));
    }
}
