using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>
/// The labels of a member, such as <c>fast</c>, sorted and without duplicates. An operator can restrict a keyspace's
/// replicas to the members that have a label. The default is the empty set.
/// </summary>
public readonly record struct MemberLabels
{
    /// <summary>The maximum number of labels of one member.</summary>
    public const int MaxCount = 16;

    /// <summary>The maximum length of a label.</summary>
    public const int MaxLength = 63;

    /// <summary>Describes the syntax that <see cref="IsValidLabel"/> requires, for error messages.</summary>
    public const string SyntaxRule =
        "a label has 1 to 63 characters (a-z, 0-9, '.', '-' and '_') and starts with a letter or digit";

    // The labels are stored as one string, so that this struct, and records that contain it, compare by value.
    private readonly string? _joined;

    /// <summary>Creates a set. It does not validate the labels; see <see cref="IsValid"/>.</summary>
    public MemberLabels(IEnumerable<string> labels)
    {
        string[] sorted = [.. labels.Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)];
        _joined = sorted.Length == 0 ? null : string.Join(',', sorted);
    }

    /// <summary>True if there is no label.</summary>
    public bool IsEmpty => _joined is null;

    /// <summary>The labels, in order.</summary>
    public ImmutableArray<string> All => _joined is null ? [] : [.. _joined.Split(',')];

    /// <summary>True if there are at most <see cref="MaxCount"/> labels, and each is well-formed.</summary>
    public bool IsValid => All is { Length: <= MaxCount } all && all.All(static label => IsValidLabel(label));

    /// <summary>True if the text is a well-formed label; see <see cref="SyntaxRule"/>.</summary>
    public static bool IsValidLabel(string text) =>
        text is { Length: > 0 and <= MaxLength } and not ['.' or '-' or '_', ..]
        && text.All(static c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c is '.' or '-' or '_');

    /// <summary>Parses the output of <see cref="ToString"/>.</summary>
    public static MemberLabels Parse(string text) => string.IsNullOrEmpty(text) ? default : new(text.Split(','));

    /// <summary>
    /// True if the set contains the label. Also true for an empty label, which means that no label is required.
    /// </summary>
    public bool Satisfies(string label)
    {
        if (string.IsNullOrEmpty(label)) { return true; }
        ReadOnlySpan<char> joined = _joined;
        foreach (Range part in joined.Split(','))
        {
            if (joined[part].SequenceEqual(label)) { return true; }
        }

        return false;
    }

    /// <summary>The labels, separated by commas.</summary>
    public override string ToString() => _joined ?? "";
}
