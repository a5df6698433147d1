using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.DynamoDb.Machine.Keys;

/// <summary>Stores or deletes an access key. The status is Stale if the door has judged an older state.</summary>
/// <param name="Change">The change.</param>
public sealed record ChangeAccessKey(AccessKeyChange Change) : TableCommand
{
    /// <summary>The access keys. Like the users, they are rows of the keyspace's first shard.</summary>
    public static AccessKeyTable Keys { get; } = new(TableRows.InShard(RowKind.AccessKey));

    internal override CommandCode Code => CommandCode.ChangeAccessKey;

    internal static ChangeAccessKey Read(ref ByteReader from) => new(AccessKeyChange.Read(ref from));

    internal override void WriteFields(ByteWriter to) => Change.Write(to);

    internal override TableReply Apply(TableState state) => Keys.Apply(state.Store, Change, state.Wall) switch
    {
        KeyChangeResult.Done => TableReply.Ok with { Payload = Fields.Encode(to => to.VarInt(state.Wall)) },
        KeyChangeResult.Stale => new(ReplyStatus.Stale),
        KeyChangeResult.TooMany => new(ReplyStatus.TooMany),
        _ => new(ReplyStatus.Malformed),
    };
}
