using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.StateMachines.KeyValue;

// Commands about users, and the envelope that says who sends a command.
public abstract partial record KvCommand
{
    /// <summary>A command about users, roles or tokens.</summary>
    public abstract record Auth : KvCommand
    {
        private protected Auth()
        {
        }

        /// <summary>Returns the command's payload with a sender.</summary>
        public ReadOnlyMemory<byte> From(in KvCaller caller)
        {
            var writer = new ByteWriter();
            EncodeFrom(writer, caller, []);
            Encode(writer);
            return writer.WrittenMemory;
        }
    }

    /// <summary>From now on requests are judged by who sends them. Refused without a user root that has the role root.</summary>
    public sealed record AuthEnable : Auth;

    /// <summary>From now on anybody may do anything. All tokens end.</summary>
    public sealed record AuthDisable : Auth;

    /// <summary>Adds a user without roles.</summary>
    /// <param name="Name">Who.</param>
    /// <param name="Password">See <see cref="KvUser.Password"/>.</param>
    /// <param name="HasPassword">See <see cref="KvUser.HasPassword"/>.</param>
    public sealed record UserAdd(string Name, ReadOnlyMemory<byte> Password, bool HasPassword) : Auth;

    /// <summary>Removes a user. Its tokens end.</summary>
    /// <param name="Name">Who.</param>
    public sealed record UserDelete(string Name) : Auth;

    /// <summary>Changes a user's password. Its tokens end. A user without a password stays so.</summary>
    /// <param name="Name">Who.</param>
    /// <param name="Password">See <see cref="KvUser.Password"/>.</param>
    public sealed record UserSetPassword(string Name, ReadOnlyMemory<byte> Password) : Auth;

    /// <summary>Changes a user's password, and keeps its access keys.</summary>
    /// <param name="Name">The user.</param>
    /// <param name="Password">See <see cref="KvUser.Password"/>.</param>
    /// <param name="Replaced">The command is refused unless the present password has this revision. 0: any.</param>
    /// <param name="KeepsOldUntil">As <see cref="OldPassword.Until"/>. With 0, all sessions of the user end.</param>
    /// <param name="Verifiers">The new password in the forms of other kinds.</param>
    public sealed record PasswordChange(
        string Name, ReadOnlyMemory<byte> Password, long Replaced, long KeepsOldUntil,
        ImmutableArray<(int Machine, ReadOnlyMemory<byte> Verifier)> Verifiers) : Auth
    {
        internal static PasswordChange Read(ref ByteReader from)
        {
            var change = new PasswordChange(from.Text(), from.Bytes().ToArray(), from.VarInt(), from.VarInt(), []);
            List<(int, ReadOnlyMemory<byte>)> verifiers = [];
            for (int n = from.ReadCount(from.Remaining / 2); n > 0; n--)
            {
                verifiers.Add((from.ReadCount(ClusterUsers.OfOldPassword - 1), from.Bytes().ToArray()));
            }

            return change with { Verifiers = [.. verifiers] };
        }

        internal void Write(ByteWriter to)
        {
            to.Text(Name);
            to.Bytes(Password.Span);
            to.VarInt(Replaced);
            to.VarInt(KeepsOldUntil);
            to.VarUInt((ulong)Verifiers.Length);
            foreach ((int machine, ReadOnlyMemory<byte> verifier) in Verifiers)
            {
                to.VarUInt((ulong)machine);
                to.Bytes(verifier.Span);
            }
        }
    }

    /// <summary>Removes a user's old password, and ends the sessions that were opened with it.</summary>
    /// <param name="Name">The user.</param>
    /// <param name="Revision">The command is refused unless the old password has this revision.</param>
    public sealed record PasswordRetire(string Name, long Revision) : Auth;

    /// <summary>Changes one of the <see cref="ClusterKeys"/>. Only for the default keyspace.</summary>
    /// <param name="Key">The key. Its user may send the command without the role root.</param>
    /// <param name="Action">What to do with it.</param>
    public sealed record AccessKeySet(AccessKey Key, KeyAction Action) : Auth;

