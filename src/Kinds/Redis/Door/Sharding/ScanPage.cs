using System.Globalization;
using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Joins the replies of consecutive shards to one page of a SCAN.</summary>
/// <param name="words">The command. The page keeps a copy.</param>
internal sealed class ScanPage(Arguments words)
{
    private const int DefaultCount = 10;
    private const int FullBytes = 1024 * 1024;

    private readonly byte[][] _words = [.. Enumerable.Range(0, words.Count).Select(i => words[i].ToArray())];
    private readonly ByteWriter _keys = new();
    private long _count;
    private byte[]? _error;
    private bool _hasPage;

    /// <summary>Where the scan continues. It is 0 if the last reply has reached the end of its shard.</summary>
    public ulong Cursor { get; set; }

    /// <summary>The slot at which the last request has begun.</summary>
    public int Slot { get; set; }

    /// <summary>True if the page has fewer keys than the client has asked for.</summary>
    public bool HasRoom => _count < Wanted && _keys.Length < FullBytes;

    // The first shard has accepted the options, and the last COUNT applies.
    private long Wanted
    {
        get
        {
            long count = DefaultCount;
            for (int i = 2; i + 1 < _words.Length; i += 2)
            {
                if (Ascii.EqualsIgnoreCase(_words[i], "COUNT"u8)) { Numbers.TryInteger(_words[i + 1], out count); }
            }

            return count;
        }
    }

    /// <summary>Returns the command that continues at a slot, for the keys that the page still lacks.</summary>
    public Arguments ContinueAt(int slot)
    {
        (Slot, Cursor) = (slot, (ulong)CommandSlot.CursorAt(slot));
        byte[][] count = _count == 0 ? [] : ["COUNT"u8.ToArray(), Digits((ulong)(Wanted - _count))];
        var next = new Arguments();
        next.Set([_words[0], Digits(Cursor), .. _words[2..], .. count]);
        return next;
    }

    /// <summary>Adds a shard's reply. Returns true if that shard has no further keys.</summary>
    /// <remarks>After an error of a later shard, the page ends before that shard.</remarks>
    public bool Add(ReadOnlySpan<byte> reply)
    {
        if (reply[0] == (byte)'-')
        {
            _error = _hasPage ? null : reply.ToArray();
            return false;
        }

        int cursor = RespScan.EndOfLine(reply, RespScan.EndOfLine(reply, 0));
        int header = RespScan.EndOfLine(reply, cursor);
        int keys = RespScan.EndOfLine(reply, header);
        Cursor = ulong.Parse(reply[cursor..(header - 2)], CultureInfo.InvariantCulture);
        _count += long.Parse(reply[(header + 1)..(keys - 2)], CultureInfo.InvariantCulture);
        _keys.Raw(reply[keys..]);
        _hasPage = true;
        return Cursor == 0;
    }

    /// <summary>Writes the reply.</summary>
    public void Write(ReplyWriter to)
    {
        if (_error is not null)
        {
            to.Bytes.Raw(_error);
            return;
        }

        to.Array(2);
        to.Bulk(Digits(Cursor));
        to.Array(_count);
        to.Bytes.Raw(_keys.Written);
    }

    private static byte[] Digits(ulong number) =>
        Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture));
}
