using System.Collections.Immutable;
using Quorate.Core;
using Quorate.S3.Machine.Index;
using Quorate.StateMachines.Transactions;

namespace Quorate.S3.Machine.Events;

/// <summary>Sends some events of a bucket to a target.</summary>
/// <param name="Id">Its name in messages.</param>
/// <param name="Events">The events, as <see cref="EventNames.MaskOf"/> returns them.</param>
/// <param name="Prefix">The beginning of the keys.</param>
/// <param name="Suffix">Their end.</param>
/// <param name="Target">The queue or topic.</param>
public sealed record NotificationRule(string Id, int Events, string Prefix, string Suffix, RelayTarget Target)
{
    /// <summary>True if some event would match both rules.</summary>
    public bool Overlaps(NotificationRule other) => (Events & other.Events) != 0
        && (Begins(other.Prefix) || other.Begins(Prefix)) && (Ends(other.Suffix) || other.Ends(Suffix));

    internal static NotificationRule Read(ref ByteReader from) => new(
        from.Name(), from.ReadCount(int.MaxValue), from.Utf8(IndexLimits.KeyBytes), from.Utf8(IndexLimits.KeyBytes),
        OutboxKey.ReadTarget(ref from));

    internal bool Matches(EventType type, string key) => (Events & (1 << (int)type)) != 0 && Begins(key) && Ends(key);

    internal void Write(ByteWriter to)
    {
        to.Text(Id);
        to.Number(Events);
        to.Text(Prefix);
        to.Text(Suffix);
        OutboxKey.WriteTarget(Target, to);
    }

    private bool Begins(string key) => key.StartsWith(Prefix, StringComparison.Ordinal);

    private bool Ends(string key) => key.EndsWith(Suffix, StringComparison.Ordinal);
}

/// <summary>The content of <see cref="BucketDocument.Notifications"/>.</summary>
/// <param name="Rules">Rules that do not overlap.</param>
/// <param name="MaxPending">The value of <see cref="S3Limits.MaxPendingEvents"/>.</param>
/// <param name="Xml">The configuration that clients read.</param>
public sealed record NotificationRules(
    ImmutableArray<NotificationRule> Rules, long MaxPending, ReadOnlyMemory<byte> Xml)
{
    /// <summary>The maximum number of rules.</summary>
    public const int MaxRules = 100;

    /// <summary>Reads a document. Returns null if it is malformed.</summary>
    public static NotificationRules? Decode(ReadOnlyMemory<byte> bytes)
    {
        var from = new ByteReader(bytes.Span);
        var rules = new NotificationRules(
            from.List(MaxRules, NotificationRule.Read), from.Number(), bytes[^from.Bytes().Length..]);
        return from.AtEnd ? rules : null;
    }

    /// <summary>Returns the document.</summary>
    public byte[] Encode()
    {
        var to = new ByteWriter();
        to.List(Rules, static (rule, writer) => rule.Write(writer));
        to.Number(MaxPending);
        to.Bytes(Xml.Span);
        return to.ToArray();
    }
}
