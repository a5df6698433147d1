using Quorate.Node.Peers;
using Xunit;

namespace Quorate.Server.Tests.Node;

public sealed class SendQueueTests : IDisposable
{
    private const int FrameBytes = SendQueue.BatchBytes / 4;

    private readonly SendQueue _queue = new(maxLaneBytes: 40 * (FrameBytes + LinkFrame.HeaderBytes));
    private readonly MemoryStream _wire = new();

    public void Dispose() => _wire.Dispose();

    [Fact]
    public void A_system_frame_waits_for_one_slice_of_a_full_bulk_lane()
    {
        Assert.Equal(40, Add('b', 100));
        WriteSlice();
        Assert.Equal(1, Add('s', 1));
        Assert.Equal("bbbbs" + new string('b', 36), Drain());
        Assert.Equal(0, _queue.Bytes);
    }

    [Fact]
    public void A_full_system_lane_does_not_starve_bulk()
    {
        Assert.Equal(40, Add('s', 100));
        Assert.Equal(1, Add('b', 1));
        Assert.Equal(SendQueue.MaxConsecutiveSystemBytes / FrameBytes, Drain().IndexOf('b', StringComparison.Ordinal));
    }

    [Fact]
    public void A_system_frame_does_not_enter_a_frame_that_is_partly_sent()
    {
        Add('b', 1);
        _wire.Write(_queue.PrepareDirectSend()[..100]);
        Assert.False(_queue.MarkSent(100));
        Add('s', 1);
        Assert.Equal("bs", Drain());
    }

    [Fact]
    public void No_frame_of_a_lost_connection_reaches_the_next_one()
    {
        Add('b', 10);
        _queue.Take();
        Add('s', 1);
        _queue.Drop();
        Add('n', 1);
        _queue.EndWrite();
        Assert.Equal("n", Drain());
    }

    private int Add(char letter, int count)
    {
        byte[] payload = new byte[FrameBytes];
        payload[0] = (byte)letter;
        return Enumerable.Range(0, count).Count(_ => _queue.TryAdd(LinkFrameKind.Node, payload, letter == 's'));
    }

    private void WriteSlice()
    {
        FrameBatch slice = _queue.Take();
        slice.WriteChecksums();
        _wire.Write(slice.Unsent);
        _queue.EndWrite();
    }

    // Returns the letters of all frames, as the receiver reads and verifies them.
    private string Drain()
    {
        while (_queue.HasFrames) { WriteSlice(); }
        _wire.Position = 0;
        var reader = new LinkFrameReader(_wire);
        var letters = new List<char>();
        while (reader.TryRead(FrameBytes, out _, out ReadOnlyMemory<byte> payload))
        {
            letters.Add((char)payload.Span[0]);
        }

        return string.Concat(letters);
    }
}
