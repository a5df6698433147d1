using System.Globalization;

namespace Quorate.Checking.Checkers;

/// <summary>
/// The model of locks with fencing tokens. An operation's key names a lock. <c>acquire</c> has an optional time to live
/// (<c>ttl</c>) in microseconds, and may return a token. <c>release</c> frees the lock. <c>use</c> presents a token to
/// the guarded resource, which accepts it (ok) or rejects it (fail).
/// </summary>
/// <remarks>
/// A client certainly holds a lock from the acquire response until its release request, but no longer than <c>ttl</c>
/// after the acquire <em>request</em>, because the server may start the timer at that moment. This interval is called a
/// certain hold. The certain holds of different clients must not overlap. Tokens are unique and increase in real time.
/// The resource never accepts a token that is lower than a previously accepted token. An acquire of unknown outcome
/// starts no certain hold. Every release request ends the certain hold, even if the release fails or its outcome is
/// unknown. Locks are reentrant: a holder may acquire its lock again.
/// </remarks>
internal sealed class LockModel : IModel
{
    public string Name => "lock";

    public string Description =>
        "No two clients provably hold a lock at the same time. Fencing tokens increase, "
        + "and a guarded resource rejects stale tokens.";

    public Verdict Check(History history, CheckOptions options)
    {
        var findings = new Findings(history, options);
        var locks = new SortedDictionary<string, List<HistoryOperation>>(StringComparer.Ordinal);
        foreach (HistoryOperation operation in history.Operations)
        {
            string key = operation.Key ?? throw new HistoryException(operation.Invoke.Line, "\"key\" is missing; it names the lock.");
            if (operation.Function is not ("acquire" or "release" or "use"))
            {
                throw new HistoryException(operation.Invoke.Line, $"the lock model knows acquire, release and use, and this is \"{operation.Function}\".");
            }

            if (!locks.TryGetValue(key, out List<HistoryOperation>? list)) { locks.Add(key, list = []); }
            list.Add(operation);
        }

        int holds = 0;
        foreach ((string key, List<HistoryOperation> operations) in locks)
        {
            List<Hold> certain = CertainHolds(operations);
            holds += certain.Count;
            CheckHolders(key, certain, findings);
            CheckTokens(key, operations, findings);
            CheckUses(key, operations, findings);
        }

        return new Verdict
        {
            Model = Name,
            Operations = history.Operations.Count,
            UnknownCount = history.UnknownCount,
            Keys = locks.Count,
            Statistics = [Values.FormatCount(holds, "certain hold")],
            Violations = findings.Violations,
        };
    }

    private static List<Hold> CertainHolds(List<HistoryOperation> operations)
    {
        var holds = new List<Hold>();
        var openHolds = new Dictionary<int, List<Hold>>();
        foreach (HistoryOperation operation in operations.OrderBy(o => o.Index))
        {
            if (operation.Function == "acquire" && operation.Outcome == HistoryOutcome.Ok)
            {
                long ttl = new JsonFields(operation.Invoke.Line, operation.Invoke.Json).GetInt64("ttl", long.MaxValue);
                long until = ttl > long.MaxValue - operation.Invoked ? long.MaxValue : operation.Invoked + ttl;
                var hold = new Hold(operation, operation.Returned) { Until = until };
                holds.Add(hold);
                if (!openHolds.TryGetValue(operation.Process, out List<Hold>? clientHolds)) { openHolds.Add(operation.Process, clientHolds = []); }
                clientHolds.Add(hold);
            }
            else if (operation.Function == "release" && openHolds.Remove(operation.Process, out List<Hold>? held))
            {
                foreach (Hold hold in held) { hold.Until = Math.Min(hold.Until, operation.Invoked); }
            }
        }

        return [.. holds.Where(h => h.From < h.Until).OrderBy(h => h.From)];
    }

