using System.CommandLine;
using Quorate.Cli;
using Quorate.Core;
using Quorate.Doors;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Keyspaces;

/// <summary>The flags of available keyspaces.</summary>
internal sealed class SiteOptions
{
    public Option<int?> Sites { get; } = new("--sites")
    {
        Description = "Make an available keyspace with 2 to 7 sites, each with all data on one member. Sites accept "
            + $"writes independently, so the keyspace is only eventually consistent. Only for {Kinds} keyspaces.",
        HelpName = "number",
    };

    public Option<string> Regions { get; } = new("--regions")
    {
        Description = "Make an available keyspace with one site in each of these regions. A region is the first level "
            + "of --zone. Each site has 3 replicas, unless --replicas gives another number.",
        HelpName = "eu,us",
    };

    public Option<int?> Write { get; } = new("--write")
    {
        Description = "W: the number of sites that commit a write before it is acknowledged. Default for a new "
            + "keyspace: 1 with regions, and otherwise more than half of the sites.",
        HelpName = "number",
    };

    public Option<int?> Read { get; } = new("--read")
    {
        Description = "R: the number of sites that a read asks. Default for a new keyspace: 1.",
        HelpName = "number",
    };

    public Option<bool> AcceptLoss { get; } = new("--accept-write-loss")
    {
        Description = "Allow --write 1 without regions, where the loss of one disk can lose acknowledged writes.",
    };

    private static string Kinds => string.Join(
        ", ", DoorTable.Kinds.Catalog.All.Where(static kind => kind.AllowsSites).Select(static kind => kind.Name));

    /// <summary>What a new available keyspace does not guarantee.</summary>
    public static IEnumerable<string> Warning(string name, SiteSettings sites)
    {
        yield return $"Warning: {name} is an available keyspace with {sites.Count} sites, W = {sites.Write} and "
            + $"R = {sites.Read}. It is not linearizable.";
        if (sites.Write + sites.Read <= sites.Count) { yield return "  - A read can miss an acknowledged write."; }
        if (2 * sites.Write <= sites.Count)
        {
            yield return "  - Of concurrent writes to one item, one wins. The others are only recorded as conflicts.";
            yield return "  - Conditions and transactions are checked at one site, so they cannot ensure uniqueness or "
                + "act as locks.";
        }

        yield return "  - If a client's retry reaches another site, the write can take effect twice.";
        yield return sites.Write == 1
            ? "  - If a site is lost for good, so are the acknowledged writes that it had not sent to another site."
            : $"  - A write is refused if fewer than {sites.Write} sites are reachable.";
    }

    /// <summary>Reads the flags for a new keyspace of the named kind; null if it is to have no sites.</summary>
    public SiteSettings? Parse(ParseResult parsed, string kind)
    {
        var settings = new SiteSettings
        {
            Count = NumberOf(parsed, Sites, KeyspaceSite.MinCount),
            Regions = { parsed.GetValue(Regions)?.Split(',', StringSplitOptions.TrimEntries) ?? [] },
            Write = NumberOf(parsed, Write),
            Read = NumberOf(parsed, Read),
            AcceptWriteLoss = parsed.GetValue(AcceptLoss),
        };
        if (settings is { Count: 0, Regions.Count: 0 })
        {
            return settings is { Write: 0, Read: 0, AcceptWriteLoss: false }
                ? null
                : throw Usage("--write, --read and --accept-write-loss need --sites or --regions");
        }

        // An older server would ignore the sites, and create the keyspace without them.
        return DoorTable.Kinds.Catalog.Find(kind) is { AllowsSites: false }
            ? throw Usage($"--sites and --regions need --kind {Kinds}")
            : settings;
    }

    /// <summary>Reads the flags that change W and R of a keyspace.</summary>
    public KeyspaceSitesRequest Change(ParseResult parsed, string name) => new()
    {
        Name = name,
        Write = NumberOf(parsed, Write),
        Read = NumberOf(parsed, Read),
        AcceptWriteLoss = parsed.GetValue(AcceptLoss),
    };

    private static int NumberOf(ParseResult parsed, Option<int?> option, int minimum = 1) =>
        parsed.GetValue(option) is not { } number ? 0
        : number >= minimum && number <= KeyspaceSite.MaxCount ? number
        : throw Usage($"{option.Name} is {number}; it must be from {minimum} to {KeyspaceSite.MaxCount}");

    private static CliException Usage(string reason) => new(ExitCode.Usage, $"{reason}. Nothing was changed.");
}
