using System.Globalization;
using System.Text.Unicode;
using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>The commands that took longest to answer here lately: from the node's taking them to their result, so with the log's sync.</summary>
internal sealed class SlowLog
{
    private const int MostWords = 32;
    private const int MostWordBytes = 128;

    private readonly Lock _gate = new();
    private readonly LinkedList<Line> _lines = [];
    private long _threshold = 10_000;
    private long _most = 128;
    private long _lastId = -1;

    /// <summary>True if a command of so many microseconds belongs in it.</summary>
    public bool Wants(long microseconds) => Volatile.Read(ref _threshold) is >= 0 and long threshold && microseconds >= threshold;

    /// <summary>Takes the settings.</summary>
    public void Configure(string threshold, string most)
    {
        lock (_gate)
        {
            Volatile.Write(ref _threshold, long.Parse(threshold, CultureInfo.InvariantCulture));
            _most = long.Parse(most, CultureInfo.InvariantCulture);
            Trim();
        }
    }

    /// <summary>Adds a command. On a busy member most commands are slow, so it reuses the oldest entry.</summary>
    public void Add(Arguments words, long microseconds, RedisSession session)
    {
        lock (_gate)
        {
            LinkedListNode<Line> node = _lines.Count >= _most && _lines.Last is { } oldest
                ? oldest
                : new(new Line(0, 0, 0, new ByteWriter(), "", ""));
            node.List?.Remove(node);
            Shorten(words, node.Value.Words);

            // The id is the time in microseconds, so that the entries of all members have one order.
            DateTimeOffset now = session.Keyspace.Scheduler.GetUtcNow();
            _lastId = Math.Max(_lastId + 1, (now - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond);
            node.Value =
                new(_lastId, now.ToUnixTimeSeconds(), microseconds, node.Value.Words, session.Address, session.Name);
            _lines.AddFirst(node);
            Trim();
        }
    }

    /// <summary>How many there are.</summary>
    public int Count
    {
        get { lock (_gate) { return _lines.Count; } }
    }

    /// <summary>Forgets all.</summary>
    public void Clear()
    {
        lock (_gate) { _lines.Clear(); }
    }

    /// <summary>Merges the logs of the members, for a client's SLOWLOG GET or LEN.</summary>
    public static async ValueTask<SlowLog> GatherAsync(RedisSession session, Arguments words)
    {
        var parts = await session.Keyspace.Members.GatherAsync(session, words).ConfigureAwait(false);
        var merged = new SlowLog { _most = session.Keyspace.SlowLog._most };
        IEnumerable<Line> lines = parts.SelectMany(ReadPart).OrderBy(static line => line.Id);
        foreach (Line line in lines) { merged._lines.AddFirst(line); }
        merged.Trim();
        return merged;
    }

    /// <summary>Writes this member's entries for <see cref="GatherAsync"/>.</summary>
    public void WritePart(ByteWriter to)
    {
        lock (_gate)
        {
            foreach (Line line in _lines)
            {
                to.VarInt(line.Id);
                to.VarInt(line.UnixSeconds);
                to.VarInt(line.Microseconds);
                to.Text(line.Address);
                to.Text(line.Name);
                to.Raw(line.Words.Written);
            }
        }
    }

    /// <summary>Answers SLOWLOG GET.</summary>
    public void Write(ReplyWriter reply, long most)
    {
        lock (_gate)
        {
            int count = (int)Math.Min(most < 0 ? int.MaxValue : most, _lines.Count);
            reply.Array(count);
            foreach (Line line in _lines.Take(count))
            {
                reply.Array(6);
                reply.Integer(line.Id);
                reply.Integer(line.UnixSeconds);
                reply.Integer(line.Microseconds);
                var words = new ByteReader(line.Words.Written);
                reply.Array(words.ReadCount(MostWords));
                while (words.Remaining > 0) { reply.Bulk(words.Bytes()); }
                reply.Bulk(line.Address);
                reply.Bulk(line.Name);
            }
        }
    }

    private static List<Line> ReadPart(ReadOnlyMemory<byte> part)
    {
        var lines = new List<Line>();
        for (var reader = new ByteReader(part.Span); reader.Remaining > 0;)
        {
            lines.Add(new(reader.VarInt(), reader.VarInt(), reader.VarInt(), new(), reader.Text(), reader.Text()));
            (ByteWriter words, int left) = (lines[^1].Words, reader.ReadCount(MostWords));
            for (words.VarUInt((ulong)left); left > 0; left--) { words.Bytes(reader.Bytes()); }
        }

        return lines;
    }

    // Writes the number of words, and the words as Redis shortens them.
    private static void Shorten(Arguments words, ByteWriter to)
    {
        CultureInfo culture = CultureInfo.InvariantCulture;
        Span<byte> text = stackalloc byte[MostWordBytes + 64];
        int count = Math.Min(words.Count, MostWords);
        to.Clear();
        to.VarUInt((ulong)count);
        for (int i = 0; i < count; i++)
        {
            ReadOnlySpan<byte> word = words[i];
            if (i == MostWords - 1 && words.Count > MostWords)
            {
                Utf8.TryWrite(text, culture, $"... ({words.Count - i} more arguments)", out int length);
                to.Bytes(text[..length]);
            }
            else if (word.Length > MostWordBytes)
            {
                word[..MostWordBytes].CopyTo(text);
                int more = word.Length - MostWordBytes;
                Utf8.TryWrite(text[MostWordBytes..], culture, $"... ({more} more bytes)", out int length);
                to.Bytes(text[..(MostWordBytes + length)]);
            }
            else
            {
                to.Bytes(word);
            }
        }
    }

    private void Trim()
    {
        while (_lines.Count > Math.Max(0, _most)) { _lines.RemoveLast(); }
    }

    private readonly record struct Line(
        long Id, long UnixSeconds, long Microseconds, ByteWriter Words, string Address, string Name);
}
