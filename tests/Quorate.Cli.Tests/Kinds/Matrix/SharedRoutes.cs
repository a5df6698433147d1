using Quorate.Client.Calls;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Cli.Tests.Kinds.Matrix;

/// <summary>The routes of every kind. One that returns no value gives the secret back if it is served.</summary>
internal static class SharedRoutes
{
    public static IEnumerable<Route> Of(KindSample kind)
    {
        yield return new("protocol read", Need.Read, async visitor =>
        {
            KindConnection client = await visitor.ConnectAsync();
            return async _ => string.Concat(await kind.ReadAsync(client) ?? []);
        });
        yield return new("protocol write", Need.Write, async visitor =>
        {
            KindConnection client = await visitor.ConnectAsync();
            return async secret => await Ledger.SendAsync(kind, client, "w:") is [Answer.Done] ? secret : "";
        });
        yield return new("dump", Need.Admin, DumpAsync);
        yield return Route.Of("metrics", Need.AnyGrant | Need.Metrics, async (visitor, secret) =>
            (await visitor.HttpAsync("/metrics")).Contains($"keyspace=\"{kind.Name}\"", StringComparison.Ordinal)
                ? secret
                : "") with
        {
            IsForwarded = false,
        };
        yield return Route.Of("metrics of the keyspace", Need.AnyGrant | Need.Metrics, async (visitor, secret) =>
            await visitor.HttpAsync($"/keyspaces/{kind.Name}/metrics") is "" ? "" : secret);
        if (kind.TransactionWrite is not { } write) { yield break; }

        // Each user sends another request with the same id.
        yield return Route.Of("transaction write", Need.Write, async (visitor, secret) =>
            await visitor.TransactAsync(write.Replace("t:", $"{visitor.Name}:", StringComparison.Ordinal), secret) is ""
                ? ""
                : secret);
    }

    private static Task<Flow> DumpAsync(Visitor visitor)
    {
        RpcClient client = visitor.Admin();
        return Task.FromResult<Flow>(async secret =>
        {
            // A stream does not log in by itself.
            if (visitor.IsUser) { await client.CallAsync(Rpcs.Status, new StatusRequest(), Eventually.Deadline); }
            await using RpcStream<SnapshotRequest, SnapshotResponse> stream = client.OpenStream(Rpcs.Snapshot, 0);
            await stream.WriteAsync(new SnapshotRequest());
            await stream.CompleteAsync();
            return await stream.ReadAsync() is null ? "" : secret;
        });
    }
}
