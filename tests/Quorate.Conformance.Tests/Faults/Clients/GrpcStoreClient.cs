using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>Our own gRPC client.</summary>
internal sealed class GrpcStoreClient(RpcClient client, TimeSpan patience) : IStoreClient
{
    public GrpcStoreClient(IEnumerable<Uri> endpoints, TimeSpan patience)
        : this(new RpcClient(endpoints, patience), patience)
    {
    }

    public string Name => "quorate";

    public Client.QuorateClient Typed => client.Typed;

    public async Task<IMessage> CallAsync(IMessage request)
    {
        try
        {
            return request switch
            {
                PutRequest put => await client.CallAsync(Rpcs.Put, put, patience),
                RangeRequest range => await client.CallAsync(Rpcs.Range, range, patience),
                DeleteRangeRequest delete => await client.CallAsync(Rpcs.DeleteRange, delete, patience),
                TxnRequest txn => await client.CallAsync(Rpcs.Txn, txn, patience),
                CompactionRequest compaction => await client.CallAsync(Rpcs.Compact, compaction, patience),
                _ => throw new ArgumentException($"{request.GetType().Name} is not known here", nameof(request)),
            };
        }
        catch (RpcFailure e)
        {
            throw new CallFailedException(e.Message, Refusals.MayHaveHappened(e), e);
        }
    }

    public void Dispose() => client.Dispose();
}
