using System.Collections.Frozen;

namespace Quorate.Redis.Machine;

/// <summary>
/// How a command is divided among shards if its batch is scattered. The door's <c>BatchRouter.Choose</c> decides
/// whether it is. A command whose keys lie in one slot is never divided.
/// </summary>
public enum SpreadForm
{
    /// <summary>Where its keys are, which must lie in one slot; without keys anywhere.</summary>
    Whole,

    /// <summary>In the group with slot 0, which has the settings and users.</summary>
    First,

    /// <summary>Each key, or without keys each group, by itself. The reply is the sum.</summary>
    Sum,

    /// <summary>The same; the reply has the elements of all.</summary>
    Join,

    /// <summary>The same; the reply is that of the last, or the first error.</summary>
    Same,

    /// <summary>The same; the reply is one of those that are not null.</summary>
    Any,

    /// <summary>The same; each element of the reply is the least that any group says.</summary>
    Least,

    /// <summary>Group by group: its cursor tells the slot.</summary>
    Cursor,

    /// <summary>Not at all.</summary>
    Never,
}

/// <summary>The commands that are not done as a whole where their keys are.</summary>
internal static class SpreadForms
{
    private static readonly FrozenDictionary<string, SpreadForm> ByName = new Dictionary<string, SpreadForm>
    {
        ["del"] = SpreadForm.Sum,
        ["unlink"] = SpreadForm.Sum,
        ["exists"] = SpreadForm.Sum,
        ["touch"] = SpreadForm.Sum,
        ["dbsize"] = SpreadForm.Sum,
        ["cluster|countkeysinslot"] = SpreadForm.Sum, // Alone, the door asks the group that has the slot.
        ["cluster|getkeysinslot"] = SpreadForm.Join,
        ["mget"] = SpreadForm.Join, // During an upgrade. Otherwise it takes Route.CrossSlot; see BatchRouter.
        ["json.mget"] = SpreadForm.Join,
        ["keys"] = SpreadForm.Join,
        ["mset"] = SpreadForm.Same,
        ["flushdb"] = SpreadForm.Same,
        ["flushall"] = SpreadForm.Same,
        ["config|set"] = SpreadForm.Same, // Each group has its part of a limit of memory.
        ["script|load"] = SpreadForm.Same,
        ["script|flush"] = SpreadForm.Same,
        ["function|load"] = SpreadForm.Same,
        ["function|delete"] = SpreadForm.Same,
        ["function|flush"] = SpreadForm.Same,
        ["function|restore"] = SpreadForm.Same,
        ["randomkey"] = SpreadForm.Any,
        ["scan"] = SpreadForm.Cursor,
        ["swapdb"] = SpreadForm.Never,
        ["config|get"] = SpreadForm.First,
        ["acl|deluser"] = SpreadForm.First,
        ["acl|dryrun"] = SpreadForm.First,
        ["acl|getuser"] = SpreadForm.First,
        ["acl|list"] = SpreadForm.First,
        ["acl|setuser"] = SpreadForm.First,
        ["acl|users"] = SpreadForm.First,
        ["script|exists"] = SpreadForm.Least,
        ["function|dump"] = SpreadForm.First,
        ["function|list"] = SpreadForm.First,
        ["function|stats"] = SpreadForm.First,
    }.ToFrozenDictionary(StringComparer.Ordinal);

    public static SpreadForm Of(string command) => ByName.GetValueOrDefault(command);
}
