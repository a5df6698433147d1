using System.Buffers.Binary;
using System.Text;
using Quorate.Fixtures;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>Members of one group, as doors ask for them.</summary>
internal sealed class GroupsHarness
{
    public const string Name = "g";

    public StreamsHarness Streams { get; } = new();

    public GroupState State => GroupQueries.Find(Streams.Store, Name)!;

    /// <summary>Time passes, and what comes due is done.</summary>
    public void Pass(long milliseconds)
    {
        // In steps, as the host's timers do: never more than a tick late.
        for (long until = Streams.Clock + milliseconds; Streams.Clock < until;)
        {
            Streams.Clock = Math.Min(until, Streams.Machine.NextDeadline is { } next ? Math.Max(next, Streams.Clock + 10) : until);
            Streams.Tick();
        }
    }

    public JoinTicket Join(string id = "", string? instance = null, string type = "consumer", string protocols = "range", string topics = "t", int session = 10_000, int rebalance = 20_000, bool needsId = false)
    {
        GroupProtocol[] known = [.. protocols.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(name => new GroupProtocol(name, Subscribed(topics.Split(' '))))];
        return JoinTicket.Read(Streams.Do(to => JoinGroup.Write(to, Name, needsId, type, new MemberFacts(id, instance, "test", "/127.0.0.1", session, rebalance, [.. known]))));
    }

    public JoinAnswer? Joined(in JoinTicket ticket) => GroupQueries.AnswerJoin(Streams.Store, Name, ticket);

    /// <summary>Asks for a part; waits for nobody. Parts are "id=part".</summary>
    public (StreamError Error, string Part)? Sync(string id, int generation, params string[] parts) => Synced(AskSync(id, generation, parts), id, generation);

    public SyncTicket AskSync(string id, int generation, params string[] parts) => SyncTicket.Read(Streams.Do(to => SyncGroup.Write(
        to, Name, new(generation, id, null), parts.Select(static part => (part.Split('=')[0], (ReadOnlyMemory<byte>)Encoding.ASCII.GetBytes(part.Split('=')[1]))))));

    public (StreamError Error, string Part)? Synced(in SyncTicket ticket, string id, int generation)
    {
        if (ticket.Error != StreamError.None) { return (ticket.Error, ""); }
        return GroupQueries.AnswerSync(Streams.Store, Name, ticket, new(generation, id, null)) is { } answer ? (answer.Error, Encoding.ASCII.GetString(answer.Part)) : null;
    }

    public StreamError Beat(string id, int generation, string? instance = null) => CreateTopic.ReadReply(Streams.Do(to => Heartbeat.Write(to, Name, new(generation, id, instance))));

    public List<StreamError> Leave(params (string Id, string? Instance)[] members) => LeaveGroup.ReadReply(Streams.Do(to => LeaveGroup.Write(to, Name, members)));

    public StreamError Commit(long offset, string id = "", int generation = -1, string topic = "t", int partition = 0, string metadata = "", long keptFor = -1, string group = Name) => CreateTopic.ReadReply(
        Streams.Do(to => CommitOffsets.Write(to, group, new(generation, id, null), keptFor, [new ToldOffset(topic, partition, offset, -1, metadata)])));

    /// <summary>A group's offset, as a consumer asks for it; -1 if there is none.</summary>
    public long OffsetOf(string topic = "t", int partition = 0, string group = Name) =>
        GroupQueries.Find(Streams.Store, group) is { } found ? GroupQueries.FindOffset(Streams.Store, found.Number, topic, partition)?.Offset ?? -1 : -1;

    /// <summary>So many members, in a stable group. The first leads; each has its number, from 0, as its part.</summary>
    public string[] Settle(int count, string? instances = null, int session = 10_000)
    {
        JoinTicket[] tickets = [.. Enumerable.Range(0, count).Select(i => Join(instance: instances is null ? null : $"{instances}{i}", session: session))];
        Pass(500);
        string[] ids = [.. tickets.Select(static ticket => ticket.Member)];
        int generation = State.Generation;
        for (int i = count - 1; i >= 0; i--) { Sync(ids[i], generation, i > 0 ? [] : [.. ids.Select(static (id, part) => $"{id}={part}")]); }
        return ids;
    }

    private static byte[] Subscribed(string[] topics)
    {
        byte[] metadata = [0, 0, 0, 0, 0, 0, .. topics.SelectMany(static topic => (byte[])[0, (byte)topic.Length, .. Encoding.ASCII.GetBytes(topic)]), 0, 0, 0, 0];
        BinaryPrimitives.WriteInt32BigEndian(metadata.AsSpan(2), topics.Length);
        return metadata;
    }
}
