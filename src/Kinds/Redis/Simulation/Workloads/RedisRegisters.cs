using System.Globalization;
using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.Simulation;

namespace Quorate.Redis.Simulation;

/// <summary>Registers in a Redis keyspace: SET and GET, and a script that compares.</summary>
internal sealed class RedisRegisters : RegisterStore
{
    private const string Script = "if (redis.call('GET', KEYS[1]) or '0'):match('^%d+') == ARGV[1] then redis.call('SET', KEYS[1], ARGV[2]) return 1 end return 0";

    public override byte[] CommandOf(int key, long? expected, long value, int padding)
    {
        string text = Text(value) + new string(' ', padding);
        return expected is { } old ? Command("EVAL", Script, "1", KeyOf(key), Text(old), text) : Command("SET", KeyOf(key), text);
    }

    // The reply to a batch is the connection's database, then RESP.
    public override bool HasMatched(ReadOnlySpan<byte> reply, out long revision)
    {
        revision = 0;
        Invariant.Holds(reply.Length > 1 && reply[1] is (byte)'+' or (byte)':', $"the reply is {Encoding.Latin1.GetString(reply)}");
        return reply[1..].SequenceEqual(":1\r\n"u8);
    }

    public override long RevisionOf(IReadView view) => 0;

    public override long ValueIn(IReadView view, long clock, int key)
    {
        var words = new Arguments();
        words.Set("GET"u8.ToArray(), Encoding.ASCII.GetBytes(KeyOf(key)));
        var reply = new ByteWriter();
        new StructureReader(view, Math.Max(0, clock), unixTime: 0, seed: 0).Run(0, words, new ReplyWriter(reply));
        string[] lines = Encoding.Latin1.GetString(reply.Written).Split("\r\n");
        return lines[0] == "$-1" ? 0 : long.Parse(lines[1], NumberStyles.AllowTrailingWhite, CultureInfo.InvariantCulture);
    }

    /// <summary>A command of the log, from its words.</summary>
    public static byte[] Command(params ReadOnlySpan<string> words)
    {
        byte[][] bytes = new byte[words.Length][];
        for (int i = 0; i < words.Length; i++) { bytes[i] = Encoding.Latin1.GetBytes(words[i]); }
        var arguments = new Arguments();
        arguments.Set(bytes);
        var batch = new CommandBatch();
        batch.Add(arguments);
        var command = new ByteWriter();
        batch.Write(command, database: 0, protocol: 2, isTransaction: false);
        return command.ToArray();
    }

    private static string KeyOf(int key) => $"r{Text(key)}";

    private static string Text(long value) => value.ToString(CultureInfo.InvariantCulture);
}
