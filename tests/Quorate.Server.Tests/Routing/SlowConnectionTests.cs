using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Quorate.Rpc.Http2;
using Xunit;
using Frames = Quorate.Rpc.Http2.Http2;

namespace Quorate.Server.Tests.Routing;

/// <summary>Forwarded clients read slowly, and the test plays the member that serves them.</summary>
public sealed class SlowConnectionTests
{
    private const int Piece = 16 * 1024;

    private static readonly PipeOptions Inline =
        new(readerScheduler: PipeScheduler.Inline, pauseWriterThreshold: 0, useSynchronizationContext: false);

    private readonly Pipe _answers = new(Inline);
    private readonly Pipe _requests = new(Inline);

    [Fact]
    public async Task Slow_connections_get_smaller_windows_and_lose_nothing()
    {
        var time = new FakeTime();
        await using var context = new Link();
        context.Transport = new Ends(_answers.Reader, _requests.Writer);
        await SendAsync(FrameKind.Settings, 0, 0);
        await using Http2Caller caller = await Http2Caller.OpenAsync(context, new(Piece), Eventually.Deadline, time);
        try
        {
            List<SentCall> calls = [.. Enumerable.Range(0, 64).Select(_ => caller.Begin("a", [], default, false)!)];
            calls.ForEach(static call => call.IsConnection = true);
            foreach (SentCall call in calls.Concat(calls)) { await SendAsync(FrameKind.Data, call.Id, Piece); }
            Assert.All(calls, static call => Assert.Equal((false, 2 * Piece), (call.HasEnded, call.Unread)));
            Assert.Equal((2 * Piece, 0), ReadWindowAndCredit());

            calls.ForEach(static call => call.Consumed(2 * Piece));
            time.Advance(TimeSpan.FromSeconds(1));
            Assert.Equal((16 * Piece, 64 * 2 * Piece), ReadWindowAndCredit());
        }
        finally
        {
            await _answers.Writer.CompleteAsync();
        }
    }

    // No single call waits for the five seconds after which a silent member is given up.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_member_that_answers_neither_short_calls_nor_pings_loses_its_connection(bool answersPings)
    {
        var time = new FakeTime();
        await using var context = new Link();
        context.Transport = new Ends(_answers.Reader, _requests.Writer);
        await SendAsync(FrameKind.Settings, 0, 0);
        await using Http2Caller caller = await Http2Caller.OpenAsync(context, new(Piece), Eventually.Deadline, time);
        try
        {
            for (int i = 0; i < 4; i++)
            {
                caller.Begin("a", [], default, true)?.Dispose();
                time.Advance(TimeSpan.FromSeconds(2));
                if (answersPings) { await SendAsync(FrameKind.Ping, 0, 8); }
            }

            Assert.Equal(answersPings, caller.IsOpen);
        }
        finally
        {
            await _answers.Writer.CompleteAsync();
        }
    }

    private async Task SendAsync(FrameKind kind, int id, int length)
    {
        byte[] frame = new byte[Frames.HeaderBytes + length];
        Frames.WriteHeader(frame, length, kind, 0, id);
        await _answers.Writer.WriteAsync(frame, TestContext.Current.CancellationToken);
    }

    private (int Window, int Credit) ReadWindowAndCredit()
    {
        Assert.True(_requests.Reader.TryRead(out ReadResult read));
        ReadOnlySpan<byte> rest = read.Buffer.ToArray();
        _requests.Reader.AdvanceTo(read.Buffer.End);
        if (rest.StartsWith(Frames.Preface)) { rest = rest[Frames.Preface.Length..]; }
        (int window, int credit) = (0, 0);
        for (; !rest.IsEmpty; rest = rest[(Frames.HeaderBytes + rest[2])..])
        {
            if (rest[2] == 0) { continue; }
            int number = BinaryPrimitives.ReadInt32BigEndian(rest[(Frames.HeaderBytes + rest[2] - 4)..]);
            if ((FrameKind)rest[3] == FrameKind.Settings) { window = number; }
            else if (BinaryPrimitives.ReadInt32BigEndian(rest[5..]) != 0) { credit += number; }
        }

        return (window, credit);
    }

    // The base class would cancel its token on another thread, after it is disposed.
    private sealed class Link : DefaultConnectionContext
    {
        public override void Abort(ConnectionAbortedException abortReason) => Transport.Input.CancelPendingRead();
    }

    private sealed record Ends(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
