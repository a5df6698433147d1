using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Brokers;
using Quorate.Kafka.Machine.Groups;
using Quorate.Replication;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>Requests about groups, byte by byte.</summary>
public sealed class GroupApiTests : IDisposable
{
    private const string Group = "g";

    private readonly KafkaDoor _door = new();

    // Goal: each version is read and answered as its layout says: nothing is left over, and what was sent comes back.
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    public async Task Members_are_served_in_every_version(short version)
    {
        KafkaWire client = _door.Connect();
        await client.CallAsync(3, 0, static to => to.List(["t"], static (each, topic) => each.String(topic))); // Makes the topic.
        string id = await JoinAsync(client, version);
        short sync = Math.Min(version, (short)3);

        WireReader part = (await client.CallAsync(14, sync, to =>
        {
            Member(to, id, sync >= 3);
            to.List([id], static (each, member) =>
            {
                each.String(member);
                each.Blob("part"u8);
            });
        }))!;
        if (sync >= 1) { part.Int32(); }
        Assert.Equal((0, "part"), (part.Int16(), Encoding.ASCII.GetString(part.Bytes()!.Value.Span)));
        Assert.Equal(0, part.Remaining);

        WireReader alive = (await client.CallAsync(12, sync, to => Member(to, id, sync >= 3)))!;
        if (sync >= 1) { alive.Int32(); }
        Assert.Equal((0, 0), (alive.Int16(), alive.Remaining));

        await CommitAsync(client, (short)(version + 2), id, 40 + version);
        Assert.Equal(40 + version, await OffsetAsync(client, (short)(version + 1)));
        Assert.Equal(40 + version, await OffsetAsync(client, (short)(version + 2)));
        await DescribeAsync(client, Math.Min(version, (short)4), id);

        WireReader left = (await client.CallAsync(13, sync, to =>
        {
            to.String(Group);
            if (sync < 3) { to.String(id); }
            else
            {
                to.List([id], static (each, member) =>
                {
                    each.String(member);
                    each.String(null);
                });
            }
        }))!;
        if (sync >= 1) { left.Int32(); }
        Assert.Equal(0, left.Int16());
        if (sync >= 3) { Assert.Equal([(id, null, (short)0)], left.List<(string, string?, short)>(static from => (from.String(), from.NullableString(), from.Int16()))); }
        Assert.Equal(0, left.Remaining);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task The_coordinator_is_a_node_that_the_client_reaches(short version)
    {
        Assert.Equal((StreamError.CoordinatorNotAvailable, -1, "", -1), await FindAsync()); // None has told where it listens.
        var command = new ByteWriter();
        TellPlace.Write(command, _door.Node.Node, ImmutableSortedDictionary.Create<string, BrokerPlace>(StringComparer.Ordinal).Add("kafka", new("host", 9092)));
        await _door.Node.ProposeAsync(FakeNode.Shard, command.WrittenMemory, TestContext.Current.CancellationToken);
        Assert.Equal((StreamError.None, 1, "host", 9092), await FindAsync());
        _door.Node.OtherLeader = new(0xA2); // It has no such port.
        Assert.Equal((StreamError.None, 1, "host", 9092), await FindAsync());
        _door.Node.HasLeader = false;
        Assert.Equal((StreamError.CoordinatorNotAvailable, -1, "", -1), await FindAsync());

        async Task<(StreamError, int, string, int)> FindAsync()
        {
            WireReader answer = (await _door.Connect().CallAsync(10, version, to =>
            {
                to.String(Group);
                if (version >= 1) { to.Int8(0); }
            }))!;
            if (version >= 1) { answer.Int32(); }
            var error = (StreamError)answer.Int16();
            if (version >= 1) { Assert.Null(answer.NullableString()); }
            (int node, string host, int port) = (answer.Int32(), answer.String(), answer.Int32());
            Assert.Equal(0, answer.Remaining);
            return (error, node, host, port);
        }
    }

    [Fact]
    public async Task A_client_that_goes_while_it_waits_leaves_no_place_behind()
    {
        KafkaWire first = _door.Connect();
        string id = await JoinAsync(first, 3);
        KafkaWire second = _door.Connect();
        _ = second.CallAsync(11, 3, static to => Join(to, "", 3));
        while (await MembersAsync() < 2) { await Task.Yield(); }
        second.Close();
        while (await MembersAsync() > 1) { await Task.Yield(); }
        await second.Ended;
        Assert.Equal(id, await JoinAsync(first, 3, id)); // And the others need not wait for it.

        async Task<int> MembersAsync() => await DescribeAsync(_door.Connect(), 0);
    }

    [Fact]
    public async Task Groups_and_their_offsets_are_listed_and_deleted()
    {
        await _door.Node.AddBrokerAsync(_door.Node.Node, port: 9092); // Only the coordinator lists groups.
        KafkaWire client = _door.Connect();
        await client.CallAsync(3, 0, static to => to.List(["t"], static (each, topic) => each.String(topic)));
        await CommitAsync(client, 2, "", 5, generation: -1);
        WireReader all = (await client.CallAsync(16, 0))!;
        Assert.Equal(0, all.Int16());
        Assert.Equal([(Group, "")], all.List(static from => (from.String(), from.String())));

        WireReader forgotten = (await client.CallAsync(47, 0, static to =>
        {
            to.String(Group);
            to.List(["t", "u"], static (each, topic) =>
            {
                each.String(topic);
                each.List([0], static (part, number) => part.Int32(number));
            });
        }))!;
        Assert.Equal((0, 0), (forgotten.Int16(), forgotten.Int32()));
        Assert.Equal(
            [("t", StreamError.None), ("u", StreamError.UnknownTopicOrPartition)],
            forgotten.List(static from => (from.String(), from.List(static part => (part.Int32(), (StreamError)part.Int16()))[0].Item2)));
        Assert.Equal(-1, await OffsetAsync(client, 1));

        foreach (StreamError expected in new[] { StreamError.None, StreamError.GroupIdNotFound })
        {
            WireReader deleted = (await client.CallAsync(42, 0, static to => to.List([Group], static (each, name) => each.String(name))))!;
            deleted.Int32();
            Assert.Equal([(Group, expected)], deleted.List(static from => (from.String(), (StreamError)from.Int16())));
        }
    }

    public void Dispose() => _door.Dispose();

    // Joins, as the only member: with an id if it has to.
    private async Task<string> JoinAsync(KafkaWire client, short version, string id = "")
    {
        while (true)
        {
            string asked = id;
            Task<WireReader?> joining = client.CallAsync(11, version, to => Join(to, asked, version));
            while (!joining.IsCompleted)
            {
                // In any other phase, the member's session could expire before the door has read this request.
                if (await IsGatheringAsync()) { _door.Node.Pass(100); }
                await Task.Yield();
            }

            WireReader answer = (await joining)!;
            if (version >= 2) { answer.Int32(); }
            var error = (StreamError)answer.Int16();
            (int generation, string protocol, string leader) = (answer.Int32(), answer.String(), answer.String());
            id = answer.String();
            List<(string Id, string Metadata)> members = answer.List(from =>
            {
                string member = from.String();
                if (version >= 5) { Assert.Null(from.NullableString()); }
                return (member, Encoding.ASCII.GetString(from.Bytes()!.Value.Span));
            });
            Assert.Equal(0, answer.Remaining);
            if (version >= 4 && asked.Length == 0)
            {
                Assert.Equal((StreamError.MemberIdRequired, -1, "", "", 0), (error, generation, protocol, leader, members.Count));
                continue;
            }

            Assert.Equal((StreamError.None, "range", id), (error, protocol, leader));
            Assert.Equal([(id, "wants t")], members);
            return id;
        }
    }

    private async Task<bool> IsGatheringAsync()
    {
        using IReadView view = (await _door.Node.ReadAsync(FakeNode.Shard, ReadLevel.Local, TestContext.Current.CancellationToken)).View!;
        return GroupQueries.Find(view, Group) is { Phase: GroupPhase.Gathering };
    }

    private static void Join(WireWriter to, string id, short version)
    {
        to.String(Group);
        to.Int32(10_000);
        if (version >= 1) { to.Int32(20_000); }
        to.String(id);
        if (version >= 5) { to.String(null); }
        to.String("consumer");
        to.List(["range"], static (each, protocol) =>
        {
            each.String(protocol);
            each.Blob("wants t"u8);
        });
    }

    private static void Member(WireWriter to, string id, bool hasInstance)
    {
        to.String(Group);
        to.Int32(1);
        to.String(id);
        if (hasInstance) { to.String(null); }
    }

    private static async Task CommitAsync(KafkaWire client, short version, string id, long offset, int generation = 1)
    {
        WireReader answer = (await client.CallAsync(8, version, to =>
        {
            to.String(Group);
            to.Int32(generation);
            to.String(id);
            if (version >= 7) { to.String(null); }
            if (version <= 4) { to.Int64(-1); }
            to.List(["t"], (each, topic) =>
            {
                each.String(topic);
                each.List([0], (part, number) =>
                {
                    part.Int32(number);
                    part.Int64(offset);
                    if (version >= 6) { part.Int32(7); }
                    part.String("note");
                });
            });
        }))!;
        if (version >= 3) { answer.Int32(); }
        Assert.Equal(("t", 0, 0), answer.List(static from => (from.String(), from.List(static part => (part.Int32(), (int)part.Int16()))[0])).Select(static topic => (topic.Item1, topic.Item2.Item1, topic.Item2.Item2)).Single());
        Assert.Equal(0, answer.Remaining);
    }

    // From version 2 on all offsets are asked for.
    private static async Task<long> OffsetAsync(KafkaWire client, short version)
    {
        bool isFlexible = version >= 6;
        WireReader answer = (await client.CallAsync(9, version, to =>
        {
            to.String(Group);
            if (version >= 2) { to.Count(-1); }
            else
            {
                to.List(["t"], static (each, topic) =>
                {
                    each.String(topic);
                    each.List([0], static (part, number) => part.Int32(number));
                });
            }

            if (version >= 7) { to.Bool(true); }
            to.Tags();
        }, isFlexible))!;
        if (version >= 3) { answer.Int32(); }
        long offset = answer.List(from =>
        {
            Assert.Equal("t", from.String());
            long found = from.List(part =>
            {
                Assert.Equal(0, part.Int32());
                long each = part.Int64();
                if (version >= 5) { part.Int32(); }
                Assert.Equal(each < 0 ? "" : "note", part.String());
                Assert.Equal(0, part.Int16());
                part.Tags();
                return each;
            }).Single();
            from.Tags();
            return found;
        }).Single();
        if (version >= 2) { Assert.Equal(0, answer.Int16()); }
        answer.Tags();
        Assert.Equal(0, answer.Remaining);
        return offset;
    }

    // How many members there are; with an id: it has its part.
    private static async Task<int> DescribeAsync(KafkaWire client, short version, string? id = null)
    {
        WireReader answer = (await client.CallAsync(15, version, to =>
        {
            to.List([Group], static (each, name) => each.String(name));
            if (version >= 3) { to.Bool(false); }
        }))!;
        if (version >= 1) { answer.Int32(); }
        int count = answer.List(from =>
        {
            Assert.Equal((0, Group), (from.Int16(), from.String()));
            (string phase, string type, string protocol) = (from.String(), from.String(), from.String());
            if (id is not null) { Assert.Equal(("Stable", "consumer", "range"), (phase, type, protocol)); }
            int members = from.List(member =>
            {
                string name = member.String();
                if (version >= 4) { Assert.Null(member.NullableString()); }
                Assert.Equal(("test", "/10.0.0.1"), (member.String(), member.String()));
                (ReadOnlyMemory<byte>? metadata, ReadOnlyMemory<byte>? part) = (member.Bytes(), member.Bytes());
                if (id is not null) { Assert.Equal((id, "wants t", "part"), (name, Encoding.ASCII.GetString(metadata!.Value.Span), Encoding.ASCII.GetString(part!.Value.Span))); }
                return name;
            }).Count;
            if (version >= 3) { Assert.Equal(int.MinValue, from.Int32()); }
            return members;
        }).Single();
        Assert.Equal(0, answer.Remaining);
        return count;
    }
}
