using System.Text.RegularExpressions;

namespace Quorate.Rpc.Transactions;

/// <summary>
/// Recognizes the refusals of a part whose table, topic or queue is missing. Every message of a consumer would fail
/// alike, so the consumer must stop. Stored outcomes and older members have only the sentence, so this class reads it.
/// </summary>
internal static partial class MissingTarget
{
    /// <summary>Returns <c>table</c>, <c>topic</c>, <c>queue</c> or <c>exchange</c>; otherwise null.</summary>
    public static string? In(TransactionError error) =>
        error.Status != 400 || Sentence().Match(error.Message) is not { Success: true } match ? null
        : match.Groups["kind"].Value switch
        {
            "virtual host" => "exchange",
            "" => "queue",
            var kind => kind,
        };

    // A message that reaches no queue lacks a queue or its binding.
    [GeneratedRegex("""
        ^The\ keyspace\ '[^']*'\ refused\ its\ part\.\ (
            (The|A\ message\ is\ mandatory,\ but\ the)
                \ (?<kind>table|topic|queue|virtual\ host)\ '.*'\ does\ not\ exist\.
            | A\ message\ cannot\ be\ published:\ no\ (?<kind>exchange)\ '
            | A\ message\ is\ mandatory,\ but\ the\ exchange\ ')
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture | RegexOptions.Singleline)]
    private static partial Regex Sentence();
}
