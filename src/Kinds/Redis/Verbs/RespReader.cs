using System.Globalization;
using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Verbs;

/// <summary>A reply in RESP2.</summary>
/// <param name="Kind">Its first byte.</param>
/// <param name="Text">The text of a line or a bulk string; null if it is null.</param>
/// <param name="Items">Those of an array.</param>
internal sealed record RedisReply(char Kind, byte[]? Text, RedisReply[] Items)
{
    /// <summary>True if the server refuses.</summary>
    public bool IsError => Kind == '-';

    /// <summary>The first word of an error; null for any other reply.</summary>
    public string? Code => IsError ? ToString().Split(' ')[0] : null;

    /// <summary>True for an error after which the same command may succeed later.</summary>
    public bool IsTemporary => Code is "LOADING" or "NOREPLICAS" or "TRYAGAIN" or "CLUSTERDOWN" or "MASTERDOWN"
        or "READONLY" or "BUSY" or "OOM" or "MOVED" or "ASK";

    /// <summary>The number that it is.</summary>
    /// <exception cref="IOException">It is none.</exception>
    public long Integer => long.TryParse(Text, CultureInfo.InvariantCulture, out long number)
        ? number
        : throw new IOException("a server did not reply with the number that its command should return");

    /// <inheritdoc/>
    public override string ToString() => Text is null ? "" : Encoding.UTF8.GetString(Text);
}

/// <summary>Reads what a Redis sends: replies, and the commands that its replicas get.</summary>
/// <param name="source">Gives the next bytes.</param>
internal sealed class RespReader(RdbSource source)
{
    private const int MostLineBytes = 64 * 1024;

    private readonly byte[] _buffer = new byte[64 * 1024];
    private readonly ByteWriter _bytes = new();
    private readonly List<int> _ends = [];
    private readonly Arguments _command = new();
    private int _at;
    private int _end;
    private long _dropped;

    /// <summary>Bytes that were read.</summary>
    public long Position => _dropped + _at;

    /// <summary>True if there is something to be read without asking the source.</summary>
    public bool HasMore => _at < _end;

    /// <summary>Reads some bytes as they are; none at the end.</summary>
    public int ReadSome(Span<byte> to)
    {
        if (!HasMore && !Fill()) { return 0; }
        int count = Math.Min(to.Length, _end - _at);
        _buffer.AsSpan(_at, count).CopyTo(to);
        _at += count;
        return count;
    }

    /// <summary>Reads a line, without its end.</summary>
    /// <exception cref="IOException">The connection has ended, or this is no Redis.</exception>
    public string ReadLine()
    {
        _bytes.Clear(maxRetainedBytes: 1024 * 1024);
        while (true)
        {
            Demand();
            int length = _buffer.AsSpan(_at, _end - _at).IndexOf((byte)'\n');
            _bytes.Raw(_buffer.AsSpan(_at, length < 0 ? _end - _at : length));
            _at = length < 0 ? _end : _at + length + 1;
            if (length >= 0) { return Encoding.UTF8.GetString(_bytes.Written.TrimEnd((byte)'\r')); }
            if (_bytes.Length > MostLineBytes) { throw new IOException("the server does not use the Redis protocol"); }
        }
    }

    /// <summary>Reads a whole reply.</summary>
    public RedisReply Read()
    {
        string line = ReadLine();
        if (line.Length == 0) { throw new IOException("the server does not use the Redis protocol"); }
        int count = line[0] is '$' or '*' ? Count(line) : 0;
        if (line[0] == '$') { return new RedisReply('$', ReadText(count), []); }
        if (line[0] != '*') { return new RedisReply(line[0], Encoding.UTF8.GetBytes(line[1..]), []); }
        var items = new List<RedisReply>();
        for (; count > 0; count--) { items.Add(Read()); }
        return new RedisReply('*', null, [.. items]);
    }

    /// <summary>Reads a bulk string, or the line of whatever else it is: a refusal.</summary>
    /// <param name="mostBytes">What fits into the reply.</param>
    /// <param name="rest">Gives the string if it is longer: to be read whole, then <see cref="EndBulk"/>.</param>
    public RedisReply ReadBulk(int mostBytes, out RdbSource? rest)
    {
        rest = null;
        string line = ReadLine();
        if (!line.StartsWith('$')) { return new RedisReply(line[0], Encoding.UTF8.GetBytes(line[1..]), []); }
        int count = Count(line);
        if (count <= mostBytes) { return new RedisReply('$', ReadText(count), []); }
        rest = to =>
        {
            int read = ReadSome(to[..Math.Min(to.Length, count)]);
            count -= read;
            return read;
        };
        return new RedisReply('$', null, []);
    }

    /// <summary>Reads what is left of a long bulk string.</summary>
    public void EndBulk(RdbSource rest)
    {
        byte[] left = new byte[4096];
        while (rest(left) > 0)
        {
            // Nobody wants it.
        }

        ReadLine();
    }

    /// <summary>Reads a command. It is valid until the next one is read.</summary>
    public Arguments ReadCommand()
    {
        int count = Count(ReadLine());
        _bytes.Clear(maxRetainedBytes: 1024 * 1024);
        _ends.Clear();
        var words = new ByteWriter();
        for (; count > 0; count--)
        {
            int length = Count(ReadLine());
            CopyTo(words, length);
            _ends.Add(words.Length);
            ReadLine();
        }

        _command.Clear(words.WrittenMemory);
        int start = 0;
        foreach (int end in _ends)
        {
            _command.Add(start, end - start);
            start = end;
        }

        return _command;
    }

    private static int Count(string line) => int.TryParse(line.AsSpan(1), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int count)
        ? count
        : throw new IOException($"the server does not use the Redis protocol; it sent: {line}");

    private byte[]? ReadText(int length)
    {
        if (length < 0) { return null; }
        var text = new ByteWriter(Math.Min(length, 1024));
        CopyTo(text, length);
        ReadLine();
        return text.ToArray();
    }

    private void CopyTo(ByteWriter to, int length)
    {
        while (length > 0)
        {
            Demand();
            int count = Math.Min(length, _end - _at);
            to.Raw(_buffer.AsSpan(_at, count));
            _at += count;
            length -= count;
        }
    }

    private void Demand()
    {
        if (!HasMore && !Fill()) { throw new IOException("the server closed the connection"); }
    }

    private bool Fill()
    {
        _dropped += _at;
        (_at, _end) = (0, source(_buffer));
        return _end > 0;
    }
}
