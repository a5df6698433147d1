using Quorate.Core;
using Quorate.Doors.Audit;
using Quorate.Doors.Common;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Shards;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Topics;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>What requests about topics have in common.</summary>
internal static class Administration
{
    private static readonly TimeSpan MaxCopyTime = TimeSpan.FromSeconds(5);

    /// <summary>Opens a linearizable view, which the caller disposes of. Returns null if there is no leader.</summary>
    public static ValueTask<IReadView?> ReadAsync(KafkaCall call) =>
        call.Session.Keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone);

    /// <summary>Returns the error for a request about the cluster; None if it can be answered from the view.</summary>
    public static StreamError ClusterError(
        KafkaCall call, IReadView? view, StreamError withoutView = StreamError.RequestTimedOut) =>
        view is null ? withoutView
        : call.May(view, AclResource.Cluster, Acl.Cluster) ? StreamError.None : StreamError.ClusterAuthorizationFailed;

    /// <summary>Proposes a change. That nothing came of it for now is told as <see cref="StreamError.NotController"/>: after that, clients of every kind try again.</summary>
    public static async ValueTask<(StreamError Error, ReadOnlyMemory<byte> Reply)> ProposeAsync(KafkaCall call, Action<ByteWriter> write)
    {
        var command = new ByteWriter();
        write(command);
        (StreamError error, ReadOnlyMemory<byte> reply) =
            await call.ProposeAsync(command.WrittenMemory).ConfigureAwait(false);
        return (error is StreamError.NotEnoughReplicas or StreamError.NotLeaderOrFollower ? StreamError.NotController : error, reply);
    }

    /// <summary>The same, for a change that is answered by an error alone.</summary>
    public static async ValueTask<Objection> ChangeAsync(KafkaCall call, Action<ByteWriter> write)
    {
        // A request of another class gets here when it creates a topic that it names.
        if (call.Session.AuditLog.Refuses(AuditClass.Admin, call.Session.Keyspace.Name)) { return Objection.NoAudit; }
        (StreamError error, ReadOnlyMemory<byte> reply) = await ProposeAsync(call, write).ConfigureAwait(false);
        return Objection.Of(error == StreamError.None ? CreateTopic.ReadReply(reply.Span) : error);
    }

    /// <summary>Creates, changes or deletes a topic, and waits a while until all shards have the change.</summary>
    public static async ValueTask<Objection> ChangeTopicAsync(KafkaCall call, Action<ByteWriter> write)
    {
        Objection objection = await ChangeAsync(call, write).ConfigureAwait(false);
        TimeProvider clock = call.Session.Keyspace.Scheduler;
        long begun = clock.GetTimestamp();
        while (objection.Error == StreamError.None && !await TopicCopier
            .CopyAsync(call.Session.Keyspace, checksShards: false, call.Session.Gone).ConfigureAwait(false))
        {
            // The change is committed, so a retry would fail or repeat it. CompletionJob reaches the other shards.
            if (clock.GetElapsedTime(begun) > MaxCopyTime) { break; }
            await Task.Delay(LeaderJobs.Interval, clock, call.Session.Gone).ConfigureAwait(false);
        }

        return objection;
    }

    /// <summary>How many replicas each partition has.</summary>
    public static int CopiesOf(KafkaKeyspace keyspace) =>
        keyspace.Sharded is { } sharded
            && keyspace.Node.ReplicationFactorOf(sharded.Groups[^1].Shard) is > 0 and int copies
            ? copies
        : keyspace.Find() is { } shard && keyspace.Node.StatusOf(shard) is { } status ? status.Members.Length - status.Learners.Length : 1;
}

/// <summary>Why something is not done.</summary>
/// <param name="Error">For programs.</param>
/// <param name="Reason">For people.</param>
internal readonly record struct Objection(StreamError Error, string? Reason)
{
    /// <summary>The reason of <see cref="StreamError.StorageError"/>.</summary>
    public const string NoSpace = "The disk is full, or the keyspace has reached its quota. "
        + "Delete data, or raise the quota with: quorate keyspace update NAME --quota-bytes BYTES";

    /// <summary>The answer to a change while the audit log fails.</summary>
    public static Objection NoAudit => new(StreamError.StorageError, AuditLog.Refusal);

    /// <summary>The words for an error.</summary>
    public static Objection Of(StreamError error) => new(error, error switch
    {
        StreamError.None => null,
        StreamError.UnknownTopicOrPartition or StreamError.UnknownTopicId => "The topic does not exist.",
        StreamError.RequestTimedOut => "The request timed out. It may have been applied, or may still be applied.",
        StreamError.InvalidTopic =>
            $"A topic name must have 1 to {TopicNames.MostCharacters} letters, digits, '.', '_' or '-', and must not "
            + "be reserved by Kafka.",
        StreamError.TopicAlreadyExists => "The topic already exists.",
        StreamError.InvalidPartitions => "The number of partitions must be at least 1, and can only be increased.",
        StreamError.NotController => "No leader is reachable. Nothing was changed; try again.",
        StreamError.PolicyViolation => $"All topics together can have at most {CreateTopic.MostPartitions} partitions.",
        StreamError.StorageError => NoSpace,
        StreamError.TopicDeletionDisabled => $"{BrokerSettings.DeletesTopics} is false.",
        _ => error.ToString(),
    });

    /// <summary>Returns it as the outcome for a partition.</summary>
    public ExplainedOutcome.Partition For(int index) => new() { Index = index, Error = Error, ErrorMessage = Reason };
}
