using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>Changes the records of members and keyspaces, which belong to the whole cluster.</summary>
/// <param name="served">The keyspace that is called.</param>
internal sealed class ClusterRecords(ServedKeyspace served)
{
    private readonly INodeClient _node = served.Node;
    private readonly ShardId _shard = served.Shard;

    /// <summary>How long a request waits before it tries again what the cluster could not do yet.</summary>
    public static TimeSpan BetweenAttempts { get; } = TimeSpan.FromMilliseconds(50);

    /// <summary>The shard that holds the records, whichever keyspace is called.</summary>
    public ShardId Shard => served.IsDefault && _node.ClusterShard == ShardId.First ? _shard : _node.ClusterShard;

    /// <summary>Waits until this member has the current records. Returns null, or the error if it cannot.</summary>
    public async ValueTask<RpcError?> CatchUp(RpcCall call)
    {
        ReadResult read = await _node.ReadAsync(Shard, ReadLevel.Linearizable, call.Stop).ConfigureAwait(false);
        read.View?.Dispose();
        return read.View is null ? RpcErrors.Of(read.Outcome) : null;
    }

    /// <summary>The same as <see cref="Propose"/>, but refuses a call to any keyspace except the default one.</summary>
    public async ValueTask<RpcResult> ProposeInDefault(KvCommand command, RpcCall call)
    {
        if (!served.IsDefault) { return RpcErrors.OnlyInDefaultKeyspace; }
        return await Propose(command, call).ConfigureAwait(false);
    }

    // The shard that keeps the records may be the first, whose machine judges who asks; or the cluster's own, which
    // knows no users: then this does, by a fresh view.
    public async ValueTask<RpcResult> Propose(KvCommand command, RpcCall call)
    {
        var payload = new ByteWriter();
        command.Encode(payload);
        if (Shard == _shard)
        {
            (KvReply? judged, RpcError? failure) =
                await served.Replicate(payload.WrittenMemory, call).ConfigureAwait(false);
            if (judged is null) { return failure!; }
            if (judged is not KvReply.Refused { Refusal: KvRefusal.KeptElsewhere }) { return served.Answer(judged); }
        }

        (IReadView? view, RpcError? denied) = await served.Read(
            ReadLevel.Linearizable, call, allowedOnLearner: false, KvNeeds.Root).ConfigureAwait(false);
        if (view is null) { return denied!; }
        long revision;
        using (view) { revision = served.RevisionOf(view); }
        var own = new ByteWriter();
        KvCommand.EncodeFrom(own, KvCaller.Member, payload.Written);
        Term term = served.BeginProposal();
        ProposeResult proposed =
            await _node.ProposeAsync(ShardId.Cluster, own.WrittenMemory, call.Stop).ConfigureAwait(false);
        return served.FailureOf(proposed.Outcome, term) is { } error
            ? error
            : served.Answer(ServedKeyspace.Decoded(proposed.Reply) with { Revision = revision });
    }
}
