using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using Microsoft.AspNetCore.Connections;
using Quorate.Amqp.Door.Wire;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Metrics;
using Quorate.Doors.Sockets;
using Quorate.Node;

namespace Quorate.Amqp.Door.Connections;

/// <summary>Serves an AMQP connection from its protocol header to its end. DESIGN.md explains its turns.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The last turn disposes of the timer.")]
internal sealed class AmqpConnection
{
    private const int HandshakeMilliseconds = 10_000;
    private const int ClosingMilliseconds = 3000;
    private const int MaxHandshakeFrame = 8192;
    private const int ReceivesPerTurn = 4;

    private readonly Turns _turns;
    private readonly Client _client;
    private readonly Handshake _handshake;
    private readonly Signal _released;
    private readonly CancellationToken _stops;
    private readonly CancellationToken _hungUp;
    private Phase _phase;
    private long _deadline; // Of the handshake, and later of the close.
    private long _lastHeard;
    private long _nextHeartbeat;
    private long _closeBegun;
    private bool _isStalled; // A whole frame waits until the connection can serve it.
    private Exception? _defect;
    private ReadOnlyMemory<byte> _arrived; // What another member has handed over, until the first turn.
    private long? _moveDeadline;
    private Handover? _leaving;
    private ReadOnlyMemory<byte>? _handedOver;

    private AmqpConnection(ConnectionContext connection, QueueKeyspace keyspace, CancellationToken stops)
    {
        _turns = new(keyspace.Scheduler, Turn);
        _client = new(connection, keyspace, _turns);
        (_handshake, _released) = (new(_client), new(keyspace.Scheduler));
        (_stops, _hungUp, _deadline) = (stops, connection.ConnectionClosed, _turns.Now + HandshakeMilliseconds);
    }

    private enum Phase
    {
        Header, // The protocol header has not arrived.
        Serving,
        Draining, // The client has sent a close, which is answered after its earlier requests.
        Closing, // The server has sent a close, and waits for the answer.
        Closed, // Only the last frames remain to be sent.
        Released, // The socket is gone. The machine may still have the connection.
    }

    private Session? Session => _handshake.Session;

    private Output Output => _client.Output;

    /// <summary>Serves a connection, whose first bytes are still unread, until it ends or moves.</summary>
    /// <param name="connection">The connection, decrypted if it was TLS.</param>
    /// <param name="keyspace">Its port's keyspace.</param>
    /// <param name="known">What another member has handed over. It is empty for a new client.</param>
    /// <param name="stops">Cancelled when the server stops.</param>
    /// <returns>What the next door must know, or null if the connection has ended.</returns>
    public static async Task<ReadOnlyMemory<byte>?> ServeAsync(
        ConnectionContext connection, QueueKeyspace keyspace, ReadOnlyMemory<byte> known, CancellationToken stops)
    {
        if (connection.Features.Get<IInlineSocket>() is { } socket)
        {
            (socket.ReadsInline, socket.SendsInline) = (true, true);
        }

        var served = new AmqpConnection(connection, keyspace, stops) { _arrived = known };
        using CancellationTokenRegistration stopping = stops.Register(served._turns.WakeLater);
        using CancellationTokenRegistration closing = served._hungUp.Register(served._turns.WakeLater);
        served._turns.Wake();
        await served._released.Task.ConfigureAwait(false);
        if (served._defect is { } defect) { ExceptionDispatchInfo.Throw(defect); }
        return served._handedOver;
    }

    private void Turn()
    {
        try
        {
            Work();
            return;
        }
        catch (ProtocolException error)
        {
            Close(error);
        }
        catch (Exception e) when (e is DiskException or CorruptFileException)
        {
            if (e is CorruptFileException damage) { _client.Keyspace.ReportDamage(damage); }
            Close(new(ErrorCode.InternalError, "this member cannot read its disk; try another member"));
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException)
        {
            Output.Close();
            Close(null);
        }
        catch (Exception defect)
        {
            // After a second failure, only the end of the lease can return the connection's messages.
            if (_defect is not null) { Session?.Abandon(); }
            _defect ??= defect;
            Close(new(ErrorCode.InternalError, "the server has failed; its log has the details"));
        }

        _turns.Wake();
    }

