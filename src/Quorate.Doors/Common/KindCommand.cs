using Quorate.Core;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Replication;

namespace Quorate.Doors.Common;

/// <summary>An administrative command of one kind, which runs on a member that holds the keyspace.</summary>
/// <param name="Name">In kebab-case. The audit log shows it.</param>
/// <param name="Serve">Returns the reply, or throws <see cref="KindCommandException"/>.</param>
internal sealed record KindCommand(string Name, Func<KindRequest, ValueTask<ReadOnlyMemory<byte>>> Serve)
{
    /// <summary>True if every user of the keyspace may call it. Default: only its administrators.</summary>
    public bool IsForEveryUser { get; init; }

    /// <summary>Names the parts of <see cref="KindRequest.Key"/> for the audit log. Default: it is one key.</summary>
    public Func<string, IEnumerable<LogField>>? DetailsOfKey { get; init; }
}

/// <summary>A call of a <see cref="KindCommand"/> whose sender has been checked.</summary>
/// <param name="Node">This member.</param>
/// <param name="Keyspace">The keyspace.</param>
/// <param name="View">The linearizable view in which the sender was checked. It ends with the call.</param>
/// <param name="Payload">The arguments, in the kind's own format.</param>
/// <param name="Stop">Cancelled when the client gives up.</param>
internal sealed record KindRequest(
    INodeClient Node, Keyspace Keyspace, IReadView View, ReadOnlyMemory<byte> Payload, CancellationToken Stop)
{
    /// <summary>The user that the command is about, if any. The audit log shows it.</summary>
    public string User { get; init; } = "";

    /// <summary>What else the command is about, if anything. The audit log shows it.</summary>
    public string Key { get; init; } = "";

    /// <summary>The sender's qualified name. It is empty while authentication is disabled.</summary>
    public string Sender { get; init; } = "";

    /// <summary>True if the sender may do everything in the keyspace.</summary>
    public bool IsAdministrator { get; init; }

    /// <summary>When the subject of the command is to expire, in Unix milliseconds; null for never.</summary>
    public long? Expires { get; init; }

    /// <summary>
    /// Runs the same command on the access keys of the cluster. The reply is empty if the sender may not do that, or if
    /// there is no such key. This is null unless the sender is a user of the cluster and all members have such keys.
    /// </summary>
    public Func<ValueTask<ReadOnlyMemory<byte>>>? OnClusterKeys { get; init; }
}

/// <summary>A <see cref="KindCommand"/> was refused, or could not be served.</summary>
/// <param name="message">The text for the operator.</param>
internal sealed class KindCommandException(string message) : Exception(message)
{
    /// <summary>Reports a read or a command that the node could not serve.</summary>
    public KindCommandException(RequestOutcome outcome)
        : this(outcome.ToString()) => Outcome = outcome;

    /// <summary>The node's outcome, or null if the command itself has refused.</summary>
    public RequestOutcome? Outcome { get; }

    /// <summary>True if the sender lacks a permission.</summary>
    public bool IsDenied { get; init; }

    /// <summary>True if nothing happened because the view was outdated. The call is then repeated.</summary>
    public bool IsOutdated { get; init; }
}
