using System.Collections.Immutable;
using System.Security.Cryptography;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;

namespace Quorate.Admin.Dashboard;

/// <summary>What a dashboard shows, and to whom. On a node that asks for users they log in with their names and passwords; else a token does.</summary>
public sealed record DashboardOptions
{
    /// <summary>Where it listens.</summary>
    public required ImmutableArray<DoorPort> Ports { get; init; }

    /// <summary>What it shows.</summary>
    public required IDashboardSource Source { get; init; }

    /// <summary>What its pages can ask for beside the state.</summary>
    public ImmutableArray<DashboardRoute> Routes { get; init; } = [];

    /// <summary>Names beside this machine's own by which browsers may call it, without ports.</summary>
    public ImmutableArray<string> Hosts { get; init; } = [];

    /// <summary>Gives the token that logs in whoever brings it; null: none does now. Asked each time, since it may have changed. Default: a random one.</summary>
    public Func<string?> Token { get; init; } = Always(RandomNumberGenerator.GetHexString(32, lowercase: true));

    /// <summary>Where somebody who has no token finds the link that has it.</summary>
    public string WhereIsTheLink { get; init; } = "'quorate dev' prints the link when it starts.";

    /// <summary>Why nothing may be changed here, and what helps; null: it may.</summary>
    public string? OnlyShows { get; init; }

    private static Func<string?> Always(string token) => () => token;
}
