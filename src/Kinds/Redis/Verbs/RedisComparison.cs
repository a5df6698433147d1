using System.Diagnostics;
using System.Text;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Verbs;

/// <summary>Compares two servers key by key: values by hashes of what they dump, and how long keys have left. The tool's own bookkeeping proves nothing.</summary>
/// <param name="source">The source.</param>
/// <param name="connect">Connects to the destination.</param>
internal sealed class RedisComparison(RedisServer source, Func<RedisLink> connect) : IDisposable
{
    private const int MostWholeBytes = 1024 * 1024;
    private const int MostDoubts = 10_000;
    private const int MostNamed = 10;
    private const int Looks = 3;
    private const long MostApart = 5000; // Milliseconds, between the ends of a key: two machines' clocks, two questions.
    private static readonly TimeSpan BetweenLooks = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly List<(int Database, byte[] Key)> _doubts = [];
    private RedisLink? _from;
    private RedisLink? _to;
    private bool _isThere; // Whether the source has the database.

    /// <summary>Keys that the destination has.</summary>
    public long Keys { get; private set; }

    /// <summary>Keys that are not the same.</summary>
    public long Different { get; private set; }

    /// <summary>Keys whose values can be read neither by DUMP nor in pages.</summary>
    public long TooLarge { get; private set; }

    /// <summary>Some that are not the same, with their databases.</summary>
    public IEnumerable<string> Examples => _doubts.Take(MostNamed).Select(static doubt => $"{doubt.Database}:{Encoding.UTF8.GetString(doubt.Key)}");

    /// <summary>Goes through all keys of both.</summary>
    /// <exception cref="IOException">One of them is gone for long.</exception>
    public void Run()
    {
        for (int database = 0; database < RedisDestination.Databases; database++)
        {
            if ((source.Database ?? database) != database) { continue; }
            Walk(database, () => _isThere ? _from! : null, Compare);
            Keys += Walk(database, () => _to!, FindForeign);
        }

        // What ends is gone here and there, but not in the same moment.
        for (int look = 0; look < Looks && Different > 0 && Different <= MostDoubts; look++)
        {
            Thread.Sleep(BetweenLooks);
            (int Database, byte[] Key)[] doubts = [.. _doubts];
            _doubts.Clear();
            Different = 0;
            foreach ((int database, byte[] key) in doubts) { Doubt(database, Ask(database, () => _isThere ? Compare([key]) : [key])); }
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _from?.Dispose();
        _to?.Dispose();
        (_from, _to) = (null, null);
    }

    // Goes through the keys that one of them has in a database, and tells how many there are.
    private long Walk(int database, Func<RedisLink?> side, Func<byte[][], List<byte[]>> judge)
    {
        long count = 0;
        string cursor = "0";
        do
        {
            (string next, byte[][] keys, List<byte[]> different) = Ask(database, () =>
            {
                if (side() is not { } link) { return ("0", [], []); }
                (string next, byte[][] keys) = link.Scan(cursor);
                return (next, keys, judge(keys));
            });
            Doubt(database, different);
            count += keys.Length;
            cursor = next;
        }
        while (cursor != "0");
        return count;
    }

    // With connections that are made anew if they are lost.
    private T Ask<T>(int database, Func<T> ask)
    {
        for (var watch = Stopwatch.StartNew(); ; Thread.Sleep(BetweenLooks))
        {
            try
            {
                _from ??= new RedisLink(source);
                _to ??= connect();
                _to.Demand("SELECT", $"{database}");
                _isThere = !_from.Do("SELECT", $"{database}").IsError;
                return ask();
            }
            catch (IOException) when (watch.Elapsed < Patience)
            {
                Dispose();
            }
        }
    }

    private void Doubt(int database, List<byte[]> keys)
    {
        foreach (byte[] key in keys)
        {
            if (Different++ < MostDoubts) { _doubts.Add((database, key)); }
        }
    }

    // Those that are not the same.
    private List<byte[]> Compare(byte[][] keys)
    {
        foreach (RedisLink link in (RedisLink[])[_from!, _to!])
        {
            foreach (byte[] key in keys)
            {
                link.Add("PTTL", key);
                link.Add("DUMP", key);
            }

            link.Send();
        }

        (List<byte[]> different, List<byte[]> unread) = ([], []);
        foreach (byte[] key in keys)
        {
            (long left, ulong? hash) = Read(_from!);
            (long otherLeft, ulong? otherHash) = Read(_to!);
            bool isAlike = left < 0 || otherLeft < 0 ? left == otherLeft : Math.Abs(left - otherLeft) <= MostApart;
            if (isAlike && (hash is null || otherHash is null)) { unread.Add(key); }
            else if (!isAlike || hash != otherHash) { different.Add(key); }
        }

        foreach (byte[] key in unread)
        {
            (ulong? hash, ulong? otherHash) = (new PlainValue(_from!, key).Hash(), new PlainValue(_to!, key).Hash());
            if (hash is null || otherHash is null) { TooLarge++; }
            else if (hash != otherHash) { different.Add(key); }
        }

        return different;
    }

    private static (long Left, ulong? Hash) Read(RedisLink link)
    {
        long left = link.Reader.Read().Integer;
        RedisReply dump = link.Reader.ReadBulk(MostWholeBytes, out RdbSource? rest);
        if (rest is null) { return (left, dump is { IsError: false, Text: { } bytes } ? DumpHash.Of(bytes) : null); }
        ulong? hash = DumpHash.Of(rest);
        link.Reader.EndBulk(rest);
        return (left, hash);
    }

    private List<byte[]> FindForeign(byte[][] keys)
    {
        if (!_isThere) { return [.. keys]; }
        foreach (byte[] key in keys) { _from!.Add("EXISTS", key); }
        _from!.Send();
        return [.. keys.Where(_ => _from.Reader.Read().Integer == 0)];
    }
}
