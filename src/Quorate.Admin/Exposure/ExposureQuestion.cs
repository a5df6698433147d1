using Google.Protobuf;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Common;

namespace Quorate.Admin;

/// <summary>
/// Asks a member over its peer port for its ports and for the access rules of its replicas. Question: u8 (0x45) |
/// u8 (1). Answer: the same two bytes | a <see cref="MemberExposure"/>. An older release sends an empty answer.
/// </summary>
internal static class ExposureQuestion
{
    /// <summary>The question.</summary>
    public static ReadOnlyMemory<byte> Bytes { get; } = new byte[] { 0x45, 1 };

    /// <summary>Answers the question from local state; null if the bytes are another question.</summary>
    public static byte[]? Answer(
        ReadOnlySpan<byte> question, INodeClient node, Catalog kinds, IEnumerable<MemberPort> ports)
    {
        if (!question.SequenceEqual(Bytes.Span)) { return null; }
        var own = new MemberExposure { Id = node.Node.Value, Ports = { ports } };
        foreach (Keyspace keyspace in ExposureRules.KeyspacesOf(node))
        {
            if (Read(node, keyspace.Shard, kinds.Find(keyspace.Machine)) is { } access) { own.Replicas.Add(access); }
        }

        return [.. Bytes.Span, .. own.ToByteArray()];
    }

    /// <summary>Reads an answer; null if it is malformed.</summary>
    public static MemberExposure? ReadAnswer(ReadOnlySpan<byte> answer)
    {
        try
        {
            return answer.StartsWith(Bytes.Span) ? MemberExposure.Parser.ParseFrom(answer[Bytes.Length..]) : null;
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }

    private static ReplicaAccess? Read(INodeClient node, ShardId shard, MachineKind? kind)
    {
        if (kind is null || !node.CanServe(shard)) { return null; }
        try
        {
            ValueTask<ReadResult> read = node.ReadAsync(shard, ReadLevel.Local); // A local read does not wait.
            using IReadView? view = read.IsCompletedSuccessfully ? read.Result.View : null;
            return view is null ? null : new()
            {
                Shard = shard.Value,
                Applied = view.AppliedIndex.Value,
                Open = kind.AdmitsAnonymous(view),
                TrustsCluster = AuthQueries.State(view).TrustsCluster,
                PublicBuckets = { PublicBuckets.All(view).Select(static one => $"{one.Keyspace}/{one.Bucket}") },
            };
        }
        catch (IOException)
        {
            return null; // Another replica answers for it, or the list calls the keyspace unknown.
        }
    }
}
