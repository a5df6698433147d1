using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static ImmutableArray<PlantedBug> InUsers =>
    [
        new("permissions-are-remembered-for-ever", 0, "KvAccessCache.Find",
            "if (_revision != revision || _users.Count >= MostUsers) { _users.Clear(); }", "if (_users.Count >= MostUsers) { _users.Clear(); }") { Scenario = "users" },
        new("a-role-that-is-taken-away-stays-remembered", 0, "AuthBook.RevokeRole",
            "AuthStore.WriteUser(store, user with { Roles = user.Roles.Remove(role) });\nChanged(store);",
            "AuthStore.WriteUser(store, user with { Roles = user.Roles.Remove(role) });") { Scenario = "users" },
        new("a-write-in-a-transaction-is-not-judged", 0, "Judge.Allows", "return Allow(txn.Success) && Allow(txn.Failure);", "return true;") { Scenario = "users" },
    ];
}
