using System.Runtime.CompilerServices;
using Google.Protobuf;
using Quorate.Core;
using Quorate.Doors.Limits;
using Quorate.Rpc.Http2;
using Quorate.Rpc.Metrics;

namespace Quorate.Rpc;

/// <summary>A streaming RPC over one stream of HTTP/2: its body brings requests, the response's body takes the answers.</summary>
internal sealed class GrpcStream : IRpcStream
{
    // Beyond this, a row of responses goes out before it is complete.
    private const int FlushBytes = 64 * 1024;

    private readonly WakeSignal _signal = new();
    private readonly Queue<IMessage> _opening; // Of a stream that another member has served before.
    private readonly Http2Stream _stream;
    private readonly AnswerBuffer _responses;
    private readonly MessageParser _parser;
    private readonly int _maxMessageBytes;
    private readonly DoorMeters _meters;
    private readonly RpcMeter _meter;
    private readonly Lock _gate = new();
    private bool _isReading;
    private TaskCompletionSource? _closing; // Waits for the read.

    public GrpcStream(Http2Stream stream, MessageParser parser, int maxMessageBytes, DoorMeters meters, RpcMeter meter)
    {
        _stream = stream;
        _responses = new(stream);
        _parser = parser;
        _opening = new(stream.Carried?.Opening() ?? []);
        _maxMessageBytes = maxMessageBytes;
        _meters = meters;
        _meter = meter;
    }

    /// <summary>Paces its requests and responses; null if the RPC is never limited.</summary>
    public KeyspaceThrottle? Throttle { get; init; }

    /// <inheritdoc/>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<StreamRead> ReadAsync(CancellationToken stop)
    {
        if (_opening.TryDequeue(out IMessage? known)) { return new(known, null); }
        lock (_gate) { _isReading = true; }
        try
        {
            if (Throttle?.Pace(bytesOnly: false) is { MustWait: true } turn)
            {
                await Throttle.WaitAsync(turn, stop).ConfigureAwait(false);
            }

            StreamRead read = await GrpcMessages.ReadAsync(_stream.Requests!.Reader, _parser, _maxMessageBytes, stop).ConfigureAwait(false);
            if (read.Request is null) { return read; }
            _stream.Carried?.Sent(read.Request);
            _meters.CountReceived(_meter, read.Bytes);
            Throttle?.Count(requests: 1, read.Bytes);
            _stream.Connection.Consumed(_stream, Http2Connection.GrpcPrefixBytes + read.Bytes);
            return read;
        }
        finally
        {
            lock (_gate)
            {
                _isReading = false;
                _closing?.SetResult();
            }
        }
    }

    /// <inheritdoc/>
    public ValueTask WriteAsync(IMessage response, CancellationToken stop)
    {
        if (_stream.Carried is { } carried && !HasLeft && !carried.Told(response.ToByteArray()))
        {
            if (carried.MustEnd) { _stream.Connection.Break(_stream); } // Its client asks anew; the next flush ends the handler.
            return default;
        }

        int size = response.CalculateSize();
        Invariant.Holds(size >= 0, $"a response of a stream is beyond 2 GiB");
        GrpcMessages.Write(_responses.Written, response, size);
        _meters.CountSent(_meter, size);
        Throttle?.Count(sent: size);
        return _responses.Written.WrittenCount >= FlushBytes ? FlushAsync(stop) : default;
    }

    /// <inheritdoc/>
    public ValueTask FlushAsync(CancellationToken stop) =>
        Throttle is { IsLimited: true } && _responses.Written.WrittenCount > 0
            ? FlushAndPaceAsync(Throttle, stop)
            : _responses.FlushAsync(stop);

    /// <summary>Sends what is in the buffer, if anything is: before an error, which is headers only if it is all of the answer.</summary>
    public async ValueTask FlushWrittenAsync()
    {
        if (_responses.Written.WrittenCount == 0) { return; }
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(5)); // The caller's own token may be what the error is about.
        await _responses.FlushAsync(patience.Token).ConfigureAwait(false);
    }

    /// <summary>Another member is to go on with it.</summary>
    public bool HasLeft { get; private set; }

    /// <inheritdoc/>
    public void Leave(ResumableStream carried) =>
        (_stream.Carried, HasLeft) = (_stream.Carried?.After(carried) ?? carried, true);

    /// <inheritdoc/>
    public async ValueTask YieldAsync() => await Task.Yield();

    /// <inheritdoc/>
    public ValueTask WaitAsync() => _signal.WaitAsync();

    /// <inheritdoc/>
    public void Wake() => _signal.Wake();

    /// <summary>Waits for the read that was under way; the handler has ended, and its token is cancelled.</summary>
    public Task CloseAsync()
    {
        lock (_gate)
        {
            if (!_isReading) { return Task.CompletedTask; }
            _closing = new(TaskCreationOptions.RunContinuationsAsynchronously);
            return _closing.Task;
        }
    }

    private async ValueTask FlushAndPaceAsync(KeyspaceThrottle throttle, CancellationToken stop)
    {
        await _responses.FlushAsync(stop).ConfigureAwait(false);
        await throttle.WaitAsync(throttle.Pace(bytesOnly: true), stop).ConfigureAwait(false);
    }
}
