using Quorate.Core;
using Quorate.FrontDoors.Http2;
using Quorate.FrontDoors.Routing;
using Quorate.FrontDoors.Shards;
using Quorate.FrontDoors.Transactions;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.Simulation;

/// <summary>
/// Carries a door's requests for shards that its node does not hold, as ShardRouting does over real connections. A
/// partition cuts these calls too.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="asked">The node.</param>
/// <param name="door">Its door.</param>
/// <param name="doors">Those of all nodes.</param>
/// <param name="random">Delays.</param>
internal sealed class SimShardCalls(
    SimCluster cluster, SimNode asked, SimDoorNode door, IReadOnlyList<SimDoorServer> doors, Prng random) : IShardCalls
{
    private const long ConnectMicros = 2_000_000; // As MemberCallers' and Http2Caller's.
    private const long SilenceMicros = 5_000_000;
    private const long PauseMicros = 50_000;

    private readonly HolderSearch _search = new(door, asked.Peers);

    /// <inheritdoc/>
    public async ValueTask<ProposeResult?> AskAsync(ShardRequest question, CancellationToken cancellationToken = default)
    {
        if (question is not { Door: TransactionDoor.DoorName, Body.Span: [ShardClient.Propose, ..] })
        {
            return await SearchAsync(question, cancellationToken).ConfigureAwait(false);
        }

        ReadOnlyMemory<byte> command = question.Body[1..];
        return await cluster.Transactions!.CarryAsync(door, question.Shard, command, SendAsync).ConfigureAwait(false);

        async ValueTask<ProposeResult> SendAsync() =>
            await SearchAsync(question, cancellationToken).ConfigureAwait(false)
            ?? await door.ProposeAsync(question.Shard, command, cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async ValueTask<ProposeResult> AskMemberAsync(NodeId member, ShardRequest question, CancellationToken stop)
    {
        var call = new Call(this, question, stop);
        SentCallEnd end = await call.TryAsync(member).ConfigureAwait(false);
        return ShardRouting.ResultOf(end, call.Answer) ?? new(RequestOutcome.NoShard, default);
    }

    private async ValueTask<ProposeResult?> SearchAsync(ShardRequest question, CancellationToken cancellationToken)
    {
        var call = new Call(this, question, cancellationToken);
        SentCallEnd end = await _search.RunAsync(call).ConfigureAwait(false);
        return ShardRouting.ResultOf(end, call.Answer);
    }

    private long Delay() => random.Between(cluster.Options.MinDelayMicros, cluster.Options.MaxDelayMicros);

    private sealed class Call(SimShardCalls calls, ShardRequest question, CancellationToken gone) : IRoutedCall
    {
        private readonly SimCluster _cluster = calls.Cluster;
        private readonly int _life = calls.Asked.Lives;

        public ProposeResult Answer { get; private set; }

        public string Keyspace => "";

        public ShardId? Group => question.Shard;

        public NodeId Better { get; private set; }

        public bool MayRepeat => question.ChangesNothing;

        public ValueTask<SentCallEnd> TryAsync(NodeId member)
        {
            IReadOnlyList<SimDoorServer> servers =
                question.Door == TransactionDoor.DoorName ? _cluster.Transactions!.Servers : calls.Doors;
            SimDoorServer server = servers.Single(one => one.Node.Id == member);
            SimNode there = server.Node;
            var end = new TaskCompletionSource<SentCallEnd>();
            var stop = new CancellationTokenSource();
            CancellationTokenRegistration given = gone.UnsafeRegister(
                _ =>
                {
                    _cluster.After(calls.Delay(), () => server.Stop(stop));
                    end.TrySetResult(SentCallEnd.GivenUp);
                },
                null);
            if (_cluster.Network.IsCut(calls.Asked.Index, there.Index) || _cluster.Network.IsCut(there.Index, calls.Asked.Index))
            {
                End(SentCallEnd.Declined, calls.Random.Between(0, ConnectMicros), default);
                return new(end.Task);
            }

            _cluster.After(calls.Delay(), () =>
            {
                if (there.Core is null)
                {
                    Back(SentCallEnd.Declined, default);
                    return;
                }

                long connection = there.Connect(() => Back(SentCallEnd.Broken, default));
                there.Do(core => server.Answer(
                    question,
                    answer =>
                    {
                        there.HangUp(connection);
                        bool isDeclined = answer.Outcome is RequestOutcome.NoShard or RequestOutcome.Stopping;
                        Better = core.StatusOf(question.Shard)?.LeaderNode ?? NodeId.None;
                        Back(isDeclined ? SentCallEnd.Declined : SentCallEnd.Answered, answer);
                    },
                    stop.Token));
            });
            return new(end.Task);

            // What a cut line holds back is given up before it comes.
            void Back(SentCallEnd how, ProposeResult answer) => _cluster.After(calls.Delay(), () =>
            {
                if (_cluster.Network.IsCut(there.Index, calls.Asked.Index)) { End(SentCallEnd.Broken, SilenceMicros, default); }
                else { End(how, 0, answer); }
            });

            void End(SentCallEnd how, long micros, ProposeResult answer) => _cluster.After(micros, () => calls.Door.Resume(_life, () =>
            {
                if (end.Task.IsCompleted) { return; }
                given.Unregister();
                Answer = answer;
                end.SetResult(how);
            }));
        }

        public ValueTask<bool> PauseAsync()
        {
            var pause = new TaskCompletionSource<bool>();
            _cluster.After(PauseMicros, () => calls.Door.Resume(_life, () => pause.SetResult(!gone.IsCancellationRequested)));
            return new(pause.Task);
        }
    }

    private SimCluster Cluster => cluster;

    private SimNode Asked => asked;

    private SimDoorNode Door => door;

    private IReadOnlyList<SimDoorServer> Doors => doors;

    private Prng Random => random;
}
