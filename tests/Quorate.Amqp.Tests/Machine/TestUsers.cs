using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Amqp.Tests;

/// <summary>The users of a locked cluster. Each has one role, of the same name.</summary>
internal sealed class TestUsers(TestQueues queues)
{
    private readonly Dictionary<string, KeyspaceGrant[]> _grants = [];

    public static KeyspaceGrant Exact(KeyspaceRight right, string name) => new("amqp", right, name) { IsExact = true };

    public static void AssertRefused(OpResult result) => Assert.Equal(ReplyCode.AccessRefused, result.Code);

    // Replaces the grants of a user of the cluster. Without any, the user is deleted.
    public void Grant(string user, params KeyspaceGrant[] grants)
    {
        _grants[user] = grants;
        if (grants.Length == 0) { _grants.Remove(user); }
        AccessVersion last = queues.Machine.Access;
        Apply(new KvCommand.UsersCopy(
            new(last.Sequence + 1, last.Sequence + 1, IsLocked: true), last.Digest, ulong.MaxValue,
            [.. _grants.Keys.Select(static name => new CopiedUser(name, "p"u8.ToArray(), default, [name]))],
            [.. _grants.Select(static one => new CopiedRole(one.Key, [.. one.Value]))]));
    }

    public void Apply(params KvCommand[] commands)
    {
        foreach (KvCommand command in commands)
        {
            (var bytes, var sent) = (new ByteWriter(), new ByteWriter());
            command.Encode(bytes);
            KvCommand.EncodeFrom(sent, KvCaller.Member, bytes.Written);
            queues.Apply(sent.Written);
        }
    }

    public OpResult As(string user, Action<BatchWriter> add, string host = "/")
    {
        var batch = new BatchWriter(host, new KvCaller(KvCredential.Certificate, user, 0));
        add(batch);
        return queues.Results(batch.Finish())[^1];
    }

    public TestClient Connect(string user)
    {
        OpResult opened = As(user, static to => to.OpenConnection(1, 1, "test"));
        return new(queues, opened.Numbers[0], opened.Numbers[1]);
    }
}
