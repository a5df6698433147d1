using Quorate.Core;
using Quorate.Rpc.Http2;
using Quorate.Rpc.Routing;
using Quorate.Rpc.Transactions;

namespace Quorate.Simulation;

/// <summary>Carries the bytes of a door's shard requests, in one life of its node. A partition cuts them too.</summary>
/// <param name="cluster">The cluster.</param>
/// <param name="node">The calling node.</param>
/// <param name="door">Its door.</param>
/// <param name="doors">The same door on all nodes.</param>
/// <param name="random">The source of delays.</param>
internal sealed class SimShardTransport(
    SimCluster cluster, SimNode node, SimDoorNode door, IReadOnlyList<SimDoorServer> doors, Prng random)
    : IShardTransport
{
    // The times of MemberCallers, Http2Caller and RoutedCall.
    private const long ConnectMicros = 2_000_000;
    private const long SilenceMicros = 5_000_000;
    private const long PauseMicros = 50_000;

    private readonly HolderSearch _search = new(door, node.Peers);
    private readonly int _life = node.Lives;
    private int _inFlight;

    /// <inheritdoc/>
    public ICallSender SenderOf(ShardCall call, CancellationToken stop) => new Sender(this, call, node.Level, stop);

    /// <inheritdoc/>
    public ValueTask<SentCallEnd> SearchAsync(IRoutedCall call) => _search.RunAsync(call);

    private async ValueTask<SentCallEnd> SendAsync(ShardCall call, int level, NodeId member, CancellationToken gone)
    {
        if (_inFlight >= cluster.Options.MaxShardCalls && !cluster.IsHealed) { return SentCallEnd.Crowded; }
        IReadOnlyList<SimDoorServer> servers =
            call.Door == TransactionDoor.DoorName ? cluster.Transactions!.Servers : doors;
        _inFlight++;
        Response response =
            await Exchange(call, level, servers.Single(one => one.Node.Id == member), gone).ConfigureAwait(false);
        _inFlight--;
        return await call.ReadAsync(response).ConfigureAwait(false);
    }

    private Task<Response> Exchange(ShardCall call, int level, SimDoorServer server, CancellationToken gone)
    {
        SimNode there = server.Node;
        var end = new TaskCompletionSource<Response>();
        var stop = new CancellationTokenSource();
        CancellationTokenRegistration givingUp = gone.UnsafeRegister(
            _ =>
            {
                AfterDelay(() => server.Stop(stop));
                end.TrySetResult(new(SentCallEnd.GivenUp));
            },
            null);
        if (cluster.Network.IsCut(node.Index, there.Index) || cluster.Network.IsCut(there.Index, node.Index))
        {
            End(new(SentCallEnd.Declined), random.Between(0, ConnectMicros));
        }
        else
        {
            AfterDelay(Arrive);
        }

        return end.Task;

        void Arrive()
        {
            if (there.Core is null)
            {
                SendBack(new(SentCallEnd.Declined));
                return;
            }

            long connection = there.Connect(() => SendBack(new(SentCallEnd.Broken)));
            there.Do(_ => server.Respond(
                call.Path, call.Body,
                (how, bytes) =>
                {
                    if (how == SentCallEnd.Answered) { cluster.Levels.Served(there, level); }
                    there.HangUp(connection);
                    SendBack(new(how, bytes));
                },
                stop.Token));
        }

        // The caller closes a silent connection before a cut link delivers the response.
        void SendBack(Response response) => AfterDelay(() =>
        {
            if (cluster.Network.IsCut(there.Index, node.Index)) { End(new(SentCallEnd.Broken), SilenceMicros); }
            else { End(response, 0); }
        });

        void End(Response response, long micros) => Resume(micros, () =>
        {
            givingUp.Unregister();
            end.TrySetResult(response);
        });
    }

    private void AfterDelay(Action action) =>
        cluster.After(random.Between(cluster.Options.MinDelayMicros, cluster.Options.MaxDelayMicros), action);

    private void Resume(long micros, Action code) => cluster.After(micros, () => door.Resume(_life, code));

    private sealed class Sender(SimShardTransport transport, ShardCall call, int level, CancellationToken gone)
        : ICallSender
    {
        public ValueTask<SentCallEnd> TryAsync(NodeId member) => transport.SendAsync(call, level, member, gone);

        public ValueTask<bool> PauseAsync()
        {
            var pause = new TaskCompletionSource<bool>();
            transport.Resume(PauseMicros, () => pause.SetResult(!gone.IsCancellationRequested));
            return new(pause.Task);
        }
    }

    // It arrives in two halves, so that the boundary sometimes divides its head.
    private sealed class Response(SentCallEnd end, ReadOnlyMemory<byte> body = default) : IAnswerParts
    {
        private int _consumed;

        public ValueTask<AnswerPart> NextAsync() => new(_consumed < body.Length / 2
            ? new AnswerPart(default, body[..(body.Length / 2)], default, SentCallEnd.None)
            : new AnswerPart(default, body[_consumed..], default, end));

        public void Consumed(int bytes) => _consumed += bytes;
    }
}
