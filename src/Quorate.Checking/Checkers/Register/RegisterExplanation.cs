namespace Quorate.Checking.Checkers;

/// <summary>
/// Explains, in text and with a diagram, why a register's history is not linearizable. The explanation also names the
/// anomaly, such as a stale read or a lost update. A swap is a successful compare-and-set, and a mismatch is a failed
/// compare-and-set.
/// </summary>
internal static class RegisterExplanation
{
    /// <summary>Shrinks the history to a counterexample and explains the counterexample.</summary>
    public static Violation Explain(RegisterParser register, History history, CheckOptions options)
    {
        IReadOnlyList<RegisterOperation> minimized = CounterExample.Minimize(register.Operations, options.MaxStates);
        (string rule, string message) = Classify(minimized, register);
        HistoryOperation[] shown = [.. minimized.Select(o => o.Source).OfType<HistoryOperation>().Distinct()];
        string name = register.Key.Length == 0 ? "" : $" {register.Key}";
        string count = shown.Length == register.Operations.Count
            ? Values.FormatCount(shown.Length, "operation")
            : $"these {Values.FormatCount(shown.Length, "operation")} (of {register.Operations.Count:N0})";
        string diagram = TimeDiagram.Draw([.. shown.Select(o => DiagramBar.Of(o, LabelOf(o)))], history.Faults, options.Width);
        return new(
            rule,
            $"register{name}: {rule}. {message}\n"
            + $"No order of {count}, one at a time, each between its call and its answer, explains all answers:\n\n{diagram}",
            shown)
        {
            Sentence = message,
        };
    }

    /// <summary>Formats an operation and its result: "read: 5", "write 5", "cas 1 to 2: no match".</summary>
    public static string LabelOf(HistoryOperation operation)
    {
        string end = operation.Outcome switch { HistoryOutcome.Ok => "", HistoryOutcome.Failed => ": refused", _ => ": no answer" };
        switch (operation.Function)
        {
            case "read":
                return operation.Outcome == HistoryOutcome.Ok ? $"read: {Format(operation.Completion!.Value)}" : $"read{end}";
            case "write":
                return $"write {Format(operation.Invoke.Value)}{end}";
            default:
                (System.Text.Json.JsonElement expected, System.Text.Json.JsonElement value) = RegisterParser.CasArguments(operation.Invoke);
                string result = operation.Outcome == HistoryOutcome.Ok ? operation.Completion!.Applied ? ": done" : ": no match" : end;
                return $"cas {Format(expected)} to {Format(value)}{result}";
        }
    }

    private static (string Rule, string Message) Classify(
        IReadOnlyList<RegisterOperation> minimized, RegisterParser register)
    {
        foreach (RegisterOperation observer in minimized.Where(
            o => o.Observes && o.Observed != RegisterOperation.NoValue))
        {
            RegisterOperation[] writers =
                [.. register.Operations.Where(o => o.MayWrite && o.Value == observer.Observed)];
            if (writers.Length == 0)
            {
                HistoryOperation? failed = register.RawOperations.FirstOrDefault(o => o.Outcome == HistoryOutcome.Failed && WritesObservedValue(o, observer.Source!));
                return failed is null
                    ? ("phantom value", $"{Describe(observer)} saw a value that no client wrote.")
                    : ("refused write seen",
                        $"{Describe(observer)} saw the value of {LabelOf(failed)}{Values.LineSuffix(failed.Invoke)}, "
                        + "which was reported to have had no effect.");
            }

            if (writers.All(o => observer.Returned < o.Invoked))
            {
                return ("value from the future",
                    $"{Describe(observer)} saw a value before any client tried to write it.");
            }
        }

        IGrouping<int, RegisterOperation>? doubleSwap = minimized.Where(o => o.Kind == RegisterKind.Swap).GroupBy(
            o => o.Observed)
            .FirstOrDefault(g => g.Count() > minimized.Count(o => o.MayWrite && o.Value == g.Key) + (g.Key == RegisterOperation.NoValue ? 1 : 0));
        if (doubleSwap is not null)
        {
            return ("lost update", $"{Describe(doubleSwap.First())} and {Describe(doubleSwap.Last())} both replaced the same value, which was written once: one of the updates is lost.");
        }

        if (minimized.FirstOrDefault(o => o.Kind == RegisterKind.Mismatch) is { } mismatch)
        {
            return (
                "wrong mismatch",
                $"{Describe(mismatch)} reported a mismatch, but the register held the expected value the whole time.");
        }

        foreach (RegisterOperation observer in minimized.Where(o => o.Observes).OrderByDescending(o => o.Invoked))
        {
            RegisterOperation? newer = minimized.Where(o => o.Source is not null && o.Returned < observer.Invoked && ImpliesOtherValue(o, observer.Observed)).MaxBy(o => o.Returned);
            if (newer is null) { continue; }
            string value = observer.Observed == RegisterOperation.NoValue ? "found no value" : "found an older value";
            return observer.Kind == RegisterKind.Swap
                ? ("stale compare",
                    $"{Describe(observer)} {value} as it expected, although {Describe(newer)} had already ended.")
                : ("stale read", $"{Describe(observer)} {value}, although {Describe(newer)} had already ended before the read began.");
        }

        return ("no order", "The answers contradict each other.");
    }

    private static bool ImpliesOtherValue(RegisterOperation o, int value) => o.MayWrite ? o.Value != value : o.Kind == RegisterKind.Read && o.Observed != value;

    private static bool WritesObservedValue(HistoryOperation failed, HistoryOperation observer)
    {
        string? seen = observer.Function == "read"
            ? Values.CanonicalText(observer.Completion!.Value)
            : Values.CanonicalText(RegisterParser.CasArguments(observer.Invoke).Expected);
        return failed.Function switch
        {
            "write" => Values.CanonicalText(failed.Invoke.Value) == seen,
            "cas" => Values.CanonicalText(RegisterParser.CasArguments(failed.Invoke).Value) == seen,
            _ => false,
        };
    }

    private static string Describe(RegisterOperation o) => $"'{LabelOf(o.Source!)}' of process {o.Source!.Process}{Values.LineSuffix(o.Source.Invoke)}";

    private static string Format(System.Text.Json.JsonElement value)
    {
        string text = Values.CanonicalText(value) ?? Values.None;
        return text.Length <= 24 ? text : text[..21] + "...";
    }
}
