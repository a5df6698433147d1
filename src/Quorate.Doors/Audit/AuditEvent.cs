using System.Collections.Immutable;
using Quorate.Node.Logging;

namespace Quorate.Doors.Audit;

/// <summary>How an audited request ended.</summary>
internal enum AuditOutcome
{
    /// <summary>It took effect.</summary>
    Ok,

    /// <summary>The client's credentials or permissions were not sufficient.</summary>
    Denied,

    /// <summary>It was refused for another reason.</summary>
    Failed,

    /// <summary>The member cannot tell whether it took effect.</summary>
    Unknown,
}

/// <summary>One line of the audit log. No part of it may hold a secret or a stored value.</summary>
/// <param name="Name">What was requested, in kebab-case. Programs rely on it.</param>
/// <param name="Protocol">The name of the door.</param>
/// <param name="Keyspace">The keyspace that the client called.</param>
/// <param name="User">The client's user; empty for an anonymous client.</param>
/// <param name="From">The client's address, with or without a port.</param>
/// <param name="Outcome">How it ended.</param>
internal sealed record AuditEvent(
    string Name, string Protocol, string Keyspace, string User, string From, AuditOutcome Outcome)
{
    /// <summary>The name of the event for a login, in every protocol.</summary>
    public const string Login = "login";

    /// <summary>The reason of a login that has ended before its password was judged.</summary>
    public const string Unfinished = "unfinished";

    /// <summary>The class of the operation. Default: one that is always recorded.</summary>
    public AuditClass Class { get; init; } = Name == Login ? AuditClass.Session : AuditClass.Admin;

    /// <summary>True if a part of the request may have succeeded despite the outcome.</summary>
    public bool MayBePartial { get; init; }

    /// <summary>The error that the client got; null if there was none.</summary>
    public string? Reason { get; init; }

    /// <summary>What the request named. A key may repeat.</summary>
    public ImmutableArray<LogField> Details { get; init; } = [];
}
