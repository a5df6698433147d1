using Quorate.Cli;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Verbs;

/// <summary>
/// A consumer in a group: it joins, reads what it is given, says how far it is, and joins anew when the members change. Partitions are shared by range, as every client of Kafka
/// knows it, so members of other programs may be in the same group.
/// </summary>
/// <param name="client">Whom to ask.</param>
/// <param name="group">The group.</param>
/// <param name="topic">What to read.</param>
/// <param name="start">Where to begin in partitions of which the group has read nothing.</param>
internal sealed class GroupMember(StreamClient client, string group, StreamTopic topic, long start)
{
    private const short JoinGroup = 11;
    private const short Heartbeat = 12;
    private const short LeaveGroup = 13;
    private const short SyncGroup = 14;
    private const string Range = "range";
    private const int SilenceMilliseconds = 10_000; // Then the others go on without us.
    private const int RebalanceMilliseconds = 30_000;
    private const int HeartbeatMilliseconds = 3_000;

    private readonly StreamFetch _fetch = new(client);
    private readonly Dictionary<StreamPartition, long> _done = []; // And not committed yet.
    private string _member = "";
    private int _generation = -1;
    private long _lastHeartbeat;

    /// <summary>Reads records; none if there are none, or if this member has to join first.</summary>
    public async Task<List<(StreamPartition Partition, StreamRecord Record)>> ReadAsync(TimeSpan wait, CancellationToken stop)
    {
        if (_generation < 0) { await JoinAsync(stop); }
        if (Environment.TickCount64 - _lastHeartbeat >= HeartbeatMilliseconds)
        {
            _lastHeartbeat = Environment.TickCount64;
            if (!IsIn(await SayAsync(Heartbeat, 1, static _ => { }, stop))) { return []; }
        }

        return await _fetch.ReadAsync(wait, stop);
    }

    /// <summary>A record was printed.</summary>
    public void Done(StreamPartition partition, long offset) => _done[partition] = offset + 1;

    /// <summary>Tells the group how far this member is.</summary>
    public async Task CommitAsync(CancellationToken stop)
    {
        if (_done.Count == 0 || _generation < 0) { return; }
        Dictionary<StreamPartition, StreamError> answers =
            await client.CommitAsync(group, _generation, _member, _done, stop);
        _done.Clear();
        foreach (StreamError error in answers.Values) { IsIn(error); }
    }

    /// <summary>Leaves the group, so that the others need not wait for this member.</summary>
    public async Task LeaveAsync()
    {
        if (_member.Length == 0) { return; }
        using var time = new CancellationTokenSource(TimeSpan.FromSeconds(2));
        try
        {
            await client.AskAsync(
                LeaveGroup, 1,
                to =>
                {
                    to.String(group);
                    to.String(_member);
                },
                static answer => answer.Remaining,
                time.Token);
        }
        catch (Exception e) when (e is OperationCanceledException or CliException or StreamException)
        {
            // The group finds out by itself.
        }
    }

    /// <summary>Shares partitions: of each topic, members in order of their ids get equal pieces in a row.</summary>
    internal static Dictionary<string, List<StreamPartition>> Share(IReadOnlyCollection<(string Member, List<string> Topics)> members, IReadOnlyCollection<StreamTopic> topics)
    {
        Dictionary<string, List<StreamPartition>> shares = members.ToDictionary(static member => member.Member, static _ => new List<StreamPartition>());
        foreach (StreamTopic topic in topics)
        {
            string[] readers = [.. members.Where(member => member.Topics.Contains(topic.Name)).Select(static member => member.Member).Order(StringComparer.Ordinal)];
            for (int i = 0; i < topic.Leaders.Length && readers.Length > 0; i++)
            {
                (int least, int more) = Math.DivRem(topic.Leaders.Length, readers.Length); // The first ones have one more.
                int reader = i < more * (least + 1) ? i / (least + 1) : more + ((i - (more * (least + 1))) / least);
                shares[readers[reader]].Add(new(topic.Name, i));
            }
        }

        return shares;
    }

