using System.Diagnostics;
using System.Globalization;
using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>Once all is mended: progress, and equal members.</summary>
internal static class Liveness
{
    /// <summary>Time that each member has to serve.</summary>
    public static readonly TimeSpan Bound = Eventually.Deadline;

    /// <summary>Demands that every member runs and has said that it is ready.</summary>
    /// <exception cref="LivenessException">One does not, within <see cref="Bound"/>.</exception>
    public static async Task DemandReadinessAsync(FaultCluster cluster)
    {
        for (int node = 0; node < cluster.Shape.Members; node++)
        {
            if (await cluster.WaitUntilServingAsync(node, Bound, CancellationToken.None)) { continue; }
            throw new LivenessException($"n{node} is not ready {Bound.TotalSeconds} s after the faults have ended.");
        }
    }

    /// <summary>Demands that every member takes a write and a linearizable read.</summary>
    /// <exception cref="LivenessException">One does not, within <see cref="Bound"/>.</exception>
    public static Task DemandAsync(IEnumerable<ServerProcess> servers, Journal journal)
    {
        var watch = Stopwatch.StartNew();
        return Task.WhenAll(servers.Select(server => DemandAsync(server, journal, watch)));
    }

    /// <summary>Demands that all members hold the same keys, values and revisions.</summary>
    /// <exception cref="LivenessException">Two do not.</exception>
    public static Task DemandAgreementAsync(IReadOnlyList<ServerProcess> servers) =>
        DemandAgreementAsync(servers, node => new RpcClient([servers[node].Endpoint], Bound));

    /// <inheritdoc cref="DemandAgreementAsync(IReadOnlyList{ServerProcess})"/>
    public static Task DemandAgreementAsync(FaultCluster cluster) => DemandAgreementAsync(
        [.. cluster.Servers.Take(cluster.Shape.Members)],
        node => cluster.Connect([cluster.AddressOf(node, ServedProtocol.Etcd)], Bound));

    private static async Task DemandAgreementAsync(IReadOnlyList<ServerProcess> servers, Func<int, RpcClient> connect)
    {
        long revision = 0;
        RangeResponse? first = null;
        foreach ((int node, ServerProcess server) in servers.Index())
        {
            // The linearizable read makes the member catch up; the serializable one is answered from what it holds itself.
            RangeResponse now = await AllAsync(server, connect(node), 0, isSerializable: false);
            revision = Math.Max(revision, now.Header.Revision);
        }

        foreach ((int node, ServerProcess server) in servers.Index())
        {
            RangeResponse own = await AllAsync(server, connect(node), revision, isSerializable: true);
            first ??= own;
            if (!own.Kvs.Equals(first.Kvs) || own.Header.Revision != first.Header.Revision)
            {
                throw new LivenessException(string.Create(
                    CultureInfo.InvariantCulture,
                    $"{server.Name} differs from {servers[0].Name} at revision {revision}: {own.Kvs.Count} and {first.Kvs.Count} keys, revisions {own.Header.Revision} and {first.Header.Revision}; first difference: {FirstDifference(own, first)}"));
            }
        }
    }

    private static async Task DemandAsync(ServerProcess server, Journal journal, Stopwatch watch)
    {
        var key = ByteString.CopyFromUtf8("live/" + server.Name);
        while (watch.Elapsed < Bound)
        {
            using var client = new RecordedClient(new GrpcStoreClient([server.Endpoint], TimeSpan.FromSeconds(5)), journal);
            (_, PutResponse? put) = await client.CallAsync<PutResponse>(new PutRequest { Key = key, Value = key });
            if (put is not null && (await client.CallAsync<RangeResponse>(new RangeRequest { Key = key })).Answer is not null) { return; }
            await RealTime.PassAsync(50);
        }

        throw new LivenessException($"{server.Name} does not serve {Bound.TotalSeconds} s after all was mended:\n{server.Log}");
    }

    private static async Task<RangeResponse> AllAsync(
        ServerProcess server, RpcClient connection, long revision, bool isSerializable)
    {
        using RpcClient client = connection;
        var everything = new RangeRequest
        {
            Key = ByteString.CopyFrom(0),
            RangeEnd = ByteString.CopyFrom(0),
            Revision = revision,
            Serializable = isSerializable,
        };
        try
        {
            return await client.CallAsync(Rpcs.Range, everything, Bound);
        }
        catch (RpcFailure e)
        {
            throw new LivenessException($"{server.Name} does not tell what it holds: {e.Message}\n{server.Log}");
        }
    }

    private static string FirstDifference(RangeResponse one, RangeResponse other)
    {
        int at = one.Kvs.Zip(other.Kvs).TakeWhile(pair => pair.First.Equals(pair.Second)).Count();
        return $"{(at < one.Kvs.Count ? one.Kvs[at] : "end")} and {(at < other.Kvs.Count ? other.Kvs[at] : "end")}";
    }
}

/// <summary>The cluster does not do what it must once nothing is in its way.</summary>
internal sealed class LivenessException(string message) : Exception(message);
