using Google.Protobuf;
using Quorate.Client;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Conformance.Tests;

/// <summary>
/// Ends an instance at one of the points that it passes: before and after each transaction and each effect. From then on nothing of it gets out, as if
/// its process had been killed there: a transaction that was sent before has happened, and nobody has its answer.
/// </summary>
internal sealed class Lifeline(int end = int.MaxValue)
{
    private readonly TaskCompletionSource _death = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _passed;

    public int Passed => Volatile.Read(ref _passed);

    public Task Death => _death.Task;

    public async Task PassAsync(CancellationToken cancellationToken)
    {
        if (Interlocked.Increment(ref _passed) >= end) { _death.TrySetResult(); }
        await HoldIfDeadAsync(cancellationToken);
    }

    /// <summary>An effect outside the cluster, with a point before it and one behind.</summary>
    public async Task AroundAsync(Action effect, CancellationToken cancellationToken)
    {
        await PassAsync(cancellationToken);
        effect();
        await PassAsync(cancellationToken);
    }

    public Task HoldIfDeadAsync(CancellationToken cancellationToken) =>
        Death.IsCompleted ? RealTime.ForeverAsync(cancellationToken) : Task.CompletedTask;

    /// <summary>A client of that instance.</summary>
    public QuorateClient Client(Uri endpoint)
    {
        var options = new QuorateClientOptions { Endpoints = { endpoint } };
        return new QuorateClient(options, new Transport(new GrpcTransport(options), this));
    }

    private sealed class Transport(GrpcTransport inner, Lifeline life) : ITransport
    {
        public async Task<TResponse> CallAsync<TRequest, TResponse>(
            Uri endpoint, Rpc<TRequest, TResponse> rpc, TRequest request, CallHeaders headers, CancellationToken cancellationToken)
            where TRequest : IMessage<TRequest>
            where TResponse : class, IMessage<TResponse>
        {
            if (request is LeaseRevokeRequest && life.Death.IsCompleted) { throw new RpcFailure(StatusCode.NotFound, "nobody is left to ask", wasSent: false); }
            bool isWrite = request is TxnRequest txn && txn.Success.Any(static op => op.RequestRange is null);
            if (isWrite) { await life.PassAsync(cancellationToken); }
            await life.HoldIfDeadAsync(cancellationToken);
            TResponse answer = await inner.CallAsync(endpoint, rpc, request, headers, cancellationToken);
            if (isWrite) { await life.PassAsync(cancellationToken); }
            return answer;
        }

        public IResponses<TResponse> Open<TRequest, TResponse>(
            Uri endpoint, Rpc<TRequest, TResponse> rpc, TRequest? first, CallHeaders headers, CancellationToken cancellationToken)
            where TRequest : IMessage<TRequest>
            where TResponse : class, IMessage<TResponse> =>
            inner.Open(endpoint, rpc, first, headers, cancellationToken);

        public void Dispose() => inner.Dispose();
    }
}
