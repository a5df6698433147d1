using System.Collections.Immutable;
using Quorate.Doors.Audit;
using Quorate.Doors.Common;
using Quorate.Doors.Traces;
using Quorate.Node;

namespace Quorate.Doors.Host;

/// <summary>The options that every <see cref="ConnectionDoor{T}"/> has.</summary>
public abstract record ConnectionDoorOptions
{
    /// <summary>The node.</summary>
    public required INodeClient Node { get; init; }

    /// <summary>Where the door listens. Each port serves one keyspace.</summary>
    public required ImmutableArray<DoorPort> Ports { get; init; }

    /// <summary>Records requests that were slow, refused or traced. Default: a list of its own.</summary>
    public SlowRequests Slow { get; init; } = new();

    /// <summary>The memory budget of all doors. Default: a budget of its own.</summary>
    public RequestMemory Memory { get; init; } = new();

    /// <summary>Records logins and changes of users. Default: nothing is recorded.</summary>
    internal AuditLog Audit { get; init; } = AuditLog.None;

    /// <summary>The value of <c>--bcrypt-cost</c>. A login with an unknown name costs as much as any other.</summary>
    internal int PasswordCost { get; init; } = PasswordForm.DefaultCost;

    /// <summary>Creates the default keyspaces. The door calls it once, when it starts. Default: none.</summary>
    public Func<CancellationToken, Task> MakeKeyspaces { get; init; } = static _ => Task.CompletedTask;
}
