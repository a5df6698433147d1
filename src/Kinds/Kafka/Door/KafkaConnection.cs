using System.Buffers.Binary;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.Doors.Limits;
using Quorate.Doors.Metrics;
using Quorate.Doors.Sockets;
using Quorate.Kafka.Door.Apis;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine.Access;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Common;
using ReadResult = System.IO.Pipelines.ReadResult;

namespace Quorate.Kafka.Door;

/// <summary>
/// Reads a client's requests and answers them in their order. Batches that come together are brought to the node together; anything else waits for what came before it, as
/// with Kafka's own servers, which work on one request of a connection at a time.
/// </summary>
internal sealed class KafkaConnection
{
    private const int CallBytes = 1024; // Half of the objects of a request in flight.
    private const int MostAhead = 1024 * 1024; // Room made for a request before it has come.
    private const int MostOfStrangers = 64 * 1024; // Whoever has yet to log in gets little memory.
    private const int MostBegunBytes = 8 * 1024 * 1024; // Then the client has to wait, before the node refuses: its own buffer is the place for that.

    private readonly KafkaSession _session;
    private readonly PipeReader _input;
    private readonly PipeWriter _output;
    private readonly ReceiveBuffer _buffer;
    private readonly CloseDeadline _deadline;
    private readonly int _mostBytes;
    private readonly Queue<(KafkaCall Call, Task Done, int Bytes)> _begun = [];
    private int _begunBytes;
    private long _unsent;
    private Task<ReadResult>? _reading;
    private bool _pipelines; // The client sends more before it has its answers.
    private bool _isEnding;
    private bool _wasUnavailable; // The last answer told the client to retry.

    private KafkaConnection(
        KafkaSession session, IDuplexPipe transport, ReceiveBuffer buffer, CloseDeadline deadline, int mostBytes) =>
        (_session, _input, _output, _buffer, _deadline, _mostBytes) =
            (session, transport.Input, transport.Output, buffer, deadline, mostBytes);

    // False while the next bytes cannot come from the pipe, or would find no room.
    private bool CanReceive => !_buffer.HasAdopted && !_buffer.IsFull;

    // The length of the next request without its own four bytes, or 0 if they have not arrived.
    private int NextLength => _buffer.Length < 4 ? 0 : BinaryPrimitives.ReadInt32BigEndian(_buffer.Held.Span);

    private int KeptBytes => _begunBytes + (_begun.Count * CallBytes);

    private bool HasFrame => _buffer.Length - 4 >= NextLength;

    private bool IsProduceNext => _buffer.Held.Span is [_, _, _, _, 0, (byte)ProduceApi.Key, ..];

    // The room to make for the next request before it has arrived.
    private int ExpectedBytes =>
        NextLength is > 0 and var length && length <= _mostBytes && !_session.IsStranger
            ? Math.Min(4 + length, MostAhead)
            : 0;

