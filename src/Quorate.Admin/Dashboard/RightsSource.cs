using System.Text.Json.Nodes;
using Quorate.Doors.Dashboard;

namespace Quorate.Admin.Dashboard;

/// <summary>
/// The state as some sessions may see it, and what they can do. Root sees everything, the holder of the admin token
/// everything but keys, and any other user only the keyspaces in which it has rights.
/// </summary>
/// <param name="source">Knows the state.</param>
/// <param name="onlyShows">As of <see cref="DashboardOptions.OnlyShows"/>.</param>
/// <param name="isRoot">As of <see cref="DashboardSession.IsRoot"/>.</param>
internal sealed class RightsSource(IDashboardSource source, string? onlyShows, bool isRoot) : IDashboardSource
{
    /// <summary>What the others are told.</summary>
    public const string OnlyRoot =
        "Only users with the role root can make changes. To grant it: quorate user grant-role NAME root.";

    /// <summary>The refusal of a change in a keyspace in which the user has no rights.</summary>
    public const string NoGrant = "You have no rights in this keyspace. To grant them: "
        + "quorate role grant-keyspace ROLE readwrite KEYSPACE.";

    /// <summary>The rights of a user who is not root; null for root and for the holder of the admin token.</summary>
    public UserRights? Tenant { get; init; }

    /// <summary>True for root, and for a user who may change the keyspaces in which it has rights.</summary>
    public bool MayAct => isRoot || Tenant is { Grants.IsEmpty: false };

    /// <inheritdoc/>
    public JsonObject State()
    {
        JsonObject state = Tenant is null ? source.State() : source.StateOf(Tenant.Sees);
        string? reason = onlyShows ?? (MayAct ? null : OnlyRoot);
        state["can"] = reason is null ? new JsonObject { ["actions"] = true } : new JsonObject { ["actions"] = false, ["why"] = reason };
        if (isRoot) { return state; }
        foreach (string list in (string[])["slow", "traces"])
        {
            foreach ((string _, JsonNode? request) in state[list] as JsonObject ?? []) { request?.AsObject().Remove("key64"); }
        }

        // The text of an action names the key or topic that it changed.
        foreach ((string _, JsonNode? logged) in state["events"] as JsonObject ?? [])
        {
            if ((string?)logged?["name"] == "admin-action") { logged["text"] = "Only root can see the details."; }
        }

        return state;
    }

    /// <inheritdoc/>
    public IDisposable Watch() => source.Watch();
}
