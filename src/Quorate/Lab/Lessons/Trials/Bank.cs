using System.Collections.Immutable;
using Quorate.Client;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Lab.Lessons.Trials;

/// <summary>The two accounts of the lesson on two-phase commit and sagas. Each has a keyspace of its own.</summary>
internal static class Bank
{
    public const string From = "lesson-bank-1";
    public const string To = "lesson-bank-2";
    public const string Account = "account";
    public const string Saga = "saga";
    public const long Each = 100;
    public const long Amount = 30;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <summary>Creates a keyspace if necessary, resets its account, and returns a client for it.</summary>
    public static async Task<RpcClient> OpenAsync(ImmutableArray<Uri> nodes, string name, CancellationToken stop)
    {
        using var cluster = new RpcClient(nodes);
        KeyspaceListResponse all =
            await cluster.CallAsync(Rpcs.KeyspaceList, new KeyspaceListRequest(), Patience, stop);
        if (all.Keyspaces.All(one => one.Name != name))
        {
            await cluster.CallAsync(Rpcs.KeyspaceCreate, new KeyspaceCreateRequest { Name = name }, Patience, stop);
        }

        var client = new RpcClient(nodes, keyspace: name);
        await client.CallAsync(Rpcs.AuthStatus, new AuthStatusRequest(), Patience, stop); // Until it is served.
        await client.Typed.Kv.CommitAsync(Txn.Do(Op.Put(Account, Trial.Text(Each)), Op.Delete(Saga)), stop);
        return client;
    }
}
