using Quorate.Core;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Common;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Keys;
using Quorate.StateMachines.Common;

namespace Quorate.DynamoDb.Door.Keys;

/// <summary>Manages the access keys in the first shard.</summary>
internal sealed class TableKeyAdmin() : KeyTableAdmin(DynamoDbKind.Machine.Name, ChangeAccessKey.Keys)
{
    protected override async ValueTask<long> ChangeAsync(KindRequest request, AccessKeyChange change)
    {
        byte[] command = new ChangeAccessKey(change).ToBytes();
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
