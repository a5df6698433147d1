using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Doors.Safety;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Recovery;

/// <summary>A recovery plan as the operator reads and confirms it.</summary>
/// <param name="Plan">The server's plan.</param>
/// <param name="StartsEmpty">Shards without any replica are to start again, empty.</param>
internal sealed record PrintedPlan(RecoveryPlanResponse Plan, bool StartsEmpty)
{
    /// <summary>The shards of which no replica survives.</summary>
    public RecoveryShard[] Lost { get; } = [.. Plan.Shards.Where(static shard => shard.Source == 0)];

    /// <summary>True if confirming the plan would change something.</summary>
    public bool HasWork => !Plan.IsDone || Empties;

    /// <summary>True if the plan only finishes what the operator has confirmed before.</summary>
    public bool IsContinuation => Plan.IsBegun && !Empties;

    /// <summary>A checksum of everything that the plan decides, so that it confirms no other plan.</summary>
    public string Code
    {
        get
        {
            IEnumerable<string> decisions =
            [
                $"{Plan.Header.ClusterId:x} {Empties}",
                .. Plan.GivenUp.Select(static member => Table.Hex(member.Id)).Order(StringComparer.Ordinal),
                .. Plan.Shards.Select(static shard => $"{shard.Shard:x} {shard.Source:x} {shard.LastIndex:x}"),
                .. Plan.LostSites.Select(static site => $"{site.Shard:x}"),
            ];
            byte[] hash = SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', decisions)));
            return Convert.ToHexStringLower(hash, 0, 4);
        }
    }

    private bool Empties => StartsEmpty && Lost.Length > 0;

    private int Unavailable => StartsEmpty ? 0 : Lost.Length;

    private bool KnowsLoss =>
        Unavailable > 0 || Plan.Shards.Any(LacksFragments) || Plan.Chunks.Any(static one => one.Missing > 0);

    /// <summary>The names of members, in order.</summary>
    public static string Names(IEnumerable<RecoveryMember> members) =>
        TerminalText.Clean(string.Join(", ", members.Select(static one => one.Name).Order(StringComparer.Ordinal)));

    /// <summary>Writes the plan for people.</summary>
    public void Write(TextWriter output)
    {
        output.WriteLine($"Surviving members: {Names(Plan.Survivors)}");
        if (Plan.GivenUp.Count > 0)
        {
            output.WriteLine($"Members {(Plan.IsBegun ? "already given up" : "to give up")}: {Names(Plan.GivenUp)}");
        }

        if (Plan.Shards.Count > 0)
        {
            output.WriteLine();
            string[] titles = ["KEYSPACE", "SHARD", "REPLICAS LEFT", "RECOVER FROM", "WHAT MAY BE LOST"];
            Table.Write(output, [titles, .. Plan.Shards.Select(Row), .. Plan.LostSites.Select(SiteRow)]);
        }

        output.WriteLine();
        if (Plan.HealthyShards > 0) { output.WriteLine($"Shards with a quorum keep their data: {Plan.HealthyShards}"); }
        if (Plan.IsTakeover) { output.WriteLine("The standby members become the full members."); }
        if (Plan.KeepsTransactions)
        {
            output.WriteLine("Each transaction is kept or lost as a whole.");
            output.WriteLine("This excludes transactions in available keyspaces.");
        }
        else if (Plan.Shards.Count > 0)
        {
            output.WriteLine(
                "If a shard loses writes, its transactions can be half applied. That includes Redis commands across "
                + "slots.");
        }

        foreach (RecoveryChunks chunks in Plan.Chunks)
        {
            output.WriteLine($"Chunks of keyspace {chunks.Keyspace} that the survivors lack: {CountOf(chunks)}");
        }

        if (Plan.Chunks.Any(static chunks => chunks.Missing + chunks.NotChecked > 0))
        {
            output.WriteLine(
                "An object that lacks a chunk is lost, whatever its age. After the recovery, 'quorate s3 check' lists "
                + "such objects.");
        }

        if (Plan.LostSites.Count > 0) { output.WriteLine("Lost sites are rebuilt from the surviving ones."); }
        if (Lost.Length > 0)
        {
            output.WriteLine(StartsEmpty
                ? "Shards without a replica start again empty, also without the users that they held."
                : "Shards without a replica stay unavailable. Delete their keyspaces and restore them from a backup, "
                    + "or add --start-empty.");
        }

        if (Plan.GivenUp.Count > 0 && !Plan.IsBegun)
        {
            output.WriteLine("A member that is given up can never rejoin with its data. This cannot be undone.");
        }
    }

