using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Replication;
using Xunit;

namespace Quorate.Engine.Tests.Replication;

public sealed class PayloadArenaTests
{
    private readonly PayloadPool _spare = new(poisonsFreedChunks: true);

    // Goal: whatever is proposed, refused and forgotten, in whatever sizes, an entry that the log has is never overwritten.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Entries_stay_as_they_were_until_they_are_forgotten(ulong seed)
    {
        var random = new Prng(seed);
        var room = new PayloadArena(_spare, 10_000);
        var log = new Queue<(LogIndex Index, ReadOnlyMemory<byte> Payload, string Expected)>();
        ulong last = 0;
        for (int step = 0; step < 20_000; step++)
        {
            string text = $"{step}:{new string('x', random.Below(random.Chance(1, 20) ? 7_000 : 300))}";
            Memory<byte> payload = room.Allocate(text.Length);
            Encoding.ASCII.GetBytes(text, payload.Span);
            if (random.Chance(1, 10)) { continue; } // Refused.
            if (random.Chance(1, 50) && last > 3)
            {
                last -= 3; // Another leader has replaced the last ones.
                log = new(log.Where(entry => entry.Index.Value <= last));
            }

            room.Commit(new LogIndex(++last));
            log.Enqueue((new LogIndex(last), payload, text));
            if (!random.Chance(1, 100)) { continue; }
            bool isAsleep = random.Chance(1, 4);
            var through = new LogIndex(last - (isAsleep ? 0 : Math.Min(last, (ulong)random.Below(200))));
            while (log.TryPeek(out var first) && first.Index <= through)
            {
                Assert.Equal(first.Expected, Encoding.ASCII.GetString(first.Payload.Span));
                log.Dequeue();
            }

            if (isAsleep) { room.FreeAllThrough(through); }
            else { room.FreeThrough(through); }
            foreach ((_, ReadOnlyMemory<byte> kept, string expected) in log) { Assert.Equal(expected, Encoding.ASCII.GetString(kept.Span)); }
        }
    }

    [Theory]
    [InlineData(300)]
    [InlineData(6000)]
    [InlineData(40_000)]
    public void A_steady_stream_uses_the_same_memory_again(int bytes)
    {
        var room = new PayloadArena(_spare, 10_000);
        ulong index = 0;
        void Write(int entries)
        {
            for (int i = 0; i < entries; i++)
            {
                room.Allocate(bytes);
                room.Commit(new LogIndex(++index));
                if (index % 100 == 0) { room.FreeThrough(new LogIndex(index - 50)); }
            }
        }

        Write(10_000);
        Assert.InRange(Allocated.By(() => Write(10_000)), 0, 10_000);
    }

    [Fact]
    public void A_piece_of_a_new_size_replaces_spare_ones()
    {
        for (int i = 0; i < 10; i++) { _spare.Return(new byte[100]); }
        Assert.Equal(250, _spare.Rent(250).Length);
        Assert.Equal(7, _spare.Count);
    }

    [Fact]
    public void A_server_does_not_write_to_a_freed_piece()
    {
        byte[] piece = new byte[100];
        new PayloadPool(poisonsFreedChunks: false).Return(piece);
        Assert.Equal(new byte[100], piece);
    }

    [Fact]
    public void Pieces_that_nobody_needs_are_let_go()
    {
        for (int i = 0; i < 10; i++) { _spare.Return(new byte[100]); }
        _spare.Trim(); // They came since the last time.
        Assert.Equal(10, _spare.Count);
        byte[][] taken = [_spare.Rent(100), _spare.Rent(100), _spare.Rent(100)];
        Assert.All(taken[0], static value => Assert.Equal(0xDD, value));
        Array.ForEach(taken, _spare.Return);
        _spare.Trim();
        Assert.Equal(3, _spare.Count);
        _spare.Trim();
        Assert.Equal(0, _spare.Count);
        Assert.DoesNotContain(_spare.Rent(100), taken, ReferenceEqualityComparer.Instance);
    }
}
