using System.Numerics;
using System.Security.Cryptography;
using System.Text;
using Quorate.Core;
using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>Compares random commands on strings with plain byte arrays, mostly at the borders of chunks.</summary>
public sealed class StringModelTests
{
    private const int Before = FeatureLevel.ChunkedStrings - 1;

    private readonly StructuresHarness _redis = new();
    private readonly byte[][] _model = [[], [], []];
    private readonly List<byte> _digests = [];
    private Prng _random = new(0);
    private int _chunks;

    [Theory]
    [InlineData(1, 20)]
    [InlineData(2, 20)]
    [InlineData(3, 40)]
    [InlineData(4, 40)]
    [InlineData(5, 600)]
    [Trait("Category", "Long")]
    public void Strings_behave_like_byte_arrays_across_an_upgrade(ulong seed, int chunks)
    {
        (_random, _chunks) = (new Prng(seed), chunks);
        Run(Before, steps: 100);
        Run(FeatureLevel.Newest, steps: chunks > 100 ? 300 : 2000);
    }

    // The digests of all replies and rows come from the build before chunked strings.
    [Theory]
    [InlineData(FeatureLevel.Splits, "CBFD563558A5295F")]
    [InlineData(Before, "D84642AA86F44EB8")]
    [Trait("Category", "Slow")]
    public void Older_entries_leave_the_same_rows_and_replies_as_before(int level, string digest)
    {
        (_random, _chunks) = (new Prng(6), 600);
        Run(level, steps: 300);
        foreach ((byte[] key, byte[] value) in _redis.Store.Records) { Note([.. key, .. value]); }
        Assert.Equal(digest, Convert.ToHexString(SHA256.HashData([.. _digests]))[..16]);
    }

    private static string Text(byte[] bytes) => Encoding.Latin1.GetString(bytes);

    private static string Bulk(byte[] bytes) => StructuresHarness.Text(
        Encoding.Latin1.GetBytes($"${bytes.Length}\r\n{Text(bytes)}"));

    private static int BitOf(byte[] value, int bit) =>
        bit / 8 < value.Length ? (value[bit / 8] >> (7 - (bit % 8))) & 1 : 0;

    private void Run(int level, int steps)
    {
        _redis.Level = level;
        for (int i = 0; i < steps; i++)
        {
            int key = _random.Below(_model.Length);
            if (_random.Chance(1, 2)) { Write(key); }
            else if (_model[key].Length > 0) { Read(key, _model[key]); }
            if (_random.Chance(1, 100)) { _redis.Restart(); }
        }

        for (int key = 0; key < _model.Length; key++) { Check(Bulk(_model[key]), $"GETRANGE k{key} 0 -1"); }
    }

    private void Write(int key)
    {
        int at = Offset();
        int bit = (at * 8) + _random.Below(8);
        int other = _random.Below(_model.Length);
        byte[] bytes = Bytes(1 + _random.Below(_random.Chance(1, 2) ? 4 : 4000));
        switch (_random.Below(20))
        {
            case < 4:
                int one = _random.Below(2);
                Check($":{BitOf(_model[key], bit)}", $"SETBIT k{key} {bit} {one}");
                SetBit(key, bit, one);
                break;
            case < 8:
                Put(key, at, bytes);
                Check($":{_model[key].Length}", $"SETRANGE k{key} {at}", bytes);
                break;
            case < 10:
                Put(key, _model[key].Length, bytes);
                Check($":{_model[key].Length}", $"APPEND k{key}", bytes);
                break;
            case < 13:
                int size = 1 + _random.Below(63);
                long number = _random.Between(0, long.MaxValue >> 1) >> Math.Max(0, 62 - size);
                long old = FieldOf(_model[key], bit, size);
                for (int i = 0; i < size; i++) { SetBit(key, bit + i, (int)(number >> (size - 1 - i)) & 1); }
                int read = _random.Chance(1, 2) ? bit + 3 : Offset() * 8;
                string command = $"BITFIELD k{key} SET u{size} {bit} {number} GET u40 {read}";
                Check($"*2 :{old} :{FieldOf(_model[key], read, 40)}", command);
                break;
            case < 16:
                Combine(key, other, _random.Below(_model.Length));
                break;
            case 16:
                _model[key] = _random.Chance(1, 2) ? bytes : Bytes(at + 1);
                Check("+OK", $"SET k{key}", _model[key]);
                break;
            case 17 when other != key && _model[other].Length > 0:
                _model[key] = [.. _model[other]];
                Check(":1", $"COPY k{other} k{key} REPLACE");
                break;
            case 18 when _redis.Level >= FeatureLevel.AtomicRedis:
                string[] undone =
                [
                    $"SETRANGE k{key} {at} abc", $"SETBIT k{other} {bit} 0", $"BITOP NOT k{key} k{other}",
                    $"DEL k{other}", "SRANDMEMBER set -2000000",
                ];
                Assert.StartsWith("-EXECABORT", _redis.Transaction(undone), StringComparison.Ordinal);
                break;
            default:
                Check(_model[key].Length > 0 ? ":1" : ":0", $"EXPIRE k{key} 1000");
                break;
        }
    }

