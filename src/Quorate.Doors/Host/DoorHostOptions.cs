using Quorate.Doors.Audit;
using Quorate.Doors.Common;
using Quorate.Doors.Limits;
using Quorate.Doors.Traces;
using Quorate.Node;
using Quorate.Node.Health;
using Quorate.Node.Tls;

namespace Quorate.Doors.Host;

/// <summary>Limits on connections, whatever is spoken on them. Read once, when the server starts.</summary>
public sealed record DoorHostOptions
{
    /// <summary>What is shown and asked for on ports with TLS. Needed if there are any.</summary>
    public CertificateReloader? Tls { get; init; }

    /// <summary>Takes the requests that are traced. Default: none is.</summary>
    public RequestTraces? Traces { get; init; }

    /// <summary>Takes the failures of the threads and tasks that serve sockets. Default: none.</summary>
    public Supervisor Supervisor { get; init; } = Supervisor.None;

    /// <summary>The clock of the member's timers.</summary>
    public MemberClock Time { get; init; } = MemberClock.Real;

    /// <summary>Most connections open at once on one port; more are closed at once. Default: 10,000, as Redis' maxclients.</summary>
    public int MaxConnections { get; init; } = 10_000;

    /// <summary>Time for a new connection to show which protocol it speaks, where there are several, and for its TLS handshake. Default: 10 s; real clients speak at once.</summary>
    public TimeSpan FirstBytesTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Time that <see cref="DoorHost.StopAsync"/> gives requests in flight. Default: 8 s, one more than the node gives a request.</summary>
    public TimeSpan DrainTimeout { get; init; } = TimeSpan.FromSeconds(8);

    /// <summary>
    /// Replaces <see cref="DrainTimeout"/> while uploads or downloads are in progress. With the 15 s that the node may
    /// need afterwards, it fits the 60 s that the files in deploy/ give a shutdown.
    /// </summary>
    internal TimeSpan TransferTimeout { get; init; } = TimeSpan.FromSeconds(40);

    /// <summary>
    /// Until this succeeds, only the ports for metrics and health checks serve. Other connections wait for
    /// <see cref="FirstBytesTimeout"/>, and are then closed.
    /// </summary>
    internal Task Opened { get; init; } = Task.CompletedTask;

    /// <summary>The connections that all ports share.</summary>
    internal long TotalConnections { get; init; } = ConnectionBudget.OfProcess();

    /// <summary>The heap from which the limits for input and for forwarded connections follow.</summary>
    internal long HeapBytes { get; init; } = ServerMemory.Available;

    /// <summary>Counts and limits the connections of keyspaces. Default: null, they are not counted.</summary>
    internal KeyspaceThrottles? Throttles { get; init; }

    /// <summary>The AWS services of all doors. They are a feature of each client's connection.</summary>
    internal AwsService[] AwsServices { get; init; } = [];

    /// <summary>The budget against which connections count. Default: null, they do not count.</summary>
    internal RequestMemory? Memory { get; init; }

    /// <summary>The audit log of all doors. The host closes it after them.</summary>
    internal AuditLog Audit { get; init; } = AuditLog.None;

    /// <summary>The value of <c>--bcrypt-cost</c>. A login with an unknown name costs as much as any other.</summary>
    internal int PasswordCost { get; init; } = PasswordForm.DefaultCost;

    /// <summary>Measures how long a connection to another member has been silent or idle.</summary>
    internal TimeProvider CallClock { get => field ?? Time.Connections; init; }

    /// <summary>Says what is wrong with these options, in the operator's words. Empty if nothing is.</summary>
    public IEnumerable<string> Problems()
    {
        if (MaxConnections < 1) { yield return $"doors.maxConnections is {MaxConnections}; the minimum is 1."; }
        if (FirstBytesTimeout <= TimeSpan.Zero || FirstBytesTimeout > TimeSpan.FromHours(1))
        {
            yield return $"doors.firstBytesTimeout is {FirstBytesTimeout}; it must be more than 0 and at most 1 hour.";
        }

        if (DrainTimeout < TimeSpan.Zero || DrainTimeout > TimeSpan.FromHours(1))
        {
            yield return $"doors.drainTimeout is {DrainTimeout}; it must be from 0 to 1 hour.";
        }
    }
}
