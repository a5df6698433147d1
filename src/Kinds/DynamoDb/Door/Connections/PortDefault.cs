using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Doors.Http1;
using Quorate.Doors.Kinds;
using Quorate.DynamoDb.Machine;

namespace Quorate.DynamoDb.Door.Connections;

/// <summary>A header that the requests to one port get unless they have it.</summary>
/// <param name="Port">The number of the port.</param>
/// <param name="Header"><c>quorate-read</c> or <c>quorate-write</c>.</param>
/// <param name="Value">Its value.</param>
internal sealed record PortDefault(int Port, string Header, string Value)
{
    /// <summary>The server's setting.</summary>
    public static readonly KindSetting Setting = new(
        "dynamodb-consistency", "rules", "none",
        "The consistency of DynamoDB ports, for clients that cannot send the headers `quorate-read` and "
        + "`quorate-write`. Each rule is `PORT:read=VALUE` or `PORT:write=VALUE`, for example `8001:read=any`.",
        static text => text == "none" || Parse(text) is not null
            ? null
            : "which is not PORT:read=VALUE or PORT:write=VALUE. A value is a number of sites, majority or all. For "
                + $"the reads of a consistent keyspace it is {ReadLevelText.Forms}.");

    /// <summary>Parses an entry of the setting. Returns null if it is not a rule.</summary>
    public static PortDefault? Parse(string text) =>
        text.Split(':') is [var number, var rule]
        && HttpSyntax.Number(number) is > 0 and <= ushort.MaxValue and var port
        && rule.Split('=', 2) is [("read" or "write") and var name, var value]
        && (value is "majority" or "all" or [>= '1' and <= '7']
            || (name == "read" && ReadLevelText.TryParse(value, out _)))
            ? new((int)port, $"quorate-{name}", value)
            : null;

    /// <summary>Puts a port's rules in front of a connection's state, so that they follow it to any member.</summary>
    public static ReadOnlyMemory<byte> Encode(ImmutableArray<PortDefault> rules, ReadOnlySpan<byte> rest)
    {
        var to = new ByteWriter();
        to.List(rules, static (rule, writer) =>
        {
            writer.Natural(rule.Port);
            writer.Text(rule.Header);
            writer.Text(rule.Value);
        });
        to.Raw(rest);
        return to.WrittenMemory;
    }

    /// <summary>Reverses <see cref="Encode"/>. An empty state has no rules.</summary>
    public static (ImmutableArray<PortDefault> Rules, ReadOnlyMemory<byte> State) Decode(ReadOnlyMemory<byte> known)
    {
        if (known.IsEmpty) { return ([], known); }
        var from = new ByteReader(known.Span);
        ImmutableArray<PortDefault> rules = from.List(
            known.Length, static (ref one) => new PortDefault(one.ReadCount(ushort.MaxValue), one.Text(), one.Text()));
        return (rules, known[^from.Remaining..]);
    }
}
