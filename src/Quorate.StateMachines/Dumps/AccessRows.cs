using System.Buffers.Binary;
using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.StateMachines;

/// <summary>What the rows of a dump say about access to their keyspace.</summary>
[Flags]
public enum DumpedAccess
{
    /// <summary>The keyspace was open, and had no users.</summary>
    None = 0,

    /// <summary>It had users, roles, access keys, or ACLs or policies that allow something.</summary>
    Credentials = 1,

    /// <summary>It had enabled authentication.</summary>
    OwnLogin = 2,

    /// <summary>The users of its protocol required a login.</summary>
    ProtocolLogin = 4,

    /// <summary>It relied on the cluster's users, as under the lock.</summary>
    ClusterLogin = 8,

    /// <summary>All reasons for which it required a login.</summary>
    AnyLogin = OwnLogin | ProtocolLogin | ClusterLogin,
}

/// <summary>How a restore that leaves credentials out treats the keyspace's authentication.</summary>
public enum RestoredLogin
{
    /// <summary>The target keeps its setting and its users.</summary>
    Untouched,

    /// <summary>The keyspace is like a new one: only the cluster's lock protects it.</summary>
    AsNew,

    /// <summary>The keyspace requires a login, and admits the cluster's users by their present grants.</summary>
    Closed,
}

/// <summary>
/// Knows which rows of a dump hold credentials or rights. This class covers the users that every kind has, and a kind
/// with further such rows derives from it. Only the client of a restore uses it, so its rules need no feature level.
/// </summary>
public class AccessRows
{
    private const long FirstChange = 2; // The revision of users starts at 1.

    /// <summary>Identifies the user root by its salt. Returns 0 for any other well-formed row.</summary>
    public static ulong RootOf(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value) =>
        AuthStore.ReadRoot(row, value) is { } root ? IdOf(root) : 0;

    /// <summary>Returns the <see cref="RootOf"/> of a keyspace that has never had another one, or else 0.</summary>
    public static ulong InitialRoot(IStoreReader view) =>
        AuthQueries.User(view, KvUser.Root) is { PasswordRevision: FirstChange } root ? IdOf(root) : 0;

    /// <summary>Returns the <see cref="RootOf"/> of a keyspace, or 0 if it has no root.</summary>
    public static ulong CurrentRoot(IStoreReader view) =>
        AuthQueries.User(view, KvUser.Root) is { } root ? IdOf(root) : 0;

    /// <summary>The feature level that a well-formed row of the shared users needs.</summary>
    public static int LevelOf(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value) => AuthStore.LevelOf(row, value);

    /// <summary>Says what a well-formed row means for access.</summary>
    public virtual DumpedAccess Inspect(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value)
    {
        if (row is not [AuthStore.StateKind])
        {
            return AuthStore.IsDumped(row) || Strip(row, value) is not null ? DumpedAccess.Credentials : default;
        }

        KvAuthState state = AuthStore.ReadState(EmptyStore.Instance, value);
        return state.IsEnabled ? DumpedAccess.OwnLogin : state.TrustsCluster ? DumpedAccess.ClusterLogin : default;
    }

    /// <summary>Writes what is left of a well-formed row without credentials and rights.</summary>
    public void Put(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value, RestoredLogin login, IStoreWriter to)
    {
        ArgumentNullException.ThrowIfNull(to);
        if (row is [AuthStore.StateKind] && login == RestoredLogin.AsNew)
        {
            KvAuthState state = AuthStore.ReadState(EmptyStore.Instance, value);
            if (state.Trust != ClusterTrust.Agreed) { to.Put(row, value); }
            else { AuthStore.WriteState(to, state with { Trust = ClusterTrust.None }); }
        }
        else if (!AuthStore.IsDumped(row) && Strip(row, value) is var rest and not [])
        {
            to.Put(row, rest is null ? value : rest);
        }
    }

    /// <summary>Writes the last rows of the first shard for <see cref="RestoredLogin.Closed"/>.</summary>
    /// <param name="dumped">What <see cref="Inspect"/> has found in all rows.</param>
    /// <param name="to">Gets the rows.</param>
    public void Close(DumpedAccess dumped, IStoreWriter to)
    {
        bool isClosed = (dumped & DumpedAccess.AnyLogin) != DumpedAccess.OwnLogin && CloseProtocol(to);
        var state = new KvAuthState(!isClosed || dumped.HasFlag(DumpedAccess.OwnLogin), Revision: 1, TokensSince: 0);
        AuthStore.WriteState(to, state with { Trust = ClusterTrust.Agreed });
    }

    /// <summary>Returns null for a row of the kind that stays, no bytes to drop it, or else its new value.</summary>
    /// <remarks>A rule that denies something must stay, because dropping it would widen access.</remarks>
    protected virtual byte[]? Strip(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value) => null;

    /// <summary>Makes the users of the kind's protocol admit no client. False if it has no such users.</summary>
    protected virtual bool CloseProtocol(IStoreWriter store) => false;

    private static ulong IdOf(KvUser user) => BinaryPrimitives.ReadUInt64LittleEndian(user.Binding.Span) | 1;
}

/// <summary>For a kind whose only credentials of its own are access keys.</summary>
/// <param name="keys">The kind's access keys.</param>
internal sealed class AccessKeyRows(AccessKeyTable keys) : AccessRows
{
    /// <inheritdoc/>
    protected override byte[]? Strip(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value) => keys.HasRow(row) ? [] : null;
}
