using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.S3.Machine.Index;

/// <summary>Identifies the state of the users, roles and access keys by which a door authorized a request.</summary>
/// <param name="IsEnabled">True if authentication is enabled.</param>
/// <param name="Users">The revision of users and roles.</param>
/// <param name="Keys">The revision of access keys.</param>
public readonly record struct AccessStamp(bool IsEnabled, long Users, long Keys)
{
    /// <summary>Reads the stamp of a view.</summary>
    public static AccessStamp Read(IStoreReader view)
    {
        KvAuthState users = AuthQueries.State(view);
        return new(users.IsEnabled, users.Revision, IndexHead.Read(view).KeyRevision);
    }
}

/// <summary>The origin of a command. The default value stands for the cluster itself.</summary>
/// <param name="Access">The command is refused unless this stamp is still current. Null skips that check.</param>
/// <param name="Time">The door's wall clock in Unix milliseconds, or 0. Retention periods start from it.</param>
/// <param name="Invocation">The result of <see cref="InvocationOf"/>, or 0.</param>
public readonly record struct IndexCaller(AccessStamp? Access, long Time, ulong Invocation = 0)
{
    /// <summary>Hashes a user and an amz-sdk-invocation-id with FNV-1a. Returns 0 if the id is empty.</summary>
    public static ulong InvocationOf(ReadOnlySpan<char> user, ReadOnlySpan<char> id)
    {
        const ulong Basis = 14695981039346656037, Prime = 1099511628211;
        if (id.IsEmpty) { return 0; }
        ulong hash = unchecked((Basis ^ (ulong)user.Length) * Prime);
        foreach (char c in user) { hash = unchecked((hash ^ c) * Prime); }
        foreach (char c in id) { hash = unchecked((hash ^ c) * Prime); }
        return Math.Max(1, hash);
    }

    internal static IndexCaller Read(ref ByteReader from) =>
        new(from.Bool() ? new AccessStamp(from.Bool(), from.VarInt(), from.VarInt()) : null,
            from.Time(), from.VarUInt());

    /// <summary>True if an earlier attempt of the same call wrote the version.</summary>
    internal bool Wrote(ObjectVersion version) => Invocation != 0 && version.Invocation == Invocation;

    internal void Write(ByteWriter to)
    {
        to.Bool(Access is not null);
        if (Access is { } stamp)
        {
            to.Bool(stamp.IsEnabled);
            to.VarInt(stamp.Users);
            to.VarInt(stamp.Keys);
        }

        to.Number(Math.Clamp(Time, 0, IndexLimits.Milliseconds));
        to.VarUInt(Invocation);
    }
}
