using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Kafka.Machine.Access;

/// <summary>By which users, roles and ACLs rights are judged.</summary>
/// <param name="IsOn">Whether users are asked for; if not, everybody may do everything.</param>
/// <param name="Users">The revision of users and roles.</param>
/// <param name="Acls">How often ACLs were changed.</param>
public readonly record struct AccessState(bool IsOn, long Users, long Acls)
{
    /// <summary>Reads it from a view, or from the store of the machine.</summary>
    public static AccessState Read(IStoreReader store)
    {
        KvAuthState users = AuthQueries.State(store);
        return new(users.IsEnabled, users.Revision, users.IsEnabled ? (long)ChangesIn(store) : 0);
    }

    /// <summary>ACLs are about to be changed: what was found out by the old ones holds no more.</summary>
    internal static void ChangeAcls(IStoreWriter store)
    {
        var value = new ByteWriter(16);
        value.VarUInt(ChangesIn(store) + 1);
        store.Put(StreamRows.AclChanges, value.Written);
    }

    private static ulong ChangesIn(IStoreReader store) => store.TryGet(StreamRows.AclChanges, out ReadOnlySpan<byte> value) ? new ByteReader(value).VarUInt() : 0;
}
