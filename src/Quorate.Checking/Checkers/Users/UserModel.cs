namespace Quorate.Checking.Checkers;

/// <summary>
/// The model of granted and revoked permissions. An operation's key names one user's permission for one group of keys.
/// One administrator issues <c>allow</c> and <c>forbid</c> sequentially. <c>write</c> stores a unique value, and
/// <c>look</c> reads. <c>final</c> returns the value and revision of every write that took effect.
/// </summary>
/// <remarks>
/// The check uses the store's revision order. The response of <c>forbid</c> carries a revision that was created after
/// the revocation was acknowledged. The request of <c>allow</c> carries a revision that was created before the grant. A
/// write between those two revisions was applied without permission, regardless of when it was sent and of the response
/// that its client received. Reads have no revision, so they are checked against the real-time order. The flag
/// <c>denied</c> marks a <c>write</c> or <c>look</c> that failed for lack of permission.
/// </remarks>
internal sealed class UserModel : IModel
{
    public string Name => "users";

    public string Description =>
        "A denied request has no effect, and no request succeeds with a permission that was provably revoked.";

    public Verdict Check(History history, CheckOptions options)
    {
        var findings = new Findings(history, options);
        var permissions = history.Operations
            .GroupBy(operation => operation.Key ?? throw new HistoryException(operation.Invoke.Line, "\"key\" is missing; it names the user and what it is about."))
            .ToDictionary(group => group.Key, group => new PermissionHistory(group.Key, [.. group]));
        foreach (PermissionHistory permission in permissions.Values) { permission.Check(findings); }
        return new Verdict
        {
            Model = Name,
            Operations = history.Operations.Count,
            UnknownCount = history.UnknownCount,
            Keys = permissions.Count,
            Statistics =
            [
                Values.FormatCount(
                    permissions.Values.Sum(static permission => permission.Revocations), "certain revocation"),
                Values.FormatCount(permissions.Values.Sum(static permission => permission.Denials), "denial"),
            ],
            Violations = findings.Violations,
        };
    }
}