    private void Work()
    {
        if (!_arrived.IsEmpty) { Arrive(); }
        if (_leaving is not null && _phase <= Phase.Draining)
        {
            Leave(_leaving);
            return;
        }

        Output.Resume();
        Output.Send();
        _handshake.Resume(answers: _phase == Phase.Serving);
        if (_phase > Phase.Serving) { Session?.End(answers: _phase == Phase.Draining); }
        Session?.Resume();
        if (_phase <= Phase.Draining && _handshake.MustMove)
        {
            PrepareMove();
            return;
        }

        // A thread of the node may write the answers to a batch, but must neither parse much nor read the disk.
        if (!_client.Keyspace.Scheduler.HasThreads || DoorThread.AllowsInlineWork
            || Thread.CurrentThread.IsThreadPoolThread)
        {
            Session?.Deliveries.RestoreBody();
            Read();
            Session?.Deliveries.Write();
        }
        else if (!_client.Input.WaitsForClient || Session?.Deliveries.HasWork == true) { _turns.WakeLater(); }

        Watch();
        Output.Send();
        if (Session?.Continue(_isStalled && !_client.RequestPacer.IsWaiting) == true && _isStalled) { _turns.Wake(); }
        if (_phase < Phase.Released) { Trim(); }
        if (_phase > Phase.Serving) { Finish(); }
    }

    // The state must be at rest: the socket has taken all frames, and the node has answered all proposals.
    private void PrepareMove()
    {
        Session?.Deliveries.RestoreBody();
        Output.Send();
        _moveDeadline ??= _turns.Now + (Session?.Lease.Milliseconds ?? HandshakeMilliseconds);
        if (Output.IsIdle && !_handshake.IsBusy && Session?.Batches.IsProposing != true)
        {
            Carry(_leaving = new());
            _client.StopWaiting();
            Leave(_leaving);
        }
        else if (Output.IsBroken || _turns.IsDue(_moveDeadline.Value))
        {
            throw new ProtocolException(
                ErrorCode.ConnectionForced,
                "the keyspace has left this member, and the connection could not follow in time; connect again");
        }
    }

    private void Leave(Handover state)
    {
        if (!_client.Input.TryHandOver(out ReadOnlySpan<byte> unserved)) { return; }
        _handedOver = (byte[])[Handover.Format, .. state.Bytes.Span, .. unserved];
        _client.Memory.Input?.SetInFlight(0);
        Release(aborts: false);
        _turns.Dispose();
    }

    private void Arrive()
    {
        var state = new Handover(_arrived[1..]);
        (_arrived, _lastHeard, _closeBegun) = (default, _turns.Now, CallMeter.Begin());
        Carry(state);
        _client.Input.TakeOver(state.Bytes);
        _nextHeartbeat = _turns.Now;
    }

    private void Carry(Handover state)
    {
        _phase = (Phase)state.Carry((int)_phase);
        _client.Carry(state);
        _handshake.Carry(state);
    }

    private void Read()
    {
        Input input = _client.Input;
        _isStalled = _phase < Phase.Closed && !input.TryResume();
        for (int i = 0; _phase < Phase.Closed && !_isStalled; i++)
        {
            ServeFrames();
            if (_isStalled || _phase >= Phase.Closed) { return; }
            if (i == ReceivesPerTurn)
            {
                _turns.Wake();
                return;
            }

            if (!input.TryReceive(isTrusted: Session is not null)) { break; }
            _lastHeard = _turns.Now;
        }

        if (input.HasEnded && _phase is Phase.Header or Phase.Serving or Phase.Closing) { Close(null); }
    }