    /// <summary>Gives a user a role. One that it has already changes nothing.</summary>
    /// <param name="User">Who.</param>
    /// <param name="Role">What; "root" need not exist.</param>
    public sealed record UserGrantRole(string User, string Role) : Auth;

    /// <summary>Takes a role from a user.</summary>
    /// <param name="User">From whom.</param>
    /// <param name="Role">What.</param>
    public sealed record UserRevokeRole(string User, string Role) : Auth;

    /// <summary>Adds a role that may do nothing.</summary>
    /// <param name="Name">Its name.</param>
    public sealed record RoleAdd(string Name) : Auth;

    /// <summary>Removes a role, from all users too.</summary>
    /// <param name="Name">Its name.</param>
    public sealed record RoleDelete(string Name) : Auth;

    /// <summary>Lets a role do something. A permission for the very same keys is replaced.</summary>
    /// <param name="Name">The role.</param>
    /// <param name="Permission">What it may do.</param>
    public sealed record RoleGrant(string Name, KvPermission Permission) : Auth;

    /// <summary>Takes back the permission for just these keys.</summary>
    /// <param name="Name">The role.</param>
    /// <param name="Key">As it was granted.</param>
    /// <param name="RangeEnd">As it was granted.</param>
    public sealed record RoleRevoke(string Name, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> RangeEnd) : Auth;

    /// <summary>Makes a token good. From a door that has compared the password; refused if it was changed since.</summary>
    /// <param name="User">Whose it is.</param>
    /// <param name="PasswordRevision">Of the password that was compared.</param>
    /// <param name="Hash">SHA-256 of the token, which itself is nowhere stored.</param>
    /// <param name="LifeMilliseconds">How long it is good without a renewal.</param>
    public sealed record TokenAdd(string User, long PasswordRevision, ReadOnlyMemory<byte> Hash, long LifeMilliseconds) : Auth;

    /// <summary>Keeps a token good for longer: it was used. One that is not there any more stays so.</summary>
    /// <param name="Hash">See <see cref="TokenAdd"/>.</param>
    /// <param name="LifeMilliseconds">How long it is good from now on, at least.</param>
    public sealed record TokenRenew(ReadOnlyMemory<byte> Hash, long LifeMilliseconds) : Auth;

    /// <summary>Replaces a role's grant for the same keyspace and scope. Only for the default keyspace.</summary>
    /// <param name="Role">The role.</param>
    /// <param name="Grant">With <see cref="KeyspaceRight.None"/>, the command revokes the grant.</param>
    public sealed record KeyspaceGrantSet(string Role, KeyspaceGrant Grant) : Auth;

    /// <summary>Adds or removes one of the <see cref="PublicBuckets"/>. Only for the default keyspace.</summary>
    /// <param name="Keyspace">The name of a keyspace, which need not exist.</param>
    /// <param name="Bucket">The name of a bucket, which need not exist.</param>
    /// <param name="IsPublic">True to add it.</param>
    public sealed record PublicBucketSet(string Keyspace, string Bucket, bool IsPublic) : Auth;

    /// <summary>Locks or unlocks the cluster. Locking enables authentication.</summary>
    /// <param name="IsLocked">True to lock it.</param>
    /// <param name="Released">The <see cref="KeyspaceList.LockVersion"/> that an unlock releases.</param>
    public sealed record ClusterLock(bool IsLocked, ulong Released = 0) : Auth;

    /// <summary>Stores the password of a user of the default keyspace in the form that another kind needs.</summary>
    /// <param name="User">The user.</param>
    /// <param name="Password">The stored hash of the same password. If that has changed, nothing is stored.</param>
    /// <param name="Machine">The id of the kind.</param>
    /// <param name="Verifier">The password in the form of that kind.</param>
    public sealed record VerifierSet(
        string User, ReadOnlyMemory<byte> Password, int Machine, ReadOnlyMemory<byte> Verifier) : Auth;

