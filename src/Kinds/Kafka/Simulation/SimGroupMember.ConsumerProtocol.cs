using Quorate.Kafka.Door.Apis;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Groups;

namespace Quorate.Kafka.Simulation;

// A member of the consumer protocol (KIP-848). It reads its old partitions until it adopts a new assignment.
internal sealed partial class SimGroupMember
{
    private IReadOnlyList<int> _assigned = [];
    private IReadOnlyList<int>? _reported; // Null: the next heartbeat has all fields.
    private Guid _topicId;
    private bool _hasSetSession;

    /// <summary>The member id that it has chosen; null if it uses the classic protocol.</summary>
    public string? ConsumerId { get; init; }

    /// <summary>The server-side assignor that it votes for.</summary>
    public string? Assignor { get; init; }

    private void JoinOrAdopt(Action done)
    {
        if (!_hasSetSession)
        {
            SetSessionTimeout(done);
            return;
        }

        (_id, IsCalled) = (ConsumerId!, false);
        if (Parts is null) { (Generation, _reported) = (ConsumerReport.Joins, null); }
        else { Parts = _assigned; }
        SendHeartbeat(Generation, done);
    }

    private void SendHeartbeat(int epoch, Action done)
    {
        bool isFull = _reported is null;
        IReadOnlyList<int> owned = Parts ?? [];
        var request = new ConsumerGroupHeartbeatRequest
        {
            GroupId = group,
            MemberId = ConsumerId!,
            MemberEpoch = epoch,
            InstanceId = instance,
            RebalanceTimeoutMs = isFull ? 3 * RebalanceMillis : -1,
            TopicNames = isFull ? [topic] : null,
            Assignor = isFull ? Assignor : null,
            Owned = _reported?.SequenceEqual(owned) == true ? null : [new() { TopicId = _topicId, Partitions = owned }],
        };
        client.Ask(request.ApiKey, 1, to => to.Message(request, 1), answer =>
        {
            ConsumerGroupHeartbeatResponse? response = answer?.Message<ConsumerGroupHeartbeatResponse>(1);
            _reported = response?.Error == StreamError.None ? owned : null;
            if (response is not null) { Hear(response); }
            done();
        });
    }

    private void Hear(ConsumerGroupHeartbeatResponse response)
    {
        switch (response.Error)
        {
            case StreamError.None when response.Assigned is { Topics: var topics }:
                (_topicId, _assigned) = topics is [var only] ? (only.TopicId, only.Partitions) : (_topicId, []);
                Generation = response.MemberEpoch;
                Parts ??= _assigned;
                IsCalled = !Parts.SequenceEqual(_assigned);
                break;
            case StreamError.FencedMemberEpoch:
                Parts = null;
                break;
            case StreamError.UnreleasedInstanceId or StreamError.CoordinatorLoadInProgress when Parts is null:
            case StreamError.UnsupportedVersion: // The node has not learned the cluster's feature level yet.
                break;
            default:
                Hear(response.Error);
                break;
        }
    }

    // The default of 45 seconds is longer than a simulation.
    private void SetSessionTimeout(Action done)
    {
        var resource = new IncrementalAlterConfigsRequest.Resource
        {
            Type = (sbyte)SettingOwner.Group,
            Name = group,
            Configs = [new() { Name = "consumer.session.timeout.ms", Value = $"{SessionMillis}" }],
        };
        var request = new IncrementalAlterConfigsRequest { Resources = [resource] };
        client.Ask(request.ApiKey, 1, to => to.Message(request, 1), answer =>
        {
            _hasSetSession = answer?.Message<AlterConfigsResponse>(1).Results[0].Error == StreamError.None;
            done();
        });
    }
}