    /// <summary>Serves a connection until it ends, or goes on at another member.</summary>
    /// <param name="connection">The connection, decrypted if it was TLS.</param>
    /// <param name="keyspace">Its port's keyspace.</param>
    /// <param name="listener">The port's name.</param>
    /// <param name="mostBytes">Longest request.</param>
    /// <param name="known">What the door of another member knew of the client; empty: he has just come.</param>
    /// <param name="stops">Cancelled when the server stops.</param>
    /// <returns>What the next door must know; null: the connection has ended.</returns>
    public static async Task<ReadOnlyMemory<byte>?> ServeAsync(
        ConnectionContext connection, KafkaKeyspace keyspace, string listener, int mostBytes, ReadOnlyMemory<byte> known, CancellationToken stops)
    {
        // A producer with acks=0 closes its connection while requests are unread, so the end of the input ends serving.
        using var gone = new CancellationTokenSource(Timeout.InfiniteTimeSpan, keyspace.Scheduler);
        using CancellationTokenRegistration stopping = stops.Register(gone.Cancel);
        var deadline = new CloseDeadline(gone);
        using CancellationTokenRegistration closing = connection.ConnectionClosed.Register(deadline.Start);
        if (connection.Features.Get<IInlineSocket>() is { } socket)
        {
            // One thread receives, brings what has come to the node, and sends its answer.
            socket.ReadsInline = true;
            socket.SendsInline = true;
        }

        var session = new KafkaSession(
            keyspace, listener, connection.RemoteEndPoint, gone.Token, connection.LocalEndPoint)
        {
            Disconnect = connection.Abort,
        };
        try
        {
            using MemoryClient memory = session.Memory;
            if (VouchedConnection.UserOf(connection) is { } name)
            {
                // Unlike the name in a certificate, this one must not fall back to one of the keyspace's own users.
                using IReadView? view =
                    await keyspace.ReadAsync(ReadLevel.Linearizable, gone.Token).ConfigureAwait(false);
                if (view is null) { return null; }
                if (ClusterUsers.FindQualified(view, name) is { } found)
                {
                    session.Caller = new(name, found.PasswordRevision, session.Host);
                }
            }
            else if (connection.Features.Get<CertificateUser>() is { } user)
            {
                session.Caller = new(user.Name, StreamCaller.Certificate, session.Host);
            }

            memory.SmallBytes = ConnectionAllowance.Of(connection);
            memory.Input = connection.Features.Get<InputWindow.Turn>();
            using var buffer = new ReceiveBuffer(memory) { Throttle = keyspace.Throttle };
            var served = new KafkaConnection(session, connection.Transport, buffer, deadline, mostBytes);
            if (!known.IsEmpty) { buffer.Adopt(session.GoOn(known)); }
            return await served.RunAsync().ConfigureAwait(false);
        }
        catch (MalformedRequestException e)
        {
            keyspace.NoteMalformed(session.Address, e.Message);
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException || (e is IOException && e is not (DiskException or CorruptFileException)))
        {
            // The client is gone, or the server stops: nobody waits for an answer.
        }
        finally
        {
            if (keyspace.Scheduler.HasThreads) { await default(PoolThread); }
            session.Throttle.End();
            Cancel(gone); // What was begun for the client and waits for others ends too.
            keyspace.Connected()?.Forget(session);
        }

        return null;
    }

    // On this thread: CancelAsync would use the thread pool, which a simulation does not have.
    private static void Cancel(CancellationTokenSource source) => source.Cancel();