    /// <summary>Replaces parts of a keyspace's copy of the cluster's users, and its copy of the lock.</summary>
    /// <param name="Mark">The new mark. The command is refused unless its sequence number is the next one.</param>
    /// <param name="Previous">The digest that the keyspace must have.</param>
    /// <param name="Parts">A bit for each part that is replaced.</param>
    /// <param name="Users">All users of those parts.</param>
    /// <param name="Roles">All roles of those parts.</param>
    public sealed record UsersCopy(
        AccessVersion Mark, UInt128 Previous, ulong Parts, ImmutableArray<CopiedUser> Users,
        ImmutableArray<CopiedRole> Roles) : Auth
    {
        /// <summary>All access keys of those parts.</summary>
        public ImmutableArray<AccessKey> Keys { get; init; } = [];

        internal static UsersCopy Read(ref ByteReader reader)
        {
            (AccessVersion mark, UInt128 previous) = (AccessVersion.Read(ref reader), new(reader.U64(), reader.U64()));
            ulong parts = reader.U64();
            (List<CopiedUser> users, List<CopiedRole> roles) = ([], []);
            for (int n = reader.ReadCount(reader.Remaining / 4); n > 0; n--) { users.Add(CopiedUser.Read(ref reader)); }
            for (int n = reader.ReadCount(reader.Remaining / 2); n > 0; n--) { roles.Add(CopiedRole.Read(ref reader)); }
            List<AccessKey> keys = [];
            if (reader.Remaining > 0)
            {
                for (int n = reader.ReadCount(reader.Remaining / 5); n > 0; n--)
                {
                    keys.Add(AccessKey.Read(ref reader));
                }

                for (int i = 0; i < users.Count; i++)
                {
                    if (reader.Bool()) { users[i] = users[i] with { History = PasswordHistory.Read(ref reader) }; }
                }
            }

            return new(mark, previous, parts, [.. users], [.. roles]) { Keys = [.. keys] };
        }

        internal void Write(ByteWriter writer)
        {
            Mark.Write(writer);
            writer.U64((ulong)(Previous >> 64));
            writer.U64((ulong)(Previous & ulong.MaxValue));
            writer.U64(Parts);
            writer.VarUInt((ulong)Users.Length);
            foreach (CopiedUser user in Users) { user.Write(writer); }
            writer.VarUInt((ulong)Roles.Length);
            foreach (CopiedRole role in Roles) { role.Write(writer); }
            if (Keys.IsEmpty && Users.All(static user => user.History is null)) { return; }
            writer.VarUInt((ulong)Keys.Length);
            foreach (AccessKey key in Keys) { key.Write(writer); }
            foreach (CopiedUser user in Users)
            {
                writer.Bool(user.History is not null);
                user.History?.Write(writer);
            }
        }
    }

    /// <summary>Says whether the cluster's users count while the keyspace requires a login by itself.</summary>
    /// <param name="IsTrusted">True if they do.</param>
    public sealed record TrustSet(bool IsTrusted) : Auth;

    /// <summary>Sets <see cref="KeyspaceList.LockVersion"/> in the cluster's records.</summary>
    /// <param name="Expected">The command is refused unless this is the present value.</param>
    /// <param name="LockId">The new value.</param>
    public sealed record KeyspacesLock(ulong Expected, ulong LockId) : KvCommand;

    /// <summary>True if a payload is a command about users. Those work on a full disk.</summary>
    internal static bool IsAboutUsers(ReadOnlySpan<byte> payload) =>
        KindOf(payload) is >= Kind.AuthEnable and <= Kind.AccessKeySet;

    /// <summary>
    /// True if what a client may do by this command is decided where it is applied, or by the leader that judges it, so that it must say who sends it. The others are the
    /// cluster's own.
    /// </summary>
    /// <param name="payload">The payload of a command without a sender.</param>
    public static bool NeedsSender(ReadOnlySpan<byte> payload) =>
        KindOf(payload) is not (Kind.TokenAdd or Kind.TokenRenew or Kind.MemberPublish or Kind.MemberSeed);

