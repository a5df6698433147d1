using System.Net;
using System.Text;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.Rpc.Transactions;
using Quorate.StateMachines;
using Xunit;

namespace Quorate.Server.Tests.Routing;

/// <summary>Questions of doors about shards, over real connections between members.</summary>
public sealed class ShardRoutingTests
{
    // Goal: whoever has the shard answers, whole or piece by piece; if nobody has it, nothing has happened; if it has come here, the door does it itself.
    [Fact]
    public async Task A_door_is_answered_by_that_of_a_member_which_has_the_shard()
    {
        await using MemberDoors members = await Open(3);
        FakeNode asking = members[0].Node;
        asking.IsAbsent = members[1].Node.IsAbsent = true;
        Assert.Equal("+OK", await Ask(asking, "SET a 1", changesNothing: false));
        Assert.Equal("$1 1", await Ask(asking, "GET a", changesNothing: true));

        var dump = new MemoryStream();
        var question = new ShardRequest(RpcServer.DoorName, FakeNode.Shard, GroupDump.Ask(default), IsRetryable: true)
        {
            OnReplyChunk = piece =>
            {
                dump.Write(piece.Span);
                return default;
            },
        };
        ProposeResult? dumped =
            await asking.ShardCalls!.CallShardAsync(question, TestContext.Current.CancellationToken);
        Assert.Equal((RequestOutcome.Done, 0), (dumped!.Value.Outcome, dumped.Value.Reply.Length));
        dump.Position = 0;
        var reader = new DumpReader(dump, "dump");
        while (reader.MoveNext()) { }
        Assert.Equal((RedisKind.Machine.Id, 2UL), (reader.Header.Machine, reader.Records)); // The group's own record, and the key's.

        members[2].Node.IsAbsent = true;
        Assert.Equal("NoShard", await Ask(asking, "GET a", changesNothing: true));
        asking.AfterLooks(4, () => asking.IsAbsent = false);
        Assert.Equal("here", await Ask(asking, "GET a", changesNothing: true));
    }

    // Goal: a member that stops lets what its clients have begun come to its end, though another member does it.
    [Fact]
    public async Task A_command_that_was_begun_ends_when_its_member_stops()
    {
        await using MemberDoors members = await Open(2);
        members[0].Node.IsAbsent = true;
        var gate = new TaskCompletionSource();
        members[1].Node.Gate = gate.Task;
        Task<string> begun = Ask(members[0].Node, "SET a 1", changesNothing: false);
        await Eventually.TrueAsync(() => members[1].Node.Waiting == 1);
        Task stopped = members[0].Stop();
        gate.SetResult();
        Assert.Equal("+OK", await begun);
        await stopped;
    }

    private static Task<MemberDoors> Open(int count) => MemberDoors.Open(count, kind: RedisKind.Machine, beside: static node => new RedisServer(new RedisServerOptions
    {
        Node = node,
        Listeners = new ShardListeners(),
        Ports = [new DoorPort("redis", new IPEndPoint(IPAddress.Loopback, 0)) { Keyspace = "cache" }],
    }));

    private static async Task<string> Ask(FakeNode node, string line, bool changesNothing)
    {
        var batch = new CommandBatch();
        batch.Add(RespClient.Words(line));
        var question = new ByteWriter();
        question.U8((byte)QueryCode.Run);
        batch.Write(question, database: 0, protocol: 2, isTransaction: false);
        ProposeResult? answer = await node.ShardCalls!.CallShardAsync(new(RedisServer.DoorName, FakeNode.Shard, question.WrittenMemory, changesNothing), TestContext.Current.CancellationToken);
        return answer is not { } told ? "here" : told.Outcome != RequestOutcome.Done ? told.Outcome.ToString()
            : Encoding.Latin1.GetString(told.Reply.Span[1..]).Replace("\r\n", " ", StringComparison.Ordinal).Trim();
    }
}
