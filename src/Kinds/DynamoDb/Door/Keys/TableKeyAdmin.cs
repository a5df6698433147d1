using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Keys;
using Quorate.FrontDoors.AccessKeys;
using Quorate.FrontDoors.Common;
using Quorate.StateMachines.Common;

namespace Quorate.DynamoDb.Door.Keys;

/// <summary>Manages the access keys in the first shard.</summary>
internal sealed class TableKeyAdmin() : KeyAdmin(DynamoDbKind.Machine.Name)
{
    protected override List<AccessKey> All(IStoreReader view) => AccessKeyRows.All(view);

    protected override ValueTask<long> PutAsync(KindRequest request, AccessKey key, bool replaces)
    {
        AccessKey? old = AccessKeyRows.Find(request.View, key.Id);
        return old is null || replaces ? ChangeAsync(request, old, key) : throw IdInUse();
    }

    protected override async ValueTask RemoveAsync(KindRequest request, string id) =>
        await ChangeAsync(request, AccessKeyRows.Find(request.View, id), next: null).ConfigureAwait(false);

    private static async ValueTask<long> ChangeAsync(KindRequest request, AccessKey? old, AccessKey? next)
    {
        KvAuthState users = AuthQueries.State(request.View);
        byte[] command = new ChangeAccessKey(old, next, users.IsEnabled, users.Revision).ToBytes();
        TableReply reply = TableReply.Decode((await ProposeAsync(request, command).ConfigureAwait(false)).Span);
        return reply.Status switch
        {
            ReplyStatus.Ok => new ByteReader(reply.Payload.Span).VarInt(),
            ReplyStatus.Stale => throw Outdated(),
            ReplyStatus.TooMany => throw TooMany(),
            _ => throw new KindCommandException($"the keyspace refused the change ({reply.Status})"),
        };
    }
}
