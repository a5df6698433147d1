using System.Text;
using Quorate.Core;
using Quorate.Kafka.Door.Access;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Fixtures;

/// <summary>Users for tests of the door: who there is, and how clients log in.</summary>
internal static class KafkaUsers
{
    /// <summary>Does commands as the cluster itself.</summary>
    public static async Task DoAsync(this FakeNode node, params KvCommand[] commands)
    {
        foreach (KvCommand command in commands)
        {
            (ByteWriter bytes, ByteWriter signed) = (new(), new());
            command.Encode(bytes);
            KvCommand.EncodeFrom(signed, KvCaller.Member, bytes.Written);
            await node.ProposeAsync(FakeNode.Shard, signed.WrittenMemory);
        }
    }

    /// <summary>root, alice and bob, whose passwords are their names; they are asked for.</summary>
    public static async Task AddUsersAsync(this FakeNode node)
    {
        await node.DoAsync([.. new[] { "root", "alice", "bob" }.Select(static name => new KvCommand.UserAdd(name, ScramPasswords.Form.Make(name, 0), HasPassword: true))]);
        await node.DoAsync(new KvCommand.UserGrantRole("root", "root"), new KvCommand.AuthEnable());
    }

    /// <summary>Adds ACLs as the cluster itself.</summary>
    public static async Task AllowAsync(this FakeNode node, params Acl[] acls)
    {
        (ByteWriter command, ByteWriter signed) = (new(), new());
        CreateAcls.Write(command, acls);
        SentCommand.Write(signed, StreamCaller.Node, command.Written);
        await node.ProposeAsync(FakeNode.Shard, signed.WrittenMemory);
    }

    /// <summary>Logs in by PLAIN; null if the server has hung up.</summary>
    public static async Task<StreamError?> LoginAsync(this KafkaWire wire, string user, string password)
    {
        await wire.CallAsync(17, 1, static to => to.String("PLAIN"));
        return await wire.CallAsync(36, 1, to => to.Blob(Encoding.UTF8.GetBytes($"\0{user}\0{password}"))) is { } answer ? (StreamError)answer.Int16() : null;
    }

    /// <summary>The error of the only topic in an answer to Metadata, version 1.</summary>
    public static async Task<StreamError> TopicErrorAsync(this KafkaWire wire, string topic)
    {
        WireReader answer = (await wire.CallAsync(3, 1, to => to.List([topic], static (each, name) => each.String(name))))!;
        answer.List(static broker => (broker.Int32(), broker.String(), broker.Int32(), broker.NullableString()));
        answer.Int32();
        answer.Count();
        return (StreamError)answer.Int16();
    }
}
