using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Kafka.Machine.Access;

/// <summary>
/// Sets or deletes what a user logs in with by one mechanism; a user who is not there is added, as Kafka's tools expect. user | mechanism u8 | the secret as a password that has
/// only that one, or nothing to delete it. Reply: error u16.
/// </summary>
public static class ChangeScram
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x43;

    /// <summary>Writes the command.</summary>
    /// <param name="to">Gets it.</param>
    /// <param name="user">His name.</param>
    /// <param name="mechanism">Which one.</param>
    /// <param name="secret">Null: delete it.</param>
    public static void Write(ByteWriter to, string user, ScramMechanism mechanism, ScramSecret? secret)
    {
        to.U8(Number);
        to.Text(user);
        to.U8((byte)mechanism);
        to.Bytes(ScramSecret.WriteAll(secret is null ? [] : [secret]));
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        string name = command.Text();
        var mechanism = (ScramMechanism)command.U8();
        ScramSecret? secret = ScramSecret.ReadAll(command.Bytes()).FirstOrDefault();
        reply.U16((ushort)(command.AtEnd ? Do(name, mechanism, secret, state) : StreamError.InvalidRequest));
    }

    private static StreamError Do(string name, ScramMechanism mechanism, ScramSecret? secret, StreamState state)
    {
        KvUser? user = AuthQueries.User(state.Store, name);
        ScramSecret[] old = [.. ScramSecret.ReadAll(user is null ? default : user.Password.Span)];
        ScramSecret[] others = [.. old.Where(one => one.Mechanism != mechanism)];
        if (secret is null && others.Length == old.Length) { return StreamError.ResourceNotFound; }
        if (user is { HasPassword: false }) { return StreamError.UnacceptableCredential; }
        byte[] password = ScramSecret.WriteAll(secret is null ? others : [.. others, secret]);
        KvRefusal refusal = state.Access.Users.Apply(
            user is null ? new KvCommand.UserAdd(name, password, HasPassword: true) : new KvCommand.UserSetPassword(name, password), state.Clock, state.Store);
        return refusal == KvRefusal.None ? StreamError.None : StreamError.UnacceptableCredential;
    }
}
