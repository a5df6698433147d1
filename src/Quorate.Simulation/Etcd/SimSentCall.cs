using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Rpc.Http2;
using Quorate.Rpc.Routing;

namespace Quorate.Simulation.Etcd;

/// <summary>What one node sends to another for a client: what RoutedCall is over real connections. Those between nodes are cut as their links are.</summary>
internal abstract class SimSentCall(SimCluster cluster, SimNode asked, SimNodeClient client, ImmutableArray<SimEtcdServer> servers, SimEtcdCall call, Prng random)
    : IRoutedCall
{
    private const long ConnectMicros = 2_000_000; // As MemberCallers' and Http2Caller's.
    private const long SilenceMicros = 5_000_000;
    private const long PauseMicros = 50_000;

    /// <inheritdoc/>
    public abstract string Keyspace { get; }

    /// <inheritdoc/>
    public abstract bool MayRepeat { get; }

    /// <summary>Has the other node serve it. Within <see cref="SimNode.Do"/> there.</summary>
    /// <param name="server">The other node's.</param>
    /// <param name="answer">To be called once, unless that node dies before. What it is given runs at this node, and says what the answer means.</param>
    protected abstract void Serve(SimEtcdServer server, Action<Func<SentCallEnd>> answer);

    /// <summary>Nobody knows whether the other node has heard.</summary>
    protected virtual void Lose()
    {
    }

    /// <inheritdoc/>
    public ValueTask<SentCallEnd> TryAsync(NodeId member)
    {
        SimEtcdServer server = servers.Single(one => one.Node.Id == member);
        SimNode there = server.Node;
        var answer = new SimAnswer<SentCallEnd>(call, SentCallEnd.GivenUp);
        answer.CancelWith(call.Stop);
        if (cluster.Network.IsCut(asked.Index, there.Index) || cluster.Network.IsCut(there.Index, asked.Index))
        {
            End(static () => SentCallEnd.Declined, random.Between(0, ConnectMicros));
            return answer.Task;
        }

        cluster.After(Delay(), () =>
        {
            if (there.Core is null)
            {
                Back(static () => SentCallEnd.Declined);
                return;
            }

            long connection = there.Connect(() => Back(Break));
            there.Do(_ => Serve(server, end =>
            {
                there.HangUp(connection);
                Back(end);
            }));
        });
        return answer.Task;

        void Back(Func<SentCallEnd> end) => cluster.After(Delay(), () =>
        {
            // What a cut line holds back is given up before it comes.
            if (cluster.Network.IsCut(there.Index, asked.Index)) { End(Break, SilenceMicros); }
            else { End(end, 0); }
        });

        void End(Func<SentCallEnd> end, long micros) => cluster.After(micros, () => client.Resume(call, () =>
        {
            if (!answer.IsEnded) { answer.End(end()); }
        }));
    }

    /// <inheritdoc/>
    public ValueTask<bool> PauseAsync()
    {
        var pause = new SimAnswer<bool>(call, false);
        pause.CancelWith(call.Stop);
        cluster.After(PauseMicros, () => client.Resume(call, () => pause.End(true)));
        return pause.Task;
    }

    private SentCallEnd Break()
    {
        Lose();
        return SentCallEnd.Broken;
    }

    private long Delay() => random.Between(cluster.Options.MinDelayMicros, cluster.Options.MaxDelayMicros);
}
