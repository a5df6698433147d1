using System.Text.Json.Nodes;

namespace Quorate.Admin.Dashboard;

/// <summary>Knows what the pages show. `Dashboard.md` has the members of the state.</summary>
public interface IDashboardSource
{
    /// <summary>The state as of now: a new object at each call, without members that are null. Asked for four times a second, by one caller, while a page is open.</summary>
    JsonObject State();

    /// <summary>The state for a user who is not root. Default: nothing, for a source without users.</summary>
    /// <param name="sees">True for the names of the keyspaces that the state may mention.</param>
    JsonObject StateOf(Func<string, bool> sees) => [];

    /// <summary>Somebody looks from now on, until the result is disposed of: what costs something to know is found out only then.</summary>
    IDisposable Watch();
}
