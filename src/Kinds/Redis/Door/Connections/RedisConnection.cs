using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.Doors.Limits;
using Quorate.Doors.Sockets;
using Quorate.Node;
using ReadResult = System.IO.Pipelines.ReadResult;

namespace Quorate.Redis.Door;

/// <summary>Reads a client's requests and hands them to its session; what has come together is answered together.</summary>
internal static class RedisConnection
{
    private static ReadOnlySpan<byte> OverflowError =>
        "-ERR the pipeline is too large: this command and all later ones were not run. "u8 +
        "Read replies while sending, send smaller pipelines, or raise --request-memory-bytes\r\n"u8;

    /// <summary>Serves a connection until it ends, or goes on at another member.</summary>
    /// <param name="connection">The connection, decrypted if it was TLS.</param>
    /// <param name="keyspace">Its port's keyspace.</param>
    /// <param name="isCluster">Whether its port is for clients of a cluster.</param>
    /// <param name="limits">What the client may send.</param>
    /// <param name="budget">Limits the requests that are read ahead.</param>
    /// <param name="known">What the door of another member knew of the client; empty: he has just come.</param>
    /// <param name="stops">Cancelled when the server stops.</param>
    /// <returns>What the next door must know; null: the connection has ended.</returns>
    public static async Task<ReadOnlyMemory<byte>?> ServeAsync(
        ConnectionContext connection, RedisKeyspace keyspace, bool isCluster, RespLimits limits, BacklogBudget budget,
        ReadOnlyMemory<byte> known, CancellationToken stops)
    {
        await keyspace.Configuration.LookAsync().ConfigureAwait(false);
        using var ends = CancellationTokenSource.CreateLinkedTokenSource(stops);
        using var gone = CancellationTokenSource.CreateLinkedTokenSource(connection.ConnectionClosed, ends.Token);
        IInlineSocket? socket = connection.Features.Get<IInlineSocket>();
        ByteWriter? next = null;
        RedisSession? session = null;
        var input = new RespInput(connection.Transport.Input, budget, keyspace.Scheduler)
        {
            Keyspace = keyspace.Name,
            IsTrusted = () => session!.LimitsOf(limits) != RespLimits.Unauthenticated,
            Overflowed = () => EndWaits(gone),
            Abort = Reset,
        };
        string address = Text(connection.RemoteEndPoint);
        using var client = new MemoryClient(keyspace, address, () =>
        {
            session!.IsClosing = true;
            Reset();
        });
        client.SmallBytes = ConnectionAllowance.Of(connection);
        client.Input = connection.Features.Get<InputWindow.Turn>();
        var output = new RespOutput(connection.Transport.Output, client)
        {
            Input = input,
            Counters = keyspace.Counters,
            Throttle = keyspace.Throttle,
        };
        session = new RedisSession(keyspace, output, address, Text(connection.LocalEndPoint), gone.Token)
        {
            IsCluster = isCluster,
            Scheme = connection.Features.Get<DoorPort>()?.Scheme ?? RedisDoorKind.Scheme.Clear,
            Stops = stops,
            ForwardedBy = connection.Features.Get<CallingMember>()?.Node,
            Kill = () =>
            {
                session!.IsClosing = true;
                output.End();

                // An orderly close would wait for a client that does not read.
                if (client.IsBlocked || socket is { HasUnsent: true }) { Reset(); }
                else { keyspace.Scheduler.Begin(() => EndWaits(ends)); }
            },
        };
        if (socket is not null)
        {
            // One thread receives, brings what has come to the node, and sends its answer: a connection has one batch under way, and no others whose answers could go with it.
            socket.ReadsInline = true;
            socket.SendsInline = true;
            socket.ReadsAfterReset = true; // A client that closes with an unread reply resets the connection.
        }

        bool hasRoom = keyspace.Clients.Enter(session);
        try
        {
            if (!hasRoom && known.IsEmpty) // A client that moves here from another member was admitted there.
            {
                keyspace.Counters.CountRejection();
                connection.Features.Get<DoorPort>()?.CountRefusal();
                output.Write(ClientLimits.FullError.Span);
                await output.FlushAsync().ConfigureAwait(false);
                return null;
            }

            keyspace.Counters.CountConnection();
            keyspace.Sessions[session.Id] = session;
            keyspace.Access.Admit(session);
            if (known.IsEmpty && VouchedConnection.UserOf(connection) is { } user
                && !await session.Access.TryVouchAsync(user).ConfigureAwait(false))
            {
                return null;
            }

            if ((known.IsEmpty ? known : await session.GoOnAsync(known).ConfigureAwait(false)) is { } come)
            {
                try
                {
                    next = await ReadAsync(connection, input, come, session, limits, ends.Token).ConfigureAwait(false);
                }
                catch (OperationCanceledException) when (input.HasOverflowed)
                {
                    // The overflow has ended a blocking command, which gets the error.
                }
            }

            await output.FlushAsync().ConfigureAwait(false);
            if (output.IsEnded) { next = null; } // A client that was killed must not go on at another member.

            // A session that closes may have a command with an unknown outcome. An error would pass for its refusal.
            if (input.HasOverflowed && (!session.IsClosing || next is not null))
            {
                next = null;
                output.Write(OverflowError);
                await output.FlushAsync().ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException || (e is IOException && e is not (DiskException or CorruptFileException)))
        {
            // The client is gone, or the server stops: nobody waits for an answer.
        }
        finally
        {
            keyspace.Clients.Leave(session);
            output.End();
            session.End();
            await input.StopAsync(next).ConfigureAwait(false);
        }

        return next?.WrittenMemory;

        void Reset() => connection.Abort(new ConnectionAbortedException("the client is cut off"));
    }

    private static void EndWaits(CancellationTokenSource waits)
    {
        try
        {
            waits.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // The connection has just ended.
        }
    }

    // What has come already is served first. Returns what the next door must know, if there is one.
    private static async Task<ByteWriter?> ReadAsync(
        ConnectionContext connection, RespInput ahead, ReadOnlyMemory<byte> come, RedisSession session,
        RespLimits limits, CancellationToken stops)
    {
        PipeReader input = connection.Transport.Input;
        InputBypass? bypass = connection.Features.Get<InputBypass>() is { } found && found.Pipe == input ? found : null;
        using CancellationTokenRegistration stopping = bypass?.Begin(stops) ?? default;
        session.Handover.Wake = () =>
        {
            input.CancelPendingRead();
            bypass?.NotePiped();
        };
        var parser = new RespParser();
        DoorScheduler scheduler = session.Keyspace.Scheduler;
        KeyspaceThrottle throttle = session.Keyspace.Throttle;
        using var buffer = new ReceiveBuffer(session.Output.Client) { Throttle = throttle };
        bool isLast = false;
        buffer.Adopt(come);
        while (!session.IsClosing)
        {
            if (buffer.IsFull)
            {
                await buffer.AdmitAsync(Math.Max(parser.Needed, buffer.Length), stops).ConfigureAwait(false);
                await buffer.GrowAsync(expected: 0, stops).ConfigureAwait(false);
            }

            buffer.Trim();
            session.IdleSince = scheduler.CoarseMilliseconds;
            if (!buffer.HasAdopted && ahead.HasReadAhead
                && await ahead.TakeAsync(stops).ConfigureAwait(false) is { } chunk)
            {
                if (scheduler.HasThreads) { await default(PoolThread); }
                buffer.Adopt(chunk);
            }

            if (buffer.HasAdopted) { buffer.TakeAdopted(isTrusted: session.User is not null); }
            else if (ahead.HasOverflowed) { return null; }
            else if (TryRead(input, bypass, out ReadResult read))
            {
                // A client that has sent more already must not hold up the thread of the node that has answered it.
                if (!DoorThread.AllowsInlineWork && scheduler.HasThreads) { await default(PoolThread); }
                isLast = buffer.Take(input, read.Buffer, isTrusted: session.User is not null) && read.IsCompleted;
            }
            else if (bypass is null)
            {
                read = await input.ReadAsync(stops).ConfigureAwait(false);
                isLast = buffer.Take(input, read.Buffer, isTrusted: session.User is not null) && read.IsCompleted;
            }
            else
            {
                stops.ThrowIfCancellationRequested();
                ReadOnlyMemory<byte> bytes = await bypass;
                if (bytes.IsEmpty) { continue; }
                buffer.TakeOrAdopt(bytes.Span, isTrusted: session.User is not null);
            }

            session.IdleSince = long.MaxValue;
            bool isOpen = !session.Gone.IsCancellationRequested;
            if (isOpen || session.ReceivedAt is null) { session.ReceivedAt = scheduler.CoarseMilliseconds; }
            if ((buffer.Length > 0 || session.Listens) && session.TryLeave()) { break; }
            (int received, int settled, int commands) = (0, 0, 0);
            bool isLimited = throttle.IsLimited && !session.IsSentinel;
            while (buffer.Length >= parser.Needed
                && parser.TryRead(buffer.Held, session.LimitsOf(limits), out int length))
            {
                buffer.Consume(length);
                received += length;
                bool isSettled = buffer.TrySettle(length);
                int kept = session.Batch.HeldBytes + session.Transaction.Bytes + length;
                if (!buffer.TryKeep(kept)) { await buffer.KeepAsync(kept, stops).ConfigureAwait(false); }
                (session.RequestBytes, session.HasMoreInput) = (length, buffer.Length > 0);
                if (parser.Words.Count == 0) { continue; }
                if (isSettled) { settled += length; }
                else { commands++; }
                ValueTask taking = isLimited && !isSettled
                    ? LimitedCommands.TakeAsync(session, parser.Words, mayWait: !buffer.IsLarge, stops)
                    : session.TakeAsync(parser.Words);
                await taking.ConfigureAwait(false);
                if (session.IsClosing) { return session.TellNext(buffer.HandOver()); }
            }

            session.Keyspace.Counters.CountInput(received);
            if (!isLimited && !session.IsSentinel) { throttle.Count(commands, received - settled); }

            // This state machine lasts as long as the connection. A wait inside FinishAsync would allocate two more.
            if (session.TryBeginBatch())
            {
                BatchRunner runner = session.Runner;
                if (session.Batch.IsWriting) { runner.Accept(await runner.ProposeFirstAsync().ConfigureAwait(false)); }
                else { runner.Accept(await runner.ReadFirstAsync().ConfigureAwait(false)); }
            }

            await session.FinishAsync().ConfigureAwait(false);
            if (parser.Error is { } error)
            {
                if (!parser.IsHttp) { session.Output.Write(System.Text.Encoding.Latin1.GetBytes($"-{error}\r\n")); }
                return null;
            }

            session.Output.Begin();
            parser.ForgetBuffer();
            buffer.KeepOnly(session.Transaction.Bytes);
            if (buffer.Length == 0) { buffer.Trim(); } // A client that does not read must not keep a large buffer.
            if (session.Output.MustFlush) { await session.Output.FlushAsync().ConfigureAwait(false); }
            if (isLast) { break; }
        }

        return session.TellNext(buffer.HandOver());
    }

    private static bool TryRead(PipeReader input, InputBypass? bypass, out ReadResult read) =>
        bypass is null ? input.TryRead(out read) : bypass.TryReadPipe(out read);

    private static string Text(System.Net.EndPoint? address) => address?.ToString() ?? "?:0";
}
