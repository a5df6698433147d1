using System.Collections.Immutable;
using System.Text;

namespace Quorate.StateMachines;

/// <summary>Describes a row that cannot be read, and what a dump needs to stay usable without it.</summary>
/// <param name="Title">Names the row as a client knows it, such as <c>key "a"</c>.</param>
public sealed record LostRow(string Title)
{
    private const int MaxQuotedBytes = 200;

    /// <summary>The value that takes its place. Default: null, the row is left out.</summary>
    public byte[]? StandIn { get; init; }

    /// <summary>Other rows that are left out, because they refer to it.</summary>
    public ImmutableArray<byte[]> Dependents { get; init; } = [];

    /// <summary>Describes a row for which clients have no name.</summary>
    public static LostRow Internal(ReadOnlySpan<byte> row) =>
        new($"the internal row {Convert.ToHexStringLower(row[..Math.Min(row.Length, MaxQuotedBytes)])}");

    /// <summary>Puts a name in quotes. Bytes that are not printable ASCII are written as <c>\xNN</c>.</summary>
    public static string Quote(ReadOnlySpan<byte> name)
    {
        var text = new StringBuilder("\"");
        foreach (byte one in name[..Math.Min(name.Length, MaxQuotedBytes)])
        {
            if (one is >= 0x20 and < 0x7F and not (byte)'"' and not (byte)'\\') { text.Append((char)one); }
            else { text.Append("\\x").Append(Convert.ToHexStringLower([one])); }
        }

        return text.Append(name.Length > MaxQuotedBytes ? "\"..." : "\"").ToString();
    }
}
