using System.Text.Json;

namespace Quorate.Checking.Checkers;

/// <summary>
/// Checks the history of one user's permission for one group of keys. The operations <c>allow</c> and <c>forbid</c>
/// grant and revoke the permission. <c>write</c> and <c>look</c> (a read) require the permission. <c>final</c> is a
/// read at the end of the run, which returns the value and revision of every write that took effect.
/// </summary>
internal sealed class PermissionHistory
{
    private readonly string _name;
    private readonly List<HistoryOperation> _changes = [];
    private readonly List<HistoryOperation> _reads = [];
    private readonly Dictionary<long, HistoryOperation> _writes = [];
    private readonly List<HistoryOperation> _finalReads = [];

    public PermissionHistory(string name, IEnumerable<HistoryOperation> operations)
    {
        _name = name;
        foreach (HistoryOperation operation in operations)
        {
            switch (operation.Function)
            {
                case "allow" or "forbid": _changes.Add(operation); break;
                case "look": _reads.Add(operation); break;
                case "final": _finalReads.Add(operation); break;
                case "write" when _writes.TryAdd(FieldsOf(operation.Invoke).GetInt64("value"), operation): break;
                case "write": throw new HistoryException(operation.Invoke.Line, "this value is written a second time; give every write a value of its own.");
                default:
                    throw new HistoryException(
                        operation.Invoke.Line, $"the users model knows allow, forbid, write, look and final, and this is \"{operation.Function}\".");
            }
        }
    }

    /// <summary>The number of acknowledged revocations.</summary>
    public int Revocations => _changes.Count(static change => change is { Function: "forbid", Outcome: HistoryOutcome.Ok });

    /// <summary>The number of operations that were denied for lack of permission.</summary>
    public int Denials => _reads.Concat(_writes.Values).Count(IsDenied);

    public void Check(Findings findings)
    {
        foreach (HistoryOperation final in _finalReads.Where(static final => final.Outcome == HistoryOutcome.Ok)) { CheckFinal(final, AppliedWrites(final), findings); }
        for (int i = 0; i < _changes.Count; i++)
        {
            if (_changes[i].Outcome != HistoryOutcome.Ok) { continue; }
            if (_changes[i].Function == "allow") { CheckDenials(_changes[i], NextChange(i, "forbid"), findings); }
            else { CheckReads(_changes[i], NextChange(i, "allow"), findings); }
        }
    }

    private void CheckFinal(HistoryOperation final, Dictionary<long, long> applied, Findings findings)
    {
        foreach ((long value, HistoryOperation write) in _writes)
        {
            bool hasEffect = applied.ContainsKey(value);
            if (write.Outcome == HistoryOutcome.Failed && hasEffect)
            {
                findings.Add("refused write took effect", $"The write of {value} for {_name} was refused, and is there at the end.", Labeled(write), Labeled(final));
            }
            else if (write.Outcome == HistoryOutcome.Ok && !hasEffect)
            {
                findings.Add("lost write", $"The write of {value} for {_name} was acknowledged, and is not there at the end.", Labeled(write), Labeled(final));
            }
        }

        for (int i = 0; i < _changes.Count; i++)
        {
            if (_changes[i] is not { Function: "forbid", Outcome: HistoryOutcome.Ok } revoke || !FieldsOf(revoke.Completion!).Has("revision")) { continue; }
            long from = FieldsOf(revoke.Completion!).GetInt64("revision");
            HistoryOperation? grant = NextChange(i, "allow");
            long until = grant is null ? long.MaxValue : FieldsOf(grant.Invoke).GetInt64("revision");
            foreach ((long value, long revision) in applied.Where(effect => effect.Value > from && effect.Value <= until))
            {
                findings.Add(
                    "write after a revocation",
                    $"The write of {value} for {_name} took effect at revision {revision}, but the right was gone from revision {from} on.",
                    [Labeled(revoke), .. _writes.TryGetValue(value, out HistoryOperation? write) ? [Labeled(write)] : Array.Empty<(HistoryOperation, string)>()]);
            }
        }
    }

    // A read takes effect at some time between its request and its response. A successful read is therefore illegal
    // only if the permission was revoked during that whole interval.
    private void CheckReads(HistoryOperation revoke, HistoryOperation? grant, Findings findings)
    {
        long until = grant?.Invoked ?? long.MaxValue;
        foreach (HistoryOperation read in _reads)
        {
            if (read.Outcome != HistoryOutcome.Ok || read.Invoked <= revoke.Returned || read.Returned >= until) { continue; }
            findings.Add("read after a revocation", $"A read for {_name} was answered, but the right had been taken away before it was asked.", Labeled(revoke), Labeled(read));
        }
    }

    private void CheckDenials(HistoryOperation grant, HistoryOperation? revoke, Findings findings)
    {
        long until = revoke?.Invoked ?? long.MaxValue;
        foreach (HistoryOperation denied in _reads.Concat(_writes.Values).Where(IsDenied))
        {
            if (denied.Invoked <= grant.Returned || denied.Returned >= until) { continue; }
            findings.Add("denied with the right", $"An operation for {_name} was denied, though the right had been given before it was asked.", Labeled(grant), Labeled(denied));
        }
    }

    // Skips failed changes, which had no effect.
    private HistoryOperation? NextChange(int after, string function) =>
        _changes.Skip(after + 1).FirstOrDefault(change => change.Function == function && change.Outcome != HistoryOutcome.Failed);

    private static bool IsDenied(HistoryOperation operation) =>
        operation.Outcome == HistoryOutcome.Failed && FieldsOf(operation.Completion!).GetFlag("denied");

    // Returns a map from the value of each write that took effect to the revision of that write.
    private static Dictionary<long, long> AppliedWrites(HistoryOperation final) => final.Completion!.Value switch
    {
        { ValueKind: JsonValueKind.Array } list when list.EnumerateArray().All(static pair => pair.ValueKind == JsonValueKind.Array && pair.GetArrayLength() == 2) =>
            list.EnumerateArray().ToDictionary(static pair => pair[0].GetInt64(), static pair => pair[1].GetInt64()),
        _ => throw new HistoryException(final.Completion.Line, "\"value\" must be a list of values and revisions."),
    };

    private static JsonFields FieldsOf(HistoryEvent line) => new(line.Line, line.Json);

    private static (HistoryOperation, string) Labeled(HistoryOperation operation) =>
        (operation, operation.Function switch
        {
            "write" => $"write {operation.Invoke.Value}: {operation.Outcome}",
            _ => operation.Function,
        });
}
