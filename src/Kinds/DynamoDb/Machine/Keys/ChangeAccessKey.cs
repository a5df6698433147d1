using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.DynamoDb.Machine.Keys;

/// <summary>Stores or deletes an access key. The status is Stale if the door has judged an older state.</summary>
/// <param name="Old">The key that the door has seen under the id, or null.</param>
/// <param name="New">The key to store, or null to delete the old one.</param>
/// <param name="IsEnabled">True if the door has seen authentication enabled.</param>
/// <param name="Users">The revision of users and roles that the door has seen.</param>
public sealed record ChangeAccessKey(AccessKey? Old, AccessKey? New, bool IsEnabled, long Users) : TableCommand
{
    internal override CommandCode Code => CommandCode.ChangeAccessKey;

    internal static ChangeAccessKey Read(ref ByteReader from) =>
        new(from.Optional(AccessKey.Read), from.Optional(AccessKey.Read), from.Bool(), from.VarInt());

    internal override void WriteFields(ByteWriter to)
    {
        to.Optional(Old, static (key, writer) => key.Write(writer));
        to.Optional(New, static (key, writer) => key.Write(writer));
        to.Bool(IsEnabled);
        to.VarInt(Users);
    }

    internal override TableReply Apply(TableState state)
    {
        if ((New ?? Old)?.Id is not { Length: > 0 } id) { return new(ReplyStatus.Malformed); }
        KvAuthState users = AuthQueries.State(state.Store);
        AccessKey? found = AccessKeyRows.Find(state.Store, id);
        if ((users.IsEnabled, users.Revision, found?.User, found?.Secret) != (IsEnabled, Users, Old?.User, Old?.Secret))
        {
            return new(ReplyStatus.Stale);
        }

        if (Old is null && TableRows.All(state.Store, RowKind.AccessKey).Count >= AccessKey.MaxCount)
        {
            return new(ReplyStatus.TooMany);
        }

        if (New is null) { state.Store.Delete(AccessKeyRows.Row(id)); }
        else { state.Store.Put(AccessKeyRows.Row(id), Fields.Encode((New with { Created = state.Wall }).Write)); }
        return TableReply.Ok with { Payload = Fields.Encode(to => to.VarInt(state.Wall)) };
    }
}
