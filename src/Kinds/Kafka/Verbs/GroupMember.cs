using Quorate.Cli;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Groups;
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
            var heartbeat = new HeartbeatRequest { GroupId = group, Generation = _generation, MemberId = _member };
            if (!IsIn(await client.AskAsync(heartbeat, 1, static response => response.Error, stop))) { return []; }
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
            var request = new LeaveGroupRequest { GroupId = group, MemberId = _member };
            await client.AskAsync(request, 1, static response => response.Error, time.Token);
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
            JoinGroupResponse joined = await AskToJoinAsync(stop);
            if (joined.Error == StreamError.UnknownMemberId)
            {
                _member = "";
                continue;
            }

            KafkaClient.Demand(joined.Error, $"group {group}");
            (_member, _generation) = (joined.MemberId, joined.Generation);
            List<(string Member, List<string> Topics)> members =
                [.. joined.Members.Select(
                    static each => (each.MemberId, (Subscription.Read(each.Metadata.Span) ?? []).ToList()))];
            Dictionary<string, List<StreamPartition>> shares =
                joined.Leader == _member ? Share(members, await TopicsAsync(members, stop)) : [];
            (StreamError error, List<StreamPartition> own) = await SyncAsync(shares, stop);
            if (!IsIn(error)) { continue; }
            _lastHeartbeat = Environment.TickCount64;
            _fetch.Clear();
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

    private Task<JoinGroupResponse> AskToJoinAsync(CancellationToken stop) => client.AskAsync(
        new JoinGroupRequest
        {
            GroupId = group,
            SessionTimeoutMs = SilenceMilliseconds,
            RebalanceTimeoutMs = RebalanceMilliseconds,
            MemberId = _member,
            ProtocolType = Subscription.Consumers,
            Protocols = [new() { Name = Range, Metadata = ClassicPayloads.WriteSubscription([topic.Name]) }],
        },
        2, static response => response, stop, more: TimeSpan.FromMilliseconds(RebalanceMilliseconds));

    private Task<(StreamError Error, List<StreamPartition> Own)> SyncAsync(
        Dictionary<string, List<StreamPartition>> shares, CancellationToken stop) => client.AskAsync(
        new SyncGroupRequest
        {
            GroupId = group,
            Generation = _generation,
            MemberId = _member,
            Assignments = [.. shares.Select(static share => new SyncGroupRequest.Member
            {
                MemberId = share.Key,
                Assignment = ClassicPayloads.WriteAssignment(
                    share.Value.Select(static each => new GroupPartition(each.Topic, 0, each.Number))),
            })],
        },
        1, static response => (response.Error, GroupCalls.ReadAssignment(response.Assignment)),
        stop, more: TimeSpan.FromMilliseconds(RebalanceMilliseconds));

    // False if the members are about to change, or have gone on without this one: it joins anew before it reads on.
    private bool IsIn(StreamError error)
    {
        if (error is StreamError.RebalanceInProgress or StreamError.IllegalGeneration or StreamError.UnknownMemberId)
        {
            _generation = -1;
            if (error == StreamError.UnknownMemberId) { _member = ""; }
            return false;
        }

        string? reason = error == StreamError.PolicyViolation
            ? "transactions commit this group's offsets, so a consumer cannot move them. Use another group."
            : null;
        KafkaClient.Demand(error, $"group {group}", reason);
        return true;
    }
}