    /// <summary>Appends a command's payload with its sender around it.</summary>
    /// <param name="writer">Gets the payload appended.</param>
    /// <param name="caller">Who sends it.</param>
    /// <param name="command">The payload of a command without a sender.</param>
    public static void EncodeFrom(ByteWriter writer, in KvCaller caller, ReadOnlySpan<byte> command)
    {
        writer.U8(Format);
        writer.U8((byte)Kind.From);
        writer.U8((byte)caller.Credential);
        writer.VarUInt(unchecked((ulong)caller.Revision));
        writer.Text(caller.User);
        writer.Raw(command);
    }

    /// <summary>Takes the sender off a payload.</summary>
    /// <param name="payload">The payload.</param>
    /// <param name="caller">Who sends it; nobody if the payload does not say.</param>
    /// <returns>The command's own payload; empty, hence no command, if the envelope is broken.</returns>
    internal static ReadOnlySpan<byte> Unwrap(ReadOnlySpan<byte> payload, out KvCaller caller)
    {
        caller = KvCaller.Nobody;
        if (payload is not [Format, (byte)Kind.From, ..]) { return payload; }
        var reader = new ByteReader(payload[2..]);
        caller = new KvCaller((KvCredential)reader.U8(), Revision: unchecked((long)reader.VarUInt()), User: reader.Text());
        return reader.Raw(reader.Remaining);
    }

    private static void WriteAuth(ByteWriter writer, Auth command)
    {
        switch (command)
        {
            case AuthEnable:
                writer.U8((byte)Kind.AuthEnable);
                break;
            case AuthDisable:
                writer.U8((byte)Kind.AuthDisable);
                break;
            case UserAdd add:
                writer.U8((byte)Kind.UserAdd);
                writer.Text(add.Name);
                writer.Bytes(add.Password.Span);
                writer.Bool(add.HasPassword);
                break;
            case UserDelete delete:
                writer.U8((byte)Kind.UserDelete);
                writer.Text(delete.Name);
                break;
            case UserSetPassword set:
                writer.U8((byte)Kind.UserSetPassword);
                writer.Text(set.Name);
                writer.Bytes(set.Password.Span);
                break;
            case PasswordChange change:
                writer.U8((byte)Kind.PasswordChange);
                change.Write(writer);
                break;
            case PasswordRetire retire:
                writer.U8((byte)Kind.PasswordRetire);
                writer.Text(retire.Name);
                writer.VarInt(retire.Revision);
                break;
            case AccessKeySet set:
                writer.U8((byte)Kind.AccessKeySet);
                set.Key.Write(writer);
                writer.U8((byte)set.Action);
                break;
            case UserGrantRole grant:
                writer.U8((byte)Kind.UserGrantRole);
                writer.Text(grant.User);
                writer.Text(grant.Role);
                break;
            case UserRevokeRole revoke:
                writer.U8((byte)Kind.UserRevokeRole);
                writer.Text(revoke.User);
                writer.Text(revoke.Role);
                break;
            case RoleAdd add:
                writer.U8((byte)Kind.RoleAdd);
                writer.Text(add.Name);
                break;
            case RoleDelete delete:
                writer.U8((byte)Kind.RoleDelete);
                writer.Text(delete.Name);
                break;
            case RoleGrant grant:
                writer.U8((byte)Kind.RoleGrant);
                writer.Text(grant.Name);
                writer.VarInt((int)grant.Permission.Type);
                writer.Bytes(grant.Permission.Key.Span);
                writer.Bytes(grant.Permission.RangeEnd.Span);
                break;
            case RoleRevoke revoke:
                writer.U8((byte)Kind.RoleRevoke);
                writer.Text(revoke.Name);
                writer.Bytes(revoke.Key.Span);
                writer.Bytes(revoke.RangeEnd.Span);
                break;
            case TokenAdd add:
                writer.U8((byte)Kind.TokenAdd);
                writer.Text(add.User);
                writer.VarUInt(unchecked((ulong)add.PasswordRevision));
                writer.Bytes(add.Hash.Span);
                writer.VarInt(add.LifeMilliseconds);
                break;
            case TokenRenew renew:
                writer.U8((byte)Kind.TokenRenew);
                writer.Bytes(renew.Hash.Span);
                writer.VarInt(renew.LifeMilliseconds);
                break;
            case KeyspaceGrantSet set:
                writer.U8((byte)Kind.KeyspaceGrantSet);
                writer.Text(set.Role);
                set.Grant.Write(writer);
                break;
            case PublicBucketSet set:
                writer.U8((byte)Kind.PublicBucketSet);
                writer.Text(set.Keyspace);
                writer.Text(set.Bucket);
                writer.Bool(set.IsPublic);
                break;
            case ClusterLock change:
                writer.U8((byte)Kind.ClusterLock);
                writer.Bool(change.IsLocked);
                writer.U64(change.Released);
                break;
            case VerifierSet set:
                writer.U8((byte)Kind.VerifierSet);
                writer.Text(set.User);
                writer.Bytes(set.Password.Span);
                writer.VarUInt((ulong)set.Machine);
                writer.Bytes(set.Verifier.Span);
                break;
            case UsersCopy copy:
                writer.U8((byte)Kind.UsersCopy);
                copy.Write(writer);
                break;
            case TrustSet set:
                writer.U8((byte)Kind.TrustSet);
                writer.Bool(set.IsTrusted);
                break;
            default:
                throw Invariant.Unreachable(command);
        }
    }

