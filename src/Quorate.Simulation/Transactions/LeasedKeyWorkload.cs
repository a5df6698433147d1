using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Simulation;

/// <summary>
/// Transactions put, read and delete etcd keys whose leases expire or are revoked meanwhile. Each part must give the
/// results of its trial run (<see cref="TransactionInvariant"/>), and in the end no key may have outlived its lease.
/// </summary>
internal sealed record LeasedKeyWorkload : TransactionWorkload
{
    private const long Seconds = 2;

    private readonly Dictionary<string, (long Id, long GrantedAt)> _leases = []; // The newest one of each keyspace.
    private long _granted;

    /// <inheritdoc/>
    public override string Name => "leased-keys";

    /// <inheritdoc/>
    public override void Settle(SimCluster cluster) => cluster.RunUntil(
        _ => Keyspaces.All(keyspace =>
        {
            ShardId shard = cluster.Created.Find(keyspace)!.Shard;
            using IReadView? view = cluster.LeaderOf(shard)?.Core!.OpenLocalView(shard);
            return view is not null && LeaseQueries.All(view).IsEmpty;
        }),
        TimeSpan.FromSeconds(30));

    /// <inheritdoc/>
    public override void Finish(SimCluster cluster)
    {
        foreach (string keyspace in Keyspaces)
        {
            foreach (string key in Enumerable.Range(0, Keys).Select(KeyOf))
            {
                bool isGone = ValueIn(cluster, keyspace, key).Value is null;
                cluster.Demand(isGone, SimCheck.Histories, $"{key} in {keyspace} has outlived its lease");
            }
        }
    }

    /// <inheritdoc/>
    protected override void Ask(Session session)
    {
        string[] keyspaces = session.Shuffled(Keyspaces);
        long oldest = session.Cluster.Now - (Seconds * 1_000_000);
        if (Array.Find(keyspaces, one => !_leases.ContainsKey(one) || _leases[one].GrantedAt < oldest) is { } bare)
        {
            Grant(session, bare);
        }
        else if (session.Random.Chance(1, 12))
        {
            Revoke(session, keyspaces[0]);
        }
        else
        {
            Commit(session, keyspaces);
        }
    }

    private static string KeyOf(int number) => $"leased/{Text(number)}";

    private void Grant(Session session, string keyspace)
    {
        HistoryOperation operation = Invoke(session.Cluster, "grant");
        var grant = new LeaseGrantRequest { ID = ++_granted, TTL = Seconds };
        _leases[keyspace] = (grant.ID, session.Cluster.Now);
        session.Call(keyspace, Rpcs.LeaseGrant, grant, answer =>
            session.End(operation, answer.Response is null ? CommitFate.Unknown : CommitFate.Committed));
    }

    private void Revoke(Session session, string keyspace)
    {
        HistoryOperation operation = Invoke(session.Cluster, "revoke");
        session.Call(keyspace, Rpcs.LeaseRevoke, new LeaseRevokeRequest { ID = _leases[keyspace].Id }, answer =>
        {
            _leases.Remove(keyspace);
            session.End(operation, answer.Response is null ? CommitFate.Unknown : CommitFate.Committed);
        });
    }

    private void Commit(Session session, string[] keyspaces)
    {
        HistoryOperation operation = Invoke(session.Cluster, "txn");
        var request = new SimTransaction();
        foreach (string keyspace in keyspaces)
        {
            string key = KeyOf(session.Random.Below(Keys));
            _ = session.Random.Below(5) switch
            {
                0 => request.Add(keyspace, new("delete", key)),
                1 or 2 => request.Add(keyspace, new("get", key)),
                _ => request.Add(
                    keyspace, new("put", key, "held", new JsonObject { ["lease"] = _leases[keyspace].Id })),
            };
        }

        session.Commit(request, answer => session.End(operation, answer.Fate));
    }
}
