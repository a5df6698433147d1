namespace Quorate.Checking.Checkers;

/// <summary>
/// The model of leases with attached keys. An operation's key names a lease, which belongs to one sequential client.
/// <c>grant</c> creates the lease, and its field <c>least</c> is the minimum lifetime in microseconds. <c>attach</c>
/// returns the number of keys that it attached in one transaction. <c>renew</c> returns 0 if the lease no longer
/// exists. <c>look</c> returns how many of the lease's keys exist. <c>revoke</c> ends the lease.
/// </summary>
/// <remarks>
/// Unless it is revoked, a lease and all its keys must live for the minimum lifetime after the <em>request</em> of the
/// last acknowledged grant or renewal. The keys are deleted atomically. A lease that has expired, or whose revocation
/// was acknowledged, never reappears. If the outcome of a grant is unknown, the lease counts as not yet created until a
/// response shows that it exists. The model sets no upper bound on the lifetime, because the actual lifetime depends on
/// leader changes, which a history does not record.
/// </remarks>
internal sealed class LeaseModel : IModel
{
    public string Name => "lease";

    public string Description =>
        "No lease expires early. The keys of a lease are deleted together, "
        + "and an expired or revoked lease never returns.";

    public Verdict Check(History history, CheckOptions options)
    {
        var findings = new Findings(history, options);
        var leases = new SortedDictionary<string, LeaseState>(StringComparer.Ordinal);
        foreach (HistoryOperation operation in history.Operations.OrderBy(o => o.Index))
        {
            string key = operation.Key ?? throw new HistoryException(operation.Invoke.Line, "\"key\" is missing; it names the lease.");
            if (!leases.TryGetValue(key, out LeaseState? state)) { leases.Add(key, state = new LeaseState()); }
            Apply(operation, state, findings);
        }

        return new Verdict
        {
            Model = Name,
            Operations = history.Operations.Count,
            UnknownCount = history.UnknownCount,
            Keys = leases.Count,
            Statistics =
                [Values.FormatCount(leases.Values.Count(lease => lease.LastAbsenceObservation is not null), "end")],
            Violations = findings.Violations,
        };
    }

    private static void Apply(HistoryOperation operation, LeaseState state, Findings findings)
    {
        bool isOk = operation.Outcome == HistoryOutcome.Ok;
        switch (operation.Function)
        {
            case "grant":
                state.MinLifetime = new JsonFields(operation.Invoke.Line, operation.Invoke.Json).GetInt64("least", 0);
                if (isOk)
                {
                    state.HasExisted = true;
                    state.Renew(operation);
                }

                break;
            case "attach":
                if (!isOk) { break; }
                ObservePresent(operation, state, findings);
                state.KeyCount = Math.Max(state.KeyCount, ResultOf(operation));
                break;
            case "revoke":
                if (operation.IsUnknown) { state.MayBeRevoked = true; }
                else if (isOk && state.HasExisted)
                {
                    (state.MayBeRevoked, state.LastAbsenceObservation) = (true, operation);
                }

                break;
            case "renew":
                if (!isOk) { break; }
                if (ResultOf(operation) == 0) { ObserveAbsent(operation, state, findings); }
                else { ObservePresent(operation, state, findings); state.Renew(operation); }
                break;
            case "look":
                if (!isOk) { break; }
                long keyCount = ResultOf(operation);
                if (keyCount > 0)
                {
                    if (keyCount < state.KeyCount)
                    {
                        findings.Add("keys apart", $"Of the {state.KeyCount} keys of the lease {operation.Key}, {keyCount} are there: they must vanish in one revision.", Labeled(operation));
                    }

                    ObservePresent(operation, state, findings);
                    state.KeyCount = Math.Max(state.KeyCount, keyCount); // The attach may not have been acknowledged.
                }
                else if (state.KeyCount > 0) { ObserveAbsent(operation, state, findings); }

                break;
            default:
                throw new HistoryException(
                    operation.Invoke.Line, $"the lease model knows grant, attach, renew, look and revoke, and this is \"{operation.Function}\".");
        }
    }

    private static void ObserveAbsent(HistoryOperation operation, LeaseState state, Findings findings)
    {
        if (!state.HasExisted) { return; }
        if (!state.MayBeRevoked && state.LastRenewal is { } last && operation.Returned < state.MinExpiry)
        {
            findings.Add(
                "ended early",
                $"The lease {operation.Key} was gone at {operation.Returned}; it was renewed by an operation asked at {last.Invoked}, so it lives until {state.MinExpiry}.",
                Labeled(last),
                Labeled(operation));
        }

        state.LastAbsenceObservation = operation;
    }

    private static void ObservePresent(HistoryOperation operation, LeaseState state, Findings findings)
    {
        state.HasExisted = true;
        if (state.LastAbsenceObservation is { } gone)
        {
            findings.Add("came back", $"The lease {operation.Key} was gone at {gone.Returned}, and is there again.", Labeled(gone), Labeled(operation));
        }
    }

    private static long ResultOf(HistoryOperation operation) =>
        new JsonFields(operation.Completion!.Line, operation.Completion.Json).GetInt64("value");

    private static (HistoryOperation Operation, string Label) Labeled(HistoryOperation operation) =>
        (operation, operation.Outcome == HistoryOutcome.Ok && operation.Function is "renew" or "look" ? $"{operation.Function} -> {ResultOf(operation)}" : operation.Function);

    private sealed class LeaseState
    {
        public long MinLifetime { get; set; }

        public long KeyCount { get; set; }

        /// <summary>The earliest time at which the lease may expire.</summary>
        public long MinExpiry { get; private set; }

        /// <summary>The grant or renewal that determines <see cref="MinExpiry"/>.</summary>
        public HistoryOperation? LastRenewal { get; private set; }

        /// <summary>The last operation that revoked the lease or observed that it no longer exists, or null.</summary>
        public HistoryOperation? LastAbsenceObservation { get; set; }

        public bool MayBeRevoked { get; set; }

        /// <summary>
        /// True once a response has shown that the lease exists. Only then does the absence of the lease mean that the
        /// lease expired or was revoked.
        /// </summary>
        public bool HasExisted { get; set; }

        public void Renew(HistoryOperation renewal)
        {
            if (renewal.Invoked + MinLifetime < MinExpiry) { return; }
            MinExpiry = renewal.Invoked + MinLifetime;
            LastRenewal = renewal;
        }
    }
}
