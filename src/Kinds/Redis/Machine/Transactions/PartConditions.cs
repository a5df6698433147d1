using System.Globalization;
using System.Security.Cryptography;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Checks the conditions of a <see cref="RedisPart"/>.</summary>
internal static class PartConditions
{
    /// <summary>True if a condition holds.</summary>
    public static bool Holds(PartStep condition, CommandRunner runner, bool isStrict)
    {
        Dataset data = runner.Data;
        data.Database = condition.Database;
        data.Begin();
        switch (condition)
        {
            case PartStep.Watched watched:
                return watched.Version != 0
                    && WatchBook.VersionOf(data.Store, data.Open(watched.Key)) == watched.Version;
            case PartStep.Unchanged unchanged:
                long budget = KeyCopy.MaxReadBytes;
                return KeyCopy.Fingerprint(data, data.Open(unchanged.Key), ref budget) == unchanged.Fingerprint;
            case PartStep.Expected expected:
                var reply = new ByteWriter();
                runner.Run(expected.Words, new ReplyWriter(reply));
                return expected.IsHash
                    ? HasHash(reply.Written, expected.Reply.Span)
                    : Normalize(reply.Written, isStrict).SequenceEqual(expected.Reply.Span);
            default:
                throw Invariant.Unreachable(condition);
        }
    }

    private static bool HasHash(ReadOnlySpan<byte> reply, ReadOnlySpan<byte> hash) =>
        reply is [(byte)'$', not (byte)'-', ..]
        && SHA256.HashData(reply[(reply.IndexOf("\r\n"u8) + 2)..^2]).AsSpan().SequenceEqual(hash);

    // JSON has one kind of string and one null. In a strict part, a number stands for its own text.
    private static ReadOnlySpan<byte> Normalize(ReadOnlySpan<byte> reply, bool isStrict)
    {
        var normal = new ReplyWriter(new ByteWriter(reply.Length + 16));
        while (!reply.IsEmpty)
        {
            ReadOnlySpan<byte> line = reply[..reply.IndexOf("\r\n"u8)];
            int length = line.Length + 2;
            if (line is [(byte)'$', not (byte)'-', ..])
            {
                length += int.Parse(line[1..], CultureInfo.InvariantCulture) + 2;
            }

            if (line[0] == (byte)'+' || (isStrict && line[0] == (byte)':')) { normal.Bulk(line[1..]); }
            else if (line.SequenceEqual("*-1"u8)) { normal.Null(); }
            else { normal.Raw(reply[..length]); }
            reply = reply[length..];
        }

        return normal.Bytes.Written;
    }
}