    // Returns what the next door must know, if there is one.
    private async Task<ReadOnlyMemory<byte>?> RunAsync()
    {
        while (true)
        {
            if (_buffer.HasAdopted) { _buffer.TakeAdopted(isTrusted: !_session.IsStranger); }
            bool mustMove = _buffer.Length > 0 && _session.MustMove; // Once what was begun here is answered.
            _buffer.KeepOnly(KeptBytes);
            while (!mustMove && _begunBytes < MostBegunBytes && TryTakeFrame(out ReadOnlyMemory<byte> frame))
            {
                await BeginAsync(frame).ConfigureAwait(false);
                if (_isEnding) { return null; }
            }

            if (_begun.Count == 0)
            {
                await FlushAsync().ConfigureAwait(false);
                if (_session.CannotKeepOrder) { return null; }
                if (!HasFrame) { _session.NoteIdle(); }
                if (mustMove) { return await LeaveAsync().ConfigureAwait(false); }
                if (HasFrame || _buffer.IsFull)
                {
                    _deadline.Suspend();
                    if (IsProduceNext) { await _buffer.AdmitAsync(NextLength, _session.Gone).ConfigureAwait(false); }
                    if (HasFrame) { await _buffer.KeepAsync(NextLength, _session.Gone).ConfigureAwait(false); }
                    else { await _buffer.GrowAsync(ExpectedBytes, _session.Gone).ConfigureAwait(false); }
                    _deadline.Resume();
                    if (HasFrame && TryTakeFrame(out ReadOnlyMemory<byte> frame))
                    {
                        await BeginAsync(frame).ConfigureAwait(false);
                        continue;
                    }
                }

                // Clients retry, and ask for metadata, on the connection that they have.
                if (_wasUnavailable && _buffer.Length == 0 && _session.IsStranded) { return null; }
                _buffer.Trim();
                if (_begun.Capacity > _session.Memory.KeptBytes / 32) { _begun.TrimExcess(); }
                if (_session.AwaitedOffsets is { } offsets && await IsStuckAsync(offsets).ConfigureAwait(false))
                {
                    return null; // The client reconnects, and looks for the group coordinator again.
                }

                if (!_buffer.HasAdopted && !await ReceiveAsync().ConfigureAwait(false)) { return null; }
                continue;
            }

            (KafkaCall call, Task done, _) = _begun.Peek();
            if (mustMove) { call.Hurry(); }
            else if (!done.IsCompleted)
            {
                await FlushAsync().ConfigureAwait(false);
                if (!CanReceive || HasFrame) { call.Hurry(); } // The next request has begun to arrive.
                else if ((call.Api.Waits || _pipelines) && _begunBytes < MostBegunBytes)
                {
                    // What comes meanwhile is brought to the node too, or ends the wait.
                    _reading ??= _input.ReadAsync(_session.Gone).AsTask();
                    if (await Task.WhenAny(done, _reading).ConfigureAwait(false) != done)
                    {
                        if (await ReceiveAsync().ConfigureAwait(false)) { continue; }
                        if (call.Api.Waits) { return null; }
                    }
                }
            }

            await AnswerFirstAsync().ConfigureAwait(false);
            if (_isEnding) { return null; }
            if (_reading is null && CanReceive && !HasFrame && _input.TryRead(out ReadResult more))
            {
                if (!DoorThread.AllowsInlineWork && _session.Keyspace.Scheduler.HasThreads) { await default(PoolThread); } // Who has sent more already must not hold up a thread of the node that has answered him.
                _pipelines |= _begun.Count > 0;
                Take(more); // If the input has ended, the requests that came before are still served.
            }
        }
    }

    private async ValueTask<bool> IsStuckAsync(AwaitedOffsets offsets)
    {
        if (_buffer.HasAdopted || _buffer.Length > 0) { return false; }
        _reading ??= _input.ReadAsync(_session.Gone).AsTask();
        await _session.WaitAsync(_reading, AwaitedOffsets.MaxSilence).ConfigureAwait(false);
        if (_reading.IsCompleted) { return false; }
        _session.AwaitedOffsets = null;
        return !offsets.HaveArrived(_session.Keyspace);
    }

    private async ValueTask<ReadOnlyMemory<byte>> LeaveAsync()
    {
        if (_reading is not null)
        {
            _input.CancelPendingRead();
            await ReceiveAsync().ConfigureAwait(false);
        }

        return _session.TellNext(_buffer.HandOver());
    }

    // False if nothing more comes.
    private async ValueTask<bool> ReceiveAsync()
    {
        Task<ReadResult>? reading = _reading;
        _reading = null;
        return Take(reading is null ? await _input.ReadAsync(_session.Gone).ConfigureAwait(false) : await reading.ConfigureAwait(false));
    }

    private bool Take(in ReadResult read)
    {
        bool isOpen = !read.Buffer.IsEmpty || !read.IsCompleted;
        _buffer.Take(_input, read.Buffer, isTrusted: !_session.IsStranger, ExpectedBytes);
        return isOpen;
    }

    private bool TryTakeFrame(out ReadOnlyMemory<byte> frame)
    {
        frame = default;
        if (_buffer.Length < 4) { return false; }
        int length = NextLength;
        int most = _session.IsStranger ? Math.Min(MostOfStrangers, _mostBytes) : _mostBytes;
        if (length < 0 || length > most)
        {
            throw new MalformedRequestException($"the request has {(uint)length} bytes; the maximum is {most}");
        }

        if (_buffer.Length - 4 < length || !_buffer.TryKeep(KeptBytes + length)) { return false; }
        frame = _buffer.Held.Slice(4, length);
        _buffer.Consume(4 + length);
        return true;
    }

