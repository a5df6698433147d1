using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc.Http2;
using Quorate.Rpc.Routing;

namespace Quorate.Simulation.Etcd;

/// <summary>A command whose replica has left the node that had taken it.</summary>
internal sealed class SimRoutedCommand(
    SimCluster cluster, SimNode asked, SimNodeClient client, ImmutableArray<SimEtcdServer> servers, SimEtcdCall call, string keyspace, TravellingCommand travelling, Prng random)
    : SimSentCall(cluster, asked, client, servers, call, random)
{
    /// <inheritdoc/>
    public override string Keyspace => keyspace;

    /// <inheritdoc/>
    public override bool MayRepeat => true;

    /// <inheritdoc/>
    protected override void Serve(SimEtcdServer server, Action<Func<SentCallEnd>> answer)
    {
        OrphanedProposal command = travelling.Command;
        if (!server.Shows) { answer(static () => SentCallEnd.Declined); }
        else { server.Node.Core!.Propose(new Guest(answer, travelling) { Shard = command.Shard, Identity = command.Identity, Command = command.Command.ToArray() }); }
    }

    /// <inheritdoc/>
    protected override void Lose() => travelling.Lose();

    private sealed class Guest(Action<Func<SentCallEnd>> answer, TravellingCommand travelling) : ProposeRequest
    {
        public override void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply)
        {
            SpentCommand.Spoil(this);
            var result = new ProposeResult(outcome, outcome == RequestOutcome.Done ? reply.ToArray() : default);
            answer(() => outcome == RequestOutcome.NoShard ? SentCallEnd.Declined : travelling.Take(result));
        }
    }
}