    /// <summary>Takes later counts of the chunks. One that is incomplete can only add to the loss.</summary>
    public void TakeCounts(IEnumerable<RecoveryChunks> counts)
    {
        foreach (RecoveryChunks now in counts)
        {
            if (Plan.Chunks.FirstOrDefault(one => one.Keyspace == now.Keyspace) is not { } known) { continue; }
            known.Missing = now.NotChecked == 0 ? now.Missing : Math.Max(known.Missing, now.Missing);
            known.NotChecked = Math.Min(known.NotChecked, now.NotChecked);
        }
    }

    /// <summary>True if the cluster should soon serve more than it does in this status after the recovery.</summary>
    public bool Awaits(PlacementStatusResponse? status) =>
        ShortOfSites(status).Length > 0 || (!KnowsLoss && (HasOutage(status) || IsVerifying(status)));

    /// <summary>Writes the result of the plan, and returns true if everything can be read again.</summary>
    /// <param name="output">Gets the text.</param>
    /// <param name="status">The status with the safety verdict after the recovery; null if there is none.</param>
    public bool WriteResult(TextWriter output, PlacementStatusResponse? status)
    {
        string[] waiting = ShortOfSites(status);
        string[] unreadable = [.. Plan.Shards.Where(LacksFragments).Select(static one => one.Keyspace).Distinct()];
        RecoveryChunks[] lacking =
            [.. Plan.Chunks.Where(one => one.Missing + one.NotChecked > 0 && !unreadable.Contains(one.Keyspace))];
        bool isWhole = !KnowsLoss && lacking.Length == 0 && !Awaits(status);
        string advice = status?.Safety?.FaultTolerance > 0 ? "" : " Add members to restore fault tolerance.";
        if (Plan.IsTakeover) { output.WriteLine("Remove --standby from the settings of the new full members."); }
        output.WriteLine(Unavailable > 0
            ? $"The recovery is complete, but shards without a replica stay unavailable: {Unavailable}"
            : $"The recovery is complete{(isWhole ? ", and all shards serve again" : "")}.{advice}");
        if (!KnowsLoss && waiting.Length == 0 && Awaits(status))
        {
            output.WriteLine(
                (HasOutage(status) ? "Some data is unavailable or lost." : "Some chunk files are not verified yet.")
                + " Erase no old disk while 'quorate cluster status' reports this.");
        }

        foreach (string keyspace in waiting)
        {
            output.WriteLine(
                $"Keyspace {keyspace} has too few sites until its lost ones are rebuilt. For the progress, run: "
                + "quorate cluster status");
        }

        foreach (string keyspace in unreadable)
        {
            output.WriteLine(
                $"Keyspace {keyspace} has lost the data of an erasure-coded volume. To list the objects that cannot be "
                + $"read, run: quorate s3 check --keyspace {keyspace}");
        }

        foreach (RecoveryChunks chunks in lacking)
        {
            output.WriteLine(
                $"Keyspace {chunks.Keyspace} {(chunks.Missing > 0 ? "has" : "may have")} lost objects. Chunks that the "
                + $"survivors lack: {CountOf(chunks)}. To list the objects, run: quorate s3 check --keyspace "
                + chunks.Keyspace);
        }

        if (Empties) { output.WriteLine($"Shards that have lost all their data and started empty: {Lost.Length}"); }
        return isWhole;
    }