    private void ServeFrames()
    {
        Input input = _client.Input;
        if (_phase == Phase.Header && input.Held.Length >= Frame.ProtocolHeader.Length)
        {
            if (!Frame.IsProtocolHeader(input.Held[..Frame.ProtocolHeader.Length]))
            {
                Output.Frames.Raw(Frame.ProtocolHeader);
                Close(null);
                return;
            }

            input.Consume(Frame.ProtocolHeader.Length);
            _handshake.Start();
            _phase = Phase.Serving;
        }

        while (_phase is > Phase.Header and < Phase.Closed)
        {
            _isStalled = _phase == Phase.Serving && _handshake.IsBusy;
            int maxBytes = Session is null ? MaxHandshakeFrame : Output.Frames.FrameBytes;
            if (_isStalled || !Frame.TryRead(input.Held, maxBytes, out Frame frame)) { return; }
            _isStalled = !TryServe(frame);
            if (_isStalled) { return; }
            input.Consume(frame.Length);
        }
    }

    private bool TryServe(Frame frame)
    {
        var fields = new FieldReader(frame.Payload);
        Method method = frame.Type == FrameType.Method ? fields.Method() : Method.None;
        if (_phase != Phase.Serving)
        {
            if (_phase != Phase.Closing || method is not (Method.ConnectionClose or Method.ConnectionCloseOk))
            {
                return true;
            }

            if (method == Method.ConnectionClose) { Output.Frames.Begin(0, Method.ConnectionCloseOk).End(); }
            Close(null);
            return true;
        }

        try
        {
            if (frame.Type == FrameType.Heartbeat && frame.Channel == 0) { return true; }
            if (frame.Type == FrameType.Heartbeat || (frame.Channel == 0 && frame.Type != FrameType.Method))
            {
                throw new ProtocolException(
                    ErrorCode.UnexpectedFrame, $"unexpected frame type {(int)frame.Type} on channel {frame.Channel}");
            }

            // These requests can release the message that is being sent.
            if (method is Method.BasicCancel or Method.BasicRecover or Method.BasicRecoverAsync or Method.ChannelClose
                or Method.ConnectionClose && !Output.TryKeepBody())
            {
                return false;
            }

            if (frame.Channel != 0)
            {
                return Session?.Channels.TryServe(frame, method, ref fields)
                    ?? throw new ProtocolException(ErrorCode.CommandInvalid, "expected 'connection.open'");
            }

            if (method == Method.ConnectionClose) { (_phase, _closeBegun) = (Phase.Draining, CallMeter.Begin()); }
            else if (Output.IsBackedUp) { return false; }
            else { _handshake.Serve(method, ref fields); }
            if (_phase == Phase.Draining) { _turns.Wake(); }
            return true;
        }
        catch (ProtocolException error) when (error.Method == Method.None)
        {
            _client.Record(error.Method = method, CallMeter.Begin(), error.Code);
            throw;
        }
    }

    // Ends the connection for what happens outside it, and keeps the heartbeats.
    private void Watch()
    {
        if (_phase > Phase.Draining) { return; }
        if (_stops.IsCancellationRequested)
        {
            throw new ProtocolException(ErrorCode.ConnectionForced, Leases.Shutdown);
        }

        bool isBlocked = Session?.Batches.IsBlocked == true;
        bool hasHungUp = _hungUp.IsCancellationRequested || _client.Input.HasEnded;
        if (Output.IsBroken || (hasHungUp && (isBlocked || Output.IsBackedUp))) { Close(null); }
        else if (Session is null && _turns.IsDue(_deadline))
        {
            if (_handshake.IsBusy) { throw Unavailable(); }
            Drop($"the client did not finish the handshake within {HandshakeMilliseconds / 1000} s");
        }
        else if (Session is not null) { KeepHeartbeats(isBlocked); }

        static ProtocolException Unavailable() => new(
            ErrorCode.InternalError,
            "this member cannot reach a quorum, or is overloaded; try again, or try another member");
    }