    private void Combine(int key, int first, int second)
    {
        string operation = ((string[])["AND", "OR", "XOR", "NOT"])[_random.Below(4)];
        (byte[] a, byte[] b) = (_model[first], operation == "NOT" ? [] : _model[second]);
        byte[] result = _model[key] = new byte[Math.Max(a.Length, b.Length)];
        for (int i = 0; i < result.Length; i++)
        {
            (int x, int y) = (i < a.Length ? a[i] : 0, i < b.Length ? b[i] : 0);
            result[i] = (byte)(operation[0] switch { 'A' => x & y, 'O' => x | y, 'X' => x ^ y, _ => x ^ 0xFF });
        }

        Check($":{result.Length}", $"BITOP {operation} k{key} k{first}{(operation == "NOT" ? "" : $" k{second}")}");
    }

    private void Read(int key, byte[] value)
    {
        int from = Math.Min(Offset(), value.Length - 1);
        int to = Math.Min(from + (_random.Chance(1, 2) ? _random.Below(4) : Offset() % 9000), value.Length - 1);
        int first = (from * 8) + _random.Below(8);
        int last = Math.Max(first, (to * 8) + _random.Below(8));
        IEnumerable<int> bits = Enumerable.Range(first, last - first + 1);
        int one = _random.Below(2);
        Check(Bulk(value[from..(to + 1)]), $"GETRANGE k{key} {from} {to}");
        Check($":{BitOf(value, first)}", $"GETBIT k{key} {first}");
        Check($"*1 :{FieldOf(value, first, 63)}", $"BITFIELD_RO k{key} GET u63 {first}");
        Check($":{bits.Sum(bit => BitOf(value, bit))}", $"BITCOUNT k{key} {first} {last} BIT");
        int found = bits.FirstOrDefault(bit => BitOf(value, bit) == one, -1);
        Check($":{found}", $"BITPOS k{key} {one} {first} {last} BIT");
        if (!_random.Chance(1, 10)) { return; }
        Check(Bulk(value), $"GET k{key}");
        Check($":{value.Length}", $"STRLEN k{key}");
        Check($":{value.Sum(static b => BitOperations.PopCount(b))}", $"BITCOUNT k{key}");
    }

    private static long FieldOf(byte[] value, int bit, int size) =>
        Enumerable.Range(bit, size).Aggregate(0L, (sum, i) => (sum << 1) + BitOf(value, i));

    private int Offset() => Math.Max(
        0, (_random.Below(_chunks) * 1024) + (_random.Chance(3, 4) ? _random.Below(9) - 6 : _random.Below(1024)));

    // Runs of zeros, ones and other bytes.
    private byte[] Bytes(int length)
    {
        byte[] bytes = new byte[length];
        for (int at = 0; at < length;)
        {
            int count = Math.Min(length - at, 1 + _random.Below(_random.Chance(1, 2) ? 3 : 3000));
            bytes.AsSpan(at, count).Fill((byte)(_random.Chance(1, 3) ? _random.Below(256) : 255 * _random.Below(2)));
            at += count;
        }

        return bytes;
    }

    private void Put(int key, int at, byte[] bytes)
    {
        if (at + bytes.Length > _model[key].Length) { Array.Resize(ref _model[key], at + bytes.Length); }
        bytes.CopyTo(_model[key], at);
    }

    private void SetBit(int key, int bit, int one)
    {
        int old = bit / 8 < _model[key].Length ? _model[key][bit / 8] : 0;
        Put(key, bit / 8, [(byte)(old ^ ((BitOf(_model[key], bit) ^ one) << (7 - (bit % 8))))]);
    }

    private void Check(string expected, string command, byte[]? bytes = null)
    {
        string reply = bytes is null ? _redis.Do(command) : _redis.Do([.. command.Split(' '), Text(bytes)]);
        Assert.Equal($"{command} => {expected}", $"{command} => {reply}");
        Note(_redis.LastReply);
    }

    private void Note(byte[] bytes) => _digests.AddRange(SHA256.HashData(bytes));
}
