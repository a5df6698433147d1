using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Node;
using Quorate.Node.Peers;
using Quorate.Replication;

namespace Quorate.Simulation;

/// <summary>A running node as the safety survey sees it. Every answer is there at once.</summary>
internal sealed class SurveyedNode : SimDoorNode, INodeClient, IRecoverableNode, ICallConnections
{
    private readonly SimCluster _cluster;
    private readonly SimNode _node;

    public SurveyedNode(SimCluster cluster, SimNode node, Prng random)
        : base(cluster, node, random)
    {
        (_cluster, _node) = (cluster, node);
        SeesPlacements = true;
    }

    /// <inheritdoc/>
    public TimeSpan? StandbyLag => _node.Core!.StandbyLag;

    /// <inheritdoc/>
    public ImmutableArray<NodeId> Peers => _node.Peers();

    /// <inheritdoc/>
    public Action<CallConnection>? AcceptHandler
    {
        set => throw new NotSupportedException("The survey takes no connections.");
    }

    ICallConnections INodeClient.CallConnections => this;

    /// <inheritdoc/>
    public CallConnection? Connect(NodeId peer) => null;

    /// <inheritdoc/>
    public Task<RecoveryReport> GetRecoveryReportAsync() => Task.FromResult(_node.Core!.GetRecoveryReport());

    /// <inheritdoc/>
    public Task<string?> RecoverAsync(RecoveryOrder order) => throw new NotSupportedException("The survey only reads.");

    /// <inheritdoc/>
    public bool HasDeclaredLost(NodeId member) => _node.Core!.LostMembers.Contains(member);

    // A server notices a cut link or a silent peer within three seconds. The check is about the time after that.
    bool INodeClient.IsConnectedTo(NodeId member)
    {
        SimNode peer = _cluster.Nodes[(int)member.Value - 1];
        SimNetwork network = _cluster.Network;
        return peer == _node || (peer.Core is not null && !network.IsCut(_node.Index, peer.Index)
            && (!network.HasStreams || network.IsConnected(_node.Index, peer.Index)));
    }
}
