using System.Globalization;
using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>A word of a command.</summary>
internal readonly record struct RedisWord(byte[] Bytes)
{
    public static implicit operator RedisWord(byte[] bytes) => new(bytes);

    public static implicit operator RedisWord(string text) => new(Encoding.UTF8.GetBytes(text));

    public static implicit operator RedisWord(long number) => new(Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture)));

    /// <summary>Them as the machine takes them.</summary>
    public static Arguments Join(params ReadOnlySpan<RedisWord> words)
    {
        byte[][] bytes = new byte[words.Length][];
        for (int i = 0; i < words.Length; i++) { bytes[i] = words[i].Bytes; }
        var arguments = new Arguments();
        arguments.Set(bytes);
        return arguments;
    }
}

/// <summary>Runs a command that only reads, and returns its reply.</summary>
internal delegate ValueTask<RespReply> RedisRead(params RedisWord[] words);

/// <summary>Runs commands that only read over one state of one database.</summary>
internal sealed class RedisView(StructureReader reader, int database)
{
    /// <summary>Runs one.</summary>
    public ValueTask<RespReply> AskAsync(params RedisWord[] words)
    {
        var bytes = new ByteWriter();
        reader.Run(database, RedisWord.Join(words), new ReplyWriter(bytes));
        return new(RespReply.Read(bytes.Written));
    }
}
