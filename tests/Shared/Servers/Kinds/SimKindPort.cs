using System.Buffers;
using System.IO.Pipelines;
using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Simulation;
using StatusCode = Quorate.Client.StatusCode;

namespace Quorate.Fixtures;

/// <summary>Replaces the socket of a <see cref="KindConnection"/> to a member of a simulated cluster.</summary>
/// <param name="cluster">The cluster.</param>
/// <param name="member">The member.</param>
/// <param name="shard">The keyspace's first shard.</param>
/// <param name="doors">The keyspace's door on each member.</param>
internal sealed class SimKindPort(SimCluster cluster, SimNode member, ShardId shard, IReadOnlyList<SimDoorServer> doors)
    : ISimulatedPort
{
    private Link? _link;

    /// <summary>
    /// Connects, and returns the bytes of the responses. The simulator does not forward connections, so this goes
    /// straight to a member with a replica if its own member has none.
    /// </summary>
    public Stream Open()
    {
        SimNode node = cluster.Nodes.Prepend(member).FirstOrDefault(one => one.Core?.CanServe(shard) == true) ?? member;
        _link = new(cluster, doors[node.Index]);
        return _link.Responses.Reader.AsStream();
    }

    public void Send(byte[] bytes) => _link!.Send(bytes);

    public void Close() => _link?.Close();

    /// <summary>Calls the member's etcd service once.</summary>
    public Task<TResponse> CallAsync<TRequest, TResponse>(Rpc<TRequest, TResponse> rpc, TRequest request)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        var answer = new TaskCompletionSource<TResponse>();
        long timeout = (long)Eventually.Deadline.TotalMicroseconds;
        member.Do(_ => cluster.EtcdOf(shard).Servers[member.Index].Serve(
            rpc.Path, request.ToByteArray(), timeout, (error, response) => cluster.After(0, () =>
            {
                if (error is null) { answer.SetResult(rpc.Parser.ParseFrom(response)); }
                else { answer.SetException(new RpcFailure((StatusCode)error.Status, error.Message, wasSent: true)); }
            })));
        return answer.Task;
    }

    private sealed class Link(SimCluster cluster, SimDoorServer door)
        : SimClientLink(cluster, cluster.ClientLinks.NextClient(), door, cluster.Random)
    {
        public Pipe Responses { get; } = new(new PipeOptions(
            readerScheduler: PipeScheduler.Inline, writerScheduler: PipeScheduler.Inline, pauseWriterThreshold: 0,
            useSynchronizationContext: false));

        public void Send(byte[] bytes)
        {
            if (!IsOver) { Transmit(bytes, patienceMicros: long.MaxValue); }
        }

        public void Close() => End();

        protected override void Take(byte[] bytes)
        {
            Responses.Writer.Write(bytes);
            _ = Responses.Writer.FlushAsync().AsTask(); // It completes at once, because the pipe has no limit.
        }

        protected override void Ended() => Responses.Writer.Complete();
    }
}