    private void KeepHeartbeats(bool isBlocked)
    {
        // Only a write can show that a client whose requests are not read has hung up.
        int interval = isBlocked && _isStalled ? 2000 : _client.Heartbeat;
        if (interval == 0) { return; }
        if (_nextHeartbeat == 0 || _nextHeartbeat > _turns.Now + (interval / 2))
        {
            _nextHeartbeat = _turns.After(interval / 2);
        }
        else if (_turns.IsDue(_nextHeartbeat))
        {
            if (Output.IsIdle) { Output.Frames.Begin(FrameType.Heartbeat, 0).End(); }
            _nextHeartbeat = _turns.After(interval / 2);
        }

        if (_isStalled && (isBlocked || !_client.Memory.IsBlocked)) { _lastHeard = _turns.Now; }
        if (_client.Input.WaitsForClient && _client.Memory.Input is { IsWaiting: true }) { _lastHeard = _turns.Now; }
        bool isListening = _isStalled || _client.Input.WaitsForClient;
        if (_client.Heartbeat > 0 && _turns.IsDue(_lastHeard + (2L * _client.Heartbeat)) && isListening)
        {
            Drop($"missed heartbeats from client, timeout: {_client.Heartbeat / 1000}s");
        }
    }

    private void Trim()
    {
        Output.Trim();
        _client.Memory.Input?.SetInFlight(Session?.Batches.InFlightBytes ?? 0);
        _client.Input.Trim(
            Session?.Trim() ?? 0, isIdle: Session?.Batches.IsIdle ?? true, _client.RequestPacer.IsWaiting);
    }

    private void Drop(string reason)
    {
        _client.Keyspace.NoteClosed(_client.Address, reason);
        Close(null);
        _deadline = _turns.Now;
    }

    // Serves no further request. Without an error, the client gets no close.
    private void Close(ProtocolException? error)
    {
        if (_phase >= Phase.Closed) { return; }
        if (_phase == Phase.Serving && Session is { } session)
        {
            session.IsInterrupted =
                _stops.IsCancellationRequested || error?.Code is ErrorCode.ConnectionForced or ErrorCode.InternalError;
        }

        if (error is not null && _phase is Phase.Serving or Phase.Draining)
        {
            Session?.Batches.AnswerLocalSteps();
            Output.Frames.Close(0, error);
            if (!_stops.IsCancellationRequested) { _client.Keyspace.NoteClosed(_client.Address, error.Message); }
            bool waits = error.Code != ErrorCode.FrameError && !_stops.IsCancellationRequested;
            _phase = waits ? Phase.Closing : Phase.Closed;
        }
        else { _phase = Phase.Closed; }

        Session?.End(answers: false);
        _deadline = _turns.After(ClosingMilliseconds);
        _turns.Wake();
    }

    private void Finish()
    {
        bool hasEnded = !_handshake.IsBusy && Session is null or { HasEnded: true };
        if (_phase == Phase.Draining && hasEnded)
        {
            _client.Record(Method.ConnectionClose, _closeBegun);
            Output.Frames.Begin(0, Method.ConnectionCloseOk).End();
            Close(null);
        }
        else if (_phase is Phase.Closing or Phase.Closed && (_turns.IsDue(_deadline)
            || (_phase == Phase.Closed && (hasEnded || Session is null) && (Output.IsIdle || Output.IsBroken))))
        {
            Release(aborts: !Output.IsIdle && !Output.IsBroken);
        }

        if (_phase == Phase.Released && hasEnded) { _turns.Dispose(); }
    }

    private void Release(bool aborts)
    {
        _phase = Phase.Released;
        try { _client.Release(aborts); }
        finally { _released.Tell(); }
    }
}