    private async Task JoinAsync(CancellationToken stop)
    {
        while (true)
        {
            _done.Clear();
            (StreamError error, int generation, string leader, string member, List<(string Member, List<string> Topics)> members) = await AskToJoinAsync(stop);
            if (error == StreamError.UnknownMemberId)
            {
                _member = "";
                continue;
            }

            KafkaClient.Demand(error, $"group {group}");
            (_member, _generation) = (member, generation);
            Dictionary<string, List<StreamPartition>> shares = leader == member ? Share(members, await TopicsAsync(members, stop)) : [];
            (error, List<StreamPartition> own) = await SyncAsync(shares, stop);
            if (!IsIn(error)) { continue; }
            _lastHeartbeat = Environment.TickCount64;
            _fetch.Next.Clear();
            if (own.Count == 0) { return; }
            Dictionary<StreamPartition, long> committed = await client.CommittedAsync(group, own, stop);
            Dictionary<StreamPartition, long> first = await client.OffsetsAsync(own, start, stop);
            foreach (StreamPartition partition in own)
            {
                if (committed.GetValueOrDefault(partition, -1) is >= 0 and long offset) { _fetch.Next[partition] = offset; }
                else { _done[partition] = _fetch.Next[partition] = first[partition]; } // Told at once: whoever reads it next must not begin at a later end.
            }

            await CommitAsync(stop);
            if (_generation >= 0) { return; }
        }
    }

    private async Task<List<StreamTopic>> TopicsAsync(List<(string Member, List<string> Topics)> members, CancellationToken stop)
    {
        HashSet<string> read = [.. members.SelectMany(static member => member.Topics)];
        return read.SetEquals([topic.Name]) ? [await client.TopicAsync(topic.Name, makes: false, stop)] : (await client.TopicsAsync(stop)).FindAll(one => read.Contains(one.Name));
    }

    private Task<(StreamError Error, int Generation, string Leader, string Member, List<(string Member, List<string> Topics)> Members)> AskToJoinAsync(CancellationToken stop) => client.AskAsync(
        JoinGroup, 2,
        to =>
        {
            to.String(group);
            to.Int32(SilenceMilliseconds);
            to.Int32(RebalanceMilliseconds);
            to.String(_member);
            to.String("consumer");
            to.Count(1);
            to.String(Range);
            var subscription = new WireWriter();
            subscription.Int16(0);
            subscription.List([topic.Name], static (each, name) => each.String(name));
            subscription.Count(-1);
            to.Blob(subscription.Bytes.Written);
        },
        static answer =>
        {
            answer.Int32();
            (StreamError error, int generation) = ((StreamError)answer.Int16(), answer.Int32());
            answer.String();
            return (error, generation, answer.String(), answer.String(), answer.List(static member =>
            {
                string name = member.String();
                var subscription = new WireReader(member.Bytes() ?? default);
                subscription.Int16();
                return (name, subscription.List(static topic => topic.String()));
            }));
        },
        stop, more: TimeSpan.FromMilliseconds(RebalanceMilliseconds));

    private Task<(StreamError Error, List<StreamPartition> Own)> SyncAsync(Dictionary<string, List<StreamPartition>> shares, CancellationToken stop) => client.AskAsync(
        SyncGroup, 1,
        to =>
        {
            to.String(group);
            to.Int32(_generation);
            to.String(_member);
            to.List(shares, static (each, share) =>
            {
                each.String(share.Key);
                var assignment = new WireWriter();
                assignment.Int16(0);
                assignment.ByTopic(share.Value, static (_, _) => { });
                assignment.Count(-1);
                each.Blob(assignment.Bytes.Written);
            });
        },
        static answer =>
        {
            answer.Int32();
            return ((StreamError)answer.Int16(), GroupCalls.ReadAssignment(answer.Bytes() ?? default));
        },
        stop, more: TimeSpan.FromMilliseconds(RebalanceMilliseconds));

    private Task<StreamError> SayAsync(short key, short version, Action<WireWriter> write, CancellationToken stop) => client.AskAsync(
        key, version,
        to =>
        {
            to.String(group);
            to.Int32(_generation);
            to.String(_member);
            write(to);
        },
        static answer =>
        {
            answer.Int32();
            return (StreamError)answer.Int16();
        },
        stop);

    // False if the members are about to change, or have gone on without this one: it joins anew before it reads on.
    private bool IsIn(StreamError error)
    {
        if (error is StreamError.RebalanceInProgress or StreamError.IllegalGeneration or StreamError.UnknownMemberId)
        {
            _generation = -1;
            if (error == StreamError.UnknownMemberId) { _member = ""; }
            return false;
        }

        KafkaClient.Demand(error, $"group {group}");
        return true;
    }
}