    private static Auth? ReadAuth(Kind kind, ref ByteReader reader, ReadOnlyMemory<byte> payload) => kind switch
    {
        Kind.AuthEnable => new AuthEnable(),
        Kind.AuthDisable => new AuthDisable(),
        Kind.UserAdd => new UserAdd(reader.Text(), Bytes(ref reader, payload), reader.Bool()),
        Kind.UserDelete => new UserDelete(reader.Text()),
        Kind.UserSetPassword => new UserSetPassword(reader.Text(), Bytes(ref reader, payload)),
        Kind.PasswordChange => PasswordChange.Read(ref reader),
        Kind.PasswordRetire => new PasswordRetire(reader.Text(), reader.VarInt()),
        Kind.AccessKeySet => new AccessKeySet(AccessKey.Read(ref reader), (KeyAction)reader.U8()),
        Kind.UserGrantRole => new UserGrantRole(reader.Text(), reader.Text()),
        Kind.UserRevokeRole => new UserRevokeRole(reader.Text(), reader.Text()),
        Kind.RoleAdd => new RoleAdd(reader.Text()),
        Kind.RoleDelete => new RoleDelete(reader.Text()),
        Kind.RoleGrant => new RoleGrant(
            reader.Text(),
            new KvPermission((KvPermissionType)Int32(ref reader), Bytes(ref reader, payload), Bytes(ref reader, payload))),
        Kind.RoleRevoke => new RoleRevoke(reader.Text(), Bytes(ref reader, payload), Bytes(ref reader, payload)),
        Kind.TokenAdd => new TokenAdd(reader.Text(), unchecked((long)reader.VarUInt()), Bytes(ref reader, payload), reader.VarInt()),
        Kind.TokenRenew => new TokenRenew(Bytes(ref reader, payload), reader.VarInt()),
        Kind.KeyspaceGrantSet => new KeyspaceGrantSet(reader.Text(), KeyspaceGrant.Read(ref reader)),
        Kind.PublicBucketSet => new PublicBucketSet(reader.Text(), reader.Text(), reader.Bool()),
        Kind.ClusterLock => new ClusterLock(reader.Bool(), reader.U64()),
        Kind.VerifierSet => new VerifierSet(
            reader.Text(), Bytes(ref reader, payload), reader.ReadCount(int.MaxValue), Bytes(ref reader, payload)),
        Kind.UsersCopy => UsersCopy.Read(ref reader),
        Kind.TrustSet => new TrustSet(reader.Bool()),
        _ => null,
    };
}
