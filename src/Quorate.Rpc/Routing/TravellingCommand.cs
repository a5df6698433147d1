using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc.Http2;

namespace Quorate.Rpc.Routing;

/// <summary>
/// A command whose replica has left this node while it was under way, on its way from member to member until one tells what became of it. Its identity makes it take effect once,
/// whoever is asked, and how often. Knows no connection: the simulator runs it too.
/// </summary>
/// <param name="node">This node.</param>
/// <param name="command">The command.</param>
internal sealed class TravellingCommand(INodeClient node, OrphanedProposal command)
{
    private bool _mayHaveHappened = command.WasSent;
    private ProposeResult _answer = new(RequestOutcome.NoShard, default);

    /// <summary>The command.</summary>
    public OrphanedProposal Command => command;

    /// <summary>A member has answered.</summary>
    /// <returns>What that means for the search: whatever but a reply keeps it going.</returns>
    public SentCallEnd Take(in ProposeResult answer)
    {
        _answer = answer;
        _mayHaveHappened |= answer.Outcome == RequestOutcome.Unknown;
        return answer.Outcome == RequestOutcome.Done ? SentCallEnd.Answered : SentCallEnd.Declined;
    }

    /// <summary>A member was asked, and nobody knows whether it has heard.</summary>
    public void Lose() => _mayHaveHappened = true;

    /// <summary>The search has ended.</summary>
    /// <returns>What the client is told: a refusal only if nothing can have happened.</returns>
    public async ValueTask<ProposeResult> EndAsync(SentCallEnd end, CancellationToken stop)
    {
        if (end == SentCallEnd.None) { Take(await node.ProposeAsync(command, stop).ConfigureAwait(false)); } // The shard has come back.
        return _answer.Outcome == RequestOutcome.Done || !_mayHaveHappened ? _answer : new(RequestOutcome.Unknown, default);
    }
}