    private async ValueTask BeginAsync(ReadOnlyMemory<byte> frame)
    {
        KafkaCall call = KafkaCalls.Read(_session, frame);
        bool produces = call.Api.Key == ProduceApi.Key;
        ThrottleTurn turn = produces && !_buffer.TrySettle(frame.Length)
            ? _session.Throttle.AdmitProduce(frame.Length, !_buffer.IsLarge)
            : default;
        while (_begun.Count > 0 && (turn.MustWait || !(call.Api.MayOverlap && _begun.Peek().Call.Api.MayOverlap)))
        {
            _begun.Peek().Call.Hurry();
            await AnswerFirstAsync().ConfigureAwait(false);
            if (_isEnding) { return; }
        }

        if (turn.MustWait)
        {
            // The connection is muted: it has answered all earlier requests, and reads no further one.
            await FlushAsync().ConfigureAwait(false);
            _buffer.KeepOnly(frame.Length);
            _deadline.Suspend();
        }

        if (produces) { await _session.Throttle.WaitToProduceAsync(call, turn).ConfigureAwait(false); }
        if (turn.MustWait) { _deadline.Resume(); }
        if (!call.Api.MayOverlap && _session.Keyspace.Scheduler.HasThreads) { await default(PoolThread); } // It may read much.
        Task done = KafkaCalls.ServeAsync(call);
        _begun.Enqueue((call, done, frame.Length));
        _begunBytes += frame.Length;
        if (!call.Api.Waits) { NoteInFlight(); }
        if (call.Reading is { } reading) { await Task.WhenAny(reading, done).ConfigureAwait(false); }
    }

    private void NoteInFlight() => _session.Memory.Input?.SetInFlight(
        Math.Min(_begunBytes, _session.Memory.SmallBytes) + (_begun.Count * InputWindow.RequestBytes));

    private ValueTask<FlushResult> FlushAsync()
    {
        _unsent = 0;
        return _session.Memory.WatchAsync(_output.FlushAsync(_session.Gone));
    }

    // The pipe gets a large answer in pieces, so that it is not in memory twice.
    private async ValueTask SendLargeAsync(KafkaCall call)
    {
        (WireWriter answer, MemoryShare share) = (call.Answer, _session.Memory.Replies);
        share.Shrink(answer.Bytes.Capacity);

        // A producer would send its stored batches again, and they are larger than this answer.
        if (call is { Api.Key: ProduceApi.Key, Outcome: CallOutcome.Ok }) { share.Overdraw(answer.Bytes.Capacity); }
        if (!share.TryOverdraw(answer.Bytes.Capacity)) { throw WireWriter.NoMemory(); }
        for (ReadOnlyMemory<byte> rest = answer.Bytes.WrittenMemory; !rest.IsEmpty;)
        {
            int length = Math.Min(rest.Length, 2 * _session.Memory.SmallBytes);
            Write(rest.Span[..length]);
            rest = rest[length..];
            if ((await FlushAsync().ConfigureAwait(false)).IsCompleted) { return; }
        }
    }

    private void Write(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(_output.GetSpan(bytes.Length));
        _output.Advance(bytes.Length);
        _unsent += bytes.Length;
    }

    private async ValueTask AnswerFirstAsync()
    {
        (KafkaCall call, Task done, int bytes) = _begun.Dequeue();
        _begunBytes -= bytes;
        await done.ConfigureAwait(false);
        NoteInFlight();
        _session.Throttle.Count(call, bytes);
        if (call.HasAnswer && call.Answer.Bytes.Length > _session.Memory.SmallBytes)
        {
            await SendLargeAsync(call).ConfigureAwait(false);
        }
        else if (call.HasAnswer) { Write(call.Answer.Bytes.Written); }

        _session.GiveBack(call.Answer);
        (_isEnding, _wasUnavailable) = (call.EndsConnection, call.Outcome == CallOutcome.Unavailable);
        if (_isEnding || _unsent >= _session.Memory.SmallBytes) { await FlushAsync().ConfigureAwait(false); }
    }
}
