using Google.Protobuf;

namespace Quorate.Client.Calls;

/// <summary>One streaming call on one endpoint, for our own tools and tests. Reads and writes may overlap; each by one caller at a time.</summary>
internal sealed class RpcStream<TRequest, TResponse> : IAsyncDisposable
    where TRequest : IMessage<TRequest>
    where TResponse : class, IMessage<TResponse>
{
    private readonly CallPipeline _calls;
    private readonly Task<IResponses<TResponse>> _opened;
    private string? _token;

    public RpcStream(
        CallPipeline calls, Rpc<TRequest, TResponse> rpc, int endpoint, bool requireLeader, TimeSpan freshToken, CancellationToken cancellationToken)
    {
        _calls = calls;
        _opened = OpenAsync(rpc, endpoint, requireLeader, freshToken, cancellationToken);
    }

    /// <summary>Sends a request. If the server has ended the call, that shows when it is read.</summary>
    /// <exception cref="RpcFailure">No token could be got for the user.</exception>
    public async Task WriteAsync(TRequest request) => await (await _opened.ConfigureAwait(false)).WriteAsync(request).ConfigureAwait(false);

    /// <summary>Says that there will be no more requests; responses go on.</summary>
    public async Task CompleteAsync() => (await _opened.ConfigureAwait(false)).Complete();

    /// <summary>Waits for the next response.</summary>
    /// <returns>Null if the server ended the stream without an error.</returns>
    /// <exception cref="RpcFailure">The server's status, or the connection broke.</exception>
    /// <exception cref="OperationCanceledException">The call was cancelled.</exception>
    public async Task<TResponse?> ReadAsync()
    {
        try
        {
            return await (await _opened.ConfigureAwait(false)).ReadAsync().ConfigureAwait(false);
        }
        catch (RpcFailure e) when (e.Kind == FailureKind.BadToken)
        {
            _calls.Tokens.Reject(_token);
            throw;
        }
    }

    /// <summary>Ends the call, for the server too.</summary>
    public async ValueTask DisposeAsync()
    {
        await ((Task)_opened).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_opened.IsCompletedSuccessfully) { await (await _opened.ConfigureAwait(false)).DisposeAsync().ConfigureAwait(false); }
    }

    private async Task<IResponses<TResponse>> OpenAsync(
        Rpc<TRequest, TResponse> rpc, int endpoint, bool requireLeader, TimeSpan freshToken,
        CancellationToken cancellationToken)
    {
        Uri address = _calls.AddressOf(endpoint);
        _token = await _calls.PrepareAsync(
            endpoint, cancellationToken, tokenAge: freshToken, needsNoQuorum: rpc.NeedsNoQuorum).ConfigureAwait(false);
        return _calls.Transport.Open(address, rpc, default, new(_token, RequireLeader: requireLeader), cancellationToken);
    }
}