    // Visits the holds in order of start time. Compares each hold with the latest-ending hold among the earlier holds
    // of other clients.
    private static void CheckHolders(string key, List<Hold> holds, Findings findings)
    {
        Hold? latest = null;
        Hold? latestOther = null;
        foreach (Hold hold in holds)
        {
            Hold? other = latest?.Acquire.Process == hold.Acquire.Process ? latestOther : latest;
            if (other is not null && other.Until > hold.From)
            {
                findings.Add(
                    "two holders",
                    $"Two clients held the lock {key} at {hold.From}: one certainly from {other.From} {Until(other)}, the other from {hold.From} {Until(hold)}.",
                    Labeled(other.Acquire),
                    Labeled(hold.Acquire));
            }

            if (latest is null || hold.Until > latest.Until)
            {
                if (latest is not null && latest.Acquire.Process != hold.Acquire.Process) { latestOther = latest; }
                latest = hold;
            }
            else if (hold.Acquire.Process != latest.Acquire.Process && (latestOther is null || hold.Until > latestOther.Until)) { latestOther = hold; }
        }
    }

    private static void CheckTokens(string key, List<HistoryOperation> operations, Findings findings)
    {
        (HistoryOperation Operation, long Token)[] issued =
        [
            .. operations.Where(o => o.Function == "acquire" && o.Outcome == HistoryOutcome.Ok)
                .Select(o => (o, Token: new JsonFields(o.Completion!.Line, o.Completion.Json).GetInt64("token", -1))).Where(g => g.Token >= 0),
        ];
        foreach (IGrouping<long, (HistoryOperation Operation, long Token)> duplicates in issued.GroupBy(g => g.Token).Where(g => g.Count() > 1))
        {
            findings.Add(
                "token given twice",
                $"Two acquires of the lock {key} were given the token {duplicates.Key}; a resource cannot tell their holders apart.",
                [.. duplicates.Take(2).Select(g => Labeled(g.Operation))]);
        }

        CheckIncreasing(issued, isStrict: true, findings, "token goes back", (earlier, later) =>
            $"The lock {key} was given with token {earlier}, and later with token {later}; a later holder has a greater token.");
    }

    private static void CheckUses(string key, List<HistoryOperation> operations, Findings findings) => CheckIncreasing(
        [
            .. operations.Where(o => o.Function == "use" && o.Outcome == HistoryOutcome.Ok)
                .Select(o => (o, new JsonFields(o.Invoke.Line, o.Invoke.Json).GetInt64("token"))),
        ],
        isStrict: false,
        findings,
        "old token accepted",
        (earlier, later) => $"What the lock {key} guards accepted token {earlier}, and later token {later}, whose holder had lost the lock by then.");

    // An operation that starts after another has completed must have a higher token. If isStrict is false, an equal
    // token is also allowed.
    private static void CheckIncreasing(
        (HistoryOperation Operation, long Token)[] tokens, bool isStrict, Findings findings, string rule, Func<long, long, string> message)
    {
        (HistoryOperation Operation, long Token)[] byReturn = [.. tokens.OrderBy(t => t.Operation.Returned)];
        (HistoryOperation? Operation, long Token) highest = (null, -1);
        int next = 0;
        foreach ((HistoryOperation operation, long token) in tokens.OrderBy(t => t.Operation.Invoked))
        {
            for (; byReturn[next].Operation.Returned < operation.Invoked; next++)
            {
                if (byReturn[next].Token > highest.Token) { highest = byReturn[next]; }
            }

            if (highest.Operation is { } earlier && (token < highest.Token || (isStrict && token == highest.Token)))
            {
                findings.Add(rule, message(highest.Token, token), Labeled(earlier), Labeled(operation));
            }
        }
    }

    private static string Until(Hold hold) => hold.Until == long.MaxValue ? "on" : string.Create(CultureInfo.InvariantCulture, $"until {hold.Until}");

    private static (HistoryOperation Operation, string Label) Labeled(HistoryOperation operation)
    {
        HistoryEvent tokenLine = operation.Function == "use" ? operation.Invoke : operation.Completion!;
        var members = new JsonFields(tokenLine.Line, tokenLine.Json);
        return (operation, $"{operation.Function} {operation.Key}" + (members.Has("token") ? $": token {members.GetInt64("token")}" : ""));
    }

    /// <summary>The interval in which one client certainly held a lock.</summary>
    private sealed class Hold(HistoryOperation acquire, long from)
    {
        public HistoryOperation Acquire { get; } = acquire;

        public long From { get; } = from;

        public required long Until { get; set; }
    }
}
