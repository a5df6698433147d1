using Quorate.Core;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Common;
using Quorate.S3.Machine;
using Quorate.S3.Machine.Index;
using Quorate.StateMachines.Common;

namespace Quorate.S3.Door.Keys;

/// <summary>Manages the access keys in the index.</summary>
internal sealed class IndexKeyAdmin() : KeyAdmin(S3Kind.Machine.Name)
{
    protected override List<AccessKey> All(IStoreReader view) => AccessKeyQueries.All(view);

    protected override async ValueTask<long> PutAsync(KindRequest request, AccessKey key, bool replaces) =>
        (await RunAsync(request, new PutAccessKey(key, replaces)).ConfigureAwait(false)).Time.Wall;

    protected override async ValueTask RemoveAsync(KindRequest request, string id) =>
        await RunAsync(request, new DeleteAccessKey(id)).ConfigureAwait(false);

    private static async ValueTask<IndexReply> RunAsync(KindRequest request, IndexCommand command)
    {
        byte[] bytes = (command with { Caller = new IndexCaller(AccessStamp.Read(request.View), Time: 0) }).ToBytes();
        IndexReply reply = IndexReply.Read((await ProposeAsync(request, bytes).ConfigureAwait(false)).Span);
        return reply.Status switch
        {
            IndexStatus.Ok => reply,
            IndexStatus.AccessChanged => throw Outdated(),
            IndexStatus.AlreadyExists => throw IdInUse(),
            IndexStatus.TooMany => throw TooMany(),
            _ => throw new KindCommandException($"the keyspace refused the change ({reply.Status})"),
        };
    }
}
