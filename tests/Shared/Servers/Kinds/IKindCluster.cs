using Quorate.Replication;

namespace Quorate.Fixtures;

/// <summary>What a check needs to run on both a <see cref="KindCluster"/> and a <see cref="SimKindCluster"/>.</summary>
internal interface IKindCluster
{
    /// <summary>The log lines of all members. Each begins with the name of its event.</summary>
    IEnumerable<string> Log { get; }

    KindConnection Connect(KindSample kind, string member);

    /// <summary>Calls a function on a member's main loop.</summary>
    Task<T> AskAsync<T>(string member, Func<NodeCore, T> question);

    /// <summary>Sets a keyspace's quota, and waits until all members know it.</summary>
    Task SetQuotaAsync(KindSample kind, long bytes);

    /// <summary>Waits until every member has a replica and all have the same state, and returns its hash.</summary>
    Task<uint> EqualHashAsync(KindSample kind);
}
