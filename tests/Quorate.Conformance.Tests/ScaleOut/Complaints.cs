using System.Text.Json;
using Quorate.Checking.Checkers;

namespace Quorate.Conformance.Tests.ScaleOut;

/// <summary>Finds in what clients have written down the errors that a single node would not have given them.</summary>
internal static class Complaints
{
    // What the members need to notice that one is gone.
    private const long AfterKill = 3_000_000;

    // Whoever asks for a revision may hear that from any node.
    private const string Compacted = "required revision has been compacted";

    /// <summary>All of them. A member that is killed takes along what it was doing, as a single node does: then an unknown outcome is none.</summary>
    /// <param name="history">Of one kind of clients.</param>
    /// <param name="kills">When members were killed, by its clock.</param>
    public static IEnumerable<string> Of(History history, IReadOnlyList<long> kills)
    {
        foreach (HistoryOperation operation in history.Operations)
        {
            if (operation.Completion is not { } end || end.GetField("error") is not { ValueKind: JsonValueKind.String } error) { continue; }
            bool isOfKill = operation.IsUnknown && kills.Any(kill => operation.Invoked - AfterKill <= kill && kill <= end.Time);
            if (!isOfKill && !error.GetString()!.Contains(Compacted, StringComparison.Ordinal)) { yield return $"{operation.Invoke}\n  {end}"; }
        }
    }
}
