using System.Globalization;
using Google.Protobuf;
using Quorate.Cli.Tests.Kinds;
using Quorate.Client.Calls;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;

namespace Quorate.Cli.Tests.Etcd;

/// <summary>Revisions and lease ids.</summary>
internal sealed class EtcdIds : IdSample
{
    private static readonly ByteString Key = ByteString.CopyFromUtf8("k");
    private static readonly TimeSpan Time = Eventually.Deadline;

    public override string[] Kinds => ["etcd"];

    /// <summary>Watches the sample's key, and waits until the watch is created.</summary>
    public static async Task<RpcStream<WatchRequest, WatchResponse>> WatchAsync(RpcClient client, long start)
    {
        RpcStream<WatchRequest, WatchResponse> watch = client.OpenStream(Rpcs.Watch, 0);
        await watch.WriteAsync(new WatchRequest { CreateRequest = new() { Key = Key, StartRevision = start } });
        Assert.True((await watch.ReadAsync().WaitAsync(Time))!.Created);
        return watch;
    }

    public override async Task<string[]> WriteAsync(Func<string, KindConnection> to, string value)
    {
        RpcClient client = to("etcd").Rpc;
        var put = new PutRequest { Key = Key, Value = ByteString.CopyFromUtf8(value) };
        long revision = (await client.CallAsync(Rpcs.Put, put, Time)).Header.Revision;
        LeaseGrantResponse lease = await client.CallAsync(Rpcs.LeaseGrant, new LeaseGrantRequest { TTL = 600 }, Time);
        return [$"{revision}", $"lease {lease.ID}"];
    }

    public override async Task<string?> FindAsync(Func<string, KindConnection> to, string id)
    {
        (RpcClient client, long revision) = (to("etcd").Rpc, long.Parse(id, CultureInfo.InvariantCulture));
        try
        {
            var read = new RangeRequest { Key = Key, Revision = revision };
            return Assert.Single((await client.CallAsync(Rpcs.Range, read, Time)).Kvs).Value.ToStringUtf8();
        }
        catch (RpcFailure e) when (e.Message.Contains("required revision", StringComparison.Ordinal))
        {
            // A client that has seen the revision resumes its watch after it.
            await using RpcStream<WatchRequest, WatchResponse> watch = await WatchAsync(client, revision + 1);
            WatchResponse answer = (await watch.ReadAsync().WaitAsync(Time))!;
            return answer.Canceled && answer.CompactRevision > revision ? null : "a watch that goes on";
        }
    }
}
