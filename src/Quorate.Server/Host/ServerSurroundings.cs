using Quorate.Backup;
using Quorate.Node;
using Quorate.Node.Peers;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Transactions;

namespace Quorate.Host;

/// <summary>Around a server that runs in somebody else's process, or not on the machine as it is. The defaults are those of a process of its own.</summary>
internal sealed record ServerSurroundings
{
    /// <summary>In place of the machine's disk and clock; null: those.</summary>
    public NodeEnvironment? Machine { get; init; }

    /// <summary>
    /// Called before each round of a transaction that the client port has taken. The lab kills there.
    /// </summary>
    public Action<TransactionCommand>? BeforeRound { get; init; }

    /// <summary>Changes the links to other members.</summary>
    public Func<PeerOptions, PeerOptions> Links { get; init; } = static links => links;

    /// <summary>The process is somebody else's: its threads, its memory and its service manager are left alone.</summary>
    public bool IsGuest { get; init; }

    /// <summary>Opens S3-compatible storage. Null: the program has no client for it.</summary>
    public Func<S3Folder, IBackupStore>? OpenBackupStore { get; init; }

    /// <summary>Is told that clients can connect. There may be no leader yet.</summary>
    public Action<NodeRuntime>? Listening { get; init; }

    /// <summary>The AWS region of a seed file that declares none. Default: null, us-east-1.</summary>
    public string? SeedRegion { get; init; }

    /// <summary>Gets a function that resets the cluster without a login, and returns an error or null.</summary>
    public Action<Func<CancellationToken, Task<string?>>>? Resettable { get; init; }

    /// <summary>Is told that it serves: it has caught up, and serves everything that is configured.</summary>
    public Action? Ready { get; init; }
}