    /// <summary>The plan for scripts.</summary>
    /// <param name="state">What became of it: healthy, planned or recovered.</param>
    public JsonObject ToJson(string state) => new()
    {
        ["state"] = state,
        ["code"] = HasWork ? Code : null,
        ["clusterId"] = Table.Hex(Plan.Header.ClusterId),
        ["survivors"] = ToJson(Plan.Survivors),
        ["givenUp"] = ToJson(Plan.GivenUp),
        ["startEmpty"] = Empties,
        ["takeover"] = Plan.IsTakeover,
        ["keepsTransactions"] = Plan.KeepsTransactions,
        ["chunks"] = new JsonArray([.. Plan.Chunks.Select(static chunks => new JsonObject
        {
            ["keyspace"] = chunks.Keyspace,
            ["missing"] = chunks.Missing,
            ["notChecked"] = chunks.NotChecked,
        })]),
        ["healthyShards"] = Plan.HealthyShards,
        ["shards"] = new JsonArray([.. Plan.Shards.Select(shard => new JsonObject
        {
            ["keyspace"] = shard.Keyspace.Length > 0 ? shard.Keyspace : null,
            ["shard"] = shard.Shard,
            ["replicas"] = shard.Voters,
            ["survivingReplicas"] = shard.SurvivingVoters,
            ["source"] = shard.Source != 0 ? NameOf(shard.Source) : null,
            ["lastIndex"] = shard.LastIndex,
            ["lastWrite"] = TimeOf(shard),
            ["revision"] = shard.Revision != 0 ? shard.Revision : null,
            ["mayLoseWrites"] = shard.MayLoseWrites || shard.Source == 0 || LacksFragments(shard),
        })]),
        ["lostSites"] = new JsonArray([.. Plan.LostSites.Select(static site => new JsonObject
        {
            ["keyspace"] = site.Keyspace,
            ["shard"] = site.Shard,
            ["mayLoseWrites"] = site.MayLoseWrites,
        })]),
    };

    private static JsonArray ToJson(IEnumerable<RecoveryMember> members) => new(
    [
        .. members.OrderBy(static member => member.Name, StringComparer.Ordinal)
            .Select(static member => new JsonObject { ["id"] = Table.Hex(member.Id), ["name"] = member.Name }),
    ]);

    private static string? TimeOf(RecoveryShard shard) => shard.LastWriteUnixMilliseconds == 0
        ? null
        : DateTimeOffset.FromUnixTimeMilliseconds(shard.LastWriteUnixMilliseconds)
            .ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);

    private static string CountOf(RecoveryChunks chunks) =>
        chunks.NotChecked > 0
            ? $"at most {chunks.Missing + chunks.NotChecked} ({chunks.NotChecked} could not be checked in time)"
            : chunks.Missing > 0 ? $"{chunks.Missing}" : "none";

    private static bool HasOutage(PlacementStatusResponse? status) =>
        status?.Safety?.Findings.Any(static one => one.Level == SafetyVerdict.WordOf(SafetyLevel.Critical)) == true;

    // The plan reads only the headers of files, so their content may still turn out to be damaged.
    private static bool IsVerifying(PlacementStatusResponse? status) => status?.Safety?.Findings
        .Any(static one => one.Text.StartsWith(ChunkSafety.Verifying, StringComparison.Ordinal)) == true;

    private static bool LacksFragments(RecoveryShard shard) => shard.SurvivingVoters < shard.NeededFragments;

    private static string LossOf(RecoveryShard shard)
    {
        if (shard.Source == 0) { return "all its data"; }
        if (LacksFragments(shard)) { return $"all its data (its erasure code needs {shard.NeededFragments} replicas)"; }
        if (!shard.MayLoseWrites) { return "nothing"; }
        string after = TimeOf(shard) ?? $"log index {shard.LastIndex}";
        // The replica's log may hold revisions that it has not applied yet.
        return $"writes after {after}{(shard.Revision != 0 ? $" (revision {shard.Revision} or later)" : "")}";
    }

    private static string[] SiteRow(RecoveryShard site) =>
    [
        site.Keyspace, $"{site.Shard}", $"0 of {site.Voters}", "other sites",
        site.MayLoseWrites ? "writes that reached no surviving site" : "nothing that W sites have acknowledged",
    ];

    private string[] ShortOfSites(PlacementStatusResponse? status) =>
    [
        .. Plan.LostSites.Select(static site => site.Keyspace).Distinct().Where(keyspace =>
            status?.Notable.Any(one => one.Keyspace == keyspace && one is { IsSite: true, IsCovered: false }) != false),
    ];

    private string NameOf(ulong id) => Names(Plan.Survivors.Where(member => member.Id == id));

    private string[] Row(RecoveryShard shard) =>
    [
        shard.Keyspace.Length > 0 ? shard.Keyspace : "(metadata)", shard.Keyspace.Length > 0 ? $"{shard.Shard}" : "-",
        $"{shard.SurvivingVoters} of {shard.Voters}", shard.Source != 0 ? NameOf(shard.Source) : "-", LossOf(shard),
    ];
}
